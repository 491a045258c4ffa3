"""Notices a saved file quickly, at a bounded cost.

A shared folder may deliver no events for its host's edits, so this polls. It
looks most often at the few files that the student probably edits, less often
at the files that the step's check depends on, and least often at the whole
directory. After each look, it pauses in proportion to what the look cost.
When the student has left, it slows down for a file server's sake.
"""

from __future__ import annotations

import collections
import pathlib
import select
import time
from typing import Callable, Sequence

from ..command import watch
from .route import Step

_WALL_SHARE = 0.1  # for each kind of look; a slow folder's server works too
_IDLE_AFTER_S = 15 * 60  # without a save or a key
_IDLE_LAB_PAUSE_S = 0.4  # between looks at the step's lab
_IDLE_PAUSE_S = 2.5      # between looks at the whole directory


class _Poll:
    """One kind of look, which may use `cpu_share` of a core. `look` returns
    whether a file has changed."""

    def __init__(self, look: Callable[[], bool], min_pause_s: float,
                 cpu_share: float):
        self._look, self._min_pause_s = look, min_pause_s
        self._cpu_share = cpu_share
        # Their median ignores a single slow look, which must not delay a save.
        self._pauses_s: collections.deque[float] = collections.deque(
            [0.0] * 5, maxlen=5)
        self.due_s = 0.0

    def run(self, began_cpu_s: float) -> bool:
        """Waking up may cost more than the look, so the CPU time counts from
        before the pause."""
        began_s = time.monotonic()
        has_changed = self._look()
        now_s = time.monotonic()
        self._pauses_s.append(max(
            (time.process_time() - began_cpu_s) / self._cpu_share,
            (now_s - began_s) / _WALL_SHARE))
        self.due_s = now_s + max(self._min_pause_s, sorted(self._pauses_s)[2])
        return has_changed


class Saves:
    """The source files of a directory of labs, as they were last accepted."""

    def __init__(self, directory: pathlib.Path):
        self._directory = directory
        self.files = watch.snapshot(directory)
        self._last_saved: list[pathlib.Path] = []
        self._step: Step | None = None
        self._likely: watch.Snapshot = {}
        self._needed: watch.Snapshot = {}
        self._polls = [
            _Poll(lambda: _differs(self._likely), watch.GLANCE_S, 0.008),
            _Poll(lambda: _differs(self._needed), watch.POLL_S / 2, 0.003),
            _Poll(self.has_changed, watch.POLL_S, 0.003)]

    def has_changed(self) -> bool:
        """Looks at the whole directory."""
        return watch.snapshot(self._directory) != self.files

    def accept(self) -> None:
        """Takes the new files, once the editor has finished writing."""
        before, self.files = self.files, watch.settled(self._directory)
        changed = [path for path, state in self.files.items()
                   if before.get(path) != state]
        self._last_saved = changed[:1]
        self._step = None

    def wait(self, sources: Sequence[int], step: Step,
             is_woken: Callable[[], bool]) -> list[int]:
        """Waits for a save, for is_woken(), or until one of the descriptors is
        readable. Returns the readable ones."""
        if step is not self._step:
            self._focus_on(step)
        polls, idle_s = self._polls, time.monotonic() + _IDLE_AFTER_S
        while not is_woken():
            if polls is self._polls and time.monotonic() > idle_s:
                polls = self._idle_polls(step)
            began_cpu_s = time.process_time()
            poll = min(polls, key=lambda poll: poll.due_s)
            pause_s = max(0.0, poll.due_s - time.monotonic())
            timeout_s = min(pause_s, watch.POLL_S)
            ready = select.select(sources, [], [], timeout_s)[0]
            if ready or timeout_s == pause_s and poll.run(began_cpu_s):
                return ready
        return []

    def _idle_polls(self, step: Step) -> list[_Poll]:
        in_lab = {path: state for path, state in self.files.items()
                  if path.parent.name == step.folder}
        return [_Poll(lambda: _differs(in_lab), _IDLE_LAB_PAUSE_S, 1),
                _Poll(self.has_changed, _IDLE_PAUSE_S, 1)]

    def _focus_on(self, step: Step) -> None:
        self._step = step
        likely = [self._directory / step.folder / name
                  for name, _ in step.task.code]
        self._likely, self._needed = {}, {}
        for path, state in self.files.items():
            if path in likely or path in self._last_saved:
                self._likely[path] = state
            elif path.parent.name in step.stack:
                self._needed[path] = state


def _differs(files: watch.Snapshot) -> bool:
    return any(watch.state_of(path) != state
               for path, state in files.items())
