"""Loads test files that are laid out as in kit 1.2.

Up to that kit, labs/N-name/tests/words.py was labs/N-name/tests_words.py, and
an instructor added a file by naming it in FILES of labs/N-name/tests.py. Such
a file works in either directory, and can import the modules by either name.

A name or module that a lab has lost since a release is found in that release's
frozen tests, which are then imported as conclave_frozen_KIT_N_name.
"""

from __future__ import annotations

import importlib
import importlib.machinery
import pathlib
import re
import sys
from functools import partial
from types import ModuleType
from typing import Any, Iterator, List, Optional, cast

from basics.manifest import MANIFEST, read_manifest

from . import frozen_archives

PREFIX = "tests_"
_LAB = "conclave_lab_"
_OLDER = pathlib.Path(__file__).resolve().parents[3] / "handout" / "older"


class _OldNames:
    """Imports PACKAGE.tests_words as PACKAGE.words."""

    def find_spec(self, fullname: str, path: Any, target: Any = None
                  ) -> Optional[importlib.machinery.ModuleSpec]:
        package, _, name = fullname.rpartition(".")
        if package.startswith(_LAB) and name.startswith(PREFIX) \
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


class _LostModules(_OldNames):
    """Imports a module that a lab no longer has from its frozen tests."""

    def find_spec(self, fullname: str, path: Any, target: Any = None
                  ) -> Optional[importlib.machinery.ModuleSpec]:
        package, _, name = fullname.rpartition(".")
        # The grader itself looks for `report`, which a lab need not have.
        if package.startswith(_LAB) and name != "report" and \
                any(_frozen_modules(package, name.removeprefix(PREFIX))):
            return importlib.machinery.ModuleSpec(fullname, cast(Any, self))
        return None

    def exec_module(self, module: ModuleType) -> None:
        package, _, name = module.__name__.rpartition(".")
        sys.modules[module.__name__] = next(
            _frozen_modules(package, name.removeprefix(PREFIX)))


sys.meta_path.insert(0, _OldNames())
sys.meta_path.append(_LostModules())


def _frozen_modules(package: str, *names: str) -> Iterator[ModuleType]:
    """Imports a lab's modules of these names from each release, newest
    first."""
    lab = package.removeprefix(_LAB)
    for archive in reversed(
            frozen_archives.of_lab(_OLDER, lab.replace("_", "-"))):
        directory = frozen_archives.unpacked(archive)
        frozen = ModuleType(
            f"conclave_frozen_{archive.parent.name.replace('.', '_')}_{lab}")
        frozen.__path__ = [str(directory)]
        sys.modules.setdefault(frozen.__name__, frozen)
        for name in names:
            if (directory / f"{name}.py").is_file():
                yield importlib.import_module(f"{frozen.__name__}.{name}")


def _has_new_name(tests: pathlib.Path, name: str) -> bool:
    return (tests / f"{name.removeprefix(PREFIX)}.py").is_file()


def add_files(package: ModuleType, lab: pathlib.Path) -> None:
    """Adds to the package's FILES what the lab's tests.py has added to it."""
    for name, module in list(sys.modules.items()):
        parent, _, last = name.rpartition(".")
        if parent == package.__name__:
            vars(package).setdefault(PREFIX + last, module)
            if module.__name__ == name:
                vars(module).setdefault("__getattr__",
                                        partial(_lost_name, name))
    known = getattr(package, "FILES", ())
    added = (importlib.import_module(f"{package.__name__}.{name}")
             for name in _added(lab))
    vars(package)["FILES"] = tuple(dict.fromkeys((*known, *added)))


def _lost_name(module: str, name: str) -> Any:
    """Looks up a name that a module lacks. Kit 1.10 kept such names in
    the module `retired`."""
    package, _, last = module.rpartition(".")
    if not name.startswith("__") and name not in ("FILES", "conclave_test"):
        for frozen in _frozen_modules(package, last, "retired"):
            if name in vars(frozen):
                return vars(frozen)[name]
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
