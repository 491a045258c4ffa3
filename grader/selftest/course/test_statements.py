"""How `make coverage` finds statements and matches them with their reasons."""

import pathlib
import tempfile
import unittest

from conclave.bugs import coverage, statements
from conclave.bugs.coverage import Place, Reason
from conclave.common.failure import GraderError
from conclave.course import discover
from paths import ROOT

SOURCE = """\
static const struct pair table[] = {{1, 2}, {3, 4}};

int given(void) { return 1; }

int written(int a)
{
    before();
    // BEGIN SOLUTION: return 0;
    struct pair pair = {.a = 1};  /* not(); */
    if (a)
        if (b(a, ";"))
            one();
        else
            *two = (struct pair){0};
    else if (c)
        ;
    for (int i = 0; i < a; i++)
        continue;
    list_for_each(it, &all) {
        three(it,
              a ? 1 : 2);
    }
    do
        a--;
    while (a > 0);
    switch (a) {
    case 1:
    default:
        break;
    }
#if defined(__x86_64__)
    fast();
#endif
    (void)four();
    return (int)a;
    // END SOLUTION
}
"""


class Statements(unittest.TestCase):
    def test_every_kind_of_statement_is_found(self):
        found = statements.find(SOURCE)
        self.assertEqual({one.function for one in found}, {"written"})
        self.assertEqual([(one.line, one.text) for one in found], [
            (12, "one()"), (14, "*two = (struct pair){0}"), (18, "continue"),
            (20, "three(it, a ? 1 : 2)"), (24, "a--"), (29, "break"),
            (34, "(void)four()"), (35, "return (int)a")])

    def test_probes_move_no_line(self):
        lines = statements.with_probes(
            SOURCE, statements.find(SOURCE), 7).split("\n")
        self.assertEqual(len(lines), len(SOURCE.split("\n")))
        self.assertEqual(lines[17].strip(),
                         "{ sim_statement_ran(9); continue; }")


class Reasons(unittest.TestCase):
    def test_a_reason_explains_one_statement(self):
        first, second, third = (
            Place("1-a/a.c", statements.Statement("f", 1, text, 0, 0))
            for text in ("return BAD", "return", "return"))
        short, long, other = (Reason("1-a/a.c", "f", "return"),
                              Reason("1-a/a.c", "f", "return BAD"),
                              Reason("1-a/a.c", "g", "return"))
        self.assertEqual(
            coverage.compare([first, second, third], [short, long, other]),
            ([first, second], [third], [other]))

    def test_an_entry_without_a_reason_is_refused(self):
        with tempfile.TemporaryDirectory() as name:
            path = pathlib.Path(name, coverage.REASONS)
            path.parent.mkdir()
            path.write_text("# Title\n- `1-a/a.c f: return`:\n")
            with self.assertRaisesRegex(GraderError, "unreached.md:2: write"):
                coverage.read_reasons(pathlib.Path(name))

    def test_each_reason_names_a_statement_of_the_solution(self):
        places = [place for course in discover.load_all(ROOT / "labs")
                  for place in coverage.ProbedLab(ROOT, course).places]
        reasons = [reason for reason in coverage.read_reasons(ROOT)
                   if reason.file.endswith(".c")]  # The others explain faults.
        self.assertEqual(coverage.compare(places, reasons).unused, [])
