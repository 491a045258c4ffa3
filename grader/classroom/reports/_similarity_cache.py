"""Repeats the search for copies only if the code of the class or the kit has
changed. It is the most expensive part of a report."""

from __future__ import annotations

import dataclasses
import hashlib
import os
import pathlib
from typing import Any, Iterable, List, Mapping, Sequence

from ..grading import grading
from ..results import store
from ..results.store import Graded
from ..roster.identity import label
from . import copies, similarity
from .similarity import Twin

_NAME = ".similarity.json"
# The search itself, and the starter code and solutions that it compares with
_OF_THE_KIT = ("grader/classroom", "grader/selftest/classroom", "labs",
               "solution", "handout/older", "docs")


def find(results: pathlib.Path, graded: Sequence[Graded]) -> List[Twin]:
    """As similarity.find()."""
    digest = hashlib.sha256(_states(
        grading.ROOT / name for name in _OF_THE_KIT))
    for row in graded:
        top = similarity._top(row)
        digest.update(_states([top]) + ascii((
            label(row), row.meta.get("with"),
            [lab["name"] for lab in row.labs])).encode())
    stored = store.read_json(results / _NAME) or {}
    if stored.get("key") == digest.hexdigest():
        return list(map(_twin, stored["twins"]))
    twins = similarity.find(graded, grading.ROOT.glob("labs/*/*.c"))
    store.write_json(results / _NAME, {
        "key": digest.hexdigest(),
        "twins": list(map(dataclasses.asdict, twins))})
    return twins


def _states(tops: Iterable[pathlib.Path]) -> bytes:
    """Any edit of a file changes the time of its status."""
    found = []
    for top in tops:
        for where, directories, names in os.walk(top):
            directories[:] = sorted(set(directories) - {"__pycache__"})
            for name in sorted(names):
                status = os.lstat(os.path.join(where, name))
                found.append((where, name, status.st_size, status.st_ctime_ns))
    return ascii(found).encode()


def _twin(data: Mapping[str, Any]) -> Twin:
    match = None
    if data["match"]:
        solution, files, found, total = data["match"]
        match = copies.Match(solution, tuple(files), found, total)
    return Twin(tuple(data["names"]), tuple(data["students"]),
                tuple(data["folders"]), data["is_solution"], match,
                data["percent"])
