# Included by the Makefile.

# `LAB=kv TASK=3` and `TASK=kv/3` name the same task.
first_task = $(if $(findstring /,$(TASK)),$(TASK),$(asked)$(addprefix /,$(TASK)))

.PHONY: learn
learn: $(BUILD)/needs ## do the tasks one by one, with a check on each save: LAB=kv, TASK=kv/3, GUIDANCE=guided
	$(now)MAKEFLAGS= $(if $(TIMEOUTS),TIMEOUTS=$(call q,$(TIMEOUTS))) \
	    exec python3 grader/learn $(if $(first_task),$(call q,$(first_task))) \
	    $(if $(SUBMISSION),--submission $(call q,$(SUBMISSION))) \
	    $(if $(GUIDANCE),--guidance $(call q,$(GUIDANCE))) $(ARGS)
