"""Keeps control characters in users' text away from terminals and pages."""

import re

# C0 and C1 controls, and the characters that reorder or break a line. Joiners
# and unusual spaces stay, because some languages need them.
_CONTROL = re.compile("[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")


def escaped(text: str) -> str:
    """Returns one line, with "?" for each control character."""
    return _CONTROL.sub(lambda one: " " if one[0] in "\t\n" else "?", text)
