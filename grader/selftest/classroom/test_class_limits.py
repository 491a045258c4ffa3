"""Proves that nothing that is handed in grows without end, and that what is
refused is said in one sentence."""

from unittest import mock

from classroom.intake import unpack
from test_class_intake import Folder


class Limits(Folder):
    def test_too_many_files(self):
        with mock.patch.object(unpack, "MAX_FILES", 3):
            self.assertIn("more than 3 files", self.refused(self.tar(
                [(f"{one}.c", b"") for one in range(4)])))

    def test_too_many_names(self):
        with mock.patch.object(unpack, "MAX_MEMBERS", 3):
            self.assertIn("more than 3 entries", self.refused(self.tar(
                [("../x", b"")] * 4)))

    def test_a_bomb_of_zeros(self):
        zeros = bytes(9 << 20)
        self.assertIn("larger than 8 MiB", self.refused(
            self.zip([("a.c", zeros)])))
        self.into = self.folder / "again"
        self.assertIn("larger than 8 MiB", self.refused(
            self.tar([("a.c", zeros)], mode="w:gz")))

    def test_what_is_long_and_no_source_is_left_out(self):
        notes = self.unpack(self.zip([("a.c", b"x"),
                                      ("core", bytes(99 << 20))]))
        self.assertIn("than 8 MiB and is not a C file, so it was ignored",
                      notes[0])

    def test_all_of_it_is_too_much(self):
        with mock.patch.object(unpack, "MAX_BYTES", 1 << 20):
            self.assertIn("is larger than 1 MiB", self.refused(
                self.zip([(f"{one}.c", bytes(600_000)) for one in range(2)])))

    def test_dropped_files_count_as_read(self):
        with mock.patch.object(unpack, "MAX_READ_BYTES", 1 << 20):
            self.assertIn("unpacks to more than", self.refused(self.tar(
                [("build/x", bytes(4 << 20))], "a.tar.gz", "w:gz")))

    def test_the_archive_itself_is_too_long(self):
        with mock.patch.object(unpack, "MAX_ARCHIVE_BYTES", 100):
            self.assertIn("larger than", self.refused(self.tar(
                [("a.c", b"x" * 1000)])))

    def test_long_and_deep_and_odd_names(self):
        findings = self.unpack(self.tar([
            ("x" * 300, b""), ("\n" * 300, b""),
            ("/".join("d" * 40) + "/x.c", b"")]))
        self.assertEqual((len(findings), self.arrived()), (3, []))
        self.assertFalse(any("\n" in one for one in findings))

    def test_what_is_no_archive(self):
        for content_, name in ((b"", "a.zip"), (b"PK\x03\x04rest", "b.zip"),
                               (b"\x1f\x8b\x08\x00junk", "c.tar.gz"),
                               (b"\xfd7zXZ\0junk", "d.tar.xz"),
                               (b"BZh9junk", "e.tar.bz2"),
                               (b"hello" * 400, "f.tar")):
            with self.subTest(name):
                self.into = self.folder / f"into-{name}"
                path = self.handed / name
                path.write_bytes(content_)
                self.assertIn("cannot be unpacked", self.refused(path))

    def test_half_of_an_archive(self):
        path = self.tar([("a.c", b"x" * 100_000)], "a.tar.gz", "w:gz")
        path.write_bytes(path.read_bytes()[:80])
        self.assertIn("cannot be unpacked", self.refused(path))
        self.into = self.folder / "again"
        path = self.zip([("a.c", b"x" * 100_000)])
        path.write_bytes(path.read_bytes()[:80])
        self.assertIn("may have been cut off", self.refused(path))

    def test_an_encrypted_zip(self):
        path = self.zip([("a.c", b"secret")])
        data = bytearray(path.read_bytes())
        data[6] |= 1  # the flag, in both headers
        data[data.index(b"PK\x01\x02") + 8] |= 1
        path.write_bytes(bytes(data))
        self.assertIn("password-protected", self.refused(path))
