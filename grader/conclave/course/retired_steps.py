"""The labels of steps that a released kit had, and their successors.

Students' notes and scripts still use these labels.
"""

from __future__ import annotations

from basics import step_names

_SUCCESSORS = {
    "persistence/5a": "5b",
    "persistence/10b": "9c",
    "persistence/11b": "13f",
    "persistence/13b": "13c",
    "persistence/14b": "14c",
}
_REMOVED = {
    "persistence/11b": "a failed sync of the directory stops the node, so "
                       "your code does not have to verify names",
}


def successor(lab: str, label: str) -> str:
    """Returns the label of the step that has this label's tests today."""
    return _SUCCESSORS.get(f"{lab}/{label}", label)


def is_removed(lab: str, label: str) -> bool:
    """Whether the step's work is gone, and not merged into another step."""
    return f"{lab}/{label}" in _REMOVED


def note(lab: str, label: str) -> str:
    """Says what became of a step. Returns "" for any other label."""
    old, new = f"{lab}/{label}", f"{lab}/{successor(lab, label)}"
    if old in _REMOVED:
        return (f"Step {old} is gone: {_REMOVED[old]}. Its remaining tests "
                f"are in the check of {step_names.shown(new)}.")
    return "" if old == new else \
        f"Step {old} is now part of {step_names.shown(new)}."
