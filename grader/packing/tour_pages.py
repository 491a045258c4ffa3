"""The tours' pages for a package, drawn once for each state of the kit."""

from __future__ import annotations

import contextlib
import pathlib
from typing import Collection

from conclave.course import inputs
from conclave.playground import tours
from conclave.submissions.build import build_word

from .archive import Entry, replace

ROOT = pathlib.Path(__file__).resolve().parents[2]


def pages(absent_labs: Collection[str]) -> dict[str, Entry]:
    directory = ROOT / build_word() / "tours"
    kit = inputs.of_kit(ROOT, directory / "kit.json", with_sources=False)
    key = kit.files.encode()
    entries = {}
    for name, tour in tours.TOURS.items():
        has_lab = tour.lab not in absent_labs
        path = directory / f"{name}.{'playable' if has_lab else 'recorded'}"
        kept = b""
        with contextlib.suppress(OSError):
            kept = path.read_bytes()
        if not kept.startswith(key):
            kept = key + draw(name, has_lab).encode()
            if kit.is_stable:
                with contextlib.suppress(OSError):  # The kit may be read-only.
                    replace(path, kept)
        entries[f"docs/tours/{name}.html"] = Entry(kept.removeprefix(key))
    return entries


def draw(name: str, has_lab: bool) -> str:
    if has_lab:
        return tours.page(name)  # It offers `make play`, which needs the lab.
    return tours.page_of(tours.recording(name),
                         "A recording of the reference solution")
