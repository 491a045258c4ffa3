"""What a scenario can do in a lab. It all follows from the lab's own files:
lab.mk, the messages of its LAB, and demo.py if there is one."""

from __future__ import annotations

import functools
import pathlib
import sys
from dataclasses import replace
from typing import Sequence

from basics import lab_names, strays

from ..course import discover
from ..course.spec import Lab
from ..demo import lab as demos
from ..demo.messages import KIT_MESSAGES
from ..observed import frames
from ..observed.frames import Method
from ..picture.messages import kinds_of

OTHER = "Other"  # the type of a message that no lab describes
_LABS = pathlib.Path(__file__).resolve().parents[3] / "labs"
_RAFT = (Method.REQUEST_VOTE, Method.APPEND_ENTRIES, Method.INSTALL_SNAPSHOT,
         Method.PRE_VOTE, *KIT_MESSAGES)


class Profile:
    def __init__(self, stages: Sequence[Lab]):
        self.lab = lab = stages[-1]
        app = (_LABS / lab.folder / "lab.mk").read_text(encoding="utf-8")
        # A lab without a demo has that of the lab below, except for lab 1's.
        self.demo = next(
            (demos.find(_LABS, name)
             for name in reversed(lab.stages[1:] or lab.stages)
             if (_LABS / _folders()[name] / demos.FILE).is_file()),
            demos.LabDemo())
        self.has_raft = "election" in lab.stages
        self.has_log = "replication" in lab.stages
        self.has_ledger = "apps/ledger/" in app
        self.has_own_messages = "apps/messages/" in app  # students name them
        self.has_leases = "lease" in lab.stages
        self.is_linearizable = bool({"kv", "register"} & set(lab.stages))
        methods = [*(_RAFT if self.has_raft else ()), *(
            one for stage in stages[1:] or stages for one in stage.messages)]
        # The types of a method's request and reply.
        self.kinds: dict[int, Sequence[str]] = {
            one: kinds_of(one.name) for one in methods}
        allowed = {
            "timeout elect heartbeat": self.has_raft,
            "replicate": self.has_log,
            "snapshot": "persistence" in lab.stages,
            "log term": self.has_raft and "memstore" in app,
            "groups": bool(self.demo.group_size),
            "write read": self.has_ledger
            or {"SET", "GET"} <= set(self.demo.commands)}
        self.lacks = [verb for verbs, is_allowed in allowed.items()
                      if not is_allowed for verb in verbs.split()]
        # Raft's own state takes the place of a Raft lab's columns. A probe is
        # local only in a lab without a leader.
        self.columns = [
            one for one in self.demo.columns if not self.has_raft
            and not (one.is_probe and self.demo.leader)]


@functools.lru_cache(maxsize=None)
def _folders() -> dict[str, str]:
    folders = sorted((path.parent.name for path
                      in strays.glob(_LABS, "*/lab.mk")),
                     key=lambda name: (name.find("-"), name))
    return {lab_names.name_of(folder): folder for folder in folders}


def names() -> list[str]:
    """The labs that have a node, in the order of the course."""
    return list(_folders())


def named(word: str) -> str:
    """Accepts each of a lab's names. Raises ValueError."""
    folder = lab_names.find(word, _folders().values())
    if folder:
        return lab_names.name_of(folder)
    if lab_names.find(word, lab_names.folders_in(_LABS)):
        raise ValueError(f"the lab {word} has no node of yours to run; use "
                         "one of: " + ", ".join(names()))
    raise ValueError(f"this kit has no lab {word[:40]!r}; use one of: "
                     + ", ".join(names()))


@functools.lru_cache(maxsize=None)
def profile(name: str) -> Profile:
    """Raises ValueError and GraderError."""
    folder = _folders()[named(name)]
    # Loading a lab again would replace modules that a grade is using.
    if discover.package_of(folder) not in sys.modules:
        discover.load_all(_LABS, [name])
    stages = discover.stages_of(_LABS, folder)
    *below, lab = (sys.modules[discover.package_of(_folders()[stage])].LAB
                   for stage in stages)
    if "election" in stages:
        frames.learn(KIT_MESSAGES)
    return Profile([*below, replace(lab, folder=folder, stages=stages)])
