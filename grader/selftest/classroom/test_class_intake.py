"""Proves that submissions are found, unpacked and told apart safely: nothing
leaves the folder, nothing grows without end, and what is refused is said in one
sentence."""

import io
import pathlib
import stat
import tarfile
import tempfile
import unittest
import zipfile
from unittest import mock

from classroom.intake import content, entries, unpack
from paths import ROOT

STAGES = ("1-rpc", "2-election")


class Folder(unittest.TestCase):
    def setUp(self):
        self._folder = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.folder = pathlib.Path(self._folder.name)
        self.into = self.folder / "into"
        self.handed = self.folder / "handed"
        self.handed.mkdir()

    def tearDown(self):
        self._folder.cleanup()

    def write(self, name, text="int x;\n"):
        path = self.handed / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def tar(self, members, name="ada.tar", mode="w"):
        """members: (name, content), or (name, type, target)."""
        path = self.handed / name
        with tarfile.open(path, mode) as archive:
            for one in members:
                member = tarfile.TarInfo(one[0])
                if len(one) == 2:
                    member.size = len(one[1])
                    archive.addfile(member, io.BytesIO(one[1]))
                else:
                    member.type, member.linkname = one[1], one[2]
                    archive.addfile(member)
        return path

    def zip(self, members, name="ada.zip"):
        path = self.handed / name
        with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
            for entry, data in members:
                archive.writestr(entry, data)
        return path

    def unpack(self, path):
        return unpack.unpack(entries.entry_of(path), self.into)

    def arrived(self):
        return sorted(path.relative_to(self.into).as_posix()
                      for path in self.into.rglob("*") if path.is_file())

    def refused(self, path):
        """The one sentence with which it is refused."""
        with self.assertRaises(unpack.Refused) as caught:
            self.unpack(path)
        sentence = str(caught.exception)
        self.assertNotIn("\n", sentence)
        return sentence


class Names(Folder):
    def names(self):
        found, refused = entries.find(self.handed)
        return {one.student: one.shown for one in found}, list(map(str, refused))

    def test_folders_and_archives_are_their_students(self):
        self.write("ada/1-rpc/rpc.c")
        for name in ("boris.tar.gz", "carla.tgz", "d.e.zip", "emil.tar.xz"):
            self.write(name)
        self.write(".DS_Store")
        names, refused = self.names()
        self.assertEqual(sorted(names), ["ada", "boris", "carla", "d.e",
                                         "emil"])
        self.assertEqual(refused, [])

    def test_names_of_canvas_and_moodle_are_read(self):
        self.write("doejane_LATE_123_456789_lab3.zip")
        self.write("roejohn_77_456790_lab3-1.tar.gz")
        self.write("Max Muster_4711_assignsubmission_file_/1-rpc/rpc.c")
        found, refused = entries.find(self.handed)
        self.assertEqual({one.student: one.id for one in found},
                         {"doejane-123": "123", "roejohn-77": "77",
                          "Max_Muster-4711": "4711"})
        self.assertEqual(refused, [])

    def test_loose_files_of_canvas_are_put_together(self):
        self.write("doejane_123_456_rpc-2.c", "int rpc;\n")
        self.write("doejane_123_457_frame.c", "int frame;\n")
        (found,), refused = entries.find(self.handed)
        self.assertEqual(refused, [])
        self.assertEqual(unpack.unpack(found, self.into), [])
        self.assertEqual(self.arrived(), ["frame.c", "rpc.c"])

    def test_two_of_one_student_are_one_entry(self):
        self.zip([("1-rpc/rpc.c", "int other;\n")])
        self.write("ada/1-rpc/rpc.c")
        for name in ("boris.zip", "jose\u0301.zip", "jos\xe9/1-rpc/rpc.c"):
            self.write(name)
        (ada, boris, _), refused = entries.find(self.handed)
        self.assertEqual((ada.student, ada.shown, boris.student, refused),
                         ("ada", "ada, ada.zip", "boris", []))
        unpack.unpack(ada, self.into)
        with self.assertRaisesRegex(unpack.Refused, "and they differ"):
            content.gather(self.into, STAGES, ("rpc",), ROOT)

    def test_names_that_would_be_the_same_stay_two(self):
        self.write("a b/1-rpc/rpc.c")
        self.write("a_b/1-rpc/rpc.c")
        self.assertEqual(sorted(self.names()[0]), ["a_b", "a_b-2"])

    def test_what_is_no_submission_is_told(self):
        self.write("notes.txt")
        self.write("ada.rar")
        (self.handed / "link").symlink_to("/etc")
        names, refused = self.names()
        self.assertEqual(names, {"ada": "ada.rar"})
        self.assertEqual(len(refused), 2)

    def test_no_name_leads_anywhere(self):
        for name in ("..", "-x", ".hidden.zip", "a b/c", "$(rm)"):
            entry = entries.entry_of(self.handed / name.replace("/", "_"))
            self.assertRegex(entry.student, r"\A[\w@+][\w.@+-]*\Z")


class Unpacking(Folder):
    def test_every_kind_of_archive_arrives(self):
        files = [("1-rpc/rpc.c", b"int x;\n"), ("./1-rpc/rpc.h", b"")]
        for name, mode in (("a.tar", "w"), ("a.tar.gz", "w:gz"),
                           ("a.tar.xz", "w:xz"), ("a.tar.bz2", "w:bz2")):
            with self.subTest(name):
                self.into = self.folder / f"into-{name}"
                self.assertEqual(self.unpack(self.tar(files, name, mode)), [])
                self.assertEqual(self.arrived(), ["1-rpc/rpc.c",
                                                  "1-rpc/rpc.h"])
        self.into = self.folder / "into-zip"
        self.assertEqual(self.unpack(self.zip(files)), [])
        self.assertEqual(self.arrived(), ["1-rpc/rpc.c", "1-rpc/rpc.h"])

    def test_archives_in_archives_are_opened(self):
        inner = self.tar([("1-rpc/rpc.c", b"x")], "inner.tar.gz", "w:gz")
        data = inner.read_bytes()
        outer = self.zip([("work/inner.tar.gz", data), ("a.rar", b"Rar!")])
        self.assertEqual(self.unpack(outer), [])
        self.assertEqual(self.arrived(), ["a.rar", "work/inner/1-rpc/rpc.c"])
        for _ in range(unpack.MAX_NESTED + 1):
            data = self.zip([("in.zip", data), ("a.c", b"x")]).read_bytes()
        self.into = self.folder / "deep"
        self.assertIn("more than 4 archives", self.unpack(outer)[0])

    def test_a_broken_archive_inside_costs_only_itself(self):
        path = self.zip([("old.zip", b"PK\x03\x04half"), ("1-rpc/rpc.c", b"x")])
        (finding,) = self.unpack(path)
        self.assertRegex(finding, r"old\.zip cannot be unpacked .* ignored")
        self.assertEqual(self.arrived(), ["1-rpc/rpc.c", "old.zip"])

    def test_nothing_counts_of_half_an_archive_and_its_reason_is_told(self):
        half = self.tar([("a.c", b"x" * 9_000), ("b.c", bytes(range(256)) * 99)
                         ], "a.tar.gz", "w:gz").read_bytes()[:-40]
        path = self.handed / "ada_1_assignsubmission_file_" / "half.tar.gz"
        path.parent.mkdir()
        path.write_bytes(half)
        self.assertRegex(self.refused(path.parent),
                         r"\Ahalf\.tar\.gz cannot be unpacked .*pack it again")
        (path.parent / "c.c").write_text("int c;\n")
        self.into = self.folder / "again"
        self.assertEqual(len(self.unpack(path.parent)), 1)
        self.assertEqual(self.arrived(), ["c.c", "half.tar.gz"])

    def test_bombs_in_archives_count_together(self):
        zeros = self.tar([("build/x", bytes(700_000))], "z.tgz", "w:gz")
        data = zeros.read_bytes()
        with mock.patch.object(unpack, "MAX_READ_BYTES", 1 << 20):
            self.assertIn("unpacks to more than", self.refused(self.zip(
                [("a.tgz", data), ("b.tgz", data)])))

    def test_an_archive_is_known_by_its_content_not_its_name(self):
        path = self.tar([("1-rpc/rpc.c", b"x")], "ada.zip", "w:gz")
        self.assertEqual(self.unpack(path), [])
        self.assertEqual(self.arrived(), ["1-rpc/rpc.c"])

    def test_names_that_lead_out_are_left_out(self):
        path = self.tar([("../up.c", b"x"), ("a/../../b.c", b"x"),
                         ("ok.c", b"x")])
        findings = self.unpack(path)
        self.assertEqual(self.arrived(), ["ok.c"])
        self.assertEqual(len(findings), 2)
        self.assertFalse((self.folder / "up.c").exists())
        self.into = self.folder / "again"
        findings = self.unpack(self.zip([("../up.c", b"x"),
                                         ("..\\y.c", b"x"),
                                         ("/../z.c", b"x")]))
        self.assertEqual((self.arrived(), len(findings)), ([], 3))

    def test_any_name_arrives(self):
        """From the root, of Windows, or with bytes that are no text."""
        self.assertEqual(self.unpack(self.zip([
            ("C:\\lab\\x.c", b"x"), ("//home/me/z.c", b"x")])), [])
        self.assertEqual(self.arrived(), ["home/me/z.c", "lab/x.c"])
        self.into = self.folder / "again"
        self.assertEqual(self.unpack(self.tar([
            ("h\udce9lper.c", b"x"), ("a\n\x1b[2J.c", b"x")])), [])
        self.assertEqual(self.arrived(), ["a__[2J.c", "h\ufffdlper.c"])

    def test_nothing_is_written_through_a_link(self):
        target = self.folder / "target"
        target.mkdir()
        path = self.tar([("d", tarfile.SYMTYPE, str(target)),
                         ("d/x.c", b"x"),
                         ("h.c", tarfile.LNKTYPE, "/etc/passwd"),
                         ("pipe", tarfile.FIFOTYPE, ""),
                         ("dev", tarfile.CHRTYPE, "")])
        findings = self.unpack(path)
        self.assertEqual(len(findings), 4)
        self.assertEqual(list(target.iterdir()), [])
        self.assertEqual(self.arrived(), ["d/x.c"])
        self.assertFalse((self.into / "d").is_symlink())

    def test_links_in_zips_and_folders_are_left_out(self):
        link = zipfile.ZipInfo("l.c")
        link.external_attr = (stat.S_IFLNK | 0o777) << 16
        self.assertEqual(len(self.unpack(self.zip([(link, "/etc/passwd")]))),
                         1)
        self.assertEqual(self.arrived(), [])
        self.into = self.folder / "again"
        self.write("ada/1-rpc/rpc.c")
        (self.handed / "ada" / "1-rpc" / "l.c").symlink_to("/etc/passwd")
        (self.handed / "ada" / "out").symlink_to("/etc")
        self.assertEqual(len(self.unpack(self.handed / "ada")), 2)
        self.assertEqual(self.arrived(), ["1-rpc/rpc.c"])

    def test_a_file_in_the_place_of_a_folder_is_left_out(self):
        findings = self.unpack(self.tar([("a", b"x"), ("a/b.c", b"x"),
                                         ("c/d.c", b"x"), ("c", b"x")]))
        self.assertEqual(self.arrived(), ["a", "c/d.c"])
        self.assertEqual(len(findings), 2)

    def test_of_two_of_a_name_the_last_counts(self):
        self.unpack(self.tar([("a.c", b"first"), ("a.c", b"second")]))
        self.assertEqual((self.into / "a.c").read_bytes(), b"second")

    def test_what_nobody_needs_is_dropped_silently(self):
        path = self.tar([(".git/config", b"x"), ("build/big.o", b"x"),
                         ("__MACOSX/1-rpc/._rpc.c", b"x"),
                         ("1-rpc/._rpc.c", b"x"), ("1-rpc/rpc.c", b"x")])
        self.assertEqual(self.unpack(path), [])
        self.assertEqual(self.arrived(), ["1-rpc/rpc.c"])


class Content(Folder):
    def top(self, labs=("rpc", "election")):
        top, _, _ = content.gather(self.handed, STAGES, labs, ROOT)
        return top.relative_to(self.handed).as_posix()

    def test_stages_are_found_at_any_depth(self):
        self.write("1-rpc/rpc.c")
        self.assertEqual(self.top(), ".")
        (self.handed / "1-rpc" / "rpc.c").unlink()
        self.write("my work/conclave-1.0/labs/1-rpc/rpc.c")
        self.assertEqual(self.top(), "my work/conclave-1.0/labs")

    def test_labs_count_before_other_copies(self):
        self.write("kit/labs/1-rpc/rpc.c")
        self.write("kit/backup/1-rpc/rpc.c")
        self.assertEqual(self.top(), "kit/labs")

    def test_a_whole_kit_is_its_labs(self):
        for name in ("labs/5-kv/state.c", "handout/apps/kv/kv_words.c"):
            self.write(f"kit/{name}", (ROOT / name).read_text()
                       .replace("\n", "\r\n"))  # as Windows has it
        self.write("kit/handout/runtime/co.c")
        top, notes, _ = content.gather(self.handed, ("5-kv",), ("kv",), ROOT)
        self.assertEqual((top, notes), (self.handed / "kit" / "labs", [
            f"5-kv/ {content.AS_HANDED_OUT}",
            "kit/handout/runtime/co.c was replaced by the kit's version"]))

    def test_two_places_are_refused(self):
        self.write("old/1-rpc/rpc.c")
        self.write("new/1-rpc/rpc.c", "int y;\n")
        with self.assertRaisesRegex(unpack.Refused,
                                    "new/1-rpc/ and in old/1-rpc/"):
            self.top()

    def test_labs_may_be_handed_in_flat(self):
        self.write("work/rpc.c")
        self.write("work/election.c")
        self.assertEqual(self.top(), "labs")
        self.assertTrue((self.handed / "labs/1-rpc/rpc.c").is_file())
        self.assertTrue((self.handed / "labs/2-election/election.c").is_file())

    def test_a_name_of_ones_own_is_of_the_lab_that_is_graded(self):
        self.write("work/mine.c")
        with self.assertRaisesRegex(unpack.Refused, "none in a lab dir"):
            self.top()
        self.assertEqual(self.top(("rpc",)), "labs")
        self.assertTrue((self.handed / "labs/1-rpc/mine.c").is_file())

    def test_nothing_is_refused(self):
        with self.assertRaisesRegex(unpack.Refused, "no C file"):
            self.top()

    def test_the_hash_is_of_content_and_names_alone(self):
        self.write("ada/1-rpc/rpc.c")
        self.write("ada/1-rpc/b.c", "int b;\n")
        first = content.content_hash(self.handed / "ada")
        path = self.tar([("1-rpc/b.c", b"int b;\n"),
                         ("1-rpc/rpc.c", b"int x;\n")], "x.tar.gz", "w:gz")
        self.unpack(path)
        self.assertEqual(content.content_hash(self.into), first)
        self.write("ada/1-rpc/b.c", "int b; \n")
        self.assertNotEqual(content.content_hash(self.handed / "ada"), first)
        self.write("ada/1-rpc/b.c", "int b;\n").rename(
            self.handed / "ada" / "1-rpc" / "c.c")
        self.assertNotEqual(content.content_hash(self.handed / "ada"), first)
