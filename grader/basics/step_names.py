"""A step's name, which people see and type: election/count-votes.

The key `name` in tasks.ini declares it. Stored data and the kit's files use
the step's id instead: election/5a, where 5a is the label of that section. A
step without a name is called by its label.
"""

from __future__ import annotations

import configparser
import difflib
import functools
import pathlib
from typing import Iterable, Mapping

from . import lab_names, text

# No test has a hyphen in its name, and every label starts with a digit.
NAME = r"[a-z][a-z0-9]*(?:-[a-z0-9]+)+"
WORD = rf"(?:\d+[a-z]?|{NAME})"  # a label or a name
LABS = pathlib.Path(__file__).resolve().parents[2] / "labs"
_folders_in = functools.lru_cache(lab_names.folders_in)


def table_text(directory: pathlib.Path) -> str:
    """A lab's tasks.ini; "" if it has none. Raises NotText."""
    path = directory / "tasks.ini"
    try:
        return "\n".join(text.decode(path.read_bytes(), path).splitlines())
    except (FileNotFoundError, NotADirectoryError):
        return ""


def table(directory: pathlib.Path) -> Mapping[str, Mapping[str, str]]:
    """Returns the sections of a lab's tasks.ini, by their labels."""
    parser = configparser.ConfigParser(interpolation=None)
    try:
        parser.read_string(table_text(directory))
    except (configparser.Error, text.NotText):
        return {}  # conclave/course/tasks.py reports it.
    return {label: parser[label] for label in parser.sections()}


@functools.lru_cache(maxsize=None)
def declared(directory: pathlib.Path) -> Mapping[str, str]:
    """Returns the names of a lab's steps, by their labels."""
    names = {key: entry.get("name") for key, entry in table(directory).items()}
    return {key: word for key, word in names.items() if word}


def label(directory: pathlib.Path, word: str) -> str:
    """Returns "5a" for "count-votes", and any other word unchanged."""
    names = declared(directory) if "-" in word else {}
    return next((key for key in names if names[key] == word.lower()), word)


def shown(step_id: str) -> str:
    """Returns "election/count-votes" for "election/5a", and any other text
    unchanged."""
    folder, key = lab_names.split(step_id, _folders_in(LABS))
    name = folder and declared(LABS / folder).get(key)
    return step_id.removesuffix(key) + name if name else step_id


def stored(name: str) -> str:
    """The inverse of shown()."""
    folder, word = lab_names.split(name, _folders_in(LABS))
    key = label(LABS / folder, word) if folder else word
    return name if key == word else name.removesuffix(word) + key


def suggestion(word: str, directories: Iterable[pathlib.Path]) -> str:
    """Returns "did you mean LAB/NAME?", or "" if no step is similar."""
    labs = {name: lab_names.name_of(directory.name)
            for directory in directories
            for name in declared(directory).values()}
    near = difflib.get_close_matches(word.lower(), labs, 1)
    return f"did you mean {labs[near[0]]}/{near[0]}?" if near else ""
