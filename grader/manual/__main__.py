"""`make docs`: rewrites the generated blocks of every page, the tours'
recordings and figures, the recordings of the puzzles' harms, and the README's
animation."""

from __future__ import annotations

import pathlib
import sys
import tempfile

from basics import lab_names, strays
from conclave.common import contents
from conclave.playground import puzzles, tours
from conclave.playground.runner import Runner
from conclave.submissions.build import build_word

from . import blocks, film

# Recording a tour runs none of this code.
_UNUSED = "grader/conclave/learn/", "solution/released/"


def _tour_files() -> str:
    """The digests of the recordings, the figures, and all their inputs."""
    names: list[str] = []
    for top in (*contents.KIT, "solution", "docs/images", "grader/manual"):
        names += contents.files(top, str(blocks.ROOT))
    return ascii([
        (name, contents.digest(f"{blocks.ROOT}/{name}")) for name in names
        if not name.endswith(".md") and not name.startswith(_UNUSED)])


def _record_tours() -> None:
    record = blocks.ROOT / build_word() / "tours" / "recorded"
    if record.exists() and record.read_text() == _tour_files():
        return
    hidden = [lab_names.name_of(folder) for folder in strays.yielding()
              if strays.hidden_by(f"{blocks.ROOT}/labs", folder)]
    names = [name for name, tour in tours.TOURS.items()
             if tour.lab not in hidden]
    with tempfile.TemporaryDirectory(prefix="cv-tours-") as scratch:
        runner = Runner(blocks.ROOT, blocks.ROOT / "solution",
                        pathlib.Path(scratch))
        for path, text in {**tours.generated(runner, *names),
                           **puzzles.generated(runner),
                           **film.generated(runner)}.items():
            path.write_text(text, encoding="utf-8")
    record.parent.mkdir(parents=True, exist_ok=True)
    record.write_text(_tour_files())


def main() -> int:
    _record_tours()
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
