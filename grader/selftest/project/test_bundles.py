"""Compiling files together (grader/make/bundles.mk) must not change what they
mean. The compiler rejects most clashes, but it merges two static variables."""

import re
import subprocess
import unittest

from conclave.submissions import c_definitions
from paths import ROOT


def expanded(expression):
    """What make turns the expression into, in a release build."""
    return subprocess.check_output(
        ["make", "-s", "FLAVOUR=release", "CONCLAVE_EXPIRED=1",
         f"--eval=show: ; @echo '{expression}'", "show"], cwd=ROOT, text=True)


def private_names(path):
    """The file's static functions and variables, and its macros."""
    source = (ROOT / path).read_bytes()
    names = set(re.findall(r"(?m)^#define (\w+)", source.decode()))
    for name, definition in c_definitions.in_source(source).items():
        if definition.is_static:
            names.add(name)
    return names - {"_GNU_SOURCE"}


class Bundles(unittest.TestCase):
    def test_no_two_files_of_a_bundle_define_the_same_name(self):
        bundles = expanded("$(foreach one,$(BUNDLES),$($(one).files);)")
        self.assertIn("handout/runtime/config.c", bundles)
        for bundle in bundles.split(";"):
            owners = {}
            for path in bundle.split():
                for name in private_names(path):
                    self.assertEqual(
                        owners.setdefault(name, path), path,
                        f"both define {name}: rename one, or take a file out "
                        "of its bundle in grader/make/bundles.mk")

    def test_every_bundle_is_part_of_a_program(self):
        self.assertEqual(expanded(
            "$(filter-out $(NODE) $(HOST) $(SIM) $(PROXY) $(call app,rpc) "
            "$(call app,kv),$(BUNDLES))").split(), [])

    def test_all_files_are_compiled_if_make_shortens_the_directory(self):
        commands = subprocess.check_output(
            ["make", "-nB", "FLAVOUR=release", "BUILD=./build", "tools"],
            cwd=ROOT, text=True)
        self.assertIn("-include grader/proxy/flow.c", commands)

    def test_a_bundle_replaces_only_all_of_its_files(self):
        def bundled(files):
            objects = expanded(f"$(call bundled,$(call objects,{files}))")
            return [path.rpartition("/")[2] for path in objects.split()]

        self.assertEqual(bundled("grader/sim/orders/*.c"),
                         ["orders.bundle.c.o"])
        self.assertEqual(bundled("grader/sim/orders/lines.c"), ["lines.c.o"])
