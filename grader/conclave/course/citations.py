"""Rules and hints cite steps by their labels, also in stored results.
Reports show the names instead."""

from __future__ import annotations

import re

from basics import step_names

from . import markdown, tasks

_CITATION = re.compile(
    r"(?P<page>labs/(?P<folder>\d+-(?P<lab>[\w-]+))/README\.md"
    rf"(?:, Part \w)?), (?:Tasks? |(?P=lab)/)(?P<labels>{tasks.LABEL}\b"
    rf"(?: to {tasks.LABEL}\b|(?:, {tasks.LABEL})* and {tasks.LABEL}\b)?)")
_ID = re.compile(rf"(?<=step )[a-z]+/{tasks.LABEL}\b")


def with_names(text: str) -> str:
    return _ID.sub(lambda found: step_names.shown(found[0]),
                   _CITATION.sub(_named, text))


def _named(found: re.Match[str]) -> str:
    directory = step_names.LABS / found["folder"]
    labels = re.findall(tasks.LABEL, found["labels"])
    is_range = " to " in found["labels"]
    if is_range and "".join(labels).isdigit():
        labels += map(str, range(int(labels[0]), int(labels[1])))
    cited = [task for label in labels
             for task in tasks.meant_by(directory, label)]
    names = [task.name for task in tasks.of_lab(directory) if task in cited]
    page = tasks.text_of(directory / "README.md") if names else ""
    if not tasks.HEADING.search(markdown.masked(page)):
        return found[0]
    if len(names) == 1:
        return f"{found['page']}, step {names[0]}"
    if is_range or len(labels) == 1 and len(names) > 2:
        return f"{found['page']}, steps {names[0]} to {names[-1]}"
    return f"{found['page']}, steps {', '.join(names[:-1])} and {names[-1]}"
