"""The one reader of the text files that people write or export."""

from __future__ import annotations

import codecs
import contextlib

NOT_UTF8 = "is not UTF-8 text"
SAVE_AS_UTF8 = "save it as UTF-8"


class NotText(ValueError):
    """Says which file cannot be read, and what to do."""


def decode(data: bytes, name: object, encoding: str = "utf-8") -> str:
    """The text of the file `name`, without a byte order mark. Raises NotText.

    No text has a NUL, but UTF-16 that is read as anything else does. Unlike
    bytes.decode(), an incremental decoder does not guess UTF-16's byte order.
    """
    with contextlib.suppress(UnicodeError):
        text = codecs.getincrementaldecoder(encoding)().decode(data, True)
        if "\0" not in text:
            return text.lstrip("\ufeff")
    problem = NOT_UTF8 if encoding == "utf-8" else f"is not {encoding} text"
    raise NotText(f"{name} {problem}; {SAVE_AS_UTF8}")
