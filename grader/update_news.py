"""What `make update` tells the student. update.py does the work."""

from __future__ import annotations

import pathlib
import re
from typing import TYPE_CHECKING, List, Set, Tuple

from update import BEGUN, TESTS, TODAY, number_of

if TYPE_CHECKING:
    from update import Update


class News:
    """Must be created before the update writes anything."""

    def __init__(self, update: Update):
        self._update = update
        self._labs = {lab: self._of_tests(lab) for lab in update.begun}

    def lines(self) -> List[str]:
        """What to print after the update."""
        update = self._update
        version = (update.kit / "VERSION").read_text().strip()
        lines = [f"Updated to version {version}: {update.replaced} files were "
                 "added, replaced or removed."]
        if update.begun:
            lines.append(f"Your work in {', '.join(update.begun)} was kept.")
        if any(self._labs.values()):
            lines += ["The tests of labs that you have started have changed, "
                      "here and in official grading.",
                      "Read their assignments again, and grade them again."]
        for lab, news in self._labs.items():
            news = news + self._of_starting_files(lab)
            if news:
                lines += [f"Lab {lab.partition('-')[0]}:",
                          *(f"  {line}" for line in news)]
        return lines + [f"- {sentence}" for sentence in update.told]

    def _of_starting_files(self, lab: str) -> List[str]:
        if lab not in self._update.other_kind:
            return []
        return ["The lab keeps the files that you started from, although it "
                "has other starting files at this level of guidance. Hints "
                "and recipes assume the kit's skeleton. To start over, move "
                f"the C files out of labs/{lab}/ and update again."]

    def _of_tests(self, lab: str) -> List[str]:
        update = self._update
        lines = _read(update.kit / TESTS).splitlines()
        prefix = lab.partition("-")[2] + "/"
        number, before = self._old_tests(lab)
        tests = [line for line in lines if line.startswith(prefix)]
        added = [name for name in tests if name not in before]
        if not tests or not added and lines[0] == f"kit {number}":
            return []
        return [f"New tests: {', '.join(added)}" if added else
                "No test is new, but a test may check more.",
                *self._of_files(lab)]

    def _of_files(self, lab: str) -> List[str]:
        update, found = self._update, []
        changed = [name for name in sorted(update.new)
                   if name.rpartition("/")[0] == f"labs/{lab}"
                   and update.new[name] != update.old.get(name)
                   and (name in update.old or lab not in update.other_kind)]
        headers = [name for name in changed if name.endswith(".h")]
        if update.stays(f"labs/{lab}/any.h"):
            found.append(
                "The lab keeps the headers and the assignment of kit "
                f"{update.begun[lab]}. If a test needs the new headers, move "
                f"labs/{lab}/{TODAY}/*.h into labs/{lab}/, remove {TODAY}, "
                f"change the lab's kit in {BEGUN} to "
                f"{number_of(update.kit, update.new)}, and run this update "
                "again.")
        elif headers:
            found.append("New or changed headers, now installed: "
                         + ", ".join(headers))
        return found + [
            "For the new skeleton, run: tar -C labs -xzf labs/.original.tar.gz"
            f" {name.removeprefix('labs/')}" for name in changed
            if name.endswith(".c") and name not in update.old
            and not (update.into / name).exists()]

    def _old_tests(self, lab: str) -> Tuple[str, Set[str]]:
        """The kit whose tests graded a lab so far, and those tests."""
        update = self._update
        lines = _read(update.into / TESTS).splitlines()
        if lines:
            return lines[0].removeprefix("kit "), set(lines)
        # Up to kit 1.4, local grades used the kit that the lab was begun with.
        # conclave/course/releases.py describes these lists.
        number = update.begun[lab]
        listed: Set[str] = set()
        for path in sorted(update.kit.glob("handout/older/*/tests"),
                           key=lambda path: _version(path.parent.name)):
            if _version(path.parent.name) <= _version(number):
                listed ^= {line.removeprefix("- ")
                           for line in _read(path).splitlines()}
        own = {f"{lab.partition('-')[2]}/{name}"
               for path in update.into.glob(f"course-tests/{lab}/**/*.py")
               for name in re.findall(r"def (\w+)", _read(path))}
        return number, own | {line.split()[0] for line in listed}


def _read(path: pathlib.Path) -> str:
    return path.read_text("utf-8", "replace") if path.is_file() else ""


def _version(number: str) -> List[int]:
    return [int(part) for part in re.findall(r"\d+", number)]
