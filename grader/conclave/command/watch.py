"""--watch: grades again whenever a source file of the submission is saved.

Each grade is a separate process, so that it starts from a clean state. A save
during a grade interrupts it, because its result would already be out of date.
"""

from __future__ import annotations

import glob
import pathlib
import subprocess
import sys
import time
from typing import Dict, Sequence, Tuple

from ..course import own_tests
from ..engine.verdict import EXIT_INTERRUPTED, EXIT_USAGE
from ..reports.explanation import short_path

POLL_S = 0.2
_SUFFIXES = (".c", ".h", ".py", ".scenario")
_PATTERNS = "*", "*/*", "*/*/*.[ch]", f"../{own_tests.DIRECTORY}/*/*"
_CLEAR_SCREEN = "\x1b[H\x1b[2J"

Snapshot = Dict[pathlib.Path, Tuple[int, int, int]]


def snapshot(directory: pathlib.Path) -> Snapshot:
    """The state of every source file. Editors' hidden files are left out."""
    found = {}
    # Unlike Path.glob, this survives a directory that git is replacing.
    top = glob.escape(str(directory))
    for path in (pathlib.Path(name) for pattern in _PATTERNS
                 for name in glob.glob(f"{top}/{pattern}")):
        if path.suffix in _SUFFIXES and not path.name.startswith((".", "#")):
            try:
                status = path.stat()
            except OSError:
                continue  # An editor is replacing it.
            found[path] = status.st_mtime_ns, status.st_size, status.st_ino
    return found


def run(command: Sequence[str], directory: pathlib.Path) -> int:
    """Runs the command after every change, until Ctrl-C or a usage error."""
    is_first = True
    try:
        while True:
            before = settled(directory)
            if sys.stdout.isatty():
                print(_CLEAR_SCREEN, end="", flush=True)
            status = _grade(command, directory, before)
            if status == EXIT_USAGE and is_first:
                return status
            is_first = False
            if snapshot(directory) == before:
                print(f"Watching {short_path(directory)}/ for changes. Press "
                      "Ctrl-C "
                      "to stop.", flush=True)
            while snapshot(directory) == before:
                time.sleep(POLL_S)
    except KeyboardInterrupt:
        return EXIT_INTERRUPTED


def settled(directory: pathlib.Path) -> Snapshot:
    """Waits until the editor has finished writing."""
    while True:
        before = snapshot(directory)
        time.sleep(POLL_S / 4)
        if snapshot(directory) == before:
            return before


def _grade(command: Sequence[str], directory: pathlib.Path,
           before: Snapshot) -> int:
    child = subprocess.Popen(command)
    try:
        while snapshot(directory) == before:
            try:
                return child.wait(POLL_S)
            except subprocess.TimeoutExpired:
                pass
        return EXIT_INTERRUPTED
    finally:
        child.terminate()
        child.wait()
