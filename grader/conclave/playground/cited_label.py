"""The label of a message that an alert cites."""

from __future__ import annotations


class CitedLabel(str):
    """It starts with the frame's number, which differs between two runs."""

    without_number: str


def cited_label(number: int, label: str) -> CitedLabel:
    text = CitedLabel(f"frame {number}: {label}")
    text.without_number = label
    return text


def without_number(label: str) -> str:
    return label.without_number if isinstance(label, CitedLabel) else label
