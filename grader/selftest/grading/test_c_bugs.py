"""The last screen names the line and the kind of each ordinary C bug."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from c_bugs import ONE_TEST, PART_A, TWO_TESTS, Planted
from compiler import CC
from conclave.reports import timeline
from paths import ROOT

SLOW = 72


def has_sanitizer():
    with tempfile.TemporaryDirectory() as folder:
        return not subprocess.run(
            [*CC, "-fsanitize=address", "-xc",
             "-", "-o", f"{folder}/a"], input=b"int main(void) { return 0; }",
            capture_output=True).returncode


class Compiler(Planted):
    def test_an_error_is_quoted_and_replaces_the_failures(self):
        self.plant("static void planted(void)\n{\n"
                   "    raft.curent_term = 1; /* here */\n}")
        screen = self.grade()
        self.assert_shows(screen, self.line("here") + r":\d+: error",
                          r"\| raft\.curent_term = 1;")
        self.assertNotIn("expected ", self.output)
        self.assertIn("raft.curent_term = 1;", self.junit)
        self.assertEqual((self.status, self.results["score"]), (1, 0))

    def test_a_missing_brace_names_the_open_function(self):
        self.plant("static void planted(void) /* here */\n{")
        self.assert_shows(self.grade(), self.line("here")
                          + r": note: planted\(\) is left open")

    def test_a_warning_is_repeated_until_it_is_fixed(self):
        code = ("static int planted(void)\n{\n    if (node_id() >= 0)\n"
                "        return 1;\n%s} /* here */")
        self.plant(code % "")
        for _ in range(2):
            self.assert_shows(self.grade(), self.line("here") + r":\d+: warn",
                              "points can differ")
        self.plant(code % "    return 0;\n")
        self.assertNotIn("warning", self.grade())

    def test_a_forbidden_call_shows_its_line_even_if_it_is_not_reached(self):
        code = ("/* sleep(1) in a comment */\n#include <unistd.h>\n"
                "static void planted(void)\n{\n"
                "    if (node_id() %s 0)\n        sleep(1); /* here */\n}")
        for comparison in (">=", "<"):
            self.plant(code % comparison)
            self.assert_shows(self.grade(), self.line("here"), "await_sleep")

    def test_a_forbidden_call_that_c23_does_not_declare_names_its_repair(self):
        self.plant("#include <unistd.h>\nstatic void planted(void)\n{\n"
                   "    usleep(1); /* here */\n}")
        self.assert_shows(self.grade(), "error: implicit declaration",
                          self.line("here"), "await_sleep")


class Crashes(Planted):
    def test_a_null_pointer(self):
        self.plant("static int *volatile none;\nstatic void planted(void)\n"
                   "{\n    *none = 1; /* here */\n}")
        self.assert_shows(self.grade(), "location " + self.line("here"),
                          "NULL pointer")

    def test_a_call_through_a_bad_pointer(self):
        self.plant("static void (*volatile wild)(void) = (void (*)(void))8;\n"
                   "static void job(void *arg)\n{\n    wild(); /* here */\n}",
                   'co_spawn("job", job, NULL); /* spawn */')
        pages = self.folder / "pages"
        self.assert_shows(self.grade(*ONE_TEST, "--html", pages),
                          "location " + self.line("here"),
                          "invalid function pointer",
                          "spawned at " + self.line("spawn"))
        page, = pages.glob("election-*.html")
        wrong = timeline.data_of(page.read_text())["wrong"]
        self.assertLess(wrong["focus"][0], 1000)
        self.assert_shows(
            self.grade("--only", "one_vote_a_term", "--world", "real"),
            "location " + self.line("here"), "invalid function pointer")

    def test_a_crash_on_a_damaged_stack(self):
        self.plant("static int *volatile none;\n"
                   "__attribute__((noinline)) static void planted(void)\n{\n"
                   "    void *volatile *frame = __builtin_frame_address(0);\n"
                   "    frame[1] = (void *)8;\n"
                   "    *(volatile int *)none = 1; /* here */\n}")
        self.assert_shows(self.grade(), "location " + self.line("here"))

    def test_a_crash_without_lab_code_on_its_stack_shows_the_spawn(self):
        self.plant("", 'co_spawn("job", (void (*)(void *))8, 0); /* spawn */')
        self.assert_shows(self.grade(), "location " + self.line("spawn"),
                          "cause spawned at " + self.line("spawn"))

    def test_an_assertion_in_the_kit_shows_the_calling_line(self):
        self.plant("static void planted(void)\n{\n    static struct quorum q;"
                   '\n    quorum_init(&q, "q", 3, 4); /* here */\n}')
        self.assert_shows(self.grade(), "location " + self.line("here"),
                          "failed an assertion in quorum_init")

    def test_a_wait_outside_of_a_coroutine(self):
        self.plant("static void ring(void *arg)\n{\n"
                   "    await_sleep(1); /* here */\n}\n"
                   "static void planted(void)\n{\n    static struct timer t;\n"
                   "    timer_set(&t, 0, ring, NULL);\n}")
        self.assert_shows(self.grade(), "location " + self.line("here"),
                          "outside of any coroutine", r"hint Callbacks")

    def test_unbounded_recursion(self):
        self.plant("static volatile int depth;\nstatic void dig(void *arg)\n"
                   "{\n    if (++depth > 0)\n        dig(arg); /* here */\n}",
                   'co_spawn("dig", dig, NULL);')
        self.assert_shows(self.grade(), "stack overflow", self.line("here"))

    def test_a_large_local_array(self):
        self.plant("static void big(void *arg)\n{\n    char small[8] = {1};\n"
                   "    char large[1 << 20]; /* here */\n"
                   "    memcpy(large, small, 8);\n"
                   '    LOG("big", "%s", large);\n}',
                   'co_spawn("big", big, NULL);')
        self.assert_shows(self.grade(), "stack overflow",
                          "local array at " + self.line("here"))

    def test_an_endless_loop(self):
        self.plant("static volatile int turns;\nstatic void planted(void)\n"
                   "{\n    for (;;) turns++; /* here */\n}")
        self.assert_shows(self.grade("--replay", "election/one_vote_a_term:1",
                                     "--world", "sim"),
                          "endless loop", "location " + self.line("here"))

    def test_coroutines_that_keep_waking_each_other(self):
        self.plant("""static void answer(void *event)
{
    event_set(event, 0);
}
static void resend(void *arg)
{
    while (arg == NULL) { /* loop */
        struct event answered;

        event_init(&answered, "an answer");
        co_spawn("answer", answer, &answered);
        await_event(&answered); /* here */
    }
}""", 'co_spawn("resend", resend, NULL);')
        self.assert_shows(self.grade("--replay", "election/one_vote_a_term:1",
                                     "--world", "sim"),
                          "every wait has ended at once", "coroutine 'resend'",
                          "in the loop at " + self.line("loop"),
                          "location " + self.line("here"))
        self.assertNotIn("token has fired", self.output)

    def test_a_lost_write_shows_the_line_that_made_it(self):
        self.plant("""#include "disk.h"
static void save(void *arg)
{
    await_disk_append("notes", bytes_of("abc", 3), NULL); /* here */
}""", 'co_spawn("save", save, NULL);'
                   'if (store_term() > 1) node_fatal("enough");')
        self.assert_shows(
            self.grade("--only", "term_survives_crash", "--world", "sim"),
            r"undid 3 bytes written to notes \(no sync issued\)",
            "written at " + self.line("here"), r"1 follower\*? \d+ ")

    def test_a_lost_wake_up_shows_the_waiting_line(self):
        self.plant("static void planted(void)\n{\n    static struct event e;\n"
                   '    event_init(&e, "a signal");\n'
                   "    await_event(&e); /* here */\n}")
        for more in ((), ("--processes",)):
            self.assert_shows(
                self.grade("--only", "one_vote_a_term", "--world", "sim",
                           *more),
                "still waiting for a signal at " + self.line("here"))

    def test_printed_text_becomes_log_lines(self):
        self.plant('static void planted(void)\n{\n    printf("one %d\\n", 1);'
                   '\n    fputs("two\\n", stderr);\n    printf("three");\n'
                   '    node_fatal("enough");\n}')
        for mode in (["sim"], ["sim", "--processes"], ["real"]):
            with self.subTest(mode):
                self.grade("--only", "one_vote_a_term", "--world", *mode)
                self.assertRegex(self.output, r"(?s)n1  t0  stdout +one 1\n.*"
                                 r"stderr +two\n.*stdout +three\n")

    def test_a_failed_assertion_does_not_multiply_the_crash_points(self):
        self.plant("static void later(void *arg)\n{\n    await_sleep(400);\n"
                   "    assert(arg != NULL); /* here */\n}",
                   'co_spawn("later", later, NULL);')
        self.assert_shows(self.grade("--only", "every_crash"),
                          "location " + self.line("here"))
        build = self.folder.parents[1] / "release"
        node = max(build.glob("submissions/*/own/node-election.so"),
                   key=lambda path: b"arg != NULL" in path.read_bytes())
        told = subprocess.run(
            [build / "sim", "explore", node, "plan=election-crashes",
             "nodes=3", "seed=1", "seeds=1"],
            text=True, stdout=subprocess.PIPE).stdout
        self.assertIn("failed an assertion in later", told)
        self.assertLess(int(told.rpartition("points=")[2]), 500)


# Kind, the names of the lines to show, and the code. None costs a point.
SILENT = (
    ("use after free", ("at", "freed", "allocated"), """
static char *volatile block;
static void planted(void)
{
    block = malloc(400); /* allocated */
    free(block); /* freed */
    LOG("bug", "%d", block[200]); /* at */
}"""),
    ("use after free", ("at", "freed"), """
static struct event *volatile event;
static void planted(void)
{
    event = malloc(sizeof *event);
    event_init(event, "gone");
    free(event); /* freed */
    event_set(event, 1); /* at */
}"""),
    ("heap buffer overflow", ("at", "allocated"), """
static char *volatile text;
static void planted(void)
{
    text = malloc(2); /* allocated */
    memcpy(text, "ab", 2);
    LOG("bug", "%s", text); /* at */
}"""),
    (r"heap buffer overflow \(at offset -4", ("at", "allocated"), """
static int *volatile slots;
static void planted(void)
{
    slots = calloc(4, sizeof *slots); /* allocated */
    LOG("bug", "%d", slots[raft.leader]); /* at */
}"""),
    ("array index -1 out of bounds", ("at",), """
static struct { int before, slots[4], after; } table = {1, {2}, 3};
static void planted(void)
{
    LOG("bug", "%d", table.slots[raft.leader]); /* at */
}"""),
    ("shift exponent 64 is too large", ("at",), """
static volatile int attempt = 64;
static void planted(void)
{
    LOG("bug", "%llu", 10ull << attempt); /* at */
}"""),
    ("shift exponent -1 is negative", ("at",), """
static void planted(void)
{
    LOG("bug", "%u", 1u << raft.leader); /* at */
}"""),
    ("local variable after its function returned", ("at", "declared"), """
static void reader(void *arg)
{
    LOG("bug", "%d", *(int *)arg); /* at */
}
static void writer(void *arg)
{
    int local = 7; /* declared */
    co_spawn("reader", reader, &local);
}
static void planted(void)
{
    co_spawn("writer", writer, NULL);
}"""),
    ("memory leak", ("allocated",), """
static void forget(void *arg)
{
    struct buf out = {0};
    put_u64(&out, 1); /* allocated */
}
static void planted(void)
{
    co_spawn("forget", forget, NULL);
}"""),
)
KEPT = """
static struct buf pointers;
static char *middle;
static void holder(void *arg)
{
    struct buf on_stack = {0};
    put_u64(&on_stack, 1);
    await_sleep(1000000);
    buf_free(&on_stack);
    free(arg);
}
static void planted(void)
{
    void *block = calloc(1, 8);
    put_u8(&pointers, 1);
    put_bytes(&pointers, bytes_of(&block, sizeof block));
    middle = (char *)calloc(1, 64) + 32;
    co_spawn("holder", holder, calloc(1, 8));
}"""
UNSET = """
static int *volatile count;
static void planted(void)
{
    count = malloc(sizeof *count); /* allocated */
    if (*count != 0) /* at */
        %s;
}"""


@unittest.skipUnless(has_sanitizer(), "the compiler has no AddressSanitizer")
class Memory(Planted):
    def test_a_bug_in_a_passing_test_is_a_warning(self):
        for kind, names, code in SILENT:
            with self.subTest(kind):
                self.plant(code)
                screen = self.grade(*TWO_TESTS)
                self.assert_shows(screen, "Memory warning.*" + kind, *(
                    f"{name.replace('at', '', name == 'at')} at "
                    + self.line(name) for name in names))
                self.assertEqual(self.status, 0)

    def test_code_that_builds_only_when_optimized_is_named(self):
        self.plant("inline int twice(int n) { return 2 * n; } /* here */\n"
                   "static void planted(void) { (void)twice(node_id()); }")
        self.assert_shows(self.grade(*TWO_TESTS), self.line("here"), "static")
        self.assertIn("were not checked", self.output)

    def test_a_single_test_is_checked_while_a_bug_is_known(self):
        self.plant(SILENT[0][2])
        self.grade(*TWO_TESTS)
        self.assertIn("use after free", self.grade())
        self.plant("", "")
        self.assertNotIn("Memory w", self.grade(*TWO_TESTS))
        self.assertIn("Memory was not checked", self.grade())

    def test_a_double_free_explains_the_failure(self):
        self.plant("static char *volatile block;\nstatic void planted(void)\n"
                   "{\n    block = malloc(8); /* allocated */\n"
                   "    free(block); /* freed */\n"
                   "    free(block); /* again */\n}")
        screen = self.grade()
        self.assert_shows(screen, "cause double free at " + self.line("again"),
                          "freed at " + self.line("freed"),
                          "allocated at " + self.line("allocated"),
                          "hint Free each block exactly once")

    def test_an_overflow_that_free_notices_leads_to_the_write(self):
        self.plant("static char *volatile block;\nstatic void planted(void)\n"
                   "{\n    block = malloc(8); /* allocated */\n"
                   "    block[8] = 1; /* written */\n"
                   "    free(block);\n}")
        self.assert_shows(self.grade(), "cause .* at " + self.line("written"),
                          "allocated at " + self.line("allocated"))

    def test_memory_that_is_still_reachable_is_no_leak(self):
        self.plant(KEPT)
        self.assertNotIn("warning", self.grade(*PART_A))

    @unittest.skipUnless(shutil.which("valgrind"), "Valgrind is not installed")
    def test_valgrind_names_uninitialized_memory(self):
        for action, words, status in (('LOG("bug", "set")', PART_A, 0),
                                      ("abort()", (), 1)):
            with self.subTest(action):
                self.plant(UNSET % action)
                self.assert_shows(self.grade(*words), "uninitialized memory",
                                  " at " + self.line("at"),
                                  "allocated at " + self.line("allocated"))
                self.assertEqual(self.status, status)

    def test_without_valgrind_the_report_says_how_to_find_out(self):
        self.plant(UNSET % "abort()")
        with tempfile.TemporaryDirectory() as folder:
            path = os.get_exec_path()
            for number, directory in enumerate(map(pathlib.Path, path)):
                if (directory / "valgrind").exists():
                    copy = pathlib.Path(folder, str(number))
                    copy.mkdir()
                    for program in directory.iterdir():
                        if program.name != "valgrind":
                            (copy / program.name).symlink_to(program)
                    path[number] = str(copy)
            self.assert_shows(self.grade(PATH=os.pathsep.join(path)),
                              "reads uninitialized memory. Install Valgrind")

    def test_the_checks_can_be_turned_off_and_change_no_result(self):
        self.plant(SILENT[0][2])
        hashes = []
        for switch, warns in (("1", True), ("0", False)):
            screen = self.grade(*TWO_TESTS, "--trace-hash",
                                CONCLAVE_MEMORY_CHECKS=switch)
            self.assertEqual("Memory warning" in screen, warns)
            hashes.append([(test["score"], test["trace_hash"]) for test
                           in self.results["labs"][0]["tests"]])
        self.assertEqual(*hashes)

    def test_the_example_of_the_manual_runs_as_described(self):
        page = (ROOT / "docs" / "runtime.md").read_text().partition(
            "## Example: the first of two replies")[2]
        self.plant(page.partition("```c\n")[2].partition("```")[0] + """
static void example(void *arg)
{
    LOG("race", "result %d", await_fastest(50));
    LOG("race", "result %d", await_fastest(5));
}""", 'co_spawn("example", example, NULL);')
        self.grade("--replay", "election/stands:1", "--world", "sim")
        self.assertNotIn("warning", self.output)
        logged = re.findall(r"n1  t\d+  race +(.*)", self.output)
        self.assertEqual(logged[:6], [
            "lookup 10: OK", "result 10", "lookup 30: RPC_CANCELLED",
            "result -1", "lookup 30: RPC_TIMEOUT", "lookup 10: RPC_TIMEOUT"])
