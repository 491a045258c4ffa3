"""Keeps what was expensive to compute for the next command.

    with memo.kept_in(path, basis) as remember:
        value = remember(key, compute)

A value must be JSON, and must follow from its key and the basis alone. The
file has only what the last command used, and may be deleted at any time.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import pathlib
from typing import Any, Callable, Iterator

from ..common.trouble import Trouble
from . import store

Remember = Callable[[object, Callable[[], Any]], Any]


def always_compute(_key: object, compute: Callable[[], Any]) -> Any:
    return compute()


def digest(key: object) -> str:
    return hashlib.sha256(ascii(key).encode()).hexdigest()[:32]


@contextlib.contextmanager
def kept_in(path: pathlib.Path, basis: object = "") -> Iterator[Remember]:
    stored: dict[str, Any] = {}
    with contextlib.suppress(Trouble):
        stored = store.read_json(path) or {}
    used: dict[str, Any] = {}
    start = digest(basis)

    def remember(key: object, compute: Callable[[], Any]) -> Any:
        name = digest((start, key))
        if name not in used:
            used[name] = stored[name] if name in stored else compute()
        return used[name]

    yield remember
    if used and used.keys() != stored.keys():
        store.write_text(path, json.dumps(used))
