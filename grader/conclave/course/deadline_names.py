"""Lets commands take a deadline's name, such as election.part-a, as a lab."""

from __future__ import annotations

import argparse
import pathlib
import re

from basics import lab_names

from ..common import archive
from . import course_file

_ROOT = pathlib.Path(__file__).resolve().parents[3]


def split(name: str) -> tuple[str, str]:
    """Returns ("election.part-a", "election/3") for "2.part-a/3", and
    ("", name) for a name without a deadline. Raises BadCourse if the lab has
    deadlines with labels, but not this one."""
    found = re.fullmatch(r"([\w-]+)(\.[\w-]+)(/.*)?", name)
    if found is None or archive.is_named(name):
        return "", name
    lab = lab_names.canonical(found[1])
    plan = course_file.find(_ROOT)
    if all(section.title == lab for section in plan.sections_of(lab)):
        return "", name
    title = lab + found[2].lower()
    plan.select([title])
    return title, lab + (found[3] or "")


def lab_argument(name: str) -> str:
    """For argparse: lab_names.canonical(), which also accepts a deadline."""
    try:
        return lab_names.canonical(split(name)[1])
    except course_file.BadCourse as error:
        raise argparse.ArgumentTypeError(str(error)) from None
