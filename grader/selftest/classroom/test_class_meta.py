"""Class grading uses only the keys of a student's record that meta_keys.py
declares. A misspelled key in `meta.get()` would silently read as "no".
support/class_results.py also checks the records of every report."""

import ast
import unittest

from classroom.results.meta_keys import KEYS
from paths import ROOT


def is_meta(node):
    return getattr(node, "attr", getattr(node, "id", "")) == "meta"


def key_nodes(node):
    """The expressions with which a node reads or writes a `meta`."""
    if isinstance(node, ast.Subscript) and is_meta(node.value):
        return [node.slice]
    if isinstance(node, ast.Compare) and is_meta(node.comparators[0]):
        return [node.left]
    if isinstance(node, ast.Call) and is_meta(getattr(node.func, "value", 0)):
        return [*node.args[:1],
                *(ast.Constant(word.arg) for word in node.keywords)]
    if isinstance(node, ast.keyword) and node.arg == "meta" or \
            isinstance(node, ast.AnnAssign) and is_meta(node.target) or \
            isinstance(node, ast.Assign) and is_meta(node.targets[0]):
        return [node.value]
    if isinstance(node, ast.Call) and getattr(node.func, "id", "") == "Graded":
        return node.args[2:3]
    return []


def literals(node, loops):
    """An expression's keys. `loops` has what each variable runs through."""
    if isinstance(node, ast.Name):
        parts = loops.get(node.id, ())
    elif isinstance(node, ast.Dict):
        parts = node.keys
    else:
        parts = [node]
    return [
        part.value for part in parts
        if isinstance(part, ast.Constant) and part.value]


def keys_in(node, loops):
    for loop in (node, *getattr(node, "generators", ())):
        if isinstance(loop, (ast.For, ast.comprehension)) and isinstance(
                loop.target, ast.Name):
            loops = {**loops, loop.target.id: getattr(loop.iter, "elts", ())}
    for part in key_nodes(node):
        yield from literals(part, loops)
    for child in ast.iter_child_nodes(node):
        yield from keys_in(child, loops)


class Keys(unittest.TestCase):
    sources = {
        path.relative_to(ROOT): path.read_text()
        for path in (ROOT / "grader/classroom").rglob("*.py")
        if path.name != "meta_keys.py"}

    def test_every_key_is_declared_once(self):
        used = [(key, path) for path, text in self.sources.items()
                if "meta" in text for key in keys_in(ast.parse(text), {})]
        self.assertGreater(len(used), 400)
        self.assertEqual(
            [f"{path}: {key}" for key, path in used if key not in KEYS], [])
        self.assertEqual(len(KEYS), len(set(KEYS)))

    def test_each_form_of_use_is_found(self):
        for text in ('row.meta.get("x")', 'meta["x"] = 1', '"x" in row.meta',
                     "meta.update(x=1)", 'meta.update({"x": 1})',
                     'meta = {"x": 1}',
                     'replace(row, meta={**row.meta, "x": 1})',
                     'Graded(a, b, {"x": 1})',
                     '[meta.get(key) for key in ("x",)]'):
            self.assertEqual(list(keys_in(ast.parse(text), {})), ["x"], text)
