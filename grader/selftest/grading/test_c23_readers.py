"""Everything that reads students' C understands the syntax of C23."""

import subprocess
import unittest

from classroom.reports import copies
from compiler import CC
from conclave.bugs import statements
from conclave.common import c_source
from conclave.diagnosis import misplaced
from conclave.puzzles import mutants
from conclave.submissions import c_definitions, findings, includes

SOURCE = """\
constexpr int LIMIT = 5'000;
static int mask = 0xff'ff, bits = 0b1'0, size = sizeof'{';
static char brace = u8'{';
enum role : unsigned char { FOLLOWER, LEADER };
enum state : long { IDLE } state;
[[maybe_unused]] int count;
typeof(count) copy;
alignas(8) unsigned _BitInt(7) narrow;
auto pointer = nullptr;
static_assert(LIMIT == 5'000);
static const char bytes[] = {
#embed __FILE__ limit(1)
};
[[nodiscard("a ] or { is text")]] static int first(int, int term)
{
    [[maybe_unused]] typeof(term) old = term;
    if (term > 1'000) {
        count = 0b11;
    }
    switch (term) {
    case 1:
        int next = term + 1;
        count = next;
        [[fallthrough]];
    default:
    }
    return term;
}
[[gnu::cold]]
typeof(count) second [[deprecated]] (void)
{
    return first(0, 1'0);
}
#ifdef NOTHING
#elifndef NOTHING
void third(void) {}
#endif
#if true && 0b1'0 == 0x2 && !false
void fourth(void) {}
#else
void fourth(void) {}
void never(void) {}
#endif
"""


class Readers(unittest.TestCase):
    def test_the_sample_is_c23(self):
        source = SOURCE.replace("__FILE__", f'"{__file__}"')
        subprocess.run([*CC, "-std=c23", "-w", "-fsyntax-only", "-xc", "-"],
                       input=source, text=True, check=True)

    def test_functions(self):
        functions = c_source.functions_in(SOURCE)
        self.assertEqual(list(functions),
                         ["first", "second", "third", "fourth"])
        self.assertTrue(all(one.is_compiled for one in functions.values()))
        self.assertTrue(SOURCE.startswith("[[nodiscard",
                                          functions["first"].start))

    def test_both_readers_of_definitions_agree(self):
        exported = {"count", "copy", "narrow", "pointer",
                    "second", "third", "fourth"}
        self.assertEqual(set(c_source.exported_names(SOURCE)), exported)
        definitions = c_definitions.in_source(SOURCE.encode())
        self.assertEqual(
            {name for name, one in definitions.items() if not one.is_static},
            exported | {"state"})
        self.assertEqual(definitions["copy"].declaration,
                         "extern typeof(count) copy;")

    def test_literals_are_single_tokens(self):
        self.assertEqual(c_source.Tokens("1'000 + u8'{' + 0b1'0").tokens,
                         ["1'000", "+", "u8'{'", "+", "0b1'0"])

    def test_attributes_do_not_hide_a_copy(self):
        plain = "int f(int a) { int b = 1000; return a + b; }"
        changed = ('[[nodiscard("x")]] int f([[maybe_unused]] int a) '
                   "{ constexpr int b = 1'000; return a + b; }")
        self.assertEqual(copies.functions(changed), copies.functions(plain))

    def test_puzzles_change_conditions_and_no_attribute(self):
        changes = mutants.of_file("a.c", SOURCE)
        plain = mutants.of_file("a.c", SOURCE.replace("1'000", "1000"))
        self.assertGreater(len(plain), 2)
        self.assertEqual([one.new.replace("1'000", "1000") for one in changes],
                         [one.new for one in plain])
        for change in changes:
            self.assertIn(change.function, ("first", "second"))
            self.assertEqual(change.new.count("[["), change.old.count("[["))

    def test_statements(self):
        parser = statements.Parser(SOURCE.partition("#ifdef")[0])
        self.assertEqual(
            ["".join(parser.tokens[one.first:one.last])
             for one in parser.statements if one.is_simple],
            ["count=0b11", "count=next", "returnterm", "returnfirst(0,1'0)"])

    def test_no_note_blames_correct_code(self):
        self.assertIsNone(misplaced.unbalanced(SOURCE))
        self.assertIsNone(misplaced.unclosed(SOURCE, SOURCE.count("\n")))

    def test_a_nested_function_with_an_attribute_is_named(self):
        source = "void f(void)\n{\n[[maybe_unused]] static int g(void) {}\n}\n"
        self.assertIn("g() is defined inside f()",
                      misplaced.at_error(source, 3).text)

    def test_a_declaration_starts_its_line_without_its_attribute(self):
        self.assertEqual(
            c_source.unattributed('[[nodiscard("why")]]\nint sync(void);'),
            "int sync(void);")

    def test_embed_is_an_include(self):
        self.assertEqual(includes.directives(b'#embed "../notes.txt"\n'),
                         [(1, "../notes.txt", True)])

    def test_findings(self):
        self.assertEqual(list(findings._of_text("a.c", SOURCE)), [])
        for code in ("[[gnu::constructor]] void f(void) {}",
                     "[[\n__gnu__ :: __constructor__]] void f(void) {}",
                     "__attribute__((__constructor__)) void f(void) {}",
                     '#embed "../notes.txt"'):
            self.assertTrue(list(findings._of_text("a.c", code)), code)
