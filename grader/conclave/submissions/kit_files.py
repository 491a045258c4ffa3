"""Recognizes the kit's own files in a submission, whichever kit it is from."""

from __future__ import annotations

import hashlib
import pathlib
import re

from ..course import released, kit
from ..course.spec import Lab
from . import design
from .stage_files import _read_or_none, bare

TOLD = "KIT"  # "kit NUMBER": the package that packed the submission


def headers(root: pathlib.Path, lab: Lab, folder: pathlib.Path
            ) -> dict[str, bytes]:
    """Those that the kit fixes of a lab. One that lies in the stage's folder
    as any kit had it is as it should be. A header of the student's own design
    is not fixed, whatever its name."""
    found = kit.headers(root, lab.folder)
    for name in list(found):
        content = _read_or_none(folder / name)
        if content is None or content == found[name]:
            continue
        if was_released(f"{lab.folder}/{name}", content):
            found[name] = content
        elif design.owns_header(root, lab.folder, name, content):
            del found[name]
    return found


def was_released(name: str, content: bytes) -> bool:
    """Whether a kit had this header, in the directory that `name` may give."""
    end = f"/{name} {digest(content)}"
    return any(f"/{line}".endswith(end) for line in released.lines("headers"))


def package_kit(folder: pathlib.Path) -> str | None:
    """The kit whose rules a student's package had, if the submission in
    `folder` says so. It is only a reason for a warning."""
    text = b"\n".join(_read_or_none(folder / name) or b""
                      for name in (".tests", TOLD))
    lines = re.findall(r"(?m)^(\S+ )?(\d{1,3}\.\d{1,3})\b",
                       text.decode("latin-1"))
    stated = [number for subject, number in lines if subject == "kit "]
    # Up to kit 1.8, an archive only says with which kits its labs began.
    numbers = stated or [number for _, number in lines]
    return max(numbers, key=released.kit_order) if numbers else None


def digest(content: bytes) -> str:
    """Of a header, whatever system saved it."""
    return hashlib.sha256(bare(content)).hexdigest()[:16]
