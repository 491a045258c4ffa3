"""Runs scenarios in this process, and drives `make play` with a browser."""

import atexit
import contextlib
import functools
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile

from browser import Browser
from conclave.playground.runner import Runner
from paths import ROOT


@functools.lru_cache(maxsize=None)
def reference() -> Runner:
    scratch = tempfile.mkdtemp(prefix="cv-play-")
    atexit.register(shutil.rmtree, scratch)
    return Runner(ROOT, ROOT / "solution", pathlib.Path(scratch))


def endings(scenario):
    """The outcome at the end of each ending."""
    return reference().run(
        scenario, *(path[-1].line for path in scenario.paths()))


def alarms(outcome):
    """Everything that would fail the scenario as a test."""
    return [*outcome.violations, *outcome.unmet.items(),
            *filter(None, [outcome.failure])]


@contextlib.contextmanager
def served(kit, *variables):
    """Runs `make play`, and yields the page's address."""
    env = {**os.environ, "CONCLAVE_STEPS": "1", "MAKEFLAGS": ""}
    env.pop("CONCLAVE_DEMO_BIND", None)
    with subprocess.Popen(["make", "-s", "play", "PORT=0", *variables],
                          cwd=kit, env=env, stdout=subprocess.PIPE, text=True,
                          start_new_session=True) as server:
        try:
            yield next(address for line in server.stdout
                       for address in re.findall(r"http://\S+", line))
        finally:
            os.killpg(server.pid, signal.SIGTERM)


class Page(Browser):
    """Each action returns once its result is drawn."""

    def __init__(self):
        super().__init__(1280, 720)
        self.do("Emulation.setEmulatedMedia", features=[
            {"name": "prefers-reduced-motion", "value": "reduce"}])

    def settle(self):
        self.until("document.body.ariaBusy === 'false'")

    def visit(self, address):
        self.open("about:blank")
        self.open(address)
        self.settle()

    def tap(self, *selectors):
        for selector in selectors:
            self.click(selector)
            self.settle()

    def move(self, key, verb):
        """Chooses a move from the menu of a node or a link."""
        self.tap(f'[data-key="{key}"]', f'#menu[open] [value^="{verb}"]')

    def press(self, *keys):
        for key in keys:
            code = {"Enter": 13, "Tab": 9, "Escape": 27}.get(key, 0)
            for kind in "keyDown", "keyUp":
                self.do("Input.dispatchKeyEvent", type=kind, key=key,
                        windowsVirtualKeyCode=code, text="\r" * (code == 13))
            self.settle()

    def fill(self, name, text):
        self.run(f"document.getElementById({name!r}).value = {text!r}")

    def text(self, name):
        return self.run(f"document.getElementById({name!r}).textContent")

    def labels(self, selector):
        return self.run(f"[...document.querySelectorAll({selector!r})]"
                        ".map((one) => one.ariaLabel)")
