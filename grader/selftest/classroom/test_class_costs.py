"""Checks that no input of class grading costs more than its content needs.
Each command runs under a cap on memory and CPU time that is far above its
needs, and far below those of a reader that is quadratic or fills in cells."""

import io
import resource
import sys
import zipfile
from unittest import mock

import preloaded
from class_results import Results
from classroom.intake import download, entries, unpack
from paths import ROOT

SLOW = 8
MEMORY_BYTES, CPU_S = 500 << 20, 30


def zipped(files):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return data.getvalue()


def row(number, column, text):
    return (f'<row r="{number}"><c r="{column}{number}" t="inlineStr"><is><t>'
            f"{text}</t></is></c></row>")


def workbook(more, strings=""):
    return zipped({
        "xl/workbook.xml": '<w xmlns:r="r"><sheet name="S" r:id="a"/></w>',
        "xl/_rels/workbook.xml.rels": '<r><R Id="a" Target="s.xml"/></r>',
        "xl/sharedStrings.xml": f"<s><si><t>{strings}</t></si></s>",
        "xl/s.xml": f"<w>{row(1, 'A', 'name')}{row(2, 'A', 'ann')}{more}</w>"})


def cap():
    resource.setrlimit(resource.RLIMIT_AS, (MEMORY_BYTES, MEMORY_BYTES))
    resource.setrlimit(resource.RLIMIT_CPU, (CPU_S, CPU_S))


class Costs(Results):
    def setUp(self):
        super().setUp()
        self.lab = self.folder / "in/ann/1-rpc"
        self.lab.mkdir(parents=True)
        (self.lab / "rpc.c").write_text("int mine;\n")

    def look(self, option="", data=b"", source="in"):
        path = self.folder / "input"
        path.write_bytes(data)
        ran = preloaded.run(
            [sys.executable, ROOT / "grader/grade-class", self.folder / source,
             "--look", "--lab", "rpc", *([option, path] if option else [])],
            preexec_fn=cap, capture_output=True, text=True)
        self.assertIn(ran.returncode, (0, 1, 2), ran.stderr)
        self.assertNotIn("Traceback", ran.stderr)
        return ran.stdout + ran.stderr

    def test_empty_space_in_a_table_costs_nothing(self):
        for data in (
                workbook(row(1_000_000, "ALL", "x")),
                workbook("".join(f'<row r="{at}"><c r="A{at}" s="0"/></row>'
                                 for at in range(3, 400_000))),
                b"name,id\nann,1\n" + b",,,,,,,,\r\n" * 1_000_000,
                b'name,notes\nann,"' + b"long " * 3_000_000 + b'"\n'):
            self.assertIn("input: 1 student\n", self.look("--roster", data))

    def test_a_table_past_a_limit_is_refused_with_the_cause(self):
        for data, cause in (
                (workbook(row(3, "XFD", "x")), "1,000 columns (cell XFD3"),
                (workbook("".join(row(at, "ALL", "x")
                                  for at in range(3, 5000))),
                 "1,000,000 cells"),
                (workbook("<x/>" * 2_000_000), "XML tags"),
                (workbook(" " * (65 << 20)), "64 MiB in its part xl/s.xml"),
                (workbook('<row><c t="s"><v>0</v></c></row>' * 9000,
                          "x" * 10**6),
                 "16 MiB of text"),
                (b"name\nann" + b"," * 10**7, "1,000 columns"),
                (b"name\n" + b"ann\n" * 10**6, "10,000 rows"),
                (b"name\nann" + b"\n" * 10**7, "2,000,000 lines"),
                (b"name\n" + b"ann\n" * 9000, "100 rows have the name"),
                (b"name\n" + bytes(17 << 20), "16 MiB")):
            self.assertIn(cause, self.look("--roster", data))

    def test_a_policy_past_a_limit_is_refused_with_the_cause(self):
        for option, data, cause in (
                ("--overrides", b"[" + b" " * (1 << 20) + b"]", "1 MiB"),
                ("--late", b'{"free_days": 1' + b"0" * 400 + b"}",
                 "too large"),
                ("--late", b'{"due": "2027-01-24", "grace_minutes": 1e20}',
                 "grace_minutes cannot")):
            self.assertIn(cause, self.look(option, data))

    def test_large_answers_are_read_up_to_the_limit_and_ignored_past_it(self):
        text = "Größe der Nachricht ändert sich. "
        (self.lab / "answers.md").write_bytes(text.encode("cp1252") * 230_000)
        self.assertIn("1-rpc (with answers)", self.look())
        (self.lab / "answers.md").write_bytes(text.encode() * 260_000)
        said = self.look()
        self.assertIn("so it was ignored", said)
        self.assertNotIn("with answers", said)

    def test_odd_sources_are_read_in_linear_time(self):
        for text in ("/* " * 2_000_000, "int f(" + "a " * 3_000_000,
                     "a\n" * 3_000_000, "a" * 6_000_000):
            (self.lab / "odd.c").write_text(text)
            self.assertIn("ann: 1-rpc", self.look())

    def test_too_many_sources_are_refused(self):
        (self.folder / "in/bob.zip").write_bytes(zipped({
            f"1-rpc/{at}.c": f"int x{at};" for at in range(1001)}))
        self.assertIn("more than 1000 C files", self.look())

    def test_a_download_is_extracted_only_as_far_as_needed(self):
        path = self.folder / "all.zip"
        path.write_bytes(zipped({"ann.zip": bytes(9 << 20)}))
        with mock.patch.object(download, "MAX_ARCHIVE_BYTES", 1 << 20), \
                mock.patch.object(unpack, "MAX_ARCHIVE_BYTES", 1 << 20):
            ann = download.opened(path, self.folder / "out") / "ann.zip"
            self.assertLess(ann.stat().st_size, 2 << 20)
            with self.assertRaisesRegex(unpack.Refused, "larger than 1 MiB"):
                unpack.unpack(entries.entry_of(ann), self.folder / "files")
        with mock.patch.object(download, "MAX_BYTES", 1 << 20):
            self.assertIn("unpack it yourself",
                          self.command(path, "--look", status=2))
