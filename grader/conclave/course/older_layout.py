"""Loads test files that are laid out as in kit 1.2.

Up to that kit, labs/N-name/tests/words.py was labs/N-name/tests_words.py, and
an instructor added a file by naming it in FILES of labs/N-name/tests.py. Such
a file works in either directory, and can import the modules by either name.

A name that a module has lost since a release is found in tests/retired.py.
"""

from __future__ import annotations

import importlib
import importlib.machinery
import pathlib
import re
import sys
from functools import partial
from types import ModuleType
from typing import Any, List, Optional, cast

from basics.manifest import MANIFEST, read_manifest

PREFIX = "tests_"


class _OldNames:
    """Imports PACKAGE.tests_words as PACKAGE.words."""

    def find_spec(self, fullname: str, path: Any, target: Any = None
                  ) -> Optional[importlib.machinery.ModuleSpec]:
        package, _, name = fullname.rpartition(".")
        if package.startswith("conclave_lab_") and name.startswith(PREFIX) \
                and _has_new_name(pathlib.Path(path[0]), name):
            return importlib.machinery.ModuleSpec(fullname, cast(Any, self))
        return None

    def create_module(self, spec: importlib.machinery.ModuleSpec) -> None:
        """Asks for an ordinary module. importlib.abc.Loader does the same,
        but is slow to import."""

    def exec_module(self, module: ModuleType) -> None:
        package, _, name = module.__name__.rpartition(".")
        sys.modules[module.__name__] = importlib.import_module(
            f"{package}.{name.removeprefix(PREFIX)}")


sys.meta_path.insert(0, _OldNames())


def _has_new_name(tests: pathlib.Path, name: str) -> bool:
    return (tests / f"{name.removeprefix(PREFIX)}.py").is_file()


def add_files(package: ModuleType, lab: pathlib.Path) -> None:
    """Adds to the package's FILES what the lab's tests.py has added to it."""
    for name, module in list(sys.modules.items()):
        parent, _, last = name.rpartition(".")
        if parent == package.__name__:
            vars(package).setdefault(PREFIX + last, module)
            if (lab / "tests" / "retired.py").is_file() and last != "retired":
                vars(module).setdefault("__getattr__",
                                        partial(_retired, module.__name__))
    known = getattr(package, "FILES", ())
    added = (importlib.import_module(f"{package.__name__}.{name}")
             for name in _added(lab))
    vars(package)["FILES"] = tuple(dict.fromkeys((*known, *added)))


def _retired(module: str, name: str) -> Any:
    """Looks up a name that a module lacks. retired.py loads on first use."""
    if not name.startswith("_") and name not in ("FILES", "conclave_test"):
        retired = importlib.import_module(
            f"{module.rpartition('.')[0]}.retired")
        if name in vars(retired):
            return vars(retired)[name]
    raise AttributeError(f"module {module!r} has no attribute {name!r}")


def _added(lab: pathlib.Path) -> List[str]:
    """The modules next to tests.py that it names and the kit does not have."""
    listing, root = lab / "tests.py", lab.parents[1]
    if not (listing.is_file() and (lab / "tests" / "__init__.py").is_file()):
        return []
    if (root / MANIFEST).is_file() and \
            f"labs/{lab.name}/tests.py" not in read_manifest(root):
        return []  # An earlier package left it in a student's copy.
    text = re.sub(r"#.*", "", listing.read_text(errors="replace"))
    return [name for name in re.findall(r"\w+", text.partition("\nFILES")[2])
            if (lab / f"{name}.py").is_file()
            and not _has_new_name(lab / "tests", name)]
