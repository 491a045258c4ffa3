"""Derives vote counts, nextIndex and matchIndex from messages, because each
design keeps them in variables of its own."""

from __future__ import annotations


from .messages import Message

_Key = tuple[int | None, int, int]  # term, caller and callee


class Progress:
    def __init__(self) -> None:
        self._granted: set[_Key] = set()
        self._next: dict[_Key, int] = {}
        self._match: dict[_Key, int] = {}

    def sent(self, request: Message) -> None:
        if request.kind == "AppendEntries":
            self._next[(request.term, *request.link)] = request.indexes.start

    def answered(self, request: Message, reply: Message) -> None:
        """Takes a reply that has arrived before its deadline."""
        key = (request.term, *request.link)
        asked, answer = request.frame.msg, reply.frame.msg
        if not asked or not answer or reply.term != request.term:
            return
        match = 0
        if reply.kind == "VoteReply" and answer.get("granted"):
            self._granted.add(key)
        elif reply.kind == "AppendReply" and answer.get("success"):
            match = answer["match_index"]
        elif reply.kind == "SnapshotReply" and asked.get("done") and \
                answer["next_offset"] >= asked["offset"] + len(asked["data"]):
            match = asked["last_included_index"]
        self._match[key] = max(match, self._match.get(key, 0))

    def votes(self, term: int | None, candidate: int) -> int:
        """The count includes the candidate's own vote."""
        return 1 + sum(key[:2] == (term, candidate) for key in self._granted)

    def indexes(self, term: int | None, leader: int,
                peer: int) -> tuple[int | None, int]:
        """Where the latest request started, or after the match if that is
        later; and the highest index that the peer has acknowledged."""
        key = term, leader, peer
        match = self._match.get(key, 0)
        return (max(self._next[key], match + 1) if key in self._next else None,
                match)
