"""A three-way merge of C source that follows renamed and moved code."""

from __future__ import annotations

import collections
import difflib
import re
from typing import Iterator, NamedTuple, Sequence

from authoring.c_edits import words
from conclave.common import c_source

_WORD = re.compile(r"\w+")
_TOKEN = re.compile(r"\w+|\s+|.")
_SIMILAR = 0.7  # share of equal characters in two versions of one line


class Conflict(Exception):
    """Both versions change the same code."""


class _Edit(NamedTuple):
    start: int
    end: int
    new: Sequence[str]


def _matcher(old: Sequence[str], new: Sequence[str]
             ) -> difflib.SequenceMatcher[str]:
    return difflib.SequenceMatcher(None, old, new, autojunk=False)


def _edits(old: Sequence[str], new: Sequence[str]) -> list[_Edit]:
    return [_Edit(start, end, new[first:last])
            for kind, start, end, first, last
            in _matcher(old, new).get_opcodes() if kind != "equal"]


def _applied(old: Sequence[str], edits: Sequence[_Edit]) -> list[str]:
    result: list[str] = []
    at = 0
    for edit in sorted(edits, key=lambda one: one[:2]):
        if edit.start < at:
            raise Conflict
        result += [*old[at:edit.start], *edit.new]
        at = edit.end
    return [*result, *old[at:]]


def renames(old: str, new: str) -> dict[str, str]:
    """Maps each identifier that is gone to the one that replaced it."""
    lines = [c_source.without_comments(one).split("\n") for one in (old, new)]
    before, after = (collections.Counter(words(one)) for one in (old, new))
    pairs: dict[str, str] = {}
    changes = _edits(*lines)
    removed = [line for one in changes for line in lines[0][one.start:one.end]]
    added = [line for one in changes for line in one.new]
    tokens = words("\n".join(removed))
    for edit in _edits(tokens, words("\n".join(added))):
        if edit.end - edit.start == len(edit.new):
            for gone, fresh in zip(tokens[edit.start:edit.end], edit.new):
                if gone.isidentifier() and fresh.isidentifier() and \
                        gone not in after and fresh not in before and \
                        before[gone] > 1:
                    pairs.setdefault(gone, fresh)
    return pairs


def renamed(text: str, names: dict[str, str]) -> str:
    return _WORD.sub(lambda word: names.get(word[0], word[0]), text)


def renamed_code(source: str, names: dict[str, str]) -> str:
    """Leaves comments and strings alone, where a name may be a plain word."""
    tokens = c_source.tokens_in(source.replace("#", "@"))
    spans = {one.span() for one in tokens}
    return _WORD.sub(lambda word: names.get(word[0], word[0])
                     if word.span() in spans else word[0], source)


def _merged_tokens(old: str, ours: str, theirs: str) -> str:
    tokens = _TOKEN.findall(old)
    edits = [_edits(tokens, _TOKEN.findall(one)) for one in (ours, theirs)]
    if any(mine.start <= other.end and other.start <= mine.end
           for mine in edits[0] for other in edits[1]):
        raise Conflict
    return "".join(_applied(tokens, [*edits[0], *edits[1]]))


class _Versions:
    """Carries edits of the old version's lines over to the new version."""

    def __init__(self, old: str, new: str):
        self.old, self.new = old.splitlines(True), new.splitlines(True)
        self._code = [c_source.without_comments(one).split("\n")
                      for one in (old, new)]
        # The new position of each line that has stayed in order.
        self._kept = {-1: -1, len(self.old): len(self.new), **{
            block.a + at: block.b + at
            for block in _matcher(self.old, self.new).get_matching_blocks()
            for at in range(block.size)}}
        taken = set(self._kept.values())
        gone = [at for at in range(len(self.old)) if at not in self._kept]
        fresh = [at for at in range(len(self.new)) if at not in taken]
        self._found = dict(self._kept)
        for at in gone:
            places = [one for one in fresh if self.new[one] == self.old[at]]
            twins = [one for one in gone if self.old[one] == self.old[at]]
            if len(places) == len(twins) == 1 and _WORD.search(self.old[at]):
                self._found[at] = places[0]

    def carried(self, edits: Sequence[_Edit]) -> Iterator[_Edit]:
        regions: list[list[_Edit]] = []
        for edit in edits:
            lines = range(edit.start, edit.end) or (edit.start - 1, edit.start)
            places = [self._found.get(at) for at in lines]
            first, last = places[0], places[-1]
            if first is None or last is None or None in places:
                if regions and self._region(regions[-1]).stop >= edit.start:
                    regions[-1].append(edit)
                else:
                    regions.append([edit])
            elif edit.start == edit.end and first < last:
                # An earlier line that has moved into the gap stays earlier.
                before = max(place for at, place in self._found.items()
                             if at < edit.start and place < last)
                yield _Edit(before + 1, before + 1, edit.new)
            elif places == list(range(first, last + 1)):
                yield _Edit(first, last + 1, edit.new)
            elif first < last and edit.start < edit.end:
                regions.append([edit])
            elif len(edit.new) == edit.end - edit.start and all(
                    _matcher(self.old[at], line).ratio() > _SIMILAR
                    for at, line in zip(lines, edit.new)):
                yield from (_Edit(self._found[at], self._found[at] + 1, [line])
                            for at, line in zip(lines, edit.new))
            else:
                raise Conflict
        yield from map(self._merged, regions)

    def _region(self, edits: Sequence[_Edit]) -> range:
        """The old lines between the nearest lines that have stayed."""
        return range(max(at for at in self._kept if at < edits[0].start) + 1,
                     min(at for at in self._kept if at >= edits[-1].end))

    def _merged(self, edits: Sequence[_Edit]) -> _Edit:
        region = self._region(edits)
        start, end = self._kept[region.start - 1] + 1, self._kept[region.stop]
        old = self.old[region.start:region.stop]
        theirs = "".join(_applied(old, [
            _Edit(one.start - region.start, one.end - region.start, one.new)
            for one in edits]))
        try:
            text = _merged_tokens("".join(old), "".join(self.new[start:end]),
                                  theirs)
        except Conflict:
            # A change of comments or of the layout gives way.
            if words("\n".join(self._code[0][region.start:region.stop])) != \
                    words("\n".join(self._code[1][start:end])):
                raise
            text = theirs
        return _Edit(start, end, [text])


def merge(old: str, new: str, patched: str) -> str:
    """Makes the change from `old` to `patched` in `new`. Raises Conflict."""
    names = renames(old, new)
    if set(names.values()) & set(words(patched)):
        raise Conflict
    versions = _Versions(renamed_code(old, names), new)
    edits = _edits(versions.old, renamed_code(patched, names).splitlines(True))
    return "".join(_applied(versions.new, list(versions.carried(edits))))
