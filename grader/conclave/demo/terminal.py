"""Where the demo talks: a whole screen, or plain lines where there is none.

    Plain    a pipe, a file, a dumb or tiny terminal: what happens is a line
    Screen   a terminal: the view above, what was said below it, and a prompt

Both give the lines that were typed, and say what they are told.
"""

from __future__ import annotations

import asyncio
import codecs
import contextlib
import os
import re
import shutil
import sys
import termios
import threading
from collections import deque
from typing import Any, Callable, Deque, List, Optional

from .editor import MAX_LINE, Editor
from .screen import LEAST_WIDTH, Paint, Scene, fold, panels, table, view

PROMPT = "> "
_KEEP_LINES = 500         # of what was said
_READ_BYTES = 4096
_FILE_WIDTH = 120         # columns of what goes into a file or a pipe
_LEAST_ROWS = 6           # of a screen
_STEERS_STORY = re.compile(r"\s*story\s+(next|stop|\d+\s*&)", re.IGNORECASE)
_ALTERNATE, _NORMAL = "\x1b[?1049h", "\x1b[?1049l"


def is_screen() -> bool:
    """Whether there is a terminal that a screen can be drawn on."""
    size = shutil.get_terminal_size()
    return (is_person()
            and os.environ.get("TERM", "dumb") not in ("", "dumb", "unknown")
            and size.columns >= LEAST_WIDTH and size.lines >= _LEAST_ROWS)


def is_person() -> bool:
    """Whether somebody sits there, who can be asked."""
    return sys.stdin.isatty() and sys.stdout.isatty()


def may_colour() -> bool:
    return not os.environ.get("NO_COLOR")


class Front:
    """What both have."""

    def __init__(self, on_gone: Callable[[], None]):
        self.lines: "asyncio.Queue[Optional[str]]" = asyncio.Queue()
        self._on_gone = on_gone   # nobody reads, or wants it any more
        self.complete: Callable[[str], List[str]] = lambda _: []
        # words with which the last one of a line may go on
        self._alarm = ""          # the red line
        self.slowed: Callable[[], str] = lambda: ""  # such as "1/5 speed"
        self._is_asked = False    # whether the demo may end
        self._is_script = False   # the input is no terminal, and all of it has been read
        self._steers_story = False
        self._loop = asyncio.get_running_loop()
        self._decoder = codecs.getincrementaldecoder("utf-8")("replace")
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        """A thread: files cannot be waited for, and only bytes matter here."""
        data = b"?"
        while data:
            try:
                data = os.read(0, _READ_BYTES)
            except OSError:
                data = b""
            try:
                self._loop.call_soon_threadsafe(self._got, data)
            except RuntimeError:
                return            # the loop is closed: the demo is over

    def _got(self, data: bytes) -> None:
        if data:
            self.typed(self._decoder.decode(data))
        else:
            self.typed(self._decoder.decode(b"", True))
            self.ended()

    @property
    def _prompt_text(self) -> str:
        return f"[{self.slowed()}] {PROMPT}" if self.slowed() else PROMPT

    def typed(self, text: str) -> None:
        raise NotImplementedError

    def ended(self) -> None:
        self._is_script = not sys.stdin.isatty()
        self.lines.put_nowait(None)

    def waits_for_story(self, line: Optional[str]) -> bool:
        """Whether a running scenario must end before this line, or before the end of the
        input (None). The lines of a script that steers scenarios run alongside them."""
        return self._is_script and (line is None or not self._steers_story)

    def say(self, text: str) -> None:
        raise NotImplementedError

    def alarm(self, text: str) -> None:
        """A safety rule is broken."""
        self._alarm = text
        self.say(text)

    def echo(self, line: str) -> None:
        """A line that was typed elsewhere."""
        self.say(PROMPT + line)

    def draw(self, scene: Scene) -> None:
        """The nodes are like this now."""

    def show(self, scene: Scene) -> None:
        """The table, because somebody asked for it."""
        width = shutil.get_terminal_size().columns \
            if sys.stdout.isatty() else _FILE_WIDTH
        self.say("\n".join(table(scene, width, Paint(False), is_whole=True)
                           + panels(scene, width, Paint(False))))

    def wants(self) -> None:
        """The next line may be typed."""

    def interrupted(self) -> None:
        """Ctrl-C: it ends the demo if that is meant."""
        if self._is_asked or not is_person():
            self._on_gone()
        else:
            self._is_asked = True
            self.say("Press Ctrl-C once more to stop all nodes. Their data is kept.")

    def close(self) -> None:
        """Leaves the terminal as it was."""

    def _put(self, text: str) -> None:
        try:
            sys.stdout.write(text)
            sys.stdout.flush()
        except (OSError, ValueError):
            self._on_gone()


class Plain(Front):
    """Lines in, lines out."""

    def __init__(self, on_gone: Callable[[], None]):
        super().__init__(on_gone)
        self._part = ""
        self._prompts = is_person()

    def typed(self, text: str) -> None:
        *lines, rest = (self._part + text).split("\n")
        self._part = rest[:MAX_LINE]
        self._is_asked = False
        self._steers_story |= any(map(_STEERS_STORY.match, [*lines, rest]))
        for line in lines:
            self.lines.put_nowait(line[:MAX_LINE])

    def ended(self) -> None:
        if self._part:
            self.lines.put_nowait(self._part)
        super().ended()

    def say(self, text: str) -> None:
        self._put(text + "\n")

    def show(self, scene: Scene) -> None:
        super().show(scene)
        if self._alarm:
            self.say(self._alarm)

    def wants(self) -> None:
        if self._prompts:
            self._put(self._prompt_text)


class Screen(Front):
    """The whole terminal."""

    def __init__(self, on_gone: Callable[[], None]):
        self._was: Any = termios.tcgetattr(0)
        keys = termios.tcgetattr(0)
        # Ctrl-C is a key: it clears a line, and make does not hear of it.
        keys[3] &= ~(termios.ECHO | termios.ICANON | termios.ISIG)
        keys[6][termios.VMIN], keys[6][termios.VTIME] = 1, 0
        termios.tcsetattr(0, termios.TCSADRAIN, keys)
        self._editor = Editor()
        self._said: Deque[str] = deque(maxlen=_KEEP_LINES)
        self._last_rows = 0       # of the latest output
        self._paint = Paint(may_colour())
        self._scene: Optional[Scene] = None
        self._is_open = True
        super().__init__(on_gone)
        self._put(_ALTERNATE)

    def typed(self, text: str) -> None:
        self._editor.complete = self.complete
        for line in self._editor.feed(text):
            if line is None:
                self.interrupted()
                continue
            self._is_asked = False
            self._said.append(PROMPT + line)
            self.lines.put_nowait(line)
        if self._editor.offers:
            self._said.append("  ".join(self._editor.offers))
        self.redraw()

    def say(self, text: str) -> None:
        self._said.extend(text.split("\n"))
        self._last_rows = text.count("\n") + 1
        self.redraw()

    def alarm(self, text: str) -> None:
        self._alarm = text
        self.redraw()

    def draw(self, scene: Scene) -> None:
        self._scene = scene
        self.redraw()

    def redraw(self) -> None:
        """The whole screen, in one write."""
        if not self._is_open:
            return
        width, height = shutil.get_terminal_size()
        width, height = max(1, width), max(1, height)
        alarm = [self._paint("alarm", line)
                 for line in fold(self._alarm, width) if line]
        rows = height - len(alarm)
        above = view(self._scene, width, rows, self._paint) if self._scene else []
        if self._scene and len(above) + self._last_rows >= rows:
            # The view gives way to a long reply, such as the help.
            above = view(self._scene, width, max(_LEAST_ROWS, rows - self._last_rows + 2),
                         self._paint)
        above = (alarm + above)[:height - 1]
        room = height - 1 - len(above)
        said: List[str] = []
        for text in reversed(self._said):
            if len(said) >= room:
                break
            said = fold(text, width) + said
        said = said[max(0, len(said) - room):]
        prompt, at = self._prompt(width)
        lines = above + said
        drawn = "".join(line + "\x1b[K\r\n" for line in lines)
        self._put(f"\x1b[?25l\x1b[H{drawn}{prompt}\x1b[J"
                  f"\x1b[{len(lines) + 1};{at + 1}H\x1b[?25h")

    def _prompt(self, width: int) -> "tuple[str, int]":
        """The line being typed, as much as fits, and where its cursor is."""
        prompt = self._prompt_text
        room = max(1, width - len(prompt) - 1)
        start = max(0, self._editor.at - room)
        shown = self._editor.text[start:start + room]
        return ((prompt + shown)[:width],
                min(width - 1, len(prompt) + self._editor.at - start))

    def close(self) -> None:
        if self._is_open:
            self._is_open = False
            self._put("\x1b[?25h" + _NORMAL)
            with contextlib.suppress(termios.error):  # The terminal was closed.
                termios.tcsetattr(0, termios.TCSADRAIN, self._was)
