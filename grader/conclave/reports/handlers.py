"""Finds the student's code for the message that a failure is about.

A test with many cases names that message as the failure's subject, such as
("request", Method.REQUEST_VOTE).
"""

from __future__ import annotations

import pathlib
from typing import Dict, List, Tuple

from ..common import c_source
from ..observed.frames import Method

# However a lab is organized, it has to call these (handout/raft/raft_msg.h).
DECODERS: Dict[Tuple[str, int], str] = {
    ("request", Method.REQUEST_VOTE): "get_request_vote",
    ("reply", Method.REQUEST_VOTE): "get_vote_reply",
    ("request", Method.APPEND_ENTRIES): "get_append_entries",
    ("reply", Method.APPEND_ENTRIES): "get_append_reply",
    ("request", Method.INSTALL_SNAPSHOT): "get_install_snapshot",
    ("reply", Method.INSTALL_SNAPSHOT): "get_snapshot_reply"}


def callers(decoder: str,
            directory: pathlib.Path) -> List[Tuple[str, int, str]]:
    """The file, line and name of each function of a lab that calls a
    decoder."""
    found = []
    for path in sorted(directory.glob("*.c")) if decoder else ():
        if path.is_file() and not path.is_symlink():
            functions = c_source.functions_in(path.read_text(errors="replace"))
            found += [(path.name, one.first, name)
                      for name, one in functions.items()
                      if f"{decoder}(" in one.code]
    return found
