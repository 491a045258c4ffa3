"""Runs the steps of docs/example.md, so that the page shows real output.

The bug is in a function that the skeleton provides, so the page gives away no
part of a task.
"""

from __future__ import annotations

import functools
import os
import pathlib
import re
import shutil
import subprocess
import sys

from conclave.submissions.build import build_word

ROOT = pathlib.Path(__file__).resolve().parents[2]
ENV = {**os.environ, "MAKEFLAGS": "", "COLUMNS": "100", "NO_COLOR": "1",
       "CONCLAVE_COURSE": "", "CONCLAVE_MEMORY_CHECKS": "0",
       "CONCLAVE_SUSPECTS": "0", "CONCLAVE_REUSE": "0", "CONCLAVE_STEPS": "0"}
TEST = "election/vote_survives_crash"
PROVIDED = """\
    raft.current_term = term;
    raft.voted_for = voted_for;
    store_set_vote(term, voted_for);
"""
BUGGY = """\
    if (term != raft.current_term) /* avoid a needless write */
        store_set_vote(term, voted_for);
    raft.current_term = term;
    raft.voted_for = voted_for;
"""


@functools.lru_cache(maxsize=None)
def grade(body: str, *arguments: str) -> list[str]:
    """Grades labs 1 and 2 with this body of set_vote. Returns the report
    as it would be for code in labs/."""
    labs = os.path.join(build_word(), "example")
    for lab in "1-rpc", "2-election":
        shutil.copytree(ROOT / "solution" / lab, ROOT / labs / lab,
                        dirs_exist_ok=True)
    file = ROOT / labs / "2-election" / "election.c"
    text = file.read_text(encoding="utf-8")
    if PROVIDED not in text:
        raise ValueError("set_vote has changed; update manual/example.py")
    file.write_text(text.replace(PROVIDED, body), encoding="utf-8")
    output = subprocess.run(
        [sys.executable, "grader/grade", *arguments, "--submission", labs,
         "--world", "sim"], cwd=ROOT, env=ENV, text=True,
        stdout=subprocess.PIPE).stdout
    for ours in f" --submission {labs}", f" SUBMISSION={labs}":
        output = output.replace(ours, "")
    return output.replace(labs, "labs").splitlines()


def _report() -> list[str]:
    lines = grade(BUGGY, TEST)
    return lines[next(at for at, line in enumerate(lines)
                      if line.startswith(f"FAILED {TEST}")):]


def _pass() -> list[str]:
    """The lab's row of the score table, without the time that it took."""
    rows = []
    for line in grade(PROVIDED, TEST):
        row = re.match(r"Lab 2: .* \d+/\d+", line)
        if row:
            rows.append(row[0])
    return rows


def step(name: str, _: str) -> str:
    """The text of the generated block `example NAME`."""
    if name == "bug":
        return f"```c\n{BUGGY}```\n"
    lines = {"report": _report, "pass": _pass}[name]()
    return "```text\n" + "\n".join(lines) + "\n```\n"
