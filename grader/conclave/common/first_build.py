"""Tells the user why a command is slow when it has to compile the kit."""

from __future__ import annotations

import functools
import os
import sys

NOTICE = "Building the kit. Later runs will start sooner."


@functools.lru_cache(maxsize=None)
def announce() -> None:
    """Prints the notice once per process. It goes to the standard error,
    because scripts read the standard output."""
    if sys.stderr.isatty() and os.environ.get("TERM") != "dumb":
        sys.stderr.write("\r\x1b[K")  # Erases a progress line.
    print(NOTICE, file=sys.stderr, flush=True)
