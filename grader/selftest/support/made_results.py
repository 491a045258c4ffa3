"""Builds results for self-tests, from the fields of any of their records."""

import dataclasses

from conclave.course.results import TestResult
from conclave.course.verdicts import (Diagnosis, DiskEvidence, Effort,
                                      Evidence, Verdict)

_RECORDS = {"verdict": Verdict, "evidence": Evidence, "diagnosis": Diagnosis}
_IN_EVIDENCE = {"disk": DiskEvidence, "effort": Effort}


def made_result(name, title, part, kind, stack, max_score, seed, replay,
                world="real", **more):
    return changed(TestResult(name, title, part, kind, stack, max_score,
                              seed=seed, replay=replay, world=world), **more)


def changed(result, **more):
    """`disk` and `diagnosis` are the lines of those records."""
    values = dict(more)
    if "disk" in values:
        values["disk"] = result.evidence.disk._replace(lines=values["disk"])
    for attribute, record in _IN_EVIDENCE.items():
        old = values.get(attribute, getattr(result.evidence, attribute))
        if own := _take(values, record._fields):
            values[attribute] = old._replace(**own)
    if "diagnosis" in values:
        values["lines"] = values.pop("diagnosis")
    result = dataclasses.replace(result, **_take(values, vars(result)))
    for attribute, record in _RECORDS.items():
        own = _take(values, record.__dataclass_fields__)
        result = dataclasses.replace(result, **{
            attribute: dataclasses.replace(getattr(result, attribute), **own)})
    if values:
        raise TypeError(f"a result has no field {min(values)}")
    return result


def _take(values, names):
    return {name: values.pop(name) for name in names if name in values}
