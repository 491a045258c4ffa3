"""Users add labs, sources and tests whose names resemble those of copies.
Today's kit must find and build all that the last release did.
True copies of those files must then change nothing, and must be named."""

import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from compiler import CC
from full_run import IS_FULL
from paths import ROOT
from previous_kit import COMMIT, released_tree
from shared_objects import share_bytecode

SLOW = 7
SEEDS = range(20 if IS_FULL else 1)
MARKS = ("-backup", "-old", "_old", "_copy", "2", "_2", "-B", "_local",
         "-conflict", "-copy", "_base", "_bak")
COPY_MARKS = ("-orig", " copy", " (1)", "-LAPTOP", ".sync-conflict-1", "9")
IMPORTS = "import contextlib\nfrom conclave import Lab, test\n"
HELPER = """
@contextlib.asynccontextmanager
async def down(c, node):
    await c.kill(node)
    yield
    await c.start(node)
"""
TEST = '''
@test("A claim", part="{part}", points=1)
async def {name}(c):
    """A node restarts."""
    async with down(c, 1):
        pass
'''
LAB = 'LAB = Lab(title="A lab", hours="1", parts={"A": "all"})\n'
SHARED_CODE = "".join(f"static int counter_{n};\n" for n in range(9))
SHOW = ("$(info $(FOLDERS) $(filter -Ihandout/apps/auction% -Ilabs/5%,"
        "$(KIT_INCLUDES)) $(call app,auction) $(call app,auctionold))")


class Extension:
    """Files that have most of their lines in common, but do not collide."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.files = {"course.ini": "[course]\ntests = ours\n"}
        self.tests, self.originals = [], []
        self._add_apps()
        for folder in "50-auction", "50-auctionold":
            self._add_package(f"labs/{folder}/tests", "__init__", LAB)
        self._add_package("ours/50-auction", "tests", "")
        for name in self._names("crash"):
            self._add_test(f"my-tests/50-auction/{name}.py")

    def _names(self, stem):
        marks = MARKS if IS_FULL else self.random.sample(MARKS, 6)
        return [stem + mark for mark in ("", *marks)]

    def _add_apps(self):
        app = "handout/apps/auction"
        for number, name in enumerate(self._names("primary")):
            self.files[f"{app}/{name}.c"] = \
                f"{SHARED_CODE}int part_{number}(void) {{ return 1; }}\n"
        self.originals.append(f"{app}/primary.c")
        # These define one symbol twice, but no node gets both definitions.
        mark, other = self.random.sample(MARKS, 2)
        twice = SHARED_CODE + "int {}(void) {{ return 1; }}\n"
        for name, condition in ("arch", "ifdef"), (f"arch{mark}", "ifndef"):
            self.files[f"{app}/{name}.c"] = \
                f"#{condition} ARM\n{twice.format('arch')}#endif\n"
        for name in "bids", f"bids{mark}":
            self.files[f"handout/standin/{name}.c"] = twice.format("bids")
        self.files[f"{app}{other}/primary.c"] = self.files[f"{app}/primary.c"]
        self.files[f"labs/50-auction{mark.replace('_', '-')}-h/a.h"] = "\n"
        self.files["labs/50-auction/lab.mk"] = (
            "auction.below := rpc\n"
            "auction.app := apps/auction/*.c standin/bids.c\n")
        self.files["labs/50-auctionold/lab.mk"] = (
            "auctionold.below := auction\n"
            f"auctionold.app := apps/auction{other}/*.c "
            f"standin/bids{mark}.c\n")

    def _add_test(self, path, start="", part=""):
        self.tests.append(f"generated_{len(self.tests)}")
        self.files[path] = IMPORTS + start + HELPER + TEST.format(
            name=self.tests[-1], part=part)
        if path.endswith("crash.py"):
            self.originals.append(path)

    def _add_package(self, directory, first, start):
        modules = [name for name in self._names("crash") if "-" not in name]
        part = "A" if start else ""
        for name in modules:
            self._add_test(f"{directory}/{name}.py", part=part)
        names = ", ".join(modules)
        self._add_test(f"{directory}/{first}.py",
                       f"from . import {names}\nFILES = {names},\n{start}",
                       part)

    def copies(self):
        """Maps the path of each copy to that of its original."""
        found = {}
        for path in *self.originals, "labs/50-auction":
            stem, suffix = os.path.splitext(path)
            found[stem + self.random.choice(COPY_MARKS) + suffix] = path
        return found


class Tree:
    def __init__(self, source, top):
        self.top = top
        skipped = shutil.ignore_patterns("selftest", "__pycache__")
        for name in "grader", "handout", "labs/1-rpc":
            shutil.copytree(source / name, top / name, ignore=skipped)
        shutil.copy(source / "Makefile", top)
        (top / "show.mk").write_text(SHOW)
        share_bytecode(top)

    def extend(self, files):
        for pattern in ("labs/50-*", "ours", "my-tests", "handout/*/auction*",
                        "handout/standin/bids*"):
            self.run("rm", "-rf", "--", *self.top.glob(pattern))
        for name, text in files.items():
            (self.top / name).parent.mkdir(parents=True, exist_ok=True)
            (self.top / name).write_text(text)

    def run(self, *words):
        env = {**os.environ, "MAKEFLAGS": "", "BUILD": "build",
               "CONCLAVE_COURSE": str(self.top / "course.ini")}
        env.pop("PYTHONPATH", None)
        done = subprocess.run(words, cwd=self.top, env=env, text=True,
                              capture_output=True)
        assert done.returncode == 0, (words, done.stdout, done.stderr)
        return done.stdout

    def listing(self):
        return self.run(sys.executable, "grader/grade", "auction",
                        "auctionold", "--list")

    def built(self):
        return self.run("make", "-q", "-f", "Makefile", "-f", "show.mk",
                        "FLAVOUR=release", "Makefile").split()


def tests_in(listing):
    return re.findall(r"(?m)^  \w+/(generated_\d+) ", listing)


class ExtendedTree(unittest.TestCase):
    def test_both_kits_find_the_same_tests_and_build_the_same_files(self):
        released = released_tree(COMMIT)
        top = pathlib.Path(tempfile.mkdtemp(prefix="cv-test-")).resolve()
        self.addCleanup(shutil.rmtree, top)
        old, new = Tree(released, top / "old"), Tree(ROOT, top / "new")
        for seed in SEEDS:
            with self.subTest(seed=seed):
                self.compare(old, new, Extension(seed))

    def compare(self, old, new, extension):
        for tree in old, new:
            tree.extend(extension.files)
        tests, built = tests_in(old.listing()), old.built()
        self.assertCountEqual(tests, extension.tests)
        # The sources of the first lab do link, so none of them collide.
        sources = [word[len("build/release/"):-len(".o")] for word in built
                   if re.search(r"/auction/.*\.o|/bids\.c\.o", word)]
        self.assertGreater(len(sources), 6)
        old.run(*CC, "-r", "-nostdlib", "-o", "app.o", *sources)

        listing = new.listing()
        self.assertEqual((tests_in(listing), new.built()), (tests, built))
        self.assertNotIn("left out", listing)

        copies = extension.copies()
        for copy, original in copies.items():
            new.run("cp", "-r", original, copy)
        listing = new.listing()
        self.assertEqual((tests_in(listing), new.built()), (tests, built))
        for copy, original in copies.items():
            self.assertIn(f"{copy} was left out because it is a copy of "
                          f"{original}.", listing)
