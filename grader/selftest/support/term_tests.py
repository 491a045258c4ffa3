"""The tests of a lab in a generated term, and their points after overrides.

results() stands in for the grader. points() is the manual's rule, written
without the grader's code. At a lab's later deadline, `old` counts only for
safety, and `more` pays only if `new` passes.
"""

import math

from class_results import one_test
from conclave.course import scoring

POINTS = {"a": 3, "safe": 2, "old": 0, "new": 2, "more": 2, "last": 1}
PARTS = {"A": ("a", "safe", "old"), "B": ("new", "more", "last")}
SAFETY_TESTS, VIOLATES = {"safe", "old"}, "new"
# The tests that fail, by an upload's quality and then by its files
FAILED = {0: [set(POINTS)], 3: [{"safe", "new", "last"}, {"safe", "last"}],
          8: [{"new"}, {"old", "last"}, {"a"}], 9: [{"last"}], 10: [set()]}
# The entries of each kind. Those of one kind would contradict each other.
ENTRIES = {
    "regrade": [("test", "safe", "full"),
                ("test", "safe", 1)], "part B": [("test", "new", "full"),
                                                 ("part", "B", "full"),
                                                 ("part", "B", 4)], "style":
    [("part", "A", "-1"), ("part", "A", "+2"), ("part", "A", "-50 %"),
     ("test", "safe", "+2"), ("test", "m*", "+1")]}
WORTHS = [{"test": "last", "worth": 0}, {"test": "last", "worth":
                                         3}, {"part": "A", "worth": 10},
          {"part": "B", "worth": 0, "total_stays": True}]


def failed_in(quality, files, is_later):
    variants = FAILED[quality]
    return variants[files % len(variants)] - (set() if is_later else {"old"})


def results(lab, quality, files, is_later):
    failed, tests = failed_in(quality, files, is_later), []
    new_work = {"new_work": f"{lab}/new", "pays_for": f"{lab}/2"}
    for part, names in PARTS.items():
        for name in (name for name in names if is_later or POINTS[name]):
            tests.append(
                one_test(
                    f"{lab}/{name}", 0, POINTS[name],
                    "failed" if name in failed else "passed", part=part,
                    own=False, safety=name in SAFETY_TESTS,
                    paid_earlier=name == "old", violated="vote-once"
                    if name == VIOLATES and name in failed else "",
                    **(new_work if is_later and name == "more" else {})))
    return scoring.scored(
        {"name": lab, "title": lab, "safety": {"percent": 15}}, tests)


def maxima(worth):
    if worth.get("part") == "A":
        return {**POINTS, "a": 6, "safe": 4}
    if worth.get("part") == "B":
        return {**dict.fromkeys(POINTS, 0), "a": 6, "safe": 4}
    return {**POINTS, "last": worth.get("worth", 1)}


def points(work, is_later, most, decided):
    """`work` is None without an upload. `decided` has an entry by kind."""
    failed = failed_in(work.score, work.files,
                       is_later) if work else set(POINTS)
    score = {name: 0 if name in failed else most[name] for name in most}
    _, what, value = decided.get("part B", ("", "", ""))
    if what == "new" or value == "full" or what == "B" and value >= sum(
            most[name] for name in PARTS["B"]):
        failed = failed - {"new"}
    if what == "new":
        score["new"] = most["new"]
    if is_later and "new" in failed and most["new"]:
        score["more"] = 0
    if what == "B":
        score.update(dict.fromkeys(PARTS["B"], 0))
        score["new"] = sum(
            most[name] for name in PARTS["B"]) if value == "full" else value
    if "regrade" in decided:
        _, _, value = decided["regrade"]
        score["safe"] = most["safe"] if value == "full" else value
        if value == "full":
            failed = failed - {"safe"}
    earned, part_a = sum(score.values()), score["a"] + score["safe"]
    _, what, value = decided.get("style", ("", "", "+0"))
    earned += -part_a / 2 if value == "-50 %" else max(int(value), -part_a)
    if what == "safe" and score["safe"] + 2 >= most["safe"]:
        failed = failed - {"safe"}
    is_unsafe = failed & SAFETY_TESTS or VIOLATES in failed and most[VIOLATES]
    if work and is_unsafe and "waiver" not in decided:
        return max(math.floor(earned * 85 / 100), min(earned, 1))
    return earned
