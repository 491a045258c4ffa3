"""Slow motion on real nodes: one clock, and timer bars that harm no node."""

import pathlib
import re
import shutil
import subprocess
import tempfile
import time
import unittest

from compiler import CC
from conclave import Method
from conclave.processes import reaper
from demo_driver import LIMIT_S
from demo_truth import WatchedDemo
from full_run import IS_FULL
from paths import ROOT
from store_client import wait_until

SLOW = 6
# Node 4 leads. The others' timers run out only in copies of their processes.
HARMFUL_TIMERS = {
    "const struct config *config = node_config();\n\n    /* Section 5.2": """
        const struct config *config = &(struct config){
            .election_min_ms = node_id() == 4 ? 500 : 600000,
            .election_max_ms = node_id() == 4 ? 500 : 600000};
        /* Section 5.2""",
    "    if (!members_may_lead()) {": """
        LOG("test", "timed out");
        for (volatile int id = node_id(); id == 1;) {}
        if (node_id() == 2)
            *(volatile int *)0 = 1;
        if (!members_may_lead()) {""",
}

# A machine on which a forked process never gets a CPU, and whose file system
# refuses a shared mapping in the demo's data directory.
AWKWARD_MACHINE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static void starve(void)
{
    if (strstr(program_invocation_short_name, "node-"))
        sleep(200);
}

__attribute__((constructor)) static void start(void)
{
    pthread_atfork(NULL, NULL, starve);
}

void *mmap(void *at, size_t len, int protection, int flags, int fd, off_t from)
{
    char link[64], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/data/") &&
        flags & MAP_SHARED) {
        errno = ENODEV;
        return MAP_FAILED;
    }
    __typeof__(mmap) *next = dlsym(RTLD_NEXT, "mmap");
    return next(at, len, protection, flags, fd, from);
}

__typeof__(mmap64) mmap64 __attribute__((alias("mmap")));
"""


def timers(demo):
    """When each bar of the latest picture will be empty, by node."""
    bars = re.findall(r'data-node-id="(\d)"[^>]* data-due="(\d+)"',
                      demo.page["pictures"]["Cluster"])
    return {int(node): int(due_us) for node, due_us in bars}


class Speed(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(prefix="cv-demo-")
        self.addCleanup(directory.cleanup)
        self.path = pathlib.Path(directory.name)

    def start(self, *words, **env):
        demo = WatchedDemo(self.path, *words, **env)
        self.addCleanup(demo.kill)
        demo.open_page()
        return demo

    def test_changes_of_speed_lose_no_write_and_all_nodes_follow_them(self):
        demo = self.start("--nodes", "3")
        demo.do("load 2")
        for slow in range(2, 11 if IS_FULL else 3):
            demo.do(f"speed 1/{slow}")
            wait_until(lambda: "log-bar" in demo.page["pictures"]["Cluster"],
                       "the logs are bars")
            self.assertNotIn("message ", demo.page["pictures"]["Cluster"])
            demo.do("speed full")
        self.assertIn("none was lost", demo.do("load 0"))

        demo.do("set lock 1 px 900000", "pause 1 2", "kill 3", "speed 1/2",
                "resume 1 2", "restart 3", "sleep 2", "wait")
        self.assertNotIn("another client", "\n".join(demo.said))
        began_s, left_ms = time.monotonic(), []
        while len(set(left_ms)) < 2:
            replies = [demo.ask(node, "PTTL", "lock") for node in demo.ports]
            left_ms += [reply for reply in replies if isinstance(reply, int)]
            self.assertLess(time.monotonic() - began_s, LIMIT_S)
        self.assertLessEqual(left_ms[0] - left_ms[-1],
                             500 * (time.monotonic() - began_s) + 2)
        wait_until(lambda: demo.status(1) and "another client is using"
                   in demo.do() + "\n".join(demo.said), "the demo warns")
        self.assertEqual(demo.page["cluster"]["slowed"], "1/2 speed")
        self.assertEqual(demo.page["alarm"], "")

    def test_a_node_asks_for_votes_when_its_bar_is_empty(self):
        def has_happened():
            forecasts.update(timers(demo).values())
            return any(
                0 <= int(words[1]) - due_us + 10_000 < 100_000
                for words in demo.record("F") for due_us in forecasts
                if words[7:9] == ["REQUEST", str(int(Method.REQUEST_VOTE))])

        demo = self.start("--lab", "election", "--nodes", "3")
        forecasts = set()
        self.assertEqual(timers(demo), {})
        demo.do("speed 1/2", "partition 1 | 2 | 3")
        wait_until(has_happened, "a campaign starts on time")
        wait_until(lambda: "vote? (lost)" in demo.page["pictures"]["Cluster"],
                   "a lost request is shown")
        self.assertNotIn(str(int(Method.PRE_VOTE)),
                         {words[8] for words in demo.record("F")})

    def test_a_node_restarts_despite_a_late_copy_and_no_shared_mapping(self):
        def copies():
            return [copy for node in reaper.children_of(demo.process.pid)
                    for copy in reaper.children_of(node)]

        library = self.path / "awkward.so"
        subprocess.run([*CC, "-shared", "-fPIC", "-xc", "-", "-o", library,
                        "-ldl", "-pthread"],
                       input=AWKWARD_MACHINE, text=True, check=True)
        demo = self.start("--lab", "election", "--nodes", "2",
                          LD_PRELOAD=str(library),
                          NODE_WRAPPER=f"env LD_PRELOAD={library}")
        self.assertFalse((self.path / "data/pace").exists())
        demo.do("speed 1/2")
        wait_until(copies, "the follower has forked")
        self.assertEqual(demo.do("restart all").count("runs again"), 2)

    def test_a_timer_that_loops_or_crashes_has_no_bar_and_no_effect(self):
        def files():
            return {path: path.read_bytes()
                    for path in self.path.glob("data/node-[123]/*")}

        source = self.path / "labs/2-election/election.c"
        shutil.copytree(ROOT / "solution/2-election", source.parent)
        text = source.read_text()
        for old, new in HARMFUL_TIMERS.items():
            self.assertEqual(text.count(old), 1, old)
            text = text.replace(old, new)
        source.write_text(text)
        demo = self.start("--lab", "election", "--nodes", "4", "--submission",
                          self.path / "labs",
                          "--with", "election_max_ms=600000")
        wait_until(lambda: all(demo.status(node)["leader"] == 4
                               for node in demo.ports), "all nodes follow")
        demo.do("sleep 2")  # Their votes reach their disks.
        before = files()
        demo.do("speed 1/2", "sleep 2")
        wait_until(lambda: set(timers(demo)) == {3}, "only node 3 has a bar")
        self.assertNotRegex(demo.do("speed full", "log 1", "log 2", "log 3"),
                            "timed out|crashed|slow:")
        self.assertEqual([demo.status(node)["role"] for node in (1, 2, 3)],
                         ["follower"] * 3)
        self.assertEqual(files(), before)
        nodes = reaper.children_of(demo.process.pid)
        self.assertGreaterEqual(len(nodes), 4)
        wait_until(lambda: not any(map(reaper.children_of, nodes)),
                   "no copy is left")
