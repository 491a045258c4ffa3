"""`make docs`: rewrites the generated blocks of every page, the tours'
recordings and figures, and the recordings of the puzzles' harms."""

from __future__ import annotations

import pathlib
import sys
import tempfile

from basics import lab_names, strays
from conclave.playground import puzzles, tours
from conclave.playground.runner import Runner

from . import blocks


def main() -> int:
    hidden = [lab_names.name_of(folder) for folder in strays._yielding()
              if strays._hidden_by(f"{blocks.ROOT}/labs", folder)]
    names = [name for name, tour in tours.TOURS.items()
             if tour.lab not in hidden]
    with tempfile.TemporaryDirectory(prefix="cv-tours-") as scratch:
        runner = Runner(blocks.ROOT, blocks.ROOT / "solution",
                        pathlib.Path(scratch))
        for path, text in {**tours.generated(runner, *names),
                           **puzzles.generated(runner)}.items():
            path.write_text(text, encoding="utf-8")
    try:
        for path, text in blocks.stale_pages().items():
            path.write_text(text, encoding="utf-8")
            print(f"updated {path.relative_to(blocks.ROOT)}")
    except blocks.Undocumented as error:
        print(f"make docs: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
