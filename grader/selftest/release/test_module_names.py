"""Scripts can import every public name that the grader's modules had in the
last two releases, and their classes keep their fields and methods. A name that
has no equivalent any more is listed in docs/upgrading.md."""

import ast
import importlib
import pathlib
import unittest

import api
from classroom.marks import partners
from classroom.results.store import Graded
from conclave.course import course_file, deadline_steps, discover
from conclave.course.itinerary import Itinerary
from paths import ROOT
from previous_kit import WITH_COURSE_FILES, released_tree

PACKAGES = ("adapters", "authoring", "basics", "classroom", "conclave",
            "packing", "updating")


def defined(body):
    """The public names that statements define, with their statements."""
    for node in body:
        if isinstance(node, ast.Assign):
            names = [part.id for target in node.targets
                     for part in ast.walk(target)
                     if isinstance(part, ast.Name)
                     and isinstance(part.ctx, ast.Store)]
        elif isinstance(node, ast.AnnAssign):
            names = [ast.unparse(node.target)]
        else:
            names = [getattr(node, "name", "_")]
        yield from ((name, node) for name in names if name[0] != "_")


def lost_names(module_name, old_text):
    try:
        module = importlib.import_module(module_name)
    except ModuleNotFoundError:
        module = None
    for name, node in defined(ast.parse(old_text).body):
        if not hasattr(module, name):
            yield f"{module_name}.{name}"
        elif isinstance(node, ast.ClassDef):
            members = api.members(getattr(module, name))
            yield from (f"{module_name}.{name}.{member}"
                        for member, _ in defined(node.body)
                        if member not in members)


def changed_modules(tree):
    """The name and the old text of each public module that has changed."""
    for package in PACKAGES:
        for path in (tree / "grader" / package).rglob("*.py"):
            relative = path.relative_to(tree / "grader")
            name = ".".join(relative.with_suffix("").parts)
            name = name.removesuffix(".__init__")
            today, text = ROOT / "grader" / relative, path.read_text()
            if "._" not in name and "templates" not in name and not (
                    today.is_file() and today.read_text() == text):
                yield name, text


class ModuleNames(unittest.TestCase):
    def test_no_name_is_lost_unless_the_manual_says_so(self):
        page = (ROOT / "docs/upgrading.md").read_text()
        lost = set()
        for commit in list(WITH_COURSE_FILES.values())[-2:]:
            for name, text in changed_modules(released_tree(commit)):
                lost.update(lost_names(name, text))
        self.maxDiff = None
        self.assertEqual(
            sorted(name for name in lost if f"`{name}`" not in page), [],
            "keep each name as an alias")

    def test_a_lost_module_name_field_or_method_is_noticed(self):
        old = ("A, _b = 1, 2\nSIM = ''\ndef gone(): pass\nclass Lab:\n"
               "    title: str\n    size: int\n    def grow(self): pass\n")
        prefix = "conclave.course.spec."
        self.assertEqual(
            list(lost_names(prefix[:-1], old)),
            [prefix + name for name in ("A", "gone", "Lab.size", "Lab.grow")])
        self.assertEqual(list(lost_names("conclave.absent", "A = 1")),
                         ["conclave.absent.A"])

    def test_a_lab_knows_its_last_step_as_in_kit_1_12(self):
        plan = course_file.read(ROOT / "docs/courses/6-weeks.ini", ROOT)
        itinerary = Itinerary(ROOT, plan,
                              discover.load_all(ROOT / "labs", ["kv"]))
        for lab, section in plan.labs.items():
            course, directory = itinerary.graded[lab], itinerary.directory(lab)
            self.assertEqual(f"{lab}/{course.lab.last_step}", section.through)
            deadline, = itinerary.deadlines(lab)
            self.assertEqual(
                [function(directory, course) for function in (
                    deadline_steps.assigned, deadline_steps.assigned_hours,
                    deadline_steps.questions, deadline_steps.optional_points)],
                [list(deadline.steps), itinerary.lab_hours(lab),
                 list(deadline.questions), {}])

    def test_a_partner_gets_the_first_usable_upload_as_in_kit_1_12(self):
        graded = [Graded(name, pathlib.Path(name), meta) for name, meta in (
            ("ada", {"refused": "empty"}), ("bob", {}), ("eve", {}))]
        rows, _ = partners.from_course(graded, [["ada", "bob"]], True, "test")
        self.assertEqual([partners.submitter(row) for row in rows],
                         ["bob", "bob", "eve"])
        self.assertEqual(partners.from_overrides(graded, [], True),
                         (graded, []))
