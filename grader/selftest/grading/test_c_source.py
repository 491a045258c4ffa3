"""The reader of C source agrees with the compiler, in any layout."""

import pathlib
import random
import re
import subprocess
import tempfile
import unittest

from conclave.common import c_source

# Any gap may stand in place of a space. @ is a new name.
ITEMS = [
    "int @ ( void ) { return '}' ; }",
    'const char * @ ( int a ) { if ( a ) { return "/*{" ; } return "//" ; }',
    "static int @ ( int ( * call ) ( int ) ) { return call ( 1 ) ; }",
    "__attribute__((noinline)) void @ ( char a [ static 2 ] ) { }",
    "int ( * @ ( void ) ) ( int ) { return 0 ; }",
    "NOTHING ( 1 ) void @ ( void ) { }",
    "struct point @ ( void ) { return ( struct point ) { 1 } ; }",
    "int @ ( int a [ 2 ] ) ;",
    "int @ [ ] = { 1 , 2 } ;",
    "struct point * @ = & ( struct point ) { 1 } ;",
    "struct point @ ;",
    "static int @ ;",
    "extern int @ ;",
    "struct @ ;",
    "typedef struct { int a ; } @ ;",
]
GAPS = [" "] * 8 + [
    "\n", "\r\n", "\t", " /* f() { */ ", " // it's g() {\n", "\n#undef X\n",
    "\n#define B \\\r\n {\n", "\n#undef X /* a\n { */\n",
    "\n#if 0\n#ifdef X\n#else\n#endif\nint old(void) {\n#endif\n",
    "\n#ifdef ABSENT\nint old(void) {\n#endif\n",
    "\n#if LEVEL > 2 || !defined(LEVEL)\n}\n#elif LEVEL == 2\n#else\n"
    "int old(void) {}\n#endif\n"]


class Reader(unittest.TestCase):
    def test_definitions_and_lines_are_those_of_the_compiler(self):
        rng = random.Random(1)
        source = "\ufeff#define NOTHING(a)\nstruct point { int x; };\n"
        source += "#define LEVEL 2\n"
        lines = {}
        for number in range(400):
            item = rng.choice(ITEMS).replace(
                "static int", "static __attribute__((used)) int")
            for word in item.split():
                if word == "@":
                    word = f"name{number}"
                    lines[word] = source.count("\n") + 1
                source += word + rng.choice(
                    [" "] if word == "NOTHING" else GAPS)
        with tempfile.TemporaryDirectory() as directory:
            pathlib.Path(directory, "a.c").write_bytes(source.encode())
            listing = subprocess.check_output(
                "${CC:-cc} -w -c a.c && nm -P a.o", shell=True, text=True,
                cwd=directory)
        kinds = dict(line.split()[:2] for line in listing.splitlines()
                     if line.startswith("name"))
        self.assertGreater(len(kinds), 200)
        self.assertEqual(
            {name: one.first
             for name, one in c_source.functions_in(source).items()},
            {name: lines[name] for name in kinds if kinds[name] in "tT"})
        self.assertEqual(set(c_source.exported_names(source)),
                         {name for name in kinds if kinds[name].isupper()})

    def test_conditions_choose_the_definition_that_is_compiled(self):
        rng = random.Random(3)
        atoms = ["0", "1", "A", "B", "H", "defined A", "defined(B)", "!H"]

        def condition():
            left, right = rng.choices(atoms, k=2)
            operator = rng.choice(["&&", "||", "==", "<", "+"])
            return rng.choice([left, f"!({left} {operator} {right})"])

        def definitions(name, depth):
            if not depth or rng.random() < 0.3:
                macro = rng.choice("AB")
                return f"int {name}(void) {{ return __LINE__; }}\n" \
                    f"#undef {macro}\n" + rng.choice(
                        ["", f"#define {macro} {rng.randrange(3)}\n"])
            heads = [rng.choice([f"if {condition()}", "ifdef A", "ifndef H"]),
                     f"elif {condition()}", "else"]
            return "".join(f"#{one}\n{definitions(name, depth - 1)}"
                           for one in heads) + "#endif\n"

        header = "#ifndef GUARD\n#define GUARD\n#define H 2\n#endif\n"
        source = '#include "own.h"\n' + "".join(
            definitions(f"f{number}", 2) for number in range(200))
        with tempfile.TemporaryDirectory() as directory:
            pathlib.Path(directory, "own.h").write_text(header)
            pathlib.Path(directory, "a.c").write_text(source)
            compiled = subprocess.check_output(
                "${CC:-cc} -E -P a.c", shell=True, text=True, cwd=directory)
        self.assertEqual(
            {name: str(one.first) for name, one
             in c_source.functions_in(source, lambda _: header).items()
             if one.is_compiled},
            dict(re.findall(r"(f\d+)\(void\) { return (\d+)", compiled)))

    def test_a_choice_that_only_the_compiler_can_make_is_doubtful(self):
        self.assertFalse(c_source.functions_in(
            "#ifdef __linux__\nvoid f(void) {}\n#else\nvoid f(void) {}\n#endif"
        )["f"].is_compiled)

    def test_any_text_keeps_its_offsets(self):
        rng = random.Random(2)
        pieces = [*"{}();=\"'#\\\n\r ", "/*", "*/", "//", "int g(void) {",
                  "\n#if 0\n", "\n#else\n", "\n#endif\n", "\n#if ", "!", "&&",
                  "\n#elif defined ", "\n#define ", "\n#include "]
        for _ in range(2000):
            text = "".join(rng.choices(pieces, k=rng.randrange(40)))
            self.assertEqual(
                list(map(len, c_source.code_of(text).split("\n"))),
                list(map(len, text.split("\n"))))
            for one in c_source.functions_in(text).values():
                self.assertEqual(text[one.body] + text[one.end - 1], "{}")
            self.assertLessEqual(set(c_source.exported_names(text)), {"g"})
