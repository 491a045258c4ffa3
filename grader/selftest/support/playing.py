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
from dataclasses import replace

import access
from browser import Browser
from conclave.engine.trial import run_sim
from conclave.playground.runner import Runner
from conclave.scenarios import as_test
from conclave.scenarios.syntax import parse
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


def random_moves(rng, scenario, count):
    """Lines that the scenario's lab accepts, with runs of one node's moves."""
    profile = scenario.profile
    moves = ["timeout {0}", "wait {0} {2}", "wait {0}", "run {2}", "heal",
             "step", "step", "step", "elect {0} *", "heartbeat {0} {1}",
             "crash {0}", "restart {0}", "restart {0}", "stall {0}",
             "sync {0}", "unstall {0}", "unstall {0}", "drop all late",
             *["write {0} v{2}"] * 4, *["read {0}", "snapshot {0}"] * 2,
             "replicate {0} {1}", "heal", *(
                 f"ask {{0}} {command}" for command in
                 ("INCR n", "GET n", "RPC.CALL {1} add 1 ATTEMPT 50",
                  "TXN TRANSFER 1 alice bob", "MEMBER ADD {1}")
                 if command.split()[0] in profile.demo.commands)]
    if scenario.nodes > 1:
        moves += ["partition {0}", "deliver {0}>{1} late", "call {0}>*",
                  "deliver *>{0}", "deliver {0}>{1} #2", "drop {0}>{1}",
                  "duplicate {0}>{1}", "call {0}>{1}", "cut {0}>{1}"]
    moves = [one for one in moves if one.split()[0] not in profile.lacks]
    node, text = rng.choice(scenario.ids), ""
    for _ in range(count):
        if rng.random() < .4:
            node = rng.choice(scenario.ids)
        other = rng.choice([one for one in scenario.ids if one != node]
                           or [node])
        text += rng.choice(moves).format(node, other, rng.randint(1, 400))
        text += "\n"
    return text


def played(text):
    """The outcome of a scenario that has one ending."""
    scenario = parse(text)
    return reference().run(scenario, scenario.positions()[-1])[0]


def graded(text):
    """The result of a scenario that runs as a test."""
    scenario = parse(text)
    return run_sim(replace(
        reference().build(scenario).test.trial,
        spec=as_test.test_of(scenario, "play", scenario.moves)))


@contextlib.contextmanager
def served(kit, *variables, memories=None):
    """Runs `make play`, and yields the page's address. It knows no earlier
    moves, except those in the directory `memories`."""
    env = {**os.environ, "CONCLAVE_STEPS": "1", "MAKEFLAGS": "", "ARGS": ""}
    env.pop("CONCLAVE_DEMO_BIND", None)
    with tempfile.TemporaryDirectory() as empty, subprocess.Popen(
            ["make", "-s", "play", "PORT=0", *variables,
             f"ARGS=--memories {memories or empty}"],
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
        self.dark(False)

    def dark(self, is_dark):
        self.do("Emulation.setEmulatedMedia", features=[
            {"name": "prefers-reduced-motion", "value": "reduce"},
            {"name": "prefers-color-scheme",
             "value": "dark" if is_dark else "light"}])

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
            access.press(self, key)
            self.settle()

    def fill(self, name, text):
        self.run(f"document.getElementById({name!r}).value = {text!r}")

    def text(self, name):
        return self.run(f"document.getElementById({name!r}).textContent")

    def labels(self, selector):
        return self.run(f"[...document.querySelectorAll({selector!r})]"
                        ".map((one) => one.ariaLabel)")
