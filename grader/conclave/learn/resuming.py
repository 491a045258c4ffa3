"""The names that kit 1.12 had here. next_step.py has their code."""

from . import next_step

ordered = next_step._resumed
extras_in_progress = next_step._extras_in_progress
is_past_the_course = next_step.is_past_the_course
