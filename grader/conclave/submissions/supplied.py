"""Tells make which labs of a node come from a supplied solution.

As in a grade and in the demo, these are the labs that the student has not
started. Usage: python3 -m conclave.submissions.supplied STAGES LAB...
"""

from __future__ import annotations

import os
import sys
from pathlib import Path

from basics import lab_names, sources

from . import architecture, begun, reference

ROOT = Path(__file__).resolve().parents[3]


def main(stages: str, *labs: str) -> None:
    """Prints NAME=DIRECTORY for each."""
    for lab in labs:
        own = Path(stages, lab)
        if not reference.is_supplied(ROOT, lab) or (
                own.is_dir()
                and begun.is_started(ROOT, lab, sources.read(own))):
            continue
        try:
            directory = reference.directory_of(ROOT, lab)
        except reference.WrongMachine as error:
            print(error, file=sys.stderr)
            # It does not exist, so make stops if it needs this lab.
            directory = (ROOT / reference.HANDED_OUT / lab
                         / architecture.native().name)
        if directory:
            name = lab_names.name_of(lab)
            print(f"{name}={os.path.relpath(directory, ROOT)}")


if __name__ == "__main__":
    main(*sys.argv[1:])
