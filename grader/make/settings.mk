# The variables that say where and how to build, and how make itself behaves.
#
# Every product goes under $(BUILD), in one directory per flavour:
#
#   build/release/handout, build/release/grader   the kit's objects
#   build/release/proxy                           the network between real nodes
#   build/release/labs/node-NAME                  a lab's node, built from STAGES
#   build/release/grader/selftest/c/wire_test     the kit's unit tests

# zsh and dash do not expand the ~ in NAME=~/PATH. <> marks the start of the value.
at_home = $(subst <>,,$(subst <>~/,$(HOME)/,<>$(subst :~/,:$(HOME)/,$(if \
    $(filter-out ~,$1),$1,~/))))
$(foreach word,BUILD COURSE DATA DIR GUESTS KIT OUT SCENARIO SECRET STAGES SUBMISSION \
    $(filter STAGE_%,$(.VARIABLES)),$(if $(filter command,$(origin $(word))),$(if \
    $(findstring ~,$($(word))),$(eval override $(word) := $$(call at_home,$$($(word)))))))

# What is empty was not given.
$(foreach word,BUILD CC FLAVOUR OUT STAGES,$(if $(strip $($(word))),,\
    $(eval override undefine $(word))))
CC ?= cc
FLAVOUR ?= release
BUILD ?= build
O := $(BUILD)/$(if $(filter asan,$(MAKECMDGOALS)),asan,$(FLAVOUR))

# SEALED=compile or link: a step of a build in the grader's sandbox, which sees
# the kit's objects, not their sources (grader/conclave/submissions/sealed.py).
SEALED ?=
# CONCLAVE_CROSS=1: CC is a cross compiler, which has no libuv and whose programs do not run
# here (grader/conclave/submissions/architecture.py). It builds simulated nodes.
NEEDS := $(if $(SEALED)$(CONCLAVE_CROSS),,$(BUILD)/needs)
# python3, or a python3.N if that is too old. The grader passes its own. While a tool is
# missing, each use looks again, because this make may have installed it.
find_python = $(shell sh grader/needs --python 2>/dev/null)
found_python := $(if $(CONCLAVE_PYTHON),$(call q,$(CONCLAVE_PYTHON)),$(find_python))
python = $(or $(found_python),$(find_python),python3)

# cc, or gcc-16 if that is too old. The grader passes its choice, and removes the
# mark of a successful check when the compiler changes (conclave/common/contents.py).
given_cc := $(CC)
find_cc = $(shell CC=$(call q,$(given_cc)) sh grader/needs --compiler 2>/dev/null)
uses_cc := $(and $(NEEDS),$(filter-out help _overview clean update,$(MAKECMDGOALS)))
is_cc_checked := $(if $(uses_cc),$(if $(CONCLAVE_PYTHON),$(wildcard $(NEEDS))),yes)
found_cc := $(if $(is_cc_checked),$(CC),$(find_cc))
override CC = $(or $(found_cc),$(find_cc),$(given_cc))

ifneq ($(words $(BUILD)),1)
$(error BUILD='$(BUILD)' must be one directory name without spaces)
endif

# The other goals compile nothing themselves, so make can start sooner for them.
compiles := $(filter-out grade learn submission demo debug play help _overview clean,$(MAKECMDGOALS))
# The goals that pack leave any compiling to a make of their own.
builds_here := $(filter-out workspace update handout release site course secret seeds,$(compiles))

# One job per usable CPU, within the process limit. The grader passes the count in CONCLAVE_CPUS.
# make expands MAKEFLAGS several times, so the count is computed first.
job_count := $(or $(CONCLAVE_CPUS),$(if $(builds_here),,1),$(shell \
    $(python) -IS grader/conclave/common/cpus.py 2>/dev/null || nproc || echo 2))
MAKEFLAGS += -r -j$(job_count)
# (Its files for that go to /tmp, which is not there in a sandbox.)
ifneq ($(if $(SEALED),,$(filter output-sync,$(.FEATURES))),)
MAKEFLAGS += --output-sync=target
endif
Q := $(if $(V),,@)
# Begins a line whose output make is not to hold back: +, but with -n, -q and -t,
# which run nothing.
is_dry = $(strip $(foreach one,n q t,$(findstring $(one),$(firstword -$(MAKEFLAGS)))))
now = $(if $(is_dry),,+)@
say = $(if $(V),,@printf '  %-6s %s\n' $1 $2)
# What a shell has set for other programs would change how ours run.
unexport $(filter PYTHON%,$(.VARIABLES)) CDPATH GREP_OPTIONS BASH_ENV ENV
export PYTHONUTF8 := 1
# Some compilers keep files at home (ccache).
export HOME := $(or $(HOME),$(TMPDIR),/tmp)
export BUILD FLAVOUR CC CFLAGS LDFLAGS WERROR

.SUFFIXES:
.SECONDARY:
.DELETE_ON_ERROR:

# The staff's build directory holds solutions and uploads. grader/launch.py does the same.
private_mode := $(if $(wildcard grader/grade-class),-m 700)
ifeq ($(wildcard $(BUILD))$(is_dry),)
$(if $(and $(private_mode),$(filter-out help _overview clean,$(MAKECMDGOALS))),\
    $(shell mkdir -p $(private_mode) $(BUILD) 2>/dev/null))
endif

# What is missing on this machine is installed before anything is compiled.
$(BUILD)/needs: grader/needs $(if $(found_cc),,FORCE)
	@sh grader/needs --simulator && mkdir -p $(private_mode) $(BUILD) && touch $@

# Only real nodes and their proxy need libuv (grader/conclave/submissions/libuv.py).
$(BUILD)/needs-libuv: | $(BUILD)/needs
	@sh grader/needs && touch $@
