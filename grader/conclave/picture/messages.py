"""A request or reply between nodes, and what it says."""

from __future__ import annotations

import re
from typing import NamedTuple, Sequence

from ..observed.frames import OUTCOMES, Frame, field_texts, own_label
from ..observed.named_messages import name_of

_MAX_VALUE = 8  # characters of a value in a label
_MAX_LABEL = 12  # characters of a description that is shown whole
_MAX_TEXT = 40  # bytes of a field that is shown as text
# The labels of replies that say no, and what to call such a reply.
NEGATIVE = {"refused": "a refusal", "rejected": "a rejection"}
ROUTINE = "heartbeat", "alive?", "ok"  # labels that give way to others
_REPLIES = {"RequestVote": "VoteReply", "AppendEntries": "AppendReply",
            "InstallSnapshot": "SnapshotReply"}


def kinds_of(method: str) -> tuple[str, str]:
    """The types of a method's request and reply."""
    return method, _REPLIES.get(method, method + "Reply")


def listed(words: Sequence[object]) -> str:
    *rest, last = map(str, words)
    return f"{', '.join(rest)} and {last}" if rest else last


def entries_text(first: int, last: int) -> str:
    return f"entry {last}" if first == last else f"entries {first}–{last}"


def compact(text: str) -> str:
    """A label or a reply as one word of a scenario."""
    return re.sub(r'[\s"]', "", text.lower()).replace("–", "-")


class Message(NamedTuple):
    frame: Frame
    kind: str  # its type; see kinds_of
    term: int
    deadline_us: int  # of the call, on the caller's clock
    is_leaders: bool  # the caller led the request's term

    @property
    def link(self) -> tuple[int, int]:
        return self.frame.frm, self.frame.to

    @property
    def is_request(self) -> bool:
        return self.frame.type == "REQUEST"

    @property
    def call(self) -> tuple[int, int]:
        return self.frame.stream, self.frame.call_id

    @property
    def indexes(self) -> range:
        """Of the entries that it carries."""
        fields = self.frame.msg
        if self.kind != "AppendEntries" or not fields:
            return range(0)
        first = fields["prev_log_index"] + 1
        return range(first, first + len(fields["entries"]))

    @property
    def label(self) -> str:
        """A word or two on what it says."""
        fields = self.frame.msg
        if fields is None and self.frame.size > len(self.frame.payload):
            # The record has only the start of a large message.
            return "entries" if self.kind == "AppendEntries" else self.kind
        if fields is None:
            return "malformed"
        if fields.get("outcome"):
            return "error"
        if name_of(self.frame.method):
            return self.kind
        if self.indexes:
            return entries_text(self.indexes[0], self.indexes[-1])
        vote = "granted" if fields.get("granted") else "refused"
        return {"RequestVote": "vote?", "VoteReply": vote,
                # A leader uses PreVote to check that it still has a majority.
                "PreVote": "alive?" if self.is_leaders else "pre-vote?",
                "PreVoteReply": "ok" if self.is_leaders else vote,
                "AppendEntries": "heartbeat",
                "AppendReply": "ok" if fields.get("success") else "rejected",
                "InstallSnapshot": "snapshot", "SnapshotReply": "reply",
                }.get(self.kind) or own_label(self.frame) or self._lab_label()

    def _lab_label(self) -> str:
        """The lab's own description in short, or else the last field."""
        texts = dict(field_texts(self.frame))
        if texts.pop("view", ""):  # Like a term, it does not tell the purpose.
            return self.kind if self.is_request else "reply"
        for text in filter(None, texts.values()):
            if text[0].isalpha():
                words = text.split()
                return text if len(words) <= 2 and len(text) <= _MAX_LABEL \
                    else words[0].rstrip(",;:")
        body = self._body()
        body.pop("client", "")
        sequence = body.pop("sequence", "")
        name, value = body.popitem() if body else ("ok", "")
        return " ".join(filter(None,
                               [self.kind if self.is_request else name,
                                value if len(value) <= _MAX_VALUE else "",
                                sequence and f"#{sequence}"]))

    def _body(self) -> dict[str, str]:
        body = {}
        for name, value in {**(self.frame.msg or {}),
                            **field_texts(self.frame)}.items():
            if name == "budget_ms" or value == "" or \
                    name in ("outcome", "client", "sequence") and not value:
                continue
            if name == "entries" and self.indexes:
                terms = [term for term, _ in value]
                value = (f"of term{'s' if len(terms) > 1 else ''} "
                         f"{listed(terms)}")
            elif value in ([], b""):
                value = "none"
            elif name == "outcome":
                value = OUTCOMES.get(value, value)
            elif isinstance(value, bytes):
                is_text = re.fullmatch(rb"[ -~]{1,%d}" % _MAX_TEXT, value)
                value = value.decode() if is_text else f"{len(value)} bytes"
            elif isinstance(value, bool):
                value = str(value).lower()
            body[name] = str(value)
        return body

    @property
    def fields_text(self) -> str:
        """The fields of its body, under their names in the protocol."""
        return " · ".join(f"{name}\N{NO-BREAK SPACE}{value}"
                          for name, value in self._body().items())
