"""The pattern of a step's heading."""

from __future__ import annotations

import re

from basics import step_names

# The group "label" is what the heading says, which is Task.word.
HEADING = re.compile(
    r"^### (?:Step[^:\n]*|(?P<optional>Optional) step): (?P<title>.*) "
    rf"\([\w-]+/(?P<label>{step_names.WORD})\) *$", re.MULTILINE)
