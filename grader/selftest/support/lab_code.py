"""Finds the functions and configuration keys in the labs' C code."""

import re

from conclave.common import c_source
from paths import ROOT

KEYS = re.findall(r"^    NUMBER\((\w+),",
                  (ROOT / "handout/runtime/config.c").read_text(), re.M)


def code(paths):
    """The text of C files, without comments and strings."""
    return re.sub(r'"(?:\\.|[^"\\\n])*"', "", c_source.without_comments(
        "".join(path.read_text() for path in paths)))


def stubs(folder):
    """The functions of a lab's skeletons that the student has to complete."""
    found = []
    for path in sorted((ROOT / "labs" / folder).glob("*.c")):
        solved = c_source.functions_in(
            (ROOT / "solution" / folder / path.name).read_text())
        found += [name for name, one
                  in c_source.functions_in(path.read_text()).items()
                  if name not in solved or solved[name].code != one.code]
    return found


def keys_read(folder):
    """The configuration keys that a lab's reference solution reads."""
    text = code((ROOT / "solution" / folder).glob("*.c"))
    return {key for key in KEYS
            if re.search(rf"config(?:\(\))?->{key}\b", text)}
