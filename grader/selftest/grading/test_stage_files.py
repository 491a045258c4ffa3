"""Proves that a stage's files are graded under any name that a file system
allows, that the kit's headers are the kit's, and that whatever was renamed,
replaced or left out is told, once and in the same words everywhere."""

import pathlib
import random
import tempfile
import unittest

from basics import sources
from conclave.course.file_account import Account
from conclave.submissions import c_definitions, header_edits, stage_files

HEADERS = {"rpc.h": b"the kit's"}


def notes_on(taken):
    return Account(tuple(taken.entries)).notes()


class Taken(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def take(self, files):
        for name, text in files.items():
            path = self.folder / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        taken = stage_files.take(self.folder, "1-rpc", HEADERS)
        return {name: content.decode()
                for name, content in taken.files.items()}, notes_on(taken)

    def test_a_file_is_read_up_to_the_limit(self):
        path, content = self.folder / "big.c", b" " * sources.MAX_FILE_BYTES
        path.write_bytes(content)
        self.assertEqual(sources.read_regular(path), content)
        path.write_bytes(content + b" ")
        with self.assertRaisesRegex(sources.BadFile, "big.c is longer than"):
            sources.read_regular(path)

    def test_odd_names_get_plain_ones(self):
        files, notes = self.take({
            "rpc (1).c": "1", "my helper.c": "2", "hélper.c": "3",
            "你好.c": "4", "UPPER.C": "5", "saved.c.txt": "6", "$x.c": "7",
            "frame copy.c": "8", "two words.h": "9", "rpc_more (2).h": "10"})
        self.assertEqual(files, {
            "rpc.c": "1", "my_helper.c": "2", "helper.c": "3",
            "u4f60u597d.c": "4", "UPPER.c": "5", "saved.c": "6", "_x.c": "7",
            "frame.c": "8", "two words.h": "9", "rpc_more.h": "10"})
        self.assertEqual(len(notes), 9)
        self.assertTrue(all(" was taken as " in note for note in notes))

    def test_a_link_is_told(self):
        (self.folder / "link.c").symlink_to(self.folder / "rpc.c")
        self.assertEqual(self.take({"rpc.c": "x"}), ({"rpc.c": "x"}, [
            "1-rpc/link.c was left out because it is a symbolic link. "
            "Replace the link with the file."]))

    def test_a_name_need_not_be_utf_8(self):
        files, notes = self.take({"h\udce9lper.c": "x"})
        self.assertEqual((list(files), notes), (["hufffdlper.c"], [
            "1-rpc/h\ufffdlper.c was taken as hufffdlper.c."]))

    def test_a_latin_1_comment_stays_as_it_is(self):
        (self.folder / "link.c").write_bytes(b"int x; /* \xe9 */")
        taken = stage_files.take(self.folder, "1-rpc", {})
        self.assertEqual((taken.files, notes_on(taken)),
                         ({"link.c": b"int x; /* \xe9 */"}, []))

    def test_a_file_in_utf_16_is_left_out(self):
        for kind in ("utf-16", "utf-16-le", "utf-16-be"):
            (self.folder / "link.c").write_bytes("int é;\r\n".encode(kind))
            self.assertEqual(self.take({}), ({}, [
                "1-rpc/link.c was left out because it is not UTF-8 text. "
                "Save it as UTF-8."]))

    def test_what_a_crash_has_filled_with_zeros_is_told(self):
        (self.folder / "link.c").write_bytes(b"int x;\nint " + bytes(99))
        self.assertRegex(self.take({})[1][0], "NUL bytes from line 2 on: it "
                                              "is damaged.$")

    def test_lines_may_end_as_on_old_macs(self):
        (self.folder / "link.c").write_bytes(b"// x\rint x;\r")
        files, notes = self.take({"rpc.c": "int y;\r\n"})
        self.assertEqual((files["link.c"], len(notes)), ("// x\nint x;\n", 1))

    def test_what_has_a_plain_name_comes_first(self):
        files, notes = self.take({"rpc.c": "new", "rpc (1).c": "old",
                                      "link.c": "same", "link (3).c": "same"})
        self.assertEqual(files, {"rpc.c": "new", "link.c": "same"})
        self.assertEqual(notes, [
            "1-rpc/rpc (1).c was left out because 1-rpc/rpc.c also exists. If it is "
            "the version that you want, run `mv '1-rpc/rpc (1).c' 1-rpc/rpc.c`. "
            "Otherwise move it to a place outside of labs/, or delete it."])

    def test_of_copies_alone_the_last_counts(self):
        files, notes = self.take({"rpc (2).c": "new", "rpc (1).c": "old",
                                      "rpc (10).c": "newest"})
        self.assertEqual(files, {"rpc.c": "newest"})
        self.assertEqual(notes[0], "1-rpc/rpc (10).c was taken as rpc.c.")
        self.assertEqual(len(notes), 3)

    def test_an_edited_header_is_replaced_and_told(self):
        files, notes = self.take({"rpc.h": "edited", "rpc.c": "x"})
        self.assertEqual(list(files), ["rpc.c"])
        self.assertRegex(notes[0], r"^1-rpc/rpc\.h was replaced by the kit's")
        for same in ("the kit's", "the kit's\r\n", "\ufeffthe kit's\n",
                     "/* mine */ the\n    kit's"):
            self.assertEqual(self.take({"rpc.h": same})[1], [])

    def test_files_in_deeper_folders_are_told(self):
        files, notes = self.take({"rpc.c": "x", "old/rpc.c": "y",
                                      "build/x.c": "", ".git/x.c": ""})
        self.assertEqual(list(files), ["rpc.c"])
        self.assertEqual(notes, [
            "1-rpc/old/rpc.c was left out because only files directly in 1-rpc/ are "
            "compiled. To use such a file, move it to 1-rpc/."])

    def test_backups_and_others_are_nobodys(self):
        files, notes = self.take({"rpc.c~": "", ".rpc.c.swp": "",
                                      "#rpc.c#": "", "._rpc.c": "", "a.o": "",
                                      "rpc.c.new": "", "rpc.h.mine": ""})
        self.assertEqual((files, notes), ({}, []))


class Definitions(unittest.TestCase):
    def test_variables_are_found_with_their_declarations(self):
        for code, declaration in (
                ("int x;", "extern int x;"),
                ("extern int x = 1;", "extern int x;"),
                ("int a = f(1, 2), *x[2] = {0, 0};", "extern int a, *x[2];"),
                ("void (*x)(int, int);", "extern void (*x)(int, int);"),
                ("int f(void) { int x; } struct s x;", "extern struct s x;"),
                ("struct s { int a; } x = {1};", ""),
                ("enum { A, B } x;", "")):
            found = c_definitions.in_source(f"#define A\n{code}\n".encode())
            self.assertEqual(found["x"][:4], (2, False, False, declaration))

    def test_declarations_are_not_definitions(self):
        for code in ("extern int x;", "int x(void);", "typedef int x;",
                     "struct x;", "struct x { int a; };", "int f(int x);",
                     "struct s { int x; };", "/* int x; */", "enum { x };",
                     "#if 0\nint x;\n#endif"):
            self.assertNotIn("x", c_definitions.in_source(code.encode()), code)

    def test_any_text_is_accepted(self):
        words = ("int x struct extern static ( ) { } [ ] ; , = * \" /* #if "
                 "#endif").split() + ["\n"]
        for seed in range(500):
            text = " ".join(random.Random(seed).choices(words, k=30)).encode()
            for found in c_definitions.in_source(text).values():
                self.assertLessEqual(found.line, 1 + text.count(b"\n"))
            edit = header_edits.compare(b"struct s {\n};\n", text)
            self.assertTrue(edit.remedy, text)


class HeaderEdits(unittest.TestCase):
    HEADER = "#define MAX 4\nstruct s {\n    int a;\n};\nint f(void);\n"

    def test_each_kind_of_edit_has_its_remedy(self):
        for old, new, remedy, name in (
                ("};", "    bool b;\n};",
                 r"struct s \(line 4\).*`static bool b;`", "b"),
                ("int f", "int g(void);\n\nint h(void);\nint f",
                 "^Move what you added at lines 5-7 ", "h"),
                ("MAX 4", "MAX 8", "^Adapt .* at line 1\\.$", "MAX")):
            edit = header_edits.compare(
                self.HEADER.encode(), self.HEADER.replace(old, new).encode())
            self.assertRegex(edit.remedy, remedy)
            self.assertIn(name, edit.names)
            self.assertNotIn("int", edit.names)
