# The targets of those who change the kit. `make help V=1` lists them.

.PHONY: all tools sim confine kit asan skeletons patches demands soak coverage \
        format check-format

all: tools nodes selftest ##+ build everything; nodes use STAGES=labs
tools: $(O)/proxy $(if $(CONCLAVE_LEAN),,$(O)/check) ##+ build the proxy and the linearizability checker
sim: $(O)/sim ##+ build the simulator
confine: $(O)/confine ##+ build the sandbox launcher
kit: sim $(NODE) $(HOST) $(SHIM) \
     $(foreach name,$(NAMES),$(call app,$(name))) ##+ build the objects that nodes are linked with

asan: all ##+ build everything with AddressSanitizer and UBSan

skeletons: $(BUILD)/needs ##+ regenerate labs/*/*.c from solution/
	@$(python) grader/skeleton.py $(ARGS)

patches: skeletons ##+ adapt seeded bugs, variants and step rules to an edit of solution/: BASE=HEAD
	@PYTHONPATH=grader:grader/selftest/support $(python) -B -m refresh_patches $(call q,$(or $(BASE),HEAD))

demands: ##+ write build/demands.md: the tests for each requirement
	@PYTHONPATH=grader $(python) -B -m conclave.bugs.demands

soak: $(BUILD)/needs ##+ grade correct code with many secrets, and print each test's failure rate
	$(now)MAKEFLAGS= PYTHONPATH=grader $(python) -B -m conclave.bugs.soak $(ARGS)

coverage: $(BUILD)/needs ##+ list the solution's statements that no public test runs: LAB=kv
	$(now)MAKEFLAGS= PYTHONPATH=grader $(python) -B -m conclave.bugs.coverage $(asked) $(ARGS)

format: ##+ format all C files with clang-format-22
	clang-format-22 -i $(C_FILES)

check-format: ##+ fail if `make format` would change a file
	clang-format-22 --dry-run -Werror $(C_FILES)
