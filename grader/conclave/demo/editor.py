"""The line that is typed at the demo's prompt: keys edit it, recall those
before it, and complete its words."""

from __future__ import annotations

from typing import Callable, List, Optional

from basics.prefixes import common_prefix

MAX_LINE = 4096           # characters that may be typed in one line


class Editor:
    """The line that is being typed, and those before it."""

    def __init__(self) -> None:
        self.text = ""
        self.at = 0               # where the cursor is
        self._history: List[str] = []
        self._shown = 0           # which of them; their count: the new one
        self._escape = ""         # a key's sequence that has begun
        self.complete: Callable[[str], List[str]] = lambda _: []
        self.offers: List[str] = []  # what Tab could have meant

    def feed(self, text: str) -> List[Optional[str]]:
        """Keys; returns the lines that they ended. None: Ctrl-C or Ctrl-D on
        an empty line."""
        done: List[Optional[str]] = []
        self.offers = []
        for key in text:
            if self._escape:
                self._escape_goes_on(key)
            elif key == "\x1b":
                self._escape = key
            elif key in "\r\n":
                done.append(self._enter())
            elif key in "\x03\x04" and not self.text:
                done.append(None)
            elif key == "\t":
                self._complete()
            else:
                self._edit(key)
        return done

    def _enter(self) -> str:
        line, self.text, self.at = self.text, "", 0
        if line.strip() and self._history[-1:] != [line]:
            self._history.append(line)
        self._shown = len(self._history)
        return line

    def _edit(self, key: str) -> None:
        before, after = self.text[:self.at], self.text[self.at:]
        if key in "\x7f\b":
            before = before[:-1]
        elif key == "\x03":       # Ctrl-C
            before = after = ""
        elif key == "\x15":       # Ctrl-U
            before = ""
        elif key == "\x0b":       # Ctrl-K
            after = ""
        elif key == "\x17":       # Ctrl-W
            before = before.rstrip().rpartition(" ")[0]
            before += " " if before else ""
        elif key in "\x01\x05":   # Ctrl-A, Ctrl-E
            self.at = 0 if key == "\x01" else len(self.text)
            return
        elif key.isprintable() and len(self.text) < MAX_LINE:
            before += key
        self.text, self.at = before + after, len(before)

    def _complete(self) -> None:
        """Tab: the last word goes on as far as that is clear."""
        before = self.text[:self.at]
        start = before.rpartition(" ")[2]
        words = [one for one in self.complete(before)
                 if one.lower().startswith(start.lower())]
        if not words:
            return
        common = common_prefix(words)
        if len(words) == 1:
            common += " "
        elif len(common) <= len(start):
            self.offers = words
            return
        before = before[:len(before) - len(start)] + common
        self.text, self.at = before + self.text[self.at:], len(before)

    def _escape_goes_on(self, key: str) -> None:
        self._escape += key
        if self._escape in ("\x1b[", "\x1bO") or \
                (len(self._escape) < 8 and key in "0123456789;"):
            return
        what, self._escape = self._escape[1:], ""
        if what in ("[D", "OD"):
            self.at = max(0, self.at - 1)
        elif what in ("[C", "OC"):
            self.at = min(len(self.text), self.at + 1)
        elif what in ("[H", "OH", "[1~"):
            self.at = 0
        elif what in ("[F", "OF", "[4~"):
            self.at = len(self.text)
        elif what == "[3~":
            self.text = self.text[:self.at] + self.text[self.at + 1:]
        elif what in ("[A", "OA", "[B", "OB"):
            self._recall(-1 if what[1] == "A" else 1)

    def _recall(self, step: int) -> None:
        at = self._shown + step
        if 0 <= at <= len(self._history):
            self._shown = at
            self.text = (self._history + [""])[at]
            self.at = len(self.text)
