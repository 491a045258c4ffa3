"""Finds the C files that a node links, but never refers to.

The linker takes every file of a lab, so it also complains about what a scratch
file lacks. Names are compared as words, so a file in doubt counts as reached.
"""

from __future__ import annotations

import re
from typing import Iterable, Mapping

from ..common import c_source
from . import c_definitions
from .calls import File

Labs = Mapping[str, Mapping[str, bytes]]  # "1-rpc" -> its files, by name


def exported(labs: Labs, file: File) -> set[str]:
    """The names that a C file defines for other files."""
    files, names = labs.get(file[0], {}), set()
    for part in c_definitions.included_by(files, file[1]):
        for name, definition in c_definitions.in_source(files[part]).items():
            if not definition.is_static:
                names.add(name)
    return names


def mentioned(labs: Labs, files: Iterable[File]) -> set[str]:
    """The words in the code of these C files, and of what they include,
    without each file's static names."""
    words: set[str] = set()
    for lab, name in files:
        definitions = c_definitions.in_source(labs[lab][name])
        private = {word for word in definitions if definitions[word].is_static}
        for part in c_definitions.included_by(labs[lab], name):
            words |= _words(labs[lab][part]) - private
    return words


def reached(labs: Labs, originals: Mapping[str, bytes],
            left_out: set[File]) -> set[File]:
    """The C files that the kit knows or refers to, and all files that those
    refer to. `originals` are the kit's skeletons and headers."""
    waiting = {(lab, name) for lab, files in labs.items() for name in files
               if name.endswith(".c") and (lab, name) not in left_out}
    words: set[str] = set()
    for path, content in originals.items():
        if path.partition("/")[0] in labs:
            words |= _words(content)
    found: set[File] = set()
    while True:
        new = {file for file in waiting - found
               if "/".join(file) in originals or exported(labs, file) & words}
        if not new:
            return found
        found |= new
        words |= mentioned(labs, new)


def _words(content: bytes) -> set[str]:
    text = c_source.without_comments(content.decode(errors="replace"))
    return set(re.findall(r"\w+", text))
