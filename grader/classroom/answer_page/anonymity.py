"""Keeps the page from showing who wrote an answer.

The page knows a submission only by a keyed hash. The key is random and stays
in the results, so all assistants see one order, and it reveals no name.
"""

from __future__ import annotations

import functools
import hmac
import re
from typing import Sequence

from ..results.store import Graded
from ..roster import identity

HIDDEN = "[name]"
_WORD = re.compile(r"([^\W_]+)")
_MAX_WORDS = 8       # of a name or an address
_MAX_GAP = 3         # characters between two of those words
_MIN_LETTERS = 3     # Shorter names and ids are ordinary words too often.
_MIN_DIGITS = 5      # Answers are full of shorter numbers.


def alias(key: str, *names: str) -> str:
    return hmac.digest(key.encode(), repr(names).encode(), "sha256")[:8].hex()


@functools.lru_cache(maxsize=1 << 16)
def _plain(text: str) -> str:
    return "".join(identity.words_of(re.sub(r"\W", " ", text)))


class Censor:
    """Removes the names and ids of a submission's authors from their text."""

    def __init__(self, members: Sequence[Graded]):
        whole: set[str] = set()
        self._parts: set[str] = set()  # These count only with a capital.
        for member in members:
            ids = [identity.number_of(member), *identity.ids_of(member)]
            logins = [text.partition("@")[0] for text in ids]
            whole.update(map(_plain, [member.student, *ids, *logins]))
            for name in *identity.names_of(member), *member.person.team_names:
                whole.update(identity.name_keys(name))
            for name in identity.names_of(member):
                self._parts.update(map(_plain, _WORD.findall(name)))
        self._whole = {
            text for text in whole
            if len(text) >= (_MIN_DIGITS if text.isdigit() else _MIN_LETTERS)}
        self._starts = {text[:end] for text in self._whole
                        for end in range(1, len(text) + 1)}
        self._ends = {text[start:] for text in self._whole
                      for start in range(len(text))}

    def apply(self, text: str) -> str:
        pieces = _WORD.split(text)  # The odd ones are words.
        kept, at, count = [pieces[0]], 1, 0
        while at < len(pieces):
            count = self._name_length(pieces, at, follows_name=count > 0)
            kept.append(HIDDEN if count else pieces[at])
            at += 2 * max(count, 1)
            kept.append(pieces[at - 1])
        return "".join(kept)

    def _name_length(self, pieces: Sequence[str], at: int,
                     follows_name: bool) -> int:
        """The number of words of the name that starts here, or 0."""
        first = _plain(pieces[at])
        is_part = first in self._parts and len(first) > 1 and \
            not first.isdigit() and (follows_name or not pieces[at].islower())
        longest = int(is_part)
        if first not in self._starts and first not in self._ends:
            return longest
        words = [first]
        following = pieces[at + 1:at + 2 * _MAX_WORDS]
        for gap, word in zip(following[::2], following[1::2]):
            if len(gap) > _MAX_GAP:
                break
            words.append(_plain(word))
        for count in range(1, len(words) + 1):
            # Canvas writes Ada Alder as "alderada".
            orders = words[:count], [words[count - 1], *words[:count - 1]]
            if any("".join(order) in self._whole for order in orders):
                longest = count
        return longest
