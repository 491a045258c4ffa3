"""Proves that a class arrives whole, whichever platform it was downloaded from:
everybody has an entry with number and time, archives in archives are opened,
and who cannot be graded reads why."""

import io
import pathlib
import shutil
import tarfile
import tempfile
import unittest
import zipfile

from classroom.intake import content, download, entries, unpack

import downloads
import system_python
from paths import ROOT

STAGES = ("1-rpc", "2-election")


def packed(files, kind="gz"):
    """An archive's bytes."""
    data = io.BytesIO()
    if kind == "zip":
        with zipfile.ZipFile(data, "w") as archive:
            for name, text in files.items():
                archive.writestr(name, text)
        return data.getvalue()
    with tarfile.open(fileobj=data, mode=f"w:{kind}") as archive:
        for name, text in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(text)
            archive.addfile(member, io.BytesIO(text))
    return data.getvalue()


WORK = {"1-rpc/rpc.c": b"int rpc;\n", "2-election/voter.c": b"int voter;\n"}
CLASS = {
    "Jane Doe": {"submission.tar.gz": packed(WORK)},
    "José Ñandú": {"all.zip": packed({"submission.tar.gz": packed(WORK)},
                                     "zip")},
    "Late O'Hara": {"one.zip": packed({"rpc/rpc.c": b"int rpc;\n"}, "zip"),
                    "two.zip": packed({"Lab 2/voter.c": b"int voter;\n"},
                                      "zip")},
    "Max Muster": {"work.rar": b"Rar!\x1a\x07\0 and more"},
    "Nora Null": {"answers.pdf": b"%PDF-1.7 ..."},
}


class Downloads(unittest.TestCase):
    def setUp(self):
        system_python.require_package("yaml")
        folder = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def arrive(self, entry):
        """(C files by name, notes), or the sentence of the refusal."""
        into = self.folder / f"into-{entry.student}"
        try:
            unpack.unpack(entry, into)
            top, notes, _ = content.gather(into, STAGES, ("rpc", "election"),
                                        ROOT)
        except unpack.Refused as error:
            return str(error)
        return {path.relative_to(top).as_posix(): path.read_bytes()
                for path in top.rglob("*.c")}, notes

    def check(self, platform, handed):
        found, left = entries.find(download.opened(
            handed, self.folder / "opened"))
        self.assertEqual(len(found), len(CLASS), [one.student for one in found])
        whose = {entry.shown: self.arrive(entry) for entry in found}
        self.assertEqual([one[0] for one in whose.values()
                          if not isinstance(one, str)], [WORK] * 3)
        said = sorted(one for one in whose.values() if isinstance(one, str))
        self.assertRegex(said[0], r"no C file, only answers\.pdf \(a PDF\)")
        self.assertRegex(said[1], r"only work\.rar \(a RAR archive\); submit")
        self.assertEqual(len({one.id for one in found} - {""}), len(CLASS))
        self.assertRegex(" ".join(one.student for one in found).lower(),
                         "jane_?doe")
        self.assertEqual(left, [])
        self.assertEqual(any(one.offered for one in found), platform in ("blackboard", "gradescope"))
        return found

    def test_every_platform_gives_the_whole_class(self):
        for platform in downloads.PLATFORMS:
            with self.subTest(platform):
                handed = self.folder / platform
                downloads.write(handed, platform, CLASS)
                found = self.check(platform, handed)
                late = [one for one in found
                        if one.late or one.when.startswith("2026-10-02")]
                self.assertEqual(len(late), platform in (
                    "canvas", "gradescope", "blackboard"))
                for entry in found:
                    one = entries.entry_of(*entry.paths)
                    self.assertEqual(one, entry)
                    for path in entry.paths:
                        self.assertEqual(entries.with_others(path), entry)
            for path in self.folder.glob("into-*"):
                path.rename(self.folder / f"{platform}-{path.name}")

    def test_the_download_may_stay_one_zip_file(self):
        path = self.folder / "class.zip"
        with zipfile.ZipFile(path, "w") as archive:
            for name, data in downloads.moodle(CLASS):
                archive.writestr(name, data)
        self.check("moodle", path)

    def test_partners_are_read_from_gradescope(self):
        downloads.write(self.folder / "g", "gradescope", CLASS)
        path = self.folder / "g/assignment_99_export/submission_metadata.yml"
        text = path.read_text()
        path.write_text(text.replace("  :created_at: 2026-10-01", (
            "  - :name: Second One\n    :sid: '5'\n"
            "  :created_at: 2026-10-01"), 1))
        found, _ = entries.find(path.parent)
        self.assertEqual(found[0].partners, ("Second_One-5",))
        self.assertEqual(found[1].partners, ())


class Gathered(unittest.TestCase):
    """Where stages are found, and what is said of the rest."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def gather(self, files, labs=("rpc", "election")):
        for name, text in files.items():
            path = self.folder / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(text if isinstance(text, bytes)
                             else text.encode())
        top, notes, _ = content.gather(self.folder, STAGES, labs, ROOT)
        return top.relative_to(self.folder).as_posix(), notes

    def test_a_copy_counts_once_and_skeletons_do_not_count(self):
        kits = (ROOT / "labs/1-rpc/rpc.c").read_bytes()
        given = {f"kit/labs/1-rpc/{path.name}": path.read_bytes()
                 for path in (ROOT / "labs/1-rpc").glob("*.[ch]")}
        self.assertIn("kit/labs/1-rpc/rpc.c", given)
        top, notes = self.gather({**given, "mine/1-rpc/rpc.c": "int x;",
                                  "again/1-rpc/rpc.c": "int x;"})
        self.assertEqual(notes, ["1-rpc/ was assembled from again/1-rpc/ and "
                                 "kit/labs/1-rpc/"])
        self.assertNotIn(kits, (self.folder / top / "1-rpc/rpc.c")
                         .read_bytes())
        self.assertEqual(given["kit/labs/1-rpc/link.c"],
                         (self.folder / top / "1-rpc/link.c").read_bytes())

    def test_an_edited_kit_is_told(self):
        kits = (ROOT / "grader/grade").read_bytes()
        top, notes = self.gather({
            "labs/1-rpc/rpc.c": "int x;", "labs/1-rpc/deep/x.c": "int y;",
            "grader/grade": kits, "grader/net/alloc.c": "int edited;",
            "tries/test.c": "int main(void);",
            "tries/rpc.h": (ROOT / "labs/1-rpc/rpc.h").read_bytes()})
        self.assertEqual(top, "labs")
        self.assertEqual(notes, [
            "grader/net/alloc.c was replaced by the kit's version",
            "tries/test.c was ignored: it is not in a lab directory"])

    def test_another_lab_than_is_graded(self):
        with self.assertRaisesRegex(unpack.Refused, "has 2-election, but "
                                                    "not .*; submit 1-rpc"):
            self.gather({"2-election/election.c": "int x;"}, ("rpc",))
        self.assertEqual(self.gather({}, ())[0], ".")  # all are

    def test_the_handed_out_reference_is_nobodys_work(self):
        top, _ = self.gather({"labs/2-election/voter.c": "int x;",
                              "reference/1-rpc/rpc.c": "int theirs;"})
        self.assertEqual(top, "labs")
        self.assertFalse((self.folder / "labs/1-rpc").exists())

    def test_a_folder_for_each_file_is_one_folder(self):
        files = {"rpc/rpc.c": "1", "rpc/rpc.h": "2", "frame/frame.c": "3"}
        for name, top, found in (
                ("whole", "whole", {f"1-rpc/{one}" for one in files}),
                ("alone", "alone", set(files)),
                ("named", "named", {"1-rpc/rpc.c/rpc.c", "1-rpc/frame.c",
                                    "1-rpc/rpc.h"})):
            place, notes = self.gather({f"{name}/{one}": "x" for one in found},
                                       ("rpc",))
            self.assertIn("1-rpc/ was assembled from", notes[0])
            self.assertEqual(
                sorted(path.name for path in (self.folder / place).rglob("*.?")
                       if path.is_file()), ["frame.c", "rpc.c", "rpc.h"])
            shutil.rmtree(self.folder / name)
            shutil.rmtree(self.folder / place, ignore_errors=True)

    def test_a_file_for_each_lab_is_two_labs(self):
        _, notes = self.gather({"rpc/rpc.c": "x", "election/election.c": "y"})
        self.assertEqual(notes, ["rpc/ was used as 1-rpc/",
                                 "election/ was used as 2-election/"])

    def test_of_flat_files_those_of_the_kits_names_count(self):
        top, notes = self.gather({"work/rpc.c": "int x;",
                                  "notes/try.c": "int y;"}, ("rpc",))
        self.assertEqual((top, notes), ("labs", [
            "work/ was used as 1-rpc/",
            "notes/try.c was ignored: it is not in a lab directory"]))
