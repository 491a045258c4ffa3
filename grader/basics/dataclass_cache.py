"""Keeps the bytecode of dataclasses' methods from one command to the next.

Python generates and compiles these methods whenever a class is defined, which
takes a quarter of a command's start. An entry's key is the generated source,
so no edit can make it stale. The file is in __pycache__, and is written only
when Python writes other bytecode.
"""

from __future__ import annotations

import atexit
import contextlib
import dataclasses
import hashlib
import importlib.machinery
import importlib.util
import marshal
import sys
from typing import Any

PATH = importlib.util.cache_from_source(__file__, optimization="methods")
_HEADER_BYTES = 16  # as in other bytecode files

_stored: dict[str, bytes] = {}  # marshalled code, by its source
_added: dict[str, bytes] = {}


def install() -> None:
    """Applies to the classes that are defined from now on."""
    with contextlib.suppress(OSError), open(PATH, "rb") as file:
        header, data = file.read(_HEADER_BYTES), file.read()
        if header == _header(data):
            _stored.update(marshal.loads(data))
    setattr(dataclasses, "exec", _exec)  # It hides the built-in function.
    atexit.register(_save_if_allowed)


def save() -> None:
    """Does nothing if the directory cannot be written."""
    if _added:
        _stored.update(_added)
        _added.clear()
        data = marshal.dumps(_stored)
        loader = importlib.machinery.SourceFileLoader(__name__, __file__)
        loader.set_data(PATH, _header(data) + data, _mode=0o644)


def _save_if_allowed() -> None:
    if not sys.dont_write_bytecode:
        save()


def _header(data: bytes) -> bytes:
    """It differs for damaged data, and for another Python's bytecode."""
    digest = hashlib.sha256(importlib.util.MAGIC_NUMBER + data).digest()
    return digest[:_HEADER_BYTES]


def _exec(source: str, *namespaces: dict[str, Any]) -> None:
    if source in _stored:
        code = marshal.loads(_stored[source])
    else:
        code = compile(source, "<string>", "exec", dont_inherit=True)
        _added[source] = marshal.dumps(code)
    exec(code, *namespaces)
