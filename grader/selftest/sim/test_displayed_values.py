"""Every line and value that the debugger's page displays for generated C
functions agrees with the output of those functions (support/generated_c.py).

DEBUGGER_FUNCTIONS=500 checks more functions with each compiler.
"""

import itertools
import os
import random
import re
import shutil
import unittest
from collections import Counter
from typing import NamedTuple

import generated_c
import recorded
from browser import Browser
from conclave.reports import timeline
from conclave.stepping import recording, window
from conclave.stepping.encoder import Encoder
from made_results import made_result
from scenes import make_scene

SLOW = 13
COUNT = int(os.environ.get("DEBUGGER_FUNCTIONS", 20))
BATCH = min(COUNT, 100)
LAB = """\
%s
static void run(void *arg)
{
    prepare();
    %s
}
void election_start(void)
{
    if (node_id() == 1)
        co_spawn("generated", run, NULL);
}
"""
# Reads a function's visits backward. One view shows one visit of each line,
# so it moves only for another visit or an abbreviated line. It also clicks
# some values, to ask who set them. Layout and the chart would only cost time.
READ_FUNCTION = """
document.body.style.display = "none";
window.requestAnimationFrame = () => {};
RUN.steps.flatMap((step) => {
  const found = [];
  let lines = [], shown = new Map();
  for (const [at, visit] of [...step.visits.entries()].reverse()) {
    const line = visit[1];
    if (functionOf(step, visit).name !== "f%d") continue;
    if (shown.get(line)?.position !== at
        || lines[line].querySelector('[title="Show all"]')) {
      go(step, at);
      shown = linesOfCall(step, visit[0], at);
      lines = [null, ...document.querySelectorAll("#source .line")];
    }
    const reads = lines[line].querySelectorAll("button.value");
    const asked = at %% 5 ? null : reads[at %% reads.length];
    asked?.click();
    found.unshift([lines[line].matches(".ran") ? line : 0, [step.n, at],
      [...lines[line].querySelectorAll(".value")].map((e) => e.textContent),
      asked?.textContent, [cursor.step.n, cursor.at]]);
  }
  return found;
})"""
CHIP = re.compile(r"(\S+) ([=←]) (.*?)(?: \(was (.*)\))?")
EXPRESSION = re.compile(r"^\S+(?<!\(\))(?= [=←])|(?<= &)\S+")
# These return their first argument, which the twin does not print.
COPIES = "memcpy()", "memset()", "strcpy()"


class Shown(NamedTuple):
    line: int
    position: list
    chips: list
    asked: str
    answer: list  # the position to which that click led


def write_page(functions, tools):
    folder = recorded.FOLDER / f"generated-{tools.name}"
    shutil.rmtree(folder / "2-election", ignore_errors=True)
    (folder / "2-election").mkdir(parents=True)
    files = {"shared.h": generated_c.SHARED, **{
        f"f{number}.h": generated_c.plain(one)
        for number, one in enumerate(functions)}}
    files["election.c"] = (recorded.SOLUTION.read_text().replace(
        "void election_start(void)", "void unused_start(void)") + LAB % (
        "".join(f'#include "{name}"\n' for name in files),
        "".join(f"f{number}({number}), await_sleep_us(10);\n"
                for number in range(len(functions)))))
    for name, text in files.items():
        (folder / "2-election" / name).write_text(text)
    program = tools.probed(folder)
    details = dict.fromkeys(range(1, 40 * BATCH), 0)
    run = recording.probed(tools.replay, program, details, 0, len(details),
                           False)
    own = {one.number: 0 for one in run.steps if one.probes and one.node == 1}
    data = Encoder(program, run, run).data(
        window.Choice(min(own), max(own), own))
    page = folder / "page.html"
    page.write_text(timeline.render({
        **timeline.data(make_scene(1),
                        made_result("a/b", "", "A", "", "own", 1, 1, "")),
        "debugger": {**data, "open": min(own),
                     "openings": [["event", min(own), 0]],
                     "replies": [], "other_labs": []}}), encoding="utf-8")
    return page


def agrees(state, name, text):
    """The twin prints addresses, where the page has a name or "non-NULL"."""
    true = state.texts.get(name, "")
    if text.startswith("&"):
        target = text[1:].partition(" ")[0]
        return true == text.replace(f"&{target}", state.addresses[target])
    return text == re.sub(r"^0x\w+", "non-NULL", true)


class Displayed(unittest.TestCase):
    def check(self, tools):
        self.counts = Counter()
        with Browser() as browser:
            for seed in range(COUNT // BATCH):
                rng = random.Random(seed)
                functions = [generated_c.generate(rng, at)
                             for at in range(BATCH)]
                page = write_page(functions, tools)
                browser.open(f"{page.as_uri()}?{seed}")
                shown = [
                    [Shown(*one) for one in browser.run(READ_FUNCTION % at)]
                    for at in range(BATCH)]
                names = {name for visits in shown for one in visits
                         for chip in one.chips
                         for name in EXPRESSION.findall(chip)}
                runs = generated_c.observe(functions, names, page.parent)
                for number, lines in enumerate(functions):
                    with self.subTest(seed=seed, function=number):
                        self.check_function(lines, runs[number], shown[number])
        print(tools.name, dict(self.counts))
        for kind in "read", "write", "result", "wait", "writer":
            self.assertGreater(self.counts[kind], COUNT // 4, kind)

    def check_function(self, lines, states, shown):
        self.assertEqual(shown[0].chips, [f"n = {states[0].texts['n']}"])
        self.assertEqual(shown[-1].chips.pop(),
                         f"returns {states[-1].texts['()']}")
        true = [list(group) for _, group in itertools.groupby(
            states[:-1], lambda one: one.line)]
        # A jump may have no instruction, and braces and labels may have one.
        for one in shown[1:]:
            self.assertTrue("«" in lines[one.line - 1] or not one.chips, one)
        visits = [list(group) for _, group in itertools.groupby(
            (one for one in shown if "«" in lines[one.line - 1]),
            lambda one: one.line)]
        self.writers = {states[0].addresses["n"]: shown[0].position}
        for before, after in zip(true, true[1:]):
            line = after[0].line
            if "«»" in lines[line - 1] and visits[0][0].line != line:
                continue
            self.assertEqual(visits[0][0].line, line)
            self.check_line(lines[line - 1], [before[-1], *after],
                            visits.pop(0))
        self.assertEqual(visits, [])

    def check_line(self, code, states, visits):
        """A wait splits a line into two visits."""
        written = set()
        self.counts["line"] += 1
        for visit in visits:
            for chip in visit.chips:
                if chip == "waits":
                    self.counts["wait"] += 1
                    self.assertNotRegex(str(visit.chips), r"←|\(\) =")
                elif chip != "resumes" and not chip.startswith(COPIES):
                    self.check_value(chip, visit, states, written, code)
        first, last = states[0], states[-1]
        for name, address in first.addresses.items():
            if first.texts[name] != last.texts.get(name) \
                    and address == last.addresses.get(name) \
                    and address not in written:
                self.assertNotIn(name, generated_c.LOCALS, (code, visits))
                self.writers.pop(address, None)
        if re.search("store|qsort|snprintf|strcpy", code):
            self.writers.clear()  # the callee's lines are not compared

    def check_value(self, chip, visit, states, written, code):
        name, sign, text, old = CHIP.fullmatch(chip).groups()
        kind = "write" if sign == "←" else "result" if name.endswith("()") \
            else "read"
        # A loop's test reads its values after the increment.
        is_early = kind == "read" and not (written and "for" in code)
        state = states[0 if is_early else -1]
        self.counts[kind] += 1
        self.assertTrue(agrees(state, name, text),
                        (code, chip, state.texts.get(name)))
        self.assertTrue(old is None or agrees(states[0], name, old),
                        (code, chip))
        address = state.addresses[name]
        if kind == "write":
            written.add(address)
            self.writers[address] = visit.position
        elif chip == visit.asked and address in self.writers \
                and text[0] not in '{"':
            self.counts["writer"] += 1
            self.assertEqual(visit.answer, self.writers[address], (code, chip))

    def test_gcc(self):
        self.check(recorded.native())

    def test_the_other_architecture(self):
        self.check(recorded.emulated())
