"""The README's animation: film.scenario on the reference solution, as an SVG
file without scripts. The simulator makes it the same on every run."""

from __future__ import annotations

import copy
import pathlib
import re

from conclave.picture import picture
from conclave.picture.shapes import svg, text
from conclave.picture.view import View
from conclave.playground import document
from conclave.playground.runner import Runner
from conclave.scenarios.syntax import parse

_FRAME_MS, _ROUNDS = 800, 3
_WIDTH, _HEIGHT, _CAPTION_HEIGHT = 1090, 564, 52
# Without motion, and after the last round, only the last frame is visible.
_STYLE = """
.frame:not(:last-child) {{ visibility: hidden; }}
.caption {{ font-size: 27px; font-weight: 700; }}
.dot {{ fill: var(--color); stroke: none; }}
.countdown-track {{ fill: var(--line); }}
.countdown {{ fill: var(--vote); transform-box: fill-box;
  scale: calc(var(--left) / 100) 1; }}
@media (prefers-reduced-motion: no-preference) {{
  .frame, .dot, .countdown {{
    animation: show {whole_ms}ms linear var(--delay) {rounds}; }}
  .frame {{ animation-timing-function: step-end; }}
  .frame:last-child {{ animation-name: last; animation-delay: 0s; }}
  .dot {{ animation-name: fly; }} .countdown {{ animation-name: drain; }}
}}
@keyframes show {{ from {{ visibility: visible; }}
  {share:.4%}, to {{ visibility: hidden; }} }}
@keyframes last {{ from {{ visibility: hidden; }}
  {rest:.4%}, to {{ visibility: visible; }} }}
@keyframes fly {{ from {{ translate: var(--from); }}
  {share:.4%}, to {{ translate: var(--to); }} }}
@keyframes drain {{
  {share:.4%}, to {{ scale: calc(var(--due) / 100) 1; }} }}
"""


def _frame(view: View, following: View) -> str:
    """Messages fly, and timers run down to where the next frame has them. CSS
    variables replace the attributes by which the demo's script moves them."""
    view = copy.deepcopy(view)
    view["leader"], view["panels"], view["log_notes"] = 0, [], []
    view["legend"] = "Dashed: messages in flight. Bars: election timers."
    for message in view["messages"]:
        message["flight_us"] = 0, 0
    for node, later in zip(view["nodes"], following["nodes"]):
        if node["timer"]:
            left_ms, longest_ms = node["timer"]
            is_waiting = later["role"] == "follower"
            due_ms = min(left_ms, later["timer"][0]) if is_waiting else 0
            node["countdown_us"] = [
                100 * ms // longest_ms for ms in (left_ms, due_ms)]
        node["indexes"], node["timer"] = (), ()
    drawn = re.sub(r"<title>.*?</title>|<style>.*?</style>|"
                   r' (tabindex|role|aria-label|data-(key|node-id))="[^"]*"',
                   "", picture.figure(view, [], ""))
    return re.sub(r'(data-\w+="[^"]*" ?)+', lambda found: 'style="{}"'.format(
        re.sub(r'data-(\w+)="([^"]*)"', r"--\1:\2;", found[0])), drawn)


def generated(runner: Runner) -> dict[pathlib.Path, str]:
    """Each `expect` line is a frame, so no caption outlives its truth."""
    scenario = parse(
        pathlib.Path(__file__).with_suffix(".scenario").read_text("utf-8"))
    captions = scenario.captions()
    lines = [move.line for move in scenario.moves if move.verb == "expect"]
    outcomes = runner.run(scenario, *lines)
    last = outcomes[-1]
    trouble = last.impossible or last.unmet or last.violations or last.failure
    if trouble:
        raise SystemExit(
            f"grader/manual/film.scenario no longer holds: {trouble}")
    style = _STYLE.format(whole_ms=_FRAME_MS * len(lines), rounds=_ROUNDS,
                          share=1 / len(lines), rest=1 - 1 / len(lines))
    parts = [f"<title>{scenario.title}</title>",
             f"<style>{document.picture_style()}{style}</style>",
             '<rect class="paper" width="100%" height="100%" rx="12"/>']
    for at, (line, outcome, following) in enumerate(
            zip(lines, outcomes, [*outcomes[1:], last])):
        caption = captions[max(start for start in captions if start < line)]
        parts += [f'<g class="frame" style="--delay:{_FRAME_MS * at}ms">',
                  text(_WIDTH / 2 + 30j, caption, "caption"),
                  f'<g transform="translate(8 {_CAPTION_HEIGHT})">',
                  _frame(outcome.view, following.view), "</g></g>"]
    return {runner.root / "docs/images/film.svg":
            svg(_WIDTH, _HEIGHT, 'xmlns="http://www.w3.org/2000/svg"', parts)}
