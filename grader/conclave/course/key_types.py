"""The types of the course file's values: how each is read and written."""

from __future__ import annotations

import configparser
import difflib
import os
import pathlib
import re
from typing import Any, Callable, Iterable, Mapping, NamedTuple

from basics import lab_names

from ..common.controls import escaped

FORMS = ("objects", "source")  # of a supplied lab; the first is the default
RELEASED = "released"          # a third form: by `make reference`
GUIDANCE_LEVELS = ("guided", "goals", "open")  # see guidance.py
Teams = tuple[tuple[str, ...], ...]  # each has the names of partners
Partners = Teams | pathlib.Path  # or a table of teams


class Context(NamedTuple):
    base: pathlib.Path       # the directory of the course file
    labs: Mapping[str, str]  # the kit's labs and their directories


class Type(NamedTuple):
    """read() raises ValueError, with a message that follows the key's name."""

    read: Callable[[str, Context], Any]
    write: Callable[[Any], str] = str
    may_be_empty: bool = False  # otherwise an empty value means the default


def suggest(word: str, known: Iterable[str]) -> str:
    """The end of an error message about a name that is not in `known`."""
    known = list(known)
    near = difflib.get_close_matches(word, known, 1)
    return f"did you mean '{near[0]}'?" if near else \
        f"use one of: {', '.join(known)}"


def lab_name(word: str, context: Context) -> str:
    directory = lab_names.find(word, context.labs.values())
    if directory:
        return lab_names.name_of(directory)
    raise ValueError(f"unknown lab '{word}'; {suggest(word, context.labs)}")


def _quoted(text: str) -> str:
    """Quotes keep a "#" from starting a comment."""
    if "#" not in text:
        return text
    return f"'{text}'" if '"' in text else f'"{text}"'


def _switch(text: str, _: Context) -> bool:
    found = configparser.ConfigParser.BOOLEAN_STATES.get(text.lower())
    if found is None:
        raise ValueError(f"expected 'on' or 'off', but got '{text}'")
    return found


def _switch_or_path(text: str, context: Context) -> Any:
    is_switch = text.lower() in configparser.ConfigParser.BOOLEAN_STATES
    return (SWITCH if is_switch else PATH).read(text, context)


def _number(text: str, _: Context) -> float:
    if not re.fullmatch(r"[0-9]{1,9}(\.[0-9]+)?", text):
        raise ValueError(f"expected a number such as 10 or 2.5, not '{text}'")
    return float(text)


def _decimal(number: float) -> str:
    return f"{number:f}".rstrip("0").rstrip(".")


def _whole_percent(text: str, _: Context) -> int:
    bare = "0" if text.lower() in ("off", "no", "false") else text.rstrip("% ")
    if not re.fullmatch(r"[0-9]{1,2}|100", bare):
        raise ValueError("expected a whole number from 0 to 100, or 'off', "
                         f"but got '{text}'")
    return int(bare)


def _whole_number(text: str, _: Context) -> int:
    if not re.fullmatch(r"[0-9]{1,6}", text):
        raise ValueError(f"expected a whole number such as 20, not '{text}'")
    return int(text)


def _grade(text: str, _: Context) -> str:
    if not re.fullmatch(r"[0-9]+([.,][0-9]+)?|EX", text):
        raise ValueError(f"expected a number or Canvas's EX, not '{text}'")
    return text


def choice(noun: str, *choices: str) -> Type:
    """One of a few words. Errors call it `noun`."""
    def read(text: str, _: Context) -> str:
        if text.lower() not in choices:
            raise ValueError(f"unknown {noun} '{text}'; "
                             + suggest(text.lower(), choices))
        return text.lower()

    return Type(read)


def _solutions(text: str, context: Context) -> dict[str, str]:
    """Items such as "rpc, election: source"."""
    forms = choice("form", *FORMS, RELEASED)
    found = {}
    for item in re.sub(r"\s*:\s*", ":", text).replace(",", " ").split():
        lab, _, form = item.lower().partition(":")
        found[lab_name(lab, context)] = forms.read(form or FORMS[0], context)
    return found


def _partners(text: str, context: Context) -> Partners:
    """Lines such as "ann, bob" or "Alder, Ann + Birch, Bob", or a file."""
    if re.fullmatch(r".+\.(csv|tsv|txt|xlsx?|ods)", text, re.IGNORECASE):
        return context.base / os.path.expanduser(text)
    teams = []
    for line in filter(str.strip, text.splitlines()):
        sign = next((sign for sign in (" + ", ";", "&", ":") if sign in line),
                    ",")
        team = tuple(filter(None, map(str.strip, line.split(sign))))
        if len(team) < 2:
            raise ValueError(f"write '{line.strip()}' in the form 'ann, bob', "
                             "with one team per line, or name a .csv file")
        teams.append(team)
    return tuple(teams)


def _file_patterns(text: str, _: Context) -> tuple[str, ...]:
    patterns = tuple(text.replace(",", " ").split())
    for pattern in patterns:
        if {"", ".", ".."} & set(pattern.split("/")):
            raise ValueError(f"'{pattern}' is not a file in the lab's "
                             "directory; write "
                             "names such as DESIGN.md or figures/*.png")
    return patterns


def _pairs(text: str, example: str) -> dict[str, str]:
    """Lines of the form "name: value"."""
    found: dict[str, str] = {}
    for line in filter(str.strip, text.splitlines()):
        name, _, value = map(str.strip, line.partition(":"))
        if not name or not value:
            raise ValueError(f"write '{line.strip()}' in the form '{example}'")
        if name in found:
            raise ValueError(f"'{name}' is listed twice")
        found[name] = value
    return found


def _joined_pairs(separator: str) -> Callable[[Mapping[str, Any]], str]:
    return lambda pairs: separator.join(
        f"{name}: {value}" for name, value in pairs.items())


def _points(text: str, _: Context) -> dict[str, int]:
    points = _pairs(text.replace(",", "\n"), "echo: 3")
    for test, number in points.items():
        if not re.fullmatch(r"[1-9][0-9]{0,5}", number):
            raise ValueError(f"'{test}: {number}' needs a whole number above "
                             "0; to remove a test, use drop")
    return {test: int(number) for test, number in points.items()}


def _days(text: str, context: Context) -> dict[str, int]:
    return {student: _whole_number(days, context)
            for student, days in _pairs(text, "bob: 3").items()}


TEXT = Type(lambda text, _: text, _quoted)
TITLE = Type(lambda text, _: escaped(text), _quoted)
PATH = Type(lambda text, context: context.base / os.path.expanduser(text))
SWITCH = Type(_switch, lambda value: "on" if value else "off")
SWITCH_OR_PATH = Type(
    _switch_or_path,
    lambda value: (SWITCH if isinstance(value, bool) else PATH).write(value))
NUMBER = Type(_number, _decimal)
PERCENT = Type(lambda text, context: _number(text.rstrip("% "), context),
               _decimal)
WHOLE_NUMBER = Type(_whole_number)
WHOLE_PERCENT = Type(_whole_percent)
GRADE = Type(_grade)
NAMES = Type(lambda text, _: tuple(text.replace(",", " ").split()), " ".join)
FILE_PATTERNS = Type(_file_patterns, ", ".join)
POINTS = Type(_points, _joined_pairs(", "))
DATES = Type(lambda text, _: _pairs(text, "bob: 2027-02-08"),
             _joined_pairs("\n"))
DAYS = Type(_days, _joined_pairs("\n"))
SOLUTIONS = Type(_solutions, _joined_pairs(", "))
TEAMS = Type(
    _partners, lambda teams: str(teams) if isinstance(teams, pathlib.Path)
    else "\n".join(map(" + ".join, teams)), may_be_empty=True)
