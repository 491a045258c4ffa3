"""The entries that a node's disk must hold, according to its own messages."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Mapping

from .disk_search import Wanted
from .failed_run import FailedRun
from .frames import _REQUEST_HEAD, BadBytes, Frame, Method, Reader
from .record import APPLY, HEAD_BYTES

_ENTRY_HEAD_BYTES = 12  # its term and length
_ROUNDING_US = 50  # The test's clock is a float.


@dataclass
class Entry:
    index: int
    term: int        # 0 if the record lacks that part of the frame
    command: Wanted  # without bytes if it is empty or unknown
    leader_term: int = 0  # of the request that brought it
    is_accepted: bool = False  # the node has accepted that request
    promised_us: int | None = None
    # A later request ended before it, so faulty code may have truncated it.
    may_be_truncated: bool = False


class Promises:
    """What a node has received and acknowledged up to some time."""

    def __init__(self, run: FailedRun, node: int, until_us: int):
        self.commands: list[Wanted] = []  # also those of replaced entries
        self._run, self._node, self._until_us = run, node, until_us
        self._log: dict[int, Entry] = {}
        self._unpromised: list[Entry] = []
        self._term = 0
        # The node may still hold these, and would then not write them again.
        self._before_snapshot: dict[tuple[int, int], Wanted] = {}
        # By index, when a dropped entry arrived that may be sent again.
        self._dropped_since_us: dict[int, int] = {}
        self._led_since_us = _terms_led(run, node)
        replies = {(frame.stream, frame.call_id): frame for frame in run.frames
                   if frame.type == "REPLY" and frame.frm == node
                   and frame.time_us <= until_us}
        requests = [frame for frame in run.frames
                    if frame.type == "REQUEST" and frame.to == node
                    and frame.delivered_us
                    and frame.delivered_us[0] < until_us]
        for request in sorted(requests, key=lambda frame: frame._arrival):
            try:
                if request.method == Method.APPEND_ENTRIES:
                    self._append(request, replies.get(
                        (request.stream, request.call_id)))
                elif request.method == Method.INSTALL_SNAPSHOT:
                    self._install(request)
            except BadBytes:
                continue  # The node cannot decode it either.

    def entries(self) -> list[Entry]:
        return [entry for _, entry in sorted(self._log.items())
                if entry.promised_us is not None]

    def add_applied(self) -> None:
        """Adds the entries that the node made and applied as a leader. The
        record has only their first bytes, but a proposal has them all."""
        proposed = {}
        for call in reversed(self._run.commands):
            data = call.words[-1] if call.words else b""
            proposed[data[:HEAD_BYTES], len(data)] = \
                Wanted(data, call.began_us - _ROUNDING_US)
        for act in self._run.acts.get(self._node, ()):
            if act.kind != APPLY or act.time_us > self._until_us:
                continue
            held = self._log.get(act.index)
            if held is None or held.term not in (0, act.term):
                known = proposed.get((act.head, act.size), Wanted(act.head, 0))
                command = Wanted(known.data, known.since_us)
                self.commands.append(command)
                self._log[act.index] = Entry(act.index, act.term, command,
                                             promised_us=act.time_us)

    def _append(self, request: Frame, reply: Frame | None) -> None:
        args, reader = _head_of(request, Method.APPEND_ENTRIES.request)
        result = reply and reply.msg or {}
        if args["term"] < self._term and not result.get("success"):
            return
        self._term = max(self._term, args["term"])
        if result.get("success") is False:
            return
        index = args["prev_log_index"]
        for term, data in _entries_in(reader, request.size):
            index += 1
            held = self._log.get(index)
            if held and held.term != term:
                if 0 in (held.term, term):  # The node may see no conflict.
                    self._keep_arrivals(index)
                self._truncate(index)
            if index not in self._log:
                command = self._command(index, term, data,
                                        request.delivered_us[0])
                self._log[index] = Entry(index, term, command, args["term"])
                self._unpromised.append(self._log[index])
            self._log[index].is_accepted |= bool(result.get("success"))
        while index + 1 in self._log:
            index += 1
            self._log[index].may_be_truncated = True
        if reply and result.get("success"):
            self._acknowledge(result["match_index"], args["term"],
                              reply.time_us)

    def _command(self, index: int, term: int, data: bytes, arrived_us: int
                 ) -> Wanted:
        """The node may have had an entry before this request brought it."""
        command = self._before_snapshot.get((index, term))
        if command is None or command.data != data:
            arrived_us = self._dropped_since_us.get(index, arrived_us)
            since_us = self._led_since_us.get(term, arrived_us)
            command = Wanted(data, min(since_us, arrived_us))
            self.commands.append(command)
        return command

    def _acknowledge(self, match_index: int, leader_term: int,
                     time_us: int) -> None:
        for entry in self._unpromised:
            is_held = entry.is_accepted or entry.leader_term == leader_term
            if is_held and entry.index <= match_index:
                entry.promised_us = time_us
        self._unpromised = [entry for entry in self._unpromised
                            if entry.promised_us is None]

    def _install(self, request: Frame) -> None:
        """A snapshot replaces a log that contradicts it."""
        args, _ = _head_of(request, Method.INSTALL_SNAPSHOT.request)
        last = self._log.get(args["last_included_index"])
        if last is None or last.term != args["last_included_term"]:
            for entry in self._log.values():
                self._before_snapshot[entry.index, entry.term] = entry.command
            self._keep_arrivals(0)
            self._log.clear()

    def _keep_arrivals(self, first_index: int) -> None:
        for index, entry in self._log.items():
            if index >= first_index:
                self._dropped_since_us.setdefault(index,
                                                  entry.command.since_us)

    def _truncate(self, first_index: int) -> None:
        self._log = {index: entry for index, entry in self._log.items()
                     if index < first_index}


def _terms_led(run: FailedRun, node: int) -> dict[int, int]:
    """For each term that the node led, the time of its first request."""
    first_us: dict[int, int] = {}
    led = set()
    for frame in run.frames:
        if frame.type != "REQUEST" or frame.frm != node or frame.method \
                not in (Method.REQUEST_VOTE, Method.APPEND_ENTRIES):
            continue
        try:
            # Both requests begin with the term.
            args, _ = _head_of(frame, Method.REQUEST_VOTE.request[:2])
        except BadBytes:
            continue
        first_us.setdefault(args["term"], frame.time_us)
        if frame.method == Method.APPEND_ENTRIES:
            led.add(args["term"])
    return {term: first_us[term] for term in led}


def _head_of(request: Frame, fields: Any) -> tuple[Mapping[str, int], Reader]:
    """All fields but the last, which the record may have cut short."""
    reader = Reader(request.payload)
    reader.fields(_REQUEST_HEAD)
    return reader.fields(fields[:-1]), reader


def _entries_in(reader: Reader, payload_bytes: int) -> list[tuple[int, bytes]]:
    """The term and the recorded bytes of each entry. A command that is cut
    short gets none if others follow, because they may begin alike."""
    count = reader.number("u32")
    if count * _ENTRY_HEAD_BYTES > payload_bytes:
        raise BadBytes("the entry count is too large")
    entries: list[tuple[int, bytes]] = []
    while len(entries) < count and \
            len(reader.data) - reader.at >= _ENTRY_HEAD_BYTES:
        term, size = reader.number("u64"), reader.number("u32")
        data = reader.take(min(size, len(reader.data) - reader.at))
        is_usable = len(data) == size or len(entries) == count - 1
        entries.append((term, data if is_usable else b""))
    return entries + [(0, b"")] * (count - len(entries))
