"""A table in a file of JSON lines, which several processes may extend."""

from __future__ import annotations

import contextlib
import json
import pathlib
from typing import Any, Callable


class Memo:
    def __init__(self, path: pathlib.Path):
        path.parent.mkdir(parents=True, exist_ok=True)
        self._path = path
        self._read_bytes = 0
        self.values: dict[str, Any] = {}
        self.refresh()

    def refresh(self) -> None:
        """Reads what other processes have added."""
        with contextlib.suppress(FileNotFoundError), \
                self._path.open("rb") as file:
            file.seek(self._read_bytes)
            data = file.read().rpartition(b"\n")[0]
            self._read_bytes += len(data)
            for line in data.splitlines():
                # An interruption can leave an incomplete line.
                with contextlib.suppress(ValueError, TypeError):
                    self.values.update(json.loads(line))

    def put(self, key: str, value: Any) -> None:
        if self.values.get(key) != value:
            self.values[key] = value
            with self._path.open("ab", buffering=0) as file:
                file.write(json.dumps({key: value}).encode() + b"\n")

    def get(self, key: str, compute: Callable[[], Any]) -> Any:
        if key not in self.values:
            self.refresh()
        if key not in self.values:
            self.put(key, compute())
        return self.values[key]
