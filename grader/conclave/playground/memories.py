"""Keeps each tab's moves for the next `make play`.

A browser would keep them by port, and the port may change. Each tab has its
own file, so that none can erase another's. page/memory.js defines the content.
"""

from __future__ import annotations

import contextlib
import json
import pathlib
import re
from typing import Any

from basics.atomic import replace_file

MAX_BYTES = 4 << 20  # of a request; JSON takes up to six for a character
_MAX_TABS = 8


class Memories:
    def __init__(self, directory: pathlib.Path):
        self._directory = directory

    def _files(self) -> list[pathlib.Path]:
        """The newest is last."""
        times = {}
        for path in self._directory.glob("*.json"):
            with contextlib.suppress(OSError):  # Another command deleted it.
                times[path] = path.stat().st_mtime_ns
        return sorted(times, key=times.__getitem__)

    def read(self) -> list[Any]:
        found = []
        for path in self._files():
            with contextlib.suppress(OSError, ValueError):
                found.append(json.loads(path.read_bytes()))
        return found

    def remember(self, body: str) -> str:
        """Answers the page's request."""
        request = json.loads(body)
        if not re.fullmatch(r"[0-9]{1,40}", request["tab"]):
            raise ValueError("invalid name of a tab")
        try:
            self._directory.mkdir(parents=True, exist_ok=True)
            replace_file(self._directory / f"{request['tab']}.json",
                         json.dumps(request["memory"]))
            for path in self._files()[:-_MAX_TABS]:
                path.unlink(missing_ok=True)
        except OSError as error:
            return json.dumps({"error": str(error)})
        return "{}"
