"""Gradescope's results.json.

https://gradescope-autograders.readthedocs.io/en/latest/specs/
"""

from __future__ import annotations

import json
from typing import Any, Dict, List

from . import common
from .common import View


def render(view: View) -> str:
    return json.dumps(results(view), indent=1) + "\n"


def results(view: View) -> Dict[str, Any]:
    """The document. Hidden tests are seen when view.shown.visibility says, and
    then without details. Until all entries are seen, no student sees a total: so
    what the staff alone may read is no entry, but printed (drive.py)."""
    tests: List[Dict[str, Any]] = []
    for number, test in enumerate(common.rows_of(view), 1):
        hidden = common.is_hidden(test)
        tests.append({
            "name": f"{test['name']}: {test['title']}",
            "number": str(number),
            "score": test["score"], "max_score": common.max_score(test),
            "status": "passed" if common.is_good(test) else "failed",
            "output": common.output(test),
            "output_format": "text",
            "visibility": view.shown.visibility if hidden else "visible",
            "extra_data": {"status": test["status"]}})
    return {"score": common.total(view)[0],
            "execution_time": round(view.result["seconds"], 3),
            "output": common.opening(view), "output_format": "text",
            "visibility": "visible", "stdout_visibility": "hidden",
            "extra_data": common.facts(view), "tests": tests}
