"""Turns stored text into today's data: the sentences of kits up to 1.22, and
the ledger's rows, whose form is still that of those kits.

This is the only code that reads the kit's own wording.
"""

from __future__ import annotations

import re
from typing import Any, Mapping

from ..common.notice import from_text
from .records import SEPARATOR, UNTOUCHED, Item, Note, Points

Json = dict[str, Any]
_STARTER_CODE = "is unchanged from the starter code"
_COSTS = re.compile(
    r"is as it was handed out: |is damaged|; it was (left out|ignored)$|"
    r"does not compile|calls \w+\(\)| missing: | (was|were) (left out|ignored|"
    r"replaced by the kit's own version)(, since |: it defines )")
_OPTIONS = {"world": "world", "secret": "secret", "own secret": "own_secret",
            "published seeds": "published", "hidden tests": "hidden",
            "course file": "course", "kit": "kit"}
_IGNORED = {
    "not-a-submission": r"()(.+)( was ignored: it is not a submission)",
    "symbolic-link": r"()(.+)( was ignored: it is a symbolic link; .*)",
    "not-a-file": r"()(.+)( was ignored: it is not a file or directory)",
    "no-clone": r"(scores\.csv has a submission of )(.+)(, but no clone .*)",
    "unread-times": r"(Brightspace's download was not [^:]+: )(.+)(; .*)"}


def completed(meta: Mapping[str, Any]) -> Json:
    """A meta.json with the keys that only later kits store. Kit 1.22's --rerun
    updates only "look", so that list decides which tests are provisional."""
    found = dict(meta)
    if "run" not in meta:
        found["run"] = _options(str(meta.get("options", "")))
    found["file_notes"] = notes_of(meta)
    found.setdefault("refused_for", meta.get("refused", "").partition("; ")[0])
    names = {text: name for name, text in meta.get("provisional", {}).items()}
    found["provisional"] = {names.get(text) or text.split(" ")[0]: text
                            for text in meta.get("look", ())}
    return found


def notes_of(data: Mapping[str, Any]) -> list[Note]:
    """The "file_notes" of a meta.json or a result.json."""
    if "file_notes" in data:
        return [Note(**note) for note in data["file_notes"]]
    return [Note(UNTOUCHED if text.endswith(_STARTER_CODE) else "", text, True)
            for text in (*data.get("findings", ()), *data.get("notes", ()))
            if text.endswith(_STARTER_CODE) or _COSTS.search(text)]


def ledger_row(stored: Mapping[str, str]) -> Json:
    """The heading of a column of points may contain a colon, and so may the
    reason for a decision."""
    row: Json = dict(stored)
    for name in row.keys() & {"grade", "tests"}:
        if found := re.fullmatch(r"(\d+\.?\d*) of (\d+\.?\d*)", row[name]):
            row[name] = Points(float(found[1]), float(found[2]))
    for name in row.keys() & {"ids", "calculation", "points", "decisions"}:
        row[name] = list(filter(None, row[name].split(SEPARATOR)))
    for name, split in (("points", str.rpartition),
                        ("decisions", str.partition)):
        if name in row:
            row[name] = [Item(*split(text, ": ")[::2]) for text in row[name]]
    return row


def _options(line: str) -> Json:
    labs, *parts = line.split(", ")
    found: Json = {"labs": [] if labs == "all labs" else labs.split()}
    for part in parts:
        name, _, value = part.rpartition(" ")
        if part.startswith("only "):
            found["only"] = part.split()[1:]
        elif name in _OPTIONS:
            found[_OPTIONS[name]] = value
        elif name == "from seed":
            found["seed"] = int(value)
        elif value == "seeds" and name.isdigit():
            found["seeds"] = int(name)
    return found


def ignored(listed: Mapping[str, Any]) -> list[Json]:
    """class.json's warnings about the download, as in Notice.as_json()."""
    found = list(listed.get("ignored", ()))
    for text in listed.get("refused", ()):
        data = from_text(text).as_json()
        for kind, pattern in _IGNORED.items():
            match = re.fullmatch(pattern, text)
            if match:
                data.update(kind=kind, facts=[match[2]],
                            template=f"{match[1]}{{}}{match[3]}")
        found.append(data)
    return found
