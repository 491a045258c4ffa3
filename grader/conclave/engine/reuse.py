"""Keeps passing results, so that a local grade runs only what has changed.

An entry is one file in the build directory:

    SHA-256 of the key and the rest | JSON | newline | sim_script, compressed

The key covers the built programs, the options and the kit. The JSON also lists
the other files that the tests used (course/inputs.py). An entry with another
key, a damaged or half-written entry and a missing one all look alike, and the
test runs again. Grades that run at the same time therefore need no lock.
"""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import json
import pathlib
import zlib
from typing import Any, Sequence

from ..common import contents
from ..course import inputs
from ..course.results import TestResult
from ..course.spec import HUNTING, SIM
from ..submissions.build import CHECKER
from ..worlds import sim_script
from .trial import Trial

SWITCH = "CONCLAVE_REUSE"  # 0 in the environment acts like --no-reuse
# The fields of a Trial that cannot change a passing result. Any other field,
# including one that is added later, is part of the key.
_IGNORED = "twin", "html", "skips"
_HEAD_BYTES = 4096  # of a script: more than sim_script.load() needs


class Reuse:
    """The entries of one submission."""

    def __init__(self, directory: pathlib.Path, root: pathlib.Path,
                 named: Sequence[pathlib.Path], reads: bool = True):
        """`named` are the course file and the directories of added tests.
        If `reads` is false, entries are only removed, after a failure."""
        self._directory = directory
        self._reads = reads
        self._programs: dict[pathlib.Path, str] = {}
        self._checked: dict[str, bool] = {}  # by the text of a list of inputs
        self._changed: set[str] = set()  # the labs with a missing entry
        self._cut: dict[str, dict[pathlib.Path, bytes]] = {}  # by lab
        kit = inputs.Kit("", False, "") if not reads else inputs.of_kit(
            root, directory.parent / "kit.json", with_sources=False)
        self._writes = kit.is_stable
        course = [inputs.digest(inputs.name_of(one) if one.is_dir()
                                else str(one)) for one in named]
        self._kit = hashlib.sha256(ascii(
            (kit.digest, course, sorted(inputs.used().items()))).encode())

    def find(self, trial: Trial) -> TestResult | None:
        """The result, if the trial has passed before and nothing changed."""
        if not self._reads:
            return None
        entry = self.read(_name(trial), self._key(trial))
        # A replay does not use this cache, but may have failed since the pass.
        if entry is None or trial.memory and trial.memory.exists():
            return None
        if entry[1] and trial.scripts is not None:
            lab = trial.name.partition("/")[0]
            unpacker = zlib.decompressobj()
            try:
                _script(trial).write_bytes(unpacker.decompress(
                    entry[1], 0 if lab in self._changed else _HEAD_BYTES))
            except OSError:
                return None
            if not unpacker.eof:
                self._cut.setdefault(lab, {})[_script(trial)] = entry[1]
        result = TestResult.from_data(entry[0])
        return result.with_execution(reused=True, seconds=0.0)

    def keep(self, trial: Trial, result: TestResult) -> None:
        """Stores a pass, and forgets an earlier pass after a failure. A pass
        of a node that does not behave the same twice may have been luck, and a
        measurement must write its plot again."""
        with contextlib.suppress(OSError):  # A full disk only costs time.
            if not result.passed or trial.spec.kind == HUNTING or \
                    result.verdict.nondeterministic or result.evidence.figures:
                (self._directory / _name(trial)).unlink()
            elif self._writes:
                has_script = trial.scripts is not None and \
                    trial.world == SIM and _script(trial).exists()
                self.write(_name(trial), self._key(trial), result.as_data(),
                           _script(trial).read_bytes() if has_script else b"")

    def read(self, name: str, key: Any) -> tuple[Any, bytes] | None:
        """The value and the compressed data of an entry, if it has this key.
        The name starts with the lab and a dot."""
        entry = self._read(name, key)
        if entry is None:
            self._complete_scripts(name.partition(".")[0])
        return entry

    def _complete_scripts(self, lab: str) -> None:
        """Nothing replays a lab whose tests and memory check are all reused,
        so find() unpacks only the heads of its scripts until then."""
        self._changed.add(lab)
        for path, data in self._cut.pop(lab, {}).items():
            try:
                path.write_bytes(zlib.decompress(data))
            except OSError:  # A full disk must not leave half a script.
                path.unlink(missing_ok=True)

    def _read(self, name: str, key: Any) -> tuple[Any, bytes] | None:
        if not self._reads:
            return None
        try:
            entry = (self._directory / name).read_bytes()
        except OSError:
            return None
        size = self._kit.digest_size
        if entry[:size] != self._seal(key, entry[size:]):
            return None
        text, _, data = entry[size:].partition(b"\n")
        value, used = json.loads(text)
        if repr(used) not in self._checked:
            self._checked[repr(used)] = inputs.is_current(used)
        if not self._checked[repr(used)]:
            return None
        inputs.add(used)
        return value, data

    def write(self,
              name: str,
              key: Any,
              value: Any,
              data: bytes = b"") -> None:
        if self._writes:
            rest = json.dumps([value, inputs.used()]).encode() + b"\n" + \
                (data and zlib.compress(data, 1))
            with contextlib.suppress(OSError):
                self._directory.mkdir(parents=True, exist_ok=True)
                (self._directory /
                 name).write_bytes(self._seal(key, rest) + rest)

    def programs(self, trial: Trial) -> Sequence[str]:
        """The digests of the nodes and tools that a trial runs."""
        paths = *trial.codes, trial.proxy, trial.proxy.with_name(CHECKER)
        for path in set(paths) - set(self._programs):
            self._programs[path] = contents.digest(str(path))
        return [self._programs[path] for path in paths]

    def _key(self, trial: Trial) -> Any:
        return self.programs(trial), _described(trial)

    def _seal(self, key: Any, rest: bytes) -> bytes:
        digest = self._kit.copy()
        digest.update(ascii(key).encode() + b"\n" + rest)
        return digest.digest()


def _name(trial: Trial) -> str:
    return f"{trial.name.replace('/', '.')}.{trial.stack}.{trial.world}"


def _script(trial: Trial) -> pathlib.Path:
    assert trial.scripts is not None
    return sim_script.path_of(trial.scripts, trial.name, trial.stack,
                              trial.seed)


def _described(value: Any) -> Any:
    """A value without what differs from grade to grade: the addresses of
    functions, whose files are in the key, and temporary paths."""
    if isinstance(value, (str, int, float, type(None))):
        return value
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        value = {name: one for name, one in vars(value).items()
                 if name not in _IGNORED}
    if isinstance(value, dict):
        return {name: _described(one) for name, one in value.items()}
    if isinstance(value, (list, tuple)):
        return [_described(one) for one in value]
    if isinstance(value, pathlib.Path):
        return "a path"
    return getattr(value, "__qualname__", value)
