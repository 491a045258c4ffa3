"""A submitted archive is unpacked faithfully, and runs only in the sandbox."""

import io
import pathlib
import random
import tarfile
import tempfile
import unittest
import zipfile
from unittest import mock

from conclave.command import upload
from conclave.common import archive
from conclave.common.failure import GraderError
from conclave.course import trust
from conclave.learn import main as learn
from paths import ROOT
from resolved import order_of

FILES = {
    "2-election/election.c": (ROOT
                              / "solution/2-election/election.c").read_bytes(),
    "KIT": b"2-election 1.7\n",
    ".skipped": b"election/1\n"}


class Archives(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.addCleanup(folder.cleanup)
        self.top = pathlib.Path(folder.name)
        patch = mock.patch.dict("os.environ", BUILD=str(self.top / "build"),
                                CONCLAVE_COURSE="")
        patch.start()
        self.addCleanup(patch.stop)

    def pack(self, files):
        with tarfile.open(self.top / "ann.tar.gz", "w:gz") as tar:
            for name, content in files.items():
                member = tarfile.TarInfo(name)
                member.size = len(content)
                tar.addfile(member, io.BytesIO(content))
        return self.top / "ann.tar.gz"

    def unpack(self, files):
        return archive.unpack(self.pack(files), self.top / "build")

    def test_only_the_labs_files_are_written_and_edits_are_kept_apart(self):
        folder = self.unpack({
            f"labs/{name}": content for name, content in {
                **FILES, "Makefile": b"", "2-election/../x.c": b""}.items()})
        self.assertEqual(
            {
                path.relative_to(folder).as_posix(): path.read_bytes()
                for path in folder.rglob("*") if path.is_file()}, FILES)
        self.assertEqual(self.unpack(FILES), folder)
        (folder / "2-election/new.c").write_text("edited")
        self.assertNotEqual(self.unpack(FILES), folder)
        self.assertTrue((folder / "2-election/new.c").exists())

    def test_a_bad_archive_is_refused_with_its_cause(self):
        for files, cause in (({"a.pdf": b""}, "no lab"),
                             ({"a/1-rpc/a.c": b"",
                               "b/1-rpc/a.c": b""}, "several copies")):
            self.assertRaisesRegex(archive.BadArchive, cause, self.unpack,
                                   files)
        with mock.patch.object(archive, "MAX_BYTES", 9000):
            self.assertRaisesRegex(archive.BadArchive, "larger", self.unpack,
                                   {"1-rpc/a.c": bytes(9999)})
        path, rng = self.pack(FILES), random.Random(1)
        data = path.read_bytes()
        for _ in range(50):
            path.write_bytes(data[:rng.randrange(len(data))]
                             + rng.randbytes(rng.randrange(9)))
            self.assertRaises(archive.BadArchive, archive.unpack, path,
                              self.top / "build")

    def test_the_archive_and_its_directory_are_graded_in_the_sandbox(self):
        def order(*args):
            return order_of("election", "--submission", *args)[0]

        first = order(self.pack(FILES))
        self.assertEqual((first.sandbox, order(first.folder).sandbox),
                         ("auto", "auto"))
        self.assertTrue(first.is_untrusted)
        self.assertFalse(
            order(self.pack(FILES), "--sandbox", "none").is_untrusted)

    def test_the_staff_open_what_class_grading_accepts(self):
        name, code = next(iter(FILES.items()))
        uploads = [self.top / "election.c", self.top / "moodle"]
        uploads[0].write_bytes(code)
        uploads[1].mkdir()
        (uploads[1] / "a.tgz").write_bytes(
            self.pack({name: code}).read_bytes())
        for member, content in (
                ("election.c", code), ("Lab 2/election (1).c", code),
                ("labs\\2-election\\election.c", code),
                ("inner.tar.gz", self.pack({name: code}).read_bytes())):
            uploads.append(self.top / f"{len(uploads)}.zip")
            with zipfile.ZipFile(uploads[-1], "w") as zipped:
                zipped.writestr(member, content)
        for path in uploads:
            with self.subTest(path.name), mock.patch("sys.stderr"):
                self.assertTrue(upload.is_upload(path))
                folder = upload.unpack(path, ["election/A"])
                self.assertEqual(archive.files_in(folder), {name: code})
                self.assertTrue(archive.is_untrusted(folder))
        self.assertRaisesRegex(archive.BadArchive, "no C file", upload.unpack,
                               self.pack({"a.pdf": b"%PDF"}), [])

    def test_a_package_without_the_intake_opens_its_own_archive(self):
        with mock.patch.object(upload, "_INTAKE", self.top / "absent"), \
                mock.patch.dict("sys.modules", {"classroom.intake": None}):
            folder = upload.unpack(self.pack(FILES), [])
        self.assertEqual(archive.files_in(folder), FILES)

    def test_no_command_builds_it_without_a_sandbox(self):
        with self.assertRaisesRegex(GraderError, "only in a sandbox"):
            trust.require(self.unpack(FILES))

    def test_learn_starts_in_the_lab_that_the_student_works_on(self):
        progress = (session := learn.start(self.pack(FILES))).progress
        self.assertEqual((session.step.lab, progress.skipped),
                         ("election", {"election/1"}))
        with mock.patch.object(progress, "is_started", return_value=False):
            self.assertTrue(session.shows_failure)
