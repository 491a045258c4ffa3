"""Gradescope's results.json.

https://gradescope-autograders.readthedocs.io/en/latest/specs/
"""

from __future__ import annotations

import json
from dataclasses import replace
from typing import Any, Dict, List

from . import common
from .common import View


def render(view: View) -> str:
    return json.dumps(results(view), indent=1) + "\n"


def results(view: View) -> Dict[str, Any]:
    """The document. Hidden tests are seen when view.shown.visibility says, and
    then without details. Until all entries are seen, no student sees a total: so
    what the staff alone may read is no entry, but printed (drive.py)."""
    tests = [_entry(test, "visible") for test in common.rows_of(view)]
    output = common.opening(replace(view, published=None))
    if view.published:
        tests += _published_entries(view, view.published)
        output = (f"{common.public_total(view)} The published grade adds the hidden "
                  f"ones.\n\n{output}").strip()
    for number, test in enumerate(tests, 1):
        test["number"] = str(number)
    return {"score": common.total(view.published or view)[0],
            "execution_time": round(view.result["seconds"], 3),
            "output": output, "output_format": "text",
            "visibility": "visible", "stdout_visibility": "hidden",
            "extra_data": common.facts(view), "tests": tests}


def _entry(test: common.Test, visibility: str) -> Dict[str, Any]:
    return {"name": f"{test['name']}: {test['title']}",
            "score": test["score"], "max_score": common.max_score(test),
            "status": "passed" if common.is_good(test) else "failed",
            "output": common.output(test), "output_format": "text",
            "visibility": visibility, "extra_data": {"status": test["status"]}}


def _published_entries(public: View, whole: View) -> List[Dict[str, Any]]:
    """The entries that lead from the public tests' points to the total."""
    visibility = whole.shown.visibility
    hidden = list(filter(common.is_hidden, common.tests_of(whole)))
    total, most = common.total(whole)
    rest = total - common.total(public)[0] - sum(test["score"] for test in hidden)
    text = f"Total: {total:g} of {most:g} points."
    if rest:
        text += (f" Scoring public and hidden tests together changes their sum by {rest:+g}, "
                 "because the safety deduction and the other scoring rules cover both.")
    return [*(_entry(test, visibility) for test in hidden), {
        "name": "The grade with the hidden tests", "score": rest, "max_score": 0,
        "output": f"{text}\n\n{common.opening(whole)}".strip(), "output_format": "text",
        "visibility": visibility}]
