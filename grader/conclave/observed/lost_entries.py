"""Finds the entries that a node promised but did not recover after a restart,
and what became of their bytes: whether writing or recovery failed."""

from __future__ import annotations

import enum
from dataclasses import dataclass
from typing import Sequence

from .disk_search import Copy, DiskSearch, can_search
from .promised_entries import Entry, Promises
from .disk_events import (Change, Crash, Loss, Sync, Effect, Recovery,
                          Replacement)
from .failed_run import FailedRun
from .record import RESTORE, SNAPSHOT

# The rules that the simulator also checks on copies of the nodes.
_COPY_RULES = ("durable", "own-disk", "power-cut")
# The rules that a leader violates by losing an entry that it has applied.
_LEADER_RULES = ("own-disk", "power-cut", "seen-commit")
_KIT_FILES = "memstore."  # of the given store of labs 2 and 3
_MAX_ENTRIES = 100   # that are searched for
_MAX_WITNESSES = 10  # recovered entries that may show how commands are stored
_MIN_COMMAND_BYTES = 2  # other than zeros


class Fate(enum.Enum):
    UNKNOWN = ""
    NEVER_WRITTEN = "never written"
    UNDONE = "undone"        # by a crash or a failed sync
    DESTROYED = "destroyed"  # by the node's own later operation
    ON_DISK = "on disk"      # but something else may be missing there
    NOT_RECOVERED = "not recovered"  # on the disk, and nothing else was lost


_WRITING_FAILED = (Fate.NEVER_WRITTEN, Fate.UNDONE, Fate.DESTROYED)


@dataclass(frozen=True)
class LostEntry:
    index: int
    fate: Fate
    copy: Copy | None = None  # the last one that existed


@dataclass
class LostEntries:
    """What one restart lost."""

    recovery: Recovery
    since_us: int             # when the first of them reached the node
    entries: list[LostEntry]  # by index
    subject: LostEntry        # the one that the failure is about
    # The crashes and failed syncs that can have contributed.
    faults: list[Crash | Sync]
    crashes_us: list[int]     # all those of the node
    power_failure: Effect | None  # the imagined one, if a copy recovered

    def telling_runs(self) -> list[list[LostEntry]]:
        """The consecutive entries with one fate that explain the failure: the
        first whose writing failed, and the subject's own."""
        runs: list[list[LostEntry]] = []
        for entry in self.entries:
            if runs and (runs[-1][-1].fate, runs[-1][-1].index + 1) == \
                    (entry.fate, entry.index):
                runs[-1].append(entry)
            elif runs and entry.index > self.subject.index:
                break
            elif entry.fate is not Fate.UNKNOWN:
                runs.append([entry])
        unwritten = [run for run in runs if run[0].fate in _WRITING_FAILED]
        if not unwritten:
            return runs[-1:]
        if self.subject in runs[-1] and runs[-1] is not unwritten[0]:
            return [unwritten[0], runs[-1]]
        return unwritten[:1]

    def fate(self) -> Fate:
        runs = self.telling_runs()
        return runs[0][0].fate if runs else Fate.UNKNOWN


def find(run: FailedRun, rule: str, named: int, unsynced: Sequence[Change]
         ) -> LostEntries | None:
    """The latest loss, preferably the culprit's. `rule` is the violated rule
    about entries, or "", and `named` is the failure's index, or 0."""
    if not run.disks.is_complete:
        return None
    for recovery in sorted(_recoveries(run, rule), key=lambda recovery: (
            recovery.node != run.culprit, -recovery.time_us)):
        until_us = run.end_us if recovery.is_copy else recovery.time_us
        promises = Promises(run, recovery.node, until_us)
        if rule in _LEADER_RULES or len(run.members) == 1:
            promises.add_applied()
        missing = [entry for entry in promises.entries()
                   if _lacks(recovery, entry)]
        if not missing:
            continue
        if not recovery.is_copy:
            recovery = _first_to_lack(run, recovery, next(
                (entry for entry in missing if entry.index == named),
                missing[0]))
            missing = [entry for entry in missing if _lacks(recovery, entry)]
        effects = _effects_before(run, recovery, unsynced)
        return _explain(run, recovery, effects, promises, missing, named)
    return None


def _lacks(recovery: Recovery, entry: Entry) -> bool:
    is_promised = recovery.is_copy \
        or (entry.promised_us or 0) <= recovery.time_us
    return is_promised and (entry.index > recovery.last_index
                            or entry.term > recovery.last_term)


def _first_to_lack(run: FailedRun, last: Recovery, entry: Entry) -> Recovery:
    """Goes back through the restarts, unless the test has changed the disk."""
    first = last
    for effect in reversed(run.disks._effects):
        if effect.node != last.node or effect.time_us >= last.time_us:
            continue
        if isinstance(effect, Replacement):
            break
        if isinstance(effect, Recovery) and not effect.is_copy:
            if not _lacks(effect, entry):
                break
            first = effect
    return first


def _recoveries(run: FailedRun, rule: str) -> list[Recovery]:
    """Each node's last restart, and its last copy if no sync has followed."""
    restarts, copies = {}, {}
    for effect in run.disks._effects:
        if effect.time_us > run.end_us:
            continue
        if isinstance(effect, Recovery) and not effect.is_copy:
            restarts[effect.node] = effect
        elif isinstance(effect, Recovery) and rule in _COPY_RULES:
            copies[effect.node] = effect
        elif isinstance(effect, (Sync, Crash)):
            copies.pop(effect.node, None)
    return [recovery for recovery in (*copies.values(), *restarts.values())
            if rule or run.culprit in (None, recovery.node)]


def _effects_before(run: FailedRun, recovery: Recovery,
                    unsynced: Sequence[Change]) -> list[Effect]:
    """Those that made the disk which the recovery found, without its own. A
    copy starts from the disk that a power failure would leave now."""
    effects: list[Effect] = []
    for effect in run.disks._effects:
        if effect is recovery and not recovery.is_copy:
            while effects and (isinstance(effects[-1], Change) or isinstance(
                    effects[-1], Sync) and not effects[-1].losses):
                effects.pop()
            return effects
        if effect.node == recovery.node:
            effects.append(effect)
    losses = [Loss(change, 0) for change in unsynced
              if change.node == recovery.node]
    return [*effects, Crash(run.end_us, recovery.node, True, losses)]


def _explain(run: FailedRun, recovery: Recovery, effects: list[Effect],
             promises: Promises, missing: list[Entry], named: int
             ) -> LostEntries | None:
    missing = [entry for position, entry in enumerate(missing)
               if position < _MAX_ENTRIES or entry.index == named]
    since_us = min(entry.command.since_us for entry in missing)
    fates = _Fates(run, recovery, effects, promises, missing)
    entries, faults = [], []
    is_disk_whole = not fates.is_damaged_by_test(since_us)
    for entry in missing:
        fate, copy = fates.of(entry)
        if copy and isinstance(copy.destroyed_by, Replacement):
            continue
        if fate in (Fate.ON_DISK, Fate.UNKNOWN):
            faults += _undoing(effects, entry)
        elif copy and isinstance(copy.destroyed_by, (Crash, Sync)):
            faults.append(copy.destroyed_by)
        if faults or _is_distinctive(entry.command.data) and not (
                fate is Fate.ON_DISK and copy and copy.is_untouched()):
            is_disk_whole = False
        if fate is Fate.ON_DISK and is_disk_whole \
                and not entry.may_be_truncated:
            fate = Fate.NOT_RECOVERED
        entries.append(LostEntry(entry.index, fate, copy))
    if not entries:
        return None
    subject = min(entries, key=lambda entry: (
        entry.index != named, entry.fate not in _WRITING_FAILED,
        entry.fate is Fate.UNKNOWN))
    crashes_us = [effect.time_us for effect in effects
                  if isinstance(effect, Crash)]
    return LostEntries(recovery, since_us, entries, subject, faults,
                       crashes_us, effects[-1] if recovery.is_copy else None)


def _undoing(effects: Sequence[Effect], entry: Entry
             ) -> list[Crash | Sync]:
    """The faults that undid a change which preceded the entry's promise."""
    return [effect for effect in effects if isinstance(effect, (Crash, Sync))
            and effect.time_us >= entry.command.since_us
            and any(loss.change.time_us <= (entry.promised_us or 0)
                    and loss.change.kind != "remove"
                    for loss in effect.losses)]


class _Fates:
    """What the search can tell about each missing entry."""

    def __init__(self, run: FailedRun, recovery: Recovery,
                 effects: list[Effect], promises: Promises,
                 missing: Sequence[Entry]):
        self._effects = effects
        self._snapshot_index = max(
            (act.index for act in run.acts.get(recovery.node, ())
             if act.kind in (SNAPSHOT, RESTORE)), default=0)
        longest = sorted(promises.commands,
                         key=lambda command: -len(command.data))
        wanted = [entry.command for entry in missing]
        wanted += longest[:_MAX_WITNESSES]
        self._search = None
        if can_search(effects):
            self._search = DiskSearch(
                effects, (command for command in wanted
                          if _is_distinctive(command.data)), promises.commands)

    def is_damaged_by_test(self, since_us: int) -> bool:
        written = set()
        for effect in self._effects:
            if isinstance(effect, Change):
                written |= {effect.name, effect.to}
            elif isinstance(effect, Replacement) and effect.name in written \
                    and effect.time_us >= since_us:
                return True
        return False

    def of(self, entry: Entry) -> tuple[Fate, Copy | None]:
        if self._search is None or entry.command not in self._search.copies:
            return Fate.UNKNOWN, None
        copies = self._search.copies[entry.command]
        if not copies:
            is_absent = self._would_be_found(self._search, entry)
            return Fate.NEVER_WRITTEN if is_absent else Fate.UNKNOWN, None
        copy = max(copies, key=lambda copy: (
            copy.destroyed_by is None, copy.destroyed_at, copy.is_certain,
            copy.write.number))
        if not copy.is_certain:
            return Fate.UNKNOWN, None
        is_undone = isinstance(copy.destroyed_by, (Crash, Sync))
        if copy.name.startswith(_KIT_FILES) and not is_undone:
            return Fate.UNKNOWN, None  # The log was wrong in memory.
        if copy.destroyed_by is None:
            return Fate.ON_DISK, copy
        if entry.index <= self._snapshot_index \
                and isinstance(copy.destroyed_by, Change):
            return Fate.UNKNOWN, None  # The snapshot may encode its effect.
        if isinstance(copy.destroyed_by, Change):
            return Fate.DESTROYED, copy
        return Fate.UNDONE, copy

    def _would_be_found(self, search: DiskSearch, entry: Entry) -> bool:
        """The node wrote nothing, or it stores similar commands unchanged."""
        command = entry.command
        if not search.has_writes_since(command.since_us):
            return True
        has_witness = any(
            any(copy.is_certain for copy in copies)
            and 2 * len(other.data) >= len(command.data)
            for other, copies in search.copies.items())
        return has_witness and entry.index > self._snapshot_index \
            and not search.has_fragment(command)


def _is_distinctive(data: bytes) -> bool:
    return len(data) - data.count(0) >= _MIN_COMMAND_BYTES
