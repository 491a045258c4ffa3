# Finds the labs, and lists the objects and header directories of each program. A lab
# is a directory, whose lab.mk says what its node is made of (docs/writing-labs.md).

# A wildcard without stray copies, such as 1-rpc-backup. The first filter drops the
# pieces of a name with spaces. The grader lists the copies itself.
STRAYS := $(if $(filter undefined,$(origin CONCLAVE_STRAYS)),$(shell \
    $(python) -BIS grader/basics/strays.py 2>/dev/null),$(value CONCLAVE_STRAYS))
kit_files = $(filter-out $(STRAYS),$(filter $(addsuffix /%,grader handout labs solution),\
    $(filter %.c %.h %.S %.mk,$(wildcard $1))))

# 1-rpc 2-election ..., and their names: rpc election ...
FOLDERS := $(patsubst labs/%/lab.mk,%,$(call kit_files,labs/*/lab.mk))
name = $(patsubst $(firstword $(subst -, ,$1))-%,%,$1)
NAMES := $(foreach lab,$(FOLDERS),$(call name,$(lab)))
include $(FOLDERS:%=labs/%/lab.mk)

# Nodes are made of the stages in STAGES, those of one lab of STAGE_name, and go
# to OUT. What is measured is the reference, where it is at hand.
is_bench := $(filter bench%,$(MAKECMDGOALS))
STAGES ?= $(or $(if $(is_bench),$(wildcard solution)),labs)
OUT ?= $(O)/$(if $(is_bench),bench,labs)
# A supplied solution replaces a lab that is not started. The grader names each lab itself.
ifneq ($(and $(builds_here),$(wildcard reference/*),$(if $(CONCLAVE_PYTHON)$(wildcard solution),,yes)),)
supplied := $(shell PYTHONPATH=grader $(python) -B -m conclave.submissions.supplied \
    $(call q,$(STAGES)) $(FOLDERS))
$(foreach pair,$(supplied),$(eval STAGE_$(subst =, ?= ,$(pair))))
endif
$(foreach lab,$(FOLDERS),$(eval STAGE_$(call name,$(lab)) ?= $(STAGES)/$(lab)))

# A lab's folder; and a lab behind those below it: "rpc election replication".
folder = $(filter %-$1,$(FOLDERS))
stack = $(if $1,$(call stack,$($1.below)) $1)

# A stage's objects. The reference of a past lab may be handed out as objects.
stage = $(strip $(patsubst $(STAGE_$1)/%,$(OUT)/obj/$(call folder,$1)/%.o,\
            $(wildcard $(STAGE_$1)/*.c)) $(wildcard $(STAGE_$1)/*.c.o))

# (What an environment calls LAB may be something else.)
asked = $(if $(filter environment,$(origin LAB)),$(filter $(NAMES) $(NAMES:=.%),$(LAB)),$(LAB))

objects = $(patsubst %,$(O)/%.o,$(filter-out %_test.c,$(call kit_files,$1)))
in = $(call objects,$(foreach folder,$2,$1/$(folder)/*.c))
include grader/make/bundles.mk

NODE := $(call bundled,$(call in,handout,runtime raft tables clients) \
            $(call objects,handout/runtime/*.S handout/node/node*.c))
# CONCLAVE_NO_HOST=1: no real node is built, and no lab uses a name of the libuv host.
HOST := $(if $(CONCLAVE_NO_HOST),,$(call bundled,$(call in,handout,uv)))
app = $(call bundled,$(call objects,$(addprefix handout/,$($1.app))))

# The simulated world, and what is linked into every node that it loads.
SHIM := $(call objects,grader/sim/shim.c)
SIM := $(call in,grader,sim/world sim/orders sim/explore sim/commands net rules \
           linear) \
       $(call objects,grader/confine/f*.c handout/uv/call_names.c \
                      handout/uv/print_capture.c)
# CONCLAVE_LEAN=1: only scripted tests or a demo will run, so a first build leaves out
# the randomized tests and the checker. A complete simulator stays complete.
LEAN_MARK := $(O)/sim.lean
was_lean := $(wildcard $(LEAN_MARK))
is_lean := $(and $(CONCLAVE_LEAN),$(if $(wildcard $(O)/sim),$(was_lean),yes))
ifneq ($(is_lean),)
SIM := $(filter-out $(addprefix $(O)/grader/,sim/explore/% linear/% sim/commands/bench.% \
           sim/commands/tell.%),$(SIM)) $(call in,grader,sim/lean)
endif
SIM := $(call bundled,$(SIM))
PROXY := $(call bundled,$(call in,grader,net proxy) $(call objects,grader/rules/rule.c))
CHECK := $(call bundled,$(call in,grader,linear linear/command) \
             $(call objects,grader/net/alloc.c))
CONFINE := $(call in,grader,confine)

C_FILES = $(call kit_files,$(foreach top,handout labs solution grader,\
                        $(top)/*/*.[ch] $(top)/*/*/*.[ch]) \
                      grader/selftest/c/tools/*.[ch])

# Where headers are looked for. If a student has edited or added a header in labs/, the
# grader puts the originals into CONCLAVE_HEADERS, as official grading sees only those.
HEADER_FOLDERS := $(filter-out handout/uv/,$(sort \
    $(dir $(call kit_files,labs/*/*.h handout/*/*.h handout/apps/*/*.h))))
ifneq ($(CONCLAVE_HEADERS),)
ORIGINALS := $(wildcard $(CONCLAVE_HEADERS)/*/)
HEADER_FOLDERS := $(filter-out $(ORIGINALS:$(CONCLAVE_HEADERS)/%=labs/%),$(HEADER_FOLDERS)) \
                  $(ORIGINALS)
endif
# The kit's labs 13 to 49 come last, so that a course's own lab keeps the names of its headers.
YIELDING := handout/apps/optional/ \
            $(foreach lab,$(notdir $(wildcard labs/1[3-9]-* labs/[2-4][0-9]-*)),%/$(lab)/)
ALL_INCLUDES := $(patsubst %/,-I%,$(filter-out $(YIELDING),$(HEADER_FOLDERS)) \
                                  $(filter $(YIELDING),$(HEADER_FOLDERS)))
# The parts of a lab's node come first, so that another lab may have a header of the same
# name. A file of an app belongs to the first lab that lists it.
lab_of = $(call name,$(firstword $(filter $(notdir $(@D)),$(FOLDERS)) $(foreach lab,\
    $(filter $(addsuffix -%,1 2 3 4 5 6 7 8 9),$(FOLDERS)) $(FOLDERS),\
    $(if $(filter $<,$(wildcard $(addprefix handout/,$($(call name,$(lab)).app)))),$(lab)))))
parts_of = $(patsubst %/,-I%,$(wildcard handout/*/) $(addprefix handout/,$(dir $($1.app)))) \
    $(foreach lab,$(call stack,$1),%/$(call folder,$(lab)))
KIT_INCLUDES = $(if $<,$(filter $(call parts_of,$(lab_of)),$(ALL_INCLUDES))) $(ALL_INCLUDES)
TOOL_INCLUDES := $(addprefix -Igrader/,net rules linear proxy)

# The grader names the stray copies in its own report. A lab that yields is not a copy.
copies := $(filter-out $(YIELDING:/=),$(sort $(subst /%,,$(STRAYS))))
ifneq ($(and $(compiles),$(copies),$(filter undefined,$(origin CONCLAVE_STRAYS))),)
$(warning these copies of other files are not built: $(copies))
endif
