"""What an Autolab autograder prints: text for students and staff, and in the last
line the points of each problem. Problems are called as labs are: rpc, election,
... Autolab takes a megabyte of text, and cuts out the middle of more; a line
without any problem is an error to it.

https://docs.autolabproject.com/lab/
"""

from __future__ import annotations

import json

from . import text
from .common import View

MAX_CHARACTERS = 250_000  # of four bytes at most


def render(view: View) -> str:
    told = text.render(view)
    if len(told) > MAX_CHARACTERS:
        told = told[:MAX_CHARACTERS] + "\n(truncated)\n"
    barrier = view.result.get("barrier")
    if barrier:
        told += f"Sandbox inside Autolab's container: {barrier}\n"
    return told + scores(view) + "\n"


def scores(view: View) -> str:
    """The last line."""
    found = {name: 0 for name in view.result.get("points", ())}
    found.update({lab["name"]: text.points(lab)
                  for lab in view.result["labs"]})
    return json.dumps({"scores": found, "scoreboard":
                       [*found.values(), sum(found.values())]})
