"""Classroom 50's result.json. Who handed in what, and where, stands in the
environment that its runner gives an autograder.

https://github.com/foundation50/classroom50/wiki/Advanced-Autograding
"""

from __future__ import annotations

import datetime
import json
import os
from typing import Any

from . import common
from .common import View

_FROM = {"classroom": "CLASSROOM", "assignment": "ASSIGNMENT",
         "owner": "OWNER", "assignment_type": "ASSIGNMENT_TYPE",
         "submission": "SUBMISSION_TAG", "commit": "COMMIT_URL",
         "release": "RELEASE_URL", "review": "REVIEW_URL"}


def render(view: View) -> str:
    return json.dumps(results(view), indent=1) + "\n"


def results(view: View) -> dict[str, Any]:
    """The document. One without a test would count as passed: what cannot be
    graded is a test that failed."""
    tests: list[dict[str, Any]] = [{
        "test-name": f"{test['name']}: {test.get('deduction', test['title'])}",
        "passed": common.is_good(test), "score": int(test["score"]),
        "max-score": max(common.max_score(test), int(test["score"]))}
        for test in common.rows_of(view, allows_negative=False)]
    if not tests:
        tests = [{"test-name": "the submission can be graded", "passed": False,
                  "score": 0, "max-score":
                  sum(view.result.get("points", {}).values())}]
    now = datetime.datetime.now(datetime.timezone.utc)
    return {"schema": "classroom50/result/v1",
            **{name: os.environ.get(word, "") for name, word in _FROM.items()},
            "datetime": now.strftime("%Y-%m-%dT%H:%M:%SZ"),
            "score": sum(test["score"] for test in tests),
            "max-score": sum(test["max-score"] for test in tests),
            "tests": tests}
