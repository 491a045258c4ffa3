"""The reader of C source agrees with the compiler, in any layout."""

import pathlib
import random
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
    "\n#if 0\n#ifdef X\n#else\n#endif\nint old(void) {\n#endif\n"]


class Reader(unittest.TestCase):
    def test_definitions_and_lines_are_those_of_the_compiler(self):
        rng = random.Random(1)
        source = "\ufeff#define NOTHING(a)\nstruct point { int x; };\n"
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

    def test_any_text_keeps_its_offsets(self):
        rng = random.Random(2)
        pieces = [*"{}();=\"'#\\\n\r ", "/*", "*/", "//", "int g(void) {",
                  "\n#if 0\n", "\n#else\n", "\n#endif\n"]
        for _ in range(2000):
            text = "".join(rng.choices(pieces, k=rng.randrange(40)))
            self.assertEqual(
                list(map(len, c_source.code_of(text).split("\n"))),
                list(map(len, text.split("\n"))))
            for one in c_source.functions_in(text).values():
                self.assertEqual(text[one.body] + text[one.end - 1], "{}")
            self.assertLessEqual(set(c_source.exported_names(text)), {"g"})
