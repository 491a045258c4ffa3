"""Compares docs/reference.md and the labs' provided.md with the headers and
the reference solution."""

import re
import unittest

from conclave.common.c_source import functions_in
from conclave.course import contracts
from lab_code import code
from paths import ROOT

FUNCTION = re.compile(r"^(?:#define |(?!typedef)[A-Za-z_][\w *]*[ *])(\w+)\(",
                      re.M)
TYPE = re.compile(r"^((?:struct|enum) \w+) \{", re.M)
PAGE = "".join(path.read_text() for path in contracts.pages(ROOT))
SOLUTION = [path for path in ROOT.glob("solution/[0-9]*/*.c")
            if (ROOT / "labs" / path.parent.name / path.name).exists()]


def listed(page):
    """Maps each header to the names that begin the lines of its section."""
    return {header: set(re.findall(r"`([^`]+)`", " ".join(
                re.findall(r"^- (.*?`): \S", text, re.M))))
            for header, text in re.findall(
                r"^### (\S+)\n(.*?)(?=^##|\Z)", page, re.S | re.M)}


def used():
    """Yields each header with the names that the solution takes from it."""
    text = code(SOLUTION)
    words = set(re.findall(r"(?:struct|enum) \w+|\w+(?=\s*\()", text))
    own = {*functions_in(text), *TYPE.findall(text)}
    for path in ROOT.glob("handout/[rt]*/*.h"):
        header = code([path])
        yield path.name, words & {*FUNCTION.findall(header),
                                  *TYPE.findall(header)}
    # The assignments describe the labs' own functions and types.
    for path in (*ROOT.glob("labs/*/*.h"),
                 *ROOT.glob("handout/[acn]*/**/*.h")):
        yield path.name, (words - own) & set(FUNCTION.findall(code([path])))


def missing(page):
    names = listed(page)
    # Students get known_map from routing.h, and the kit from its own header.
    names["sharding_app.h"] = names["routing.h"]
    return sorted(f"{header}: {name}" for header, wanted in used()
                  for name in wanted - names.get(header, set()))


class ReferencePage(unittest.TestCase):
    def test_it_lists_all_that_the_solution_uses(self):
        self.assertEqual(missing(PAGE), [])

    def test_it_lists_all_that_the_runtime_page_offers(self):
        page = (ROOT / "docs" / "runtime.md").read_text()
        # This section describes the host's own functions.
        page = re.sub(r"(?s)## From a socket.*?\n## ", "", page)
        offered = set(re.findall(r"\w+", page)) & set(
            FUNCTION.findall(code(ROOT.glob("handout/runtime/*.h"))))
        self.assertIn("node_wall_us", offered)
        self.assertEqual(offered.difference(*listed(PAGE).values()), set())

    def test_a_missing_line_is_noticed(self):
        self.assertEqual(missing(re.sub(r"- `await_disk_list`.*\n", "", PAGE)),
                         ["disk.h: await_disk_list"])

    def test_every_function_has_a_signature(self):
        declared = FUNCTION.findall(
            "".join(re.findall(r"```c\n(.*?)```", PAGE, re.S)))
        self.assertCountEqual(declared, [
            name for names in listed(PAGE).values() for name in names
            if " " not in name and name != "raft"])

    def test_every_name_is_declared_in_its_header(self):
        for header, names in listed(PAGE).items():
            text = code(contracts.headers(ROOT, header))
            self.assertEqual([name for name in names
                              if not re.search(rf"\b{name}\b", text)], [],
                             header)
