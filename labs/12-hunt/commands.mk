# Included by the Makefile.

.PHONY: hunt
hunt: $(BUILD)/needs ## run your own tests against numbered nodes: PART=election
	$(now)MAKEFLAGS= python3 grader/hunt $(or $(PART),$(error name a part, as in \
	    make hunt PART=election)) $(ARGS)
