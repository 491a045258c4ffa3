"""Finds the functions and configuration keys in the labs' C code."""

import re

from paths import ROOT

DEFINITION = re.compile(
    r"^(?:\w[\w *]*[ *])?(\w+)\([^;{}]*\)\s*\n\{\n(.*?)^\}", re.S | re.M)
KEYS = re.findall(r"^    NUMBER\((\w+),",
                  (ROOT / "handout/runtime/config.c").read_text(), re.M)


def code(paths):
    """The text of C files, without comments and strings."""
    return re.sub(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"', "",
                  "".join(path.read_text() for path in paths), flags=re.S)


def stubs(folder):
    """The functions of a lab's skeletons that the student has to complete."""
    found = []
    for path in sorted((ROOT / "labs" / folder).glob("*.c")):
        solved = dict(DEFINITION.findall(
            (ROOT / "solution" / folder / path.name).read_text()))
        found += [name for name, body in DEFINITION.findall(path.read_text())
                  if solved.get(name) != body]
    return found


def keys_read(folder):
    """The configuration keys that a lab's reference solution reads."""
    text = code((ROOT / "solution" / folder).glob("*.c"))
    return {key for key in KEYS
            if re.search(rf"config(?:\(\))?->{key}\b", text)}
