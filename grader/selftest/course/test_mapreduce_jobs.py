"""`make mapreduce` in a learner's workspace, and the commands of lab 16's
app."""

import os
import random
import struct
import subprocess
import sys
import tempfile
import unittest

from compiler import CC
from conclave import RespError, test
from conclave.course import discover
from full_run import IS_FULL
from learner import Workspace
from paths import ROOT
from shared_objects import share_objects
from sim_world import holds

SLOW = 28

discover.load_all(ROOT / "labs", ["mapreduce"])
protocol = sys.modules["conclave_lab_16_mapreduce._protocol"]
UNIX_COUNT = r"""for file in *.txt; do cat "$file"; echo; done |
    tr -s '[:space:]' '\n' | grep -a . | sort | uniq -c"""


class Command(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.work = Workspace(cls.addClassCleanup, "FROM=2")
        share_objects(cls.work.home)
        rng = random.Random(1)
        lines = (
            b"%x %d\n" % (rng.getrandbits(20), rng.randrange(9))
            for _ in range(1_300_000 if IS_FULL else 20_000)
        )
        texts = {
            "many.txt": b"".join(lines),
            "empty.txt": b"",
            "my notes.txt": "voilà\r\nÅ voilà".encode(),
            "line.txt": b"a " * 150_000 + b"w" * protocol.MAX_ITEM_BYTES,
            "word.big": b"w" * (protocol.MAX_ITEM_BYTES + 1),
        }
        for name, text in texts.items():
            (cls.work.home / name).write_bytes(text)
        counted = subprocess.check_output(
            ["sh", "-c", UNIX_COUNT],
            cwd=cls.work.home,
            env={**os.environ, "LC_ALL": "C"},
        )
        cls.counts = [
            b"\t".join(line.split()[::-1]) for line in counted.splitlines()
        ]

    def make(self, *variables, status=0):
        done = subprocess.run(
            ["make", "mapreduce", *variables],
            cwd=self.work.home,
            env=self.work.env,
            capture_output=True,
        )
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout.splitlines(), done.stderr.decode()

    def test_one_node_counts_after_the_second_step(self):
        self.work.solve("16-mapreduce", "2")
        output, _ = self.make("FILES=*.txt", "NODES=1")
        self.assertTrue(output == self.counts)
        _, error = self.make("FILES=empty.txt", status=2)
        self.assertIn("which only a worker may do", error)

    def test_the_counts_survive_a_crash(self):
        self.work.solve("16-mapreduce", "12")
        output, chart = self.make("FILES=*.txt", "KILL=3", "NODES=3")
        self.assertTrue(output == self.counts)
        self.assertRegex(chart, r"(?m)^3 +\S+x$")

    def test_other_jobs(self):
        self.work.solve("16-mapreduce", "12")
        self.assertEqual(self.make("FILES=empty.txt")[0], [])
        output, _ = self.make("FILES=my notes.txt", "JOB=custom")
        self.assertIn("voilà\tmy notes.txt".encode(), output)
        _, error = self.make("FILES=word.big", status=2)
        self.assertIn("a key has 262145 bytes, but the limit is", error)

    def test_printf_and_notices_go_to_standard_error(self):
        emit = 'emit_words(text, bytes_text("1"), pairs);'
        self.work.solve("16-mapreduce", "12", lambda text: text.replace(
            emit, f'printf("mapping\\n"); {emit}'))
        (self.work.home / "wide").write_text("a", encoding="utf-16")
        output, error = self.make("FILES=my notes.txt\nwide", "NODES=2")
        self.assertEqual(len(output), 3)
        self.assertIn("node 2: mapping\n", error)
        self.assertIn("wide seems to be UTF-16", error)
        self.assertNotIn("exceeds RPC_MAX_BODY_BYTES", error)

    def test_a_node_is_stopped_at_its_memory_limit(self):
        emit = 'emit_words(text, bytes_text("1"), pairs);'
        leak = """extern int await_sleep(uint32_t);
            volatile char *bytes = malloc(520 << 20);
            for (int at = 0; at < 520 << 20; at += 4096)
                bytes[at] = 1;
            await_sleep(30000);"""
        self.work.solve("16-mapreduce", "12",
                        lambda text: text.replace(emit, emit + leak))
        _, error = self.make("FILES=my notes.txt", "NODES=1", status=2)
        self.assertIn("asked for more than 512 MB", error)

    def report(self, name, old, new):
        self.work.solve("16-mapreduce", "12",
                        lambda text: text.replace(old, new))
        return " ".join(subprocess.run(
            ["grader/grade", f"mapreduce/{name}", "--world", "sim",
             "--no-memory-checks"], cwd=self.work.home, env=self.work.env,
            capture_output=True, text=True).stdout.split())

    def test_a_stalled_job_shows_the_waits_of_its_workers(self):
        self.assertRegex(
            self.report("silent_holder", ".timeout_ms = CALL_MS",
                        ".timeout_ms = node_id() > 1 ? 600000 : CALL_MS"),
            r"Nodes \d, \d, \d wait for a reply \(timeout of 600000 ms\) at "
            r"mapreduce\.c:\d+")

    def test_an_oversized_message_is_named_with_its_size(self):
        padding = "static char pad[1 << 20]; put_bytes({}, bytes_of(pad, " \
            "sizeof pad));"
        for old, buffer, text in (
            ("put_u8(&body, order->task);", "&body", "Run request of 1048585"),
            ("put_u8(reply, result->state);", "reply", "Run reply of 1048577"),
        ):
            report = self.report("maps_on_worker", old,
                                 old + padding.format(buffer))
            self.assertIn(f"{text} bytes exceeds", report)

    def test_bad_arguments_are_refused_before_the_build(self):
        for variable, cause in (
            ("FILES=", "name the input"),
            ("FILES=gone", "cannot read gone: No such file"),
            ("FILES=/dev/zero", "limit of 32 MiB"),
            ("NODES=10", "from 1 to 9"),
            ("KILL=1", "from 2 to 5"),
            ("JOB=sort", "count or custom"),
        ):
            _, error = self.make("FILES=empty.txt", variable, status=2)
            self.assertIn(cause, error)
            self.assertNotIn("building", error)


async def refuses(c, cause, node, *words):
    reply = await c.cmd(node, *words)
    c.check(isinstance(reply, RespError) and cause in reply, cause, reply)


@test("The app checks its commands", points=0, part="A", nodes=2)
async def bad_commands(c):
    """Each has one fault."""
    for number in "x", 1, 1000, 1065, 1401:
        await refuses(c, "not the number of a job", 1, "RUN", number)
    for words in ("INPUT", 0), ("MAP", 0, ""), ("REDUCE", 0, "", ""):
        await refuses(c, "not the number of a job", 2, *words)
    for words in (
        ("LAG", 0),
        ("LAG", "x"),
        ("WORK", 1),
        ("OUTPUT", 1),
        ("RESULT", 20_001),
    ):
        await refuses(c, "must be a number from", 1, *words)
    await refuses(c, "to the coordinator, node 1", 2, "COUNT")
    await refuses(c, "no job has run", 1, "COUNTS", "a")
    await refuses(c, "this job's splits", 2, "INPUT", 1101)
    await c.cmd(1, "RUN", 1101)
    c.check(
        await c.cmd(1, "RESULT", 5000) is None,
        "a map waits for its input",
        "the job has ended",
    )
    for words in ("COUNT",), ("OUTPUT", 0):
        await refuses(c, "still running", 1, *words)
    counts = await c.cmd(1, "COUNTS", "a")
    c.check(counts == b"the job is still running", "no counts yet", counts)
    for words in protocol.input_commands(1101, [[(b"f", b"a b a")]], [0], 0):
        await c.cmd(2, *words)
    await refuses(c, "already complete", 2, "INPUT", 1101, "more")
    await c.cmd(1, "RESULT", 5000)
    counts = await c.cmd(1, "COUNTS", "a", "c")
    c.check(counts == b"a: 2, c: 0", "the counts", counts)
    await refuses(c, "higher number", 1, "RUN", 1101)
    for item in struct.pack("<I", 5), struct.pack("<I", 1 << 31) + b"x":
        pairs = await c.cmd(
            2, "MAP", 1001, protocol.encode_pairs([(item, item)]) + b"\1"
        )
        c.check(pairs == bytes(8), "one empty pair", pairs)
    await c.kill(2)
    await c.sleep(100)
    await refuses(c, "no connection to node 2", 1, "CONNECTED")


@test("The journal shows the processor's work", points=0, part="A", nodes=1)
async def journal(c):
    """The lag changes during a map. Then the node runs the demo's jobs."""
    text = b" ".join(b"%d" % number for number in range(5000))
    for words in protocol.input_commands(1101, [[(b"f", text)]], [1000], 0):
        await c.cmd(1, *words)
    await c.cmd(1, "RUN", 1101)
    await c.sleep(500)
    await c.cmd(1, "LAG", 3)
    await c.cmd(1, "RESULT", 9000)
    first, *rest = protocol.work_in(1, await c.cmd(1, "WORK"), c.now_ms())
    c.check(
        abs(first.ended_ms - first.began_ms - 2000) < 50,
        "the map takes 500 + 1500 ms",
        first,
    )
    c.check([work.item for work in rest] == [4096, 904], "two batches", rest)
    for job, incarnation in (2312, 1), (1_000_001_312, 2):
        await c.cmd(1, "COUNT")
        await c.sleep(100)
        progress = await c.cmd(1, "PROGRESS")
        age_ms = progress[2]
        c.check(
            progress == [incarnation, job, age_ms, age_ms, 1],
            f"job {job} runs",
            progress,
        )
        latest = await c.cmd(1, "WORK")
        c.check(len(latest) == 1, "only that job's work", latest)
        await c.restart(1)


WITHOUT_MEMORY = """
#include <stdio.h>
#include <stdlib.h>
#define malloc(bytes) NULL
#include "mapreduce_input.c"
void node_fatal(const char *format, ...) { puts(format); exit(0); }
int main(void) { upload_for(1101); }
"""


class App(unittest.TestCase):
    def test_a_failed_allocation_stops_the_node_with_its_cause(self):
        includes = [f"-I{path}" for path in (
            *ROOT.glob("handout/*/"), ROOT / "handout/apps/16-mapreduce",
            ROOT / "labs/16-mapreduce") if path.is_dir()]
        with tempfile.TemporaryDirectory() as top:
            # The linker drops the functions that need the rest of a node.
            subprocess.run(
                [*CC, *includes, "-ffunction-sections", "-Wl,--gc-sections",
                 "-o", f"{top}/input", "-xc", "-"],
                input=WITHOUT_MEMORY, text=True, check=True)
            self.assertEqual(subprocess.check_output([f"{top}/input"]),
                             b"out of memory for a job's input\n")

    def test_bad_commands(self):
        holds(self, "mapreduce", bad_commands, [1])

    def test_journal(self):
        holds(self, "mapreduce", journal, [1])
