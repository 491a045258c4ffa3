"""A small submission for the step debugger's tests: lab 2 with the worked
example's bug, and with code that uses many kinds of variable."""

import fcntl
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

import preloaded
from conclave.bugs import planted
from conclave.reports import timeline
from conclave.stepping.program import Program, Source
from conclave.submissions import architecture
from conclave.submissions.build import build_word
from conclave.worlds.replay import Replay
from manual import example
from paths import ROOT

TEST = example.TEST
FOLDER = ROOT / build_word() / "recorded"
SOLUTION = ROOT / "solution/2-election/election.c"
SIM = f"{ROOT / build_word()}/release/sim"
PLAN = "plan=election", "nodes=3", "seed=3"
# cached-cc would rewrite the paths in the debug information.
DIRECT = {"CONCLAVE_CACHE": ""}
HOSTILE = "</script><img src=x onerror=document.title='hacked'>"
SAMPLES = """\
#include <stdio.h>
/* %s */
static struct {
    unsigned odd : 1;
    int small : 5;
    double ratio;
    char label[8];
    int16_t grid[2][3];
} stats;
static struct note { uint64_t term; int vote; } *notes;
static size_t note_count;

static void set_small(int value)
{
    stats.small = value;
}

static int use_libc(int vote)
{
    static char name[16];
    static int hits;
    volatile double tenths = 0.1 + 0.2;
    unsigned char byte = 165;

    name[0] = 'n';
    snprintf(name, sizeof(name), "n%%d", vote);
    return ++hits + name[0] + byte + (int)tenths;
}

static int remember(uint64_t term, int vote)
{
    static int hits;
    struct note fresh = {term, vote};
    int sum = 0;

    hits += use_libc(vote);
    notes = realloc(notes, (note_count + 1) * sizeof(*notes));
    notes[note_count++] = fresh;
    for (size_t i = 0; i < note_count; i++) {
        if (notes[i].vote < 0)
            continue;
        sum += notes[i].vote;
    }
    if (sum < 0)
        stats.grid[0][0] = 1; /* never runs */
    stats.odd = note_count %% 2;
    set_small(-3 - (int)(note_count %% 8));
    stats.ratio = (double)sum / 4;
    stats.grid[1][2] = (int16_t)(stats.small * 100);
    memcpy(stats.label, "<img/>!", 8);
    return sum;
}

""" % HOSTILE
# Clicks and presses keys at random. Its value is the action after which the
# page had an error or an invalid cursor, or else null.
RANDOM_USE = """(async (seed, count) => {
  const draw = (all) => all[(seed = seed * 16807 % 2147483647) % all.length];
  const areas = ["#answer", "#cause", "#calls", "#source", "#stepper", "#tabs",
                 "#panels"];
  for (let done = 0; done < count; done++) {
    const key = draw(["ArrowUp", "ArrowDown", "Backspace",
                      ..."kj,.<>[]uvf1234"]);
    const kind = draw([0, 1, 1, 1, 2]);
    const target = draw([...document.querySelectorAll(`${draw(areas)} button`)]
      .filter((one) => one.offsetParent));
    if (kind === 0)
      document.body.dispatchEvent(
        new KeyboardEvent("keydown", { key, bubbles: true }));
    else if (kind === 1) target?.click();
    else timeline.select(
      draw([...timeline.frames, timeline.wrongEvent]) || null, true);
    if (done % 25 === 0) await new Promise((next) => setTimeout(next));
    const error = document.documentElement.dataset.error;
    if (error || cursor.at >= cursor.step.visits.length)
      return `${done}: ${[key, target?.textContent, "event"][kind]}: ${error}`;
  }
  return null;
})"""
_SETTER = "/* Writes currentTerm and votedFor"


class Tools:
    """A compiler for lab 2, and a simulator that runs its nodes."""

    def __init__(self, name, variables=(), simulator=(SIM,), needs=()):
        for program in needs:
            if not shutil.which(program):
                raise unittest.SkipTest(f"{program} is not installed")
        self.name, self._variables = name, variables
        self.replay = Replay("election", simulator, plan=PLAN)

    def make(self, *words):
        """Test files that run in parallel share the kit's objects."""
        FOLDER.mkdir(parents=True, exist_ok=True)
        with open(FOLDER / f"{self.name}.lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            subprocess.run(["make", "-s", *words, "STAGES=solution",
                            "FLAVOUR=release", *self._variables],
                           cwd=ROOT, check=True, stdout=subprocess.DEVNULL)

    def graded(self, folder):
        out = folder / self.name
        self.make("node-election.so", f"OUT={out}",
                  f"STAGE_election={folder}/2-election")
        return out / "node-election.so"

    def probed(self, folder):
        out, lab = folder / self.name, folder / "2-election"
        self.make("objects-1-rpc", f"OUT={out}")
        self.make("memcheck-election", "MEMCHECK=steps", f"OUT={out}/steps",
                  "MEMCHECK_LABS=2-election", f"MEMCHECK_BASE={out}",
                  f"STAGE_election={lab}")
        return Program(out / "steps/memcheck-election.so", ROOT, [
            Source(one, one.name, one.read_text())
            for one in sorted(lab.glob("*.[ch]"))])


def native():
    tools = Tools("native")
    tools.make("sim")
    return tools


def with_other_flags():
    """Its flags would each break a recording, if they reached it."""
    return Tools("flags", [
        "CONCLAVE_CROSS=1", "FLAVOUR=debug",
        f"BUILD={build_word()}/flags", "LDFLAGS=-s -Wl,--gc-sections",
        "CFLAGS=-fno-plt -g0 -fomit-frame-pointer -ffunction-sections "
        "-fstack-protector-all"])


def emulated():
    other = architecture.cross(next(name for name in architecture.ARCHITECTURES
                                    if name != architecture.native().name))
    qemu = f"qemu-{other.name}"
    tools = Tools(other.name, other.make_variables(build_word()), (
        shutil.which(qemu), "-L", f"/usr/{other.name}-linux-gnu",
        f"{ROOT / other.below(build_word())}/release/sim"),
        [other.compiler, qemu])
    tools.make("sim")
    return tools


def submission(name, samples=SAMPLES):
    """A directory with lab 2 only, so lab 1 is the reference solution's."""
    folder = FOLDER / name
    shutil.copytree(ROOT / "solution" / "2-election", folder / "2-election",
                    dirs_exist_ok=True)
    file = folder / "2-election" / "election.c"
    text = file.read_text()
    assert example.PROVIDED in text and _SETTER in text
    text = text.replace(example.PROVIDED, example.BUGGY
                        + "    remember(term, voted_for);\n")
    file.write_text(text.replace(_SETTER, "#include <string.h>\n" + samples
                                 + _SETTER))
    return folder


def with_bug(name):
    """A directory with a seeded bug."""
    folder = FOLDER / "planted"
    patch, = ROOT.glob(f"solution/bugs/*/{name}.patch")
    planted.plant(planted.load(patch), ROOT, folder)
    return folder


def grade(folder, pages, *arguments, lab="election", **variables):
    """Returns the output, and the path and data of the last named page. `lab`
    may name one test."""
    done = preloaded.run(
        [sys.executable, "grader/grade", lab, "--submission", str(folder),
         "--world", "sim", "--html", str(pages), *arguments],
        cwd=ROOT, text=True,
        env={**os.environ, "CONCLAVE_STEPS": "1", "CONCLAVE_COURSE": "",
             **DIRECT, **variables},
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    start = lab.partition("/")[0]
    page = max(pathlib.Path(pages).glob(f"{start}-*.html"), default=None,
               key=lambda path: done.stdout.rfind(path.name))
    return done.stdout, page, page and timeline.data_of(page.read_text())


def line_of(data, text):
    """The number of the line of election.c that contains some text."""
    source, = (one["text"] for one in data["files"]
               if one["path"].endswith("election.c"))
    return source[:source.index(text)].count("\n") + 1


def values(data, visit):
    return [tuple(data["values"][number]) for number in visit[2:]]
