# Finds out which system make runs on. A Mac runs the same command in the container
# (grader/container). Its make is 3.81, so this file uses nothing newer.

# Quotes a user's value for the shell.
q = '$(subst ','\'',$1)'

# Windows has no uname, but sets OS.
SYSTEM := $(if $(CONCLAVE_MAKE),Linux,$(or $(shell uname -s 2>/dev/null),$(OS),Linux))

ifeq ($(SYSTEM),Darwin)
typed_variables = $(foreach typed_name,$(sort $(.VARIABLES)),$(if $(filter command,\
    $(origin $(typed_name))),$(call q,$(typed_name)=$(value $(typed_name)))))
typed_flags = $(foreach flag,B i k s,$(if $(findstring $(flag),\
    $(filter-out --% -I% -j% -l% -O%,$(MFLAGS))),-$(flag)))
.PHONY: in-container $(MAKECMDGOALS)
in-container:
	@CONCLAVE_MAKE=make exec sh grader/container $(typed_flags) \
	    $(foreach goal,$(or $(MAKECMDGOALS),_overview),$(call q,$(goal))) $(typed_variables)
$(filter-out in-container,$(MAKECMDGOALS)): in-container ; @:
else
ifneq ($(SYSTEM),Linux)
$(error Conclave needs Linux. On Windows, use WSL 2 (see docs/install.md))
endif
ifeq ($(filter undefine,$(.FEATURES)),)
$(error Conclave needs GNU make 3.82 or newer, but this is $(MAKE_VERSION))
endif

# grader/container runs make without a shell that could resume it, so Ctrl-Z is turned off.
ifdef CONCLAVE_MAKE
$(shell [ ! -t 0 ] || stty -a | grep -q ' susp = <undef>' || stty susp undef)
endif
endif
