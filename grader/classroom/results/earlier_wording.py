"""Turns the sentences that kits up to 1.22 stored into today's data.

This is the only code that reads the kit's own wording.
"""

from __future__ import annotations

import re
from typing import Any, Dict, List, Mapping

from ..common.notice import from_text
from .records import UNTOUCHED, Note

Json = Dict[str, Any]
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
    names = {text: name for name, text in meta.get("provisional", {}).items()}
    found["provisional"] = {names.get(text) or text.split(" ")[0]: text
                            for text in meta.get("look", ())}
    return found


def notes_of(data: Mapping[str, Any]) -> List[Json]:
    """The "file_notes" of a meta.json or a result.json."""
    if "file_notes" in data:
        return list(data["file_notes"])
    found = []
    for text in (*data.get("findings", ()), *data.get("notes", ())):
        if text.endswith(_STARTER_CODE):
            found.append(Note(UNTOUCHED, text, True)._asdict())
        elif _COSTS.search(text):
            found.append(Note("", text, True)._asdict())
    return found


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


def ignored(listed: Mapping[str, Any]) -> List[Json]:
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
