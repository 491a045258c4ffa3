"""Runs single tests again: after a grader failure, or on request (--rerun).

    result = settle(result, again)

Locally, a test in which the grader itself failed costs nothing. In official
grading the submission may have caused the failure, so it must gain nothing:
the test runs once more. If the grader fails again, the test counts in
max_score, gives no points, and is "provisional" until someone reviews it.

rerun() grades one test on the files that were graded before, and keeps the
rest of the result. meta.json and grade.txt record both verdicts.
"""

from __future__ import annotations

import dataclasses
import datetime
import pathlib
import re
import tempfile
from typing import (Any, Callable, Dict, List, Mapping, Optional, Sequence,
                    Tuple)

from adapters.shown import NOT_RUN, OURS

from ..common.trouble import Trouble
from ..results import for_student, store
from . import grading
from .cache import Options

Result = Mapping[str, Any]
Tests = List[Dict[str, Any]]
Again = Callable[[Sequence[str], Sequence[str]], Optional[Result]]
_SEEDS = re.compile(r"(?:secret|published seeds|from seed) \w+")
Key = Tuple[str, str]  # a test's name and stack


def settle(result: Result, again: Again) -> Result:
    """A result in which every test has a verdict or is provisional. again is
    called once if need be, with names of labs and of tests."""
    broken = _broken(result)
    if not broken:
        return result
    second = again([str(lab["name"]) for lab in result["labs"]
                    if any(map(_is_ours, _all(lab)))],
                   sorted({name for name, _ in broken}))
    found = {_key(test): test for lab in (second or {"labs": ()})["labs"]
             for test in _all(lab)}
    labs = [_merge(lab, found) for lab in result["labs"]]
    return {**result, "labs": labs,
            "score": sum(lab["score"] for lab in labs),
            "max_score": sum(lab["max_score"] for lab in labs)}


def is_needed(result: Result) -> bool:
    """Whether the grader failed in any test."""
    return bool(_broken(result))


def count_unrun(result: Result) -> Result:
    """The result of a grade that was stopped for being slow: what was not run
    keeps its place in max_score, too."""
    labs: List[Dict[str, Any]] = [{**lab, "tests": [
        {**test, "provisional": True} if test["status"] == NOT_RUN else test
        for test in lab["tests"]]} for lab in result["labs"]]
    labs = [{**lab, "max_score": _points(lab["tests"])[1]} for lab in labs]
    return {**result, "labs": labs,
            "max_score": sum(lab["max_score"] for lab in labs)}


def to_look_at(result: Result) -> List[str]:
    """A sentence for the instructor on each test that is provisional."""
    return [f"{test['name']} needs review: the grader itself failed in it "
            f"twice ({test['observed']}), so its {test['max_score']} points "
            "are withheld; set the test's score in overrides.json"
            for lab in result.get("labs", ()) for test in lab["tests"]
            if test.get("provisional") and _is_ours(test)]


def tried_twice(result: Result) -> List[str]:
    """Names of the tests that have a verdict from their second try."""
    return [str(test["name"]) for lab in result.get("labs", ())
            for test in lab["tests"]
            if test.get("first_try") and not test.get("provisional")]


def _broken(result: Result) -> List[Key]:
    return [_key(test) for lab in result["labs"] for test in _all(lab)
            if _is_ours(test)]


def _all(lab: Mapping[str, Any]) -> Tests:
    return [*lab["tests"], *lab.get("other_tests", ())]


def _key(test: Mapping[str, Any]) -> Key:
    return str(test["name"]), str(test.get("stack", ""))


def _is_ours(test: Mapping[str, Any]) -> bool:
    return bool(test["status"] == OURS)


def _merge(lab: Mapping[str, Any], found: Mapping[Key, Mapping[str, Any]]
           ) -> Dict[str, Any]:
    """A lab with what the second try found out; the better stack counts."""
    runs = [[_settled(test, found.get(_key(test))) for test in lab[name]]
            for name in ("tests", "other_tests") if lab.get(name)]
    points = [_points(run) for run in runs]
    best = max(range(len(runs)), key=lambda at: (points[at], -at))
    told = {**lab, "tests": runs[best], "score": points[best][0],
            "max_score": points[best][1], "other_tests":
            [test for run in runs if run is not runs[best] for test in run]}
    if "counted" in lab:
        told["counted"] = runs[best][0]["stack"]
        told["stacks"] = {run[0]["stack"]: score for run, (score, _)
                          in sorted(zip(runs, points), key=lambda one:
                                    list(lab["stacks"]).index(
                                        one[0][0]["stack"]))}
    return told


def _settled(test: Dict[str, Any], second: Optional[Mapping[str, Any]]
             ) -> Dict[str, Any]:
    """The second verdict on a test, if the first one was none."""
    if not _is_ours(test):
        return test
    if second is None or second["status"] in (OURS, NOT_RUN):
        return {**test, "score": 0, "provisional": True,
                "first_try": test["observed"]}
    return {**second, "first_try": test["observed"]}


def _points(run: Tests) -> Tuple[int, int]:
    """(points, most points) of one stack."""
    return (sum(int(test["score"]) for test in run),
            sum(int(test["max_score"]) for test in run
                if test["status"] not in (OURS, NOT_RUN)
                or test.get("provisional")))


def rerun(results: pathlib.Path, options: Options, student: str, test: str,
          grader: Optional[pathlib.Path] = None) -> str:
    """Runs it, and says how it went. Trouble."""
    one = store.read(results / store.STUDENTS / student)
    if one is None or not one.labs:
        raise Trouble(f"{results} has no test results for {student}")
    lab = next((str(lab["name"]) for lab in one.labs for found in lab["tests"]
                if found["name"] == test), None)
    if lab is None:
        raise Trouble(f"{student} has no result for a test named {test}")
    before, now = (_SEEDS.findall(text) for text in (
        str(one.meta.get("options", "")), options.told()))
    if before != now:
        raise Trouble(f"{student} was graded with other seeds "
                      f"({', '.join(before) or 'the public ones'}); give "
                      "--rerun the same --secret or --seed")
    options = dataclasses.replace(options, labs=(lab,), only=(test,))
    if grader is None:
        options = dataclasses.replace(options,
                                      sandbox=grading.build_kit(options))
    again = _grade(one, options, grader)
    runs = {(found["name"], found["stack"]): found
            for part in (again or {"labs": ()})["labs"]
            for found in (*part["tests"], *part.get("other_tests", ()))
            if found["name"] == test and found["status"] != "not_run"}
    if not runs:
        raise Trouble(f"{test} produced no verdict, so nothing was changed")
    told = _put(one, runs)
    store.write_json(one.folder / store.RESULT, one.result)
    store.write_json(one.folder / store.META, one.meta)
    for_student.write(one.folder, one.result)
    return f"{student}: {told}"


def _grade(one: store.Graded, options: Options, grader: Optional[pathlib.Path]
           ) -> Optional[Result]:
    top = one.folder / store.SUBMISSION / str(one.meta.get("top", ""))
    with tempfile.TemporaryDirectory(prefix="cv-class-") as folder:
        scratch = pathlib.Path(folder)
        scratch.chmod(0o711)
        grading.copy_build(scratch / "build")
        grading.run([*grading.grader_of(grader), *grading.words(options),
                     "--submission", str(top), "--json",
                     str(scratch / store.RESULT)],
                    scratch, scratch / store.TEXT,
                    60.0 * options.limit_minutes)
        found: Optional[Result] = store.read_json(scratch / store.RESULT)
        return found


def _put(one: store.Graded, runs: Mapping[Any, Result]) -> str:
    """Puts the new runs in the place of the old; what has changed."""
    told: List[str] = []
    for lab in one.result["labs"]:
        for kind in ("tests", "other_tests"):
            for at, old in enumerate(lab.get(kind, ())):
                new = runs.get((old["name"], old["stack"]))
                if new is None:
                    continue
                lab[kind][at] = new
                if kind == "tests":
                    lab["score"] += new["score"] - old["score"]
                    told.append(f"{old['name']} was rerun: {new['status']} "
                                f"({new['score']:g} points), previously "
                                f"{old['status']} ({old['score']:g})")
    one.result["score"] = sum(lab["score"] for lab in one.result["labs"])
    one.meta["score"] = one.result["score"]
    day = datetime.datetime.now(datetime.timezone.utc).date().isoformat()
    one.meta.setdefault("notes", []).extend(f"{line}, {day}" for line in told)
    return "; ".join(told)
