"""The account of files gives each kind of problem its own remedy. The tools'
output is written by hand here; test_layouts.py has real builds."""

import pathlib
import tempfile
import unittest

from conclave.submissions import accounting, salvage, stage_files

LAB = "9-fake"
SKELETON = "".join(f"int {name}(void)\n{{\n    /* Your code here. */\n}}\n"
                   for name in ("start", "stop"))
WRITTEN = SKELETON.replace("/* Your code here. */", "return 1;")
HEADER = "int start(void);\nint\nstop(void);\nint other(void);\n"
UNDEFINED = f"obj/{LAB}/main.c.o calls helper(): no [undefined:helper]\n"


def twice(name, again, first):
    return (f"ld: obj/{LAB}/{again}.o:(.data+0x0): multiple definition of "
            f"`{name}'; obj/{LAB}/{first}.o:(.data+0x0): first defined here\n")


class Remedies(unittest.TestCase):
    def account(self, files, output, failed=()):
        top = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.addCleanup(top.cleanup)
        root = pathlib.Path(top.name)
        mine = root / "mine" / LAB
        for directory, texts in (
                (root / "labs" / LAB, {"main.c": SKELETON, "b.c": ""}),
                (mine, {"main.c": WRITTEN, "b.c": "", **files})):
            for name, text in texts.items():
                (directory / name).parent.mkdir(parents=True, exist_ok=True)
                (directory / name).write_text(text)
        tried = salvage.Salvage(root)
        tried.learn(output.replace("@", str(mine)),
                    {(LAB, name) for name in failed}, {LAB: mine})
        taken = stage_files.take(mine, "lab", {"main.h": HEADER.encode()})
        return accounting.account(root, {LAB: taken}, {LAB: mine}, tried)

    def remedies(self, *args):
        return [entry.remedy for entry in self.account(*args).needed]

    def problems(self, *args):
        return [entry for entry in self.account(*args).entries if entry.reason]

    def test_a_reserved_name_gets_one_remedy(self):
        entry, = self.problems(
            {"x.c": "int node_id(void) { return 1; }\n"},
            f"own/obj/{LAB}/x.c.o defines node_id(): the kit has it "
            "[reserved:node_id]\n  Make yours static, or rename it.\n")
        self.assertRegex(entry.reason, "the kit has it$")
        self.assertRegex(entry.remedy, "^Rename yours")

    def test_conflict_markers(self):
        remedy, = self.remedies(
            {}, "@/main.c:2:1: error: version control conflict marker in "
            "file\n", ["main.c"])
        self.assertRegex(remedy, "^Finish the merge")

    def test_only_a_reason_that_fits_several_files_is_shared(self):
        files = {"x.c": "int x", "y.c": "long y(", "x.cpp": "", "y.cc": "",
                 "src/p.c": "", "src/q.c": ""}
        notes = self.account(files, "", ["x.c", "y.c"]).notes()
        for note in notes:
            self.assertNotRegex(note, " were left out.* (because|since) it ")
        self.assertEqual(sum("does not compile" in note for note in notes), 2)
        self.assertEqual(sum("only files dir" in note for note in notes), 1)

    def test_a_name_of_the_kit_is_forbidden_and_a_syntax_error_is_not(self):
        output = twice("main", "a.c", "b.c").replace(
            f"obj/{LAB}/b.c.o", "obj/handout/uv/main.o")
        entry, = self.problems({"a.c": "int main(void) {}"}, output)
        self.assertTrue(entry.is_forbidden, entry)
        entry, = self.problems(
            {"x.c": "int x"}, "@/x.c:1:6: error: expected ';'\n", ["x.c"])
        self.assertFalse(entry.is_forbidden, entry)

    def test_a_file_that_exhausts_the_compiler_is_forbidden(self):
        entry, = self.problems({"x.c": "int x;"}, "", ["x.c"])
        self.assertTrue(entry.is_forbidden, entry)

    def test_a_static_function_does_not_make_an_unused_file_needed(self):
        for kind, remedies in (
                ("static", []), ("", ["Run `mv lab/src/a.c lab/a.c`."])):
            files = {"src/a.c": f"{kind} int helper(void) {{ return 1; }}"}
            self.assertEqual(self.remedies(files, UNDEFINED), remedies)

    def test_a_name_that_other_files_use_is_not_made_static(self):
        function = "int {}(void) {{ return 2; }}\n".format
        for name, files, remedy in (
                ("stop", {"a.c": function("stop")},
                 "Delete the definition at lab/a.c:1."),
                ("f", {"a.c": function("f"), "b.c": function("f"),
                       "a.h": "int f(void);"},
                 "Delete the definition at lab/a.c:1."),
                ("x", {"a.c": "int x;", "b.c": "int x;",
                       "a.h": "extern int x;"},
                 "To share one variable, replace the definition at lab/a.c:1 "
                 "with `extern int x;`.")):
            files["a.c"] += "\nint g(void) {}\n" * 2 + "\n".join("abcdefg")
            first = "main.c" if name == "stop" else "b.c"
            entry, = self.problems(files, twice(name, "a.c", first))
            self.assertEqual(entry.remedy,
                             f"{remedy} Or give it another name.")

    def test_a_definition_that_a_macro_makes_has_no_line(self):
        files = {"a.c": '#include "a.h"\nDEFINE(x);', "b.c": "DEFINE(x);",
                 "a.h": '#include "a.h"\n'}
        entry, = self.problems(files, twice("x", "a.c", "b.c"))
        self.assertEqual(entry.reason, "both lab/b.c and lab/a.c define x")

    def test_a_copy_is_not_blamed_for_the_loss_of_its_original(self):
        files = {"main.c": f"int x;\n{WRITTEN}", "b.c": "int x;\n",
                 "main2.c": WRITTEN}
        account = self.account(files, twice("x", "main.c", "b.c")
                               + twice("stop", "main2.c", "main.c"))
        self.assertEqual(
            [entry.reason for entry in account.needed],
            ["both lab/b.c:1 and lab/main.c:1 define the variable x"])

    def test_the_original_stays_whatever_the_linker_saw_first(self):
        files = dict.fromkeys(("a.c", "a-old.c"), "int f(void) {}\n")
        account = self.account(files, twice("f", "a.c", "a-old.c"))
        self.assertEqual(account.needed, [])
        self.assertRegex(account.notes()[0], r"^lab/a-old\.c was left out")

    def test_a_file_is_needed_only_if_the_node_lacks_its_code(self):
        error = "@/a.c:1:1: error: expected ';'\n"
        stubs = {"main.c": SKELETON, "a.c": WRITTEN + "int"}
        for files, work in ({"a.c": "int f(void) {"}, []), (stubs, ["start"]):
            account = self.account(files, error, ["a.c"])
            self.assertEqual(bool(account.build_log), bool(work))
            self.assertEqual(
                len(account.for_functions(["start"]).needed), len(work))
            self.assertEqual(account.for_functions(["earlier"]).needed, [])

    def test_what_only_a_scratch_file_lacks_is_no_error(self):
        private = f"static int helper(void) {{ return 1; }}\n{WRITTEN}"
        for call, errors in ("", 0), ("int y(void) { return f(); }", 1):
            files = {"main.c": private + call,
                     "a.c": "int f(void) { return helper(); }"}
            account = self.account(files, UNDEFINED.replace("main.c", "a.c"))
            self.assertEqual(len(account.needed), errors)

    def test_a_scratch_file_yields_to_the_file_that_the_linker_misses(self):
        shared = "int limit(void) { return 1; }\n"
        for call, left_out in ("", "a.c"), ("int y = idea();", "util.c"):
            files = {"main.c": f"int x = helper();{call}",
                     "a.c": f"{shared}int idea(void) {{ return 1; }}\n",
                     "util.c": f"{shared}int helper(void) {{ return 1; }}\n"}
            top = tempfile.TemporaryDirectory(prefix="cv-test-")
            self.addCleanup(top.cleanup)
            lab = pathlib.Path(top.name, "labs", LAB)
            lab.mkdir(parents=True)
            (lab / "main.c").write_text(SKELETON)
            tried = salvage.Salvage(lab.parents[1])
            tried.files(LAB, {name: files[name].encode() for name in files})
            for output in twice("limit", "util.c", "a.c"), UNDEFINED:
                self.assertTrue(tried.learn(output, set(), {LAB: lab}))
            self.assertEqual(tried.left_out, {(LAB, left_out)})

    def test_a_file_of_a_supplied_lab_is_not_in_the_account(self):
        output = twice("x", "util.c", "b.c").replace(LAB, "8-supplied", 1)
        account = self.account({"b.c": "int x;\n"}, output)
        self.assertEqual(sorted(entry.path for entry in account.entries),
                         ["lab/b.c", "lab/main.c"])

    def test_a_reformatted_line_of_a_header_is_no_edit(self):
        edited = "#define MINE 1\n" + HEADER.replace("int\n", "int ")
        note, = self.account({"main.h": edited}, "").notes()
        self.assertIn("Move what you added at line 1 to", note)
        self.assertNotIn("Adapt", note)
