# Which variables a person may give to make.

# A person may give each variable in capitals that the makefiles read and do not set.
# They are searched only if the command line has a variable. Without awk, none is refused.
READ = $(sort $(shell awk '/^(export )?[A-Z_]+ *[:+]?=/ { own[$$1 == "export" ? $$2 : $$1] } \
    { while (match($$0, /[$$][(][A-Z][A-Z_]*[)]/)) { \
        read[substr($$0, RSTART + 2, RLENGTH - 3)]; $$0 = substr($$0, RSTART + RLENGTH) } } \
    END { for (name in read) if (!(name in own)) print name }' $(wildcard Makefile \
    grader/*/*.mk labs/*/commands.mk) 2>/dev/null))
GIVEN = $(filter-out CURDIR MFLAGS OS $(filter-out %FLAGS,$(GIVEN_TO_TOOLS)),$(READ)) \
        $(NAMES:%=STAGE_%) \
        $(foreach name,$(NAMES),$(addprefix $(name).,app below flags))
# What make, compilers, and programs that are started here read.
GIVEN_TO_TOOLS := AR AS CC CO CPP CTANGLE CWEAVE CXX FC GET LD LDLIBS LEX LINT M2C \
    NM PC RANLIB RM SHELL STRIP TANGLE TEX TEXI2DVI WEAVE YACC %FLAGS .% GNUMAKE% \
    MAKE% %PATH %_OPTIONS %_TUNABLES %_proxy %_PROXY ASAN_% CCACHE_% CI COLUMNS \
    COMPILER_% CONCLAVE_% DEBIAN_% DEPENDENCIES_% DISTCC_% DISPLAY EDITOR GCC_% \
    GDB% HOME LANG% LC_% LD_% LINES LOGNAME MALLOC_% NO_COLOR PAGER PKG_CONFIG% \
    PWD PYTHON% SOURCE_DATE_EPOCH SUDO_% TEMP TERM TMP TMPDIR TZ USER UV_% XDG_%

# Another one on the command line is a slip. (But a make that calls this one hands on
# all that it was given, and the grader makes no slips.)
typed := $(strip $(if $(filter 0,$(MAKELEVEL)),$(foreach word,\
    $(filter-out $(GIVEN_TO_TOOLS),$(.VARIABLES)),\
    $(if $(filter command,$(origin $(word))),$(word)))))
unknown := $(if $(CONCLAVE_EXPIRED),,$(if $(typed),$(if $(READ),$(filter-out $(GIVEN),$(typed)))))
ifneq ($(unknown),)
nearest := $(shell $(python) -c 'import difflib, sys; \
    names = {name.upper(): name for name in sys.argv[2:]}; \
    print(names[difflib.get_close_matches(sys.argv[1].upper(), names, 1, 0)[0]])' \
    $(call q,$(firstword $(unknown))) $(GIVEN))
$(error unknown variable $(firstword $(unknown)); did you mean $(nearest)?)
endif
ifeq ($(filter KIT,$(typed)) $(filter debug,$(MAKECMDGOALS)),KIT debug)
$(error make debug takes no KIT; to debug with a kit's tests, run it in a checkout of that kit)
endif

# A goal that cannot use SUBMISSION must not take other code in its place.
ifneq ($(SUBMISSION),)
is_submission = $(shell [ $(call q,$(SUBMISSION)) -ef $(call q,$1) ] && echo yes)
# settings.mk overrides a value that has a ~.
is_unused := $(and $(filter 0,$(MAKELEVEL)),$(filter command override,$(origin SUBMISSION)),$(if \
    $(filter grade learn demo play debug mapreduce,$(MAKECMDGOALS)),,yes))
node_goals := $(filter all asan nodes node-% $(OUT)/node-% bench%,\
    $(filter-out bench-grade bench-suspects,$(MAKECMDGOALS)))
ifneq ($(filter submission,$(MAKECMDGOALS)),)
$(if $(call is_submission,labs),,$(error make submission packs only labs/, but SUBMISSION is \
    $(SUBMISSION); omit it, once your work is in labs/))
endif
ifneq ($(and $(is_unused),$(filter hunt,$(MAKECMDGOALS))),)
$(if $(call is_submission,labs),,$(error make hunt takes no SUBMISSION; to run hunts outside \
    labs/, use ARGS="--file FILE"))
endif
ifneq ($(and $(is_unused),$(node_goals)),)
$(if $(call is_submission,$(STAGES)),,$(error make $(firstword $(node_goals)) takes no \
    SUBMISSION; use STAGES=DIR, with a directory that is laid out like labs/))
endif
endif

# The course file (docs/configuration.md), if it is named on the command line.
ifneq ($(filter command override,$(origin COURSE)),)
export CONCLAVE_COURSE := $(if $(filter-out /%,$(firstword $(COURSE))),$(CURDIR)/)$(COURSE)
endif

# Code that may be a student's runs without a sandbox (docs/sandbox.md).
ifeq ($(origin TRUST) $(TRUST),command line 1)
export CONCLAVE_TRUST := 1
endif

# These words are common names: where a machine's environment has them, they mean
# something else.
$(foreach word,CHECKS CONNECT DATA DIR FROM GUIDANCE NAME NODES PORT REFERENCE SEED SLOW TASK TEST,$(if \
    $(filter environment,$(origin $(word))),$(eval $(word) :=)))
