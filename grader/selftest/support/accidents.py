"""Applies seeded, everyday accidents to a student's workspace.

After each one, the verdict must equal that of a clean build of the files that
would be submitted, no command may end in a traceback, and no file of the
student's may have changed. A seed fixes the accidents, but not the exact
moment at which a signal arrives.
"""

import collections
import contextlib
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from basics import manifest
from compiler import CC
from conclave.common import contents
from conclave.processes import reaper
from packing import workspace
from paths import ROOT
from shared_objects import share_objects

LAB, OTHER_LAB = "labs/1-rpc", "labs/2-election"
MAIN, HEADER, HELPER = (f"{LAB}/{name}"
                        for name in ("warmup.c", "mine.h", "util.c"))
OF_KIT = "handout/apps/rpc/switch.c"
GRADE = ["grader/grade", "rpc/0a", "--world", "sim", "--no-memory-checks"]
# The step passes only if each switch is 1. A flip keeps the file's size.
ON, OFF = b"/*switch*/1", b"/*switch*/0"
JOB = b"""static void run_job(void *arg)
{
    struct future *f = arg;
    event_set(&f->ready, f->work(f->arg, 0));
}

void future_start("""
START = b"""    future->arg = arg;
    if (/*switch*/1 && MINE && helper() && kit_switch())
        co_spawn("job", run_job, future);
"""
FILES = {
    HEADER: b"#define MINE /*switch*/1\nint helper(void), kit_switch(void);\n",
    HELPER: b'#include "mine.h"\nint helper(void) { return /*switch*/1; }\n',
    OF_KIT: b"int kit_switch(void);\n"
            b"int kit_switch(void) { return /*switch*/1; }\n"}
# It ends the whole build when its output files are half written.
DYING_COMPILER = """#!/bin/sh
case " $* " in *" {mark} "*)
    for word; do
        case $previous in -o | -MF) printf half >"$word" ;; esac
        previous=$word
    done
    kill -KILL $(cat "$0.pid") 0
esac
exec {compiler} "$@"
"""
ACCIDENTS = []


def accident(weight):
    def add(function):
        ACCIDENTS.extend([function] * weight)
        return function
    return add


def verdict(status, output):
    """The exit status, and the C files that the build had to leave out."""
    lists = re.findall(r"((?:\S+, )*\S+(?: and \S+)?) \w+ left out, since",
                       " ".join(output.split()))
    return status, sorted(set(re.findall(r"\w+\.c\b", " ".join(lists))))


class Laptop:
    def __init__(self, top):
        self.top, self.home, self.clean = top, top / "home", top / "clean"
        self.env = {**os.environ, "BUILD": "build", "MAKEFLAGS": "",
                    "CONCLAVE_REUSE": "1", "TMPDIR": str(top / "tmp")}
        (top / "tmp").mkdir()
        self.answers, self.counts = {}, collections.Counter()
        self.random, self.story, self.seconds = random.Random(0), [], 1.0
        workspace.create(ROOT, self.clean)
        share_objects(self.clean)
        shutil.copytree(self.clean, self.home)
        main = b'#include "mine.h"\n' + self.read(MAIN).replace(
            b"void future_start(", JOB).replace(
            b"    future->arg = arg;\n", START)
        for name, content in {**FILES, MAIN: main}.items():
            self.write(name, content)
        reaper.adopt_orphans()

    def read(self, name):
        return (self.home / name).read_bytes()

    def write(self, name, content):
        (self.home / name).parent.mkdir(exist_ok=True)
        (self.home / name).write_bytes(content)

    def work(self):
        """The student's files, and any copies among them."""
        return {path.relative_to(self.home).as_posix(): path.read_bytes()
                for path in sorted(self.home.glob("labs/[12]-*/*.[chi]*"))
                if path.is_file()}

    def start(self, command, place=None, **env):
        return subprocess.Popen(
            command, cwd=place or self.home, env={**self.env, **env},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, errors="replace",
            start_new_session=True)

    def finish(self, process):
        output = process.communicate()[0]
        assert "Traceback (most" not in output, (self.story[-3:], output)
        return process.returncode, output

    def expected(self):
        """The verdict of an untouched workspace, in a new build directory."""
        files = {name: content for name, content in self.work().items()
                 if re.fullmatch(rf"{LAB}/\w+\.[ch]", name)}
        key = repr(files), self.read(OF_KIT)
        if key not in self.answers:
            build = self.clean / "build/release"
            (self.clean / OF_KIT).write_bytes(self.read(OF_KIT))
            (build / f"{OF_KIT}.o").unlink(missing_ok=True)
            shutil.rmtree(build / "submissions", ignore_errors=True)
            with tempfile.TemporaryDirectory() as submission:
                pathlib.Path(submission, LAB).mkdir(parents=True)
                for name, content in files.items():
                    pathlib.Path(submission, name).write_bytes(content)
                self.answers[key] = verdict(*self.finish(self.start(
                    [*GRADE, "--no-reuse", f"--submission={submission}/labs"],
                    self.clean)))
        return self.answers[key]

    def check(self):
        before, began = self.work(), time.monotonic()
        status, output = self.finish(self.start(GRADE))
        self.seconds = time.monotonic() - began
        assert verdict(status, output) == self.expected(), \
            (self.story[-3:], self.expected(), output)
        assert self.work() == before, self.story[-3:]
        self.counts[f"verdicts with status {status}"] += 1
        return output

    def flip(self):
        """Changes the verdict, and returns the name of the edited file."""
        names = MAIN, HEADER, HELPER, OF_KIT
        broken = [name for name in names if OFF in self.read(name)]
        name = self.random.choice(broken or names)
        old, new = (OFF, ON) if broken else (ON, OFF)
        self.write(name, self.read(name).replace(old, new))
        return name

    @contextlib.contextmanager
    def meanwhile(self, files):
        """Writes or, for None, removes files. The student then undoes that."""
        old = {name: self.read(name) if (self.home / name).exists() else None
               for name in files}
        self._apply(files)
        yield
        self._apply(old)

    def _apply(self, files):
        for name, content in files.items():
            if content is None:
                (self.home / name).unlink()
            else:
                self.write(name, content)

    def suffer(self, function, *args):
        self.story.append(function.__name__)
        self.counts["accidents"] += 1
        function(self, *args)
        self.check()
        reaper.kill_orphans(set())


@accident(4)
def edit_with_another_date(laptop):
    """cp -p, unzip, or a file from a machine whose clock is ahead."""
    path = laptop.home / laptop.flip()
    os.utime(path, (time.time() + laptop.random.choice([-3e7, -5, 2]),) * 2)


@accident(2)
def clock_jumps(laptop):
    """Everything that exists is then in the past, or in the future."""
    shift_ns = laptop.random.choice([3600, 3600, -86400]) * 10**9
    dates = {}
    for top in "Makefile", "handout", LAB, "build":
        for name in contents.files(str(laptop.home / top)):
            date_ns = os.stat(name).st_mtime_ns
            if date_ns > 10**17 and not name.endswith(".py"):  # not expired
                dates[name] = date_ns
                os.utime(name, ns=(date_ns + shift_ns,) * 2)
    laptop.flip()
    laptop.check()
    for name, date_ns in dates.items():  # The clock is corrected.
        if os.path.exists(name) and \
                os.stat(name).st_mtime_ns == date_ns + shift_ns:
            os.utime(name, ns=(date_ns,) * 2)


@accident(3)
def file_is_lost_or_moved(laptop):
    name, new = laptop.random.choice([
        (HEADER, None), (HEADER, f"{LAB}/Mine.h"), (HELPER, None),
        (HEADER, f"{OTHER_LAB}/mine.h"), (HELPER, f"{LAB}/helper.c")])
    with laptop.meanwhile({name: None,
                           **({new: laptop.read(name)} if new else {})}):
        laptop.check()


@accident(2)
def header_is_added(laptop):
    """Its name is also that of a header of the kit, or of the system."""
    name = laptop.random.choice([
        f"{OTHER_LAB}/string.h", f"{OTHER_LAB}/rpc.h", f"{LAB}/election.h",
        f"{LAB}/log.h"])
    with laptop.meanwhile({name: b"#error the student's header\n"}):
        laptop.check()


@accident(1)
def include_is_not_submitted(laptop):
    name, included = laptop.random.choice([
        (f"{LAB}/names.inc", "names.inc"), ("common.h", "../../common.h"),
        (f"{OTHER_LAB}/ours.h", "../../labs/2-election/ours.h")])
    with laptop.meanwhile({name: b"\n", HELPER: laptop.read(HELPER)
                           + f'#include "{included}"\n'.encode()}):
        laptop.check()


@accident(3)
def stray_copy(laptop):
    name = laptop.random.choice([
        LAB, LAB, f"{LAB}/tests", f"{LAB}/tests/warmup.py", "handout/runtime",
        "handout/runtime/co.c", "grader/net/rng.c"])
    stem, suffix = os.path.splitext(name)
    copy = laptop.home / (stem + laptop.random.choice([
        "-backup", " copy", " 2", "-LAPTOP", " (conflicted copy)"]) + suffix)
    subprocess.run(["cp", "-r", laptop.home / name, copy], check=True)
    laptop.flip()
    laptop.check()
    subprocess.run(["rm", "-r", copy], check=True)


@accident(1)
def workspace_moves(laptop):
    laptop.home = laptop.home.rename(laptop.top / laptop.random.choice(
        [name for name in ("home", "my labs") if name != laptop.home.name]))
    laptop.flip()


@accident(3)
def build_dies_while_writing(laptop, step=None):
    laptop.flip()
    compiler = laptop.top / "bin" / os.path.basename(CC[0])
    compiler.parent.mkdir(exist_ok=True)
    compiler.write_text(DYING_COMPILER.format(
        mark=step or laptop.random.choice(["-c", "-shared"]),
        compiler=shutil.which(CC[0])))
    compiler.chmod(0o755)
    status, _ = laptop.finish(laptop.start(
        ["sh", "-c", 'echo $$ >"$0.pid"; exec "$@"', compiler, *GRADE],
        PATH=f"{compiler.parent}:{laptop.env['PATH']}"))
    laptop.counts["kills"] += status == -signal.SIGKILL
    reaper.kill_orphans(set())


def interrupt(laptop, command):
    """Returns the signal, which arrives at a random moment."""
    number = laptop.random.choice([signal.SIGKILL] * 3 + [signal.SIGHUP])
    before, process = laptop.work(), laptop.start(command)
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(laptop.random.random() * laptop.seconds)
    if process.poll() is None:
        os.killpg(process.pid, number)
        laptop.counts["kills"] += 1
    process.wait()
    if laptop.random.random() < 0.5:  # Otherwise make survives the grader.
        reaper.kill_orphans(set())
    laptop.finish(process)
    assert laptop.work() == before, laptop.story[-3:]


@accident(5)
def command_is_killed(laptop):
    laptop.flip()
    interrupt(laptop, laptop.random.choice(
        [GRADE, GRADE, GRADE, ["make", "submission"], ["make", "learn"]]))
    if laptop.random.random() < 0.5:
        laptop.flip()


@accident(1)
def update_is_killed(laptop):
    kit, names = laptop.top / "kit", manifest.read_manifest(laptop.clean)
    if not kit.exists():
        shutil.copytree(laptop.clean, kit,
                        ignore=shutil.ignore_patterns("build"))
    for page in kit.glob("docs/*.md"):
        page.write_text(f"Edition {len(laptop.story)}\n")
    (kit / manifest.MANIFEST).write_text(manifest.manifest_text(
        {name: (kit / name).read_bytes() for name in names}))
    command = [sys.executable, "grader/update.py", kit, "--no-check"]
    interrupt(laptop, command)
    status, output = laptop.finish(laptop.start(command))
    assert status == 0, output
    assert laptop.read("docs/cli.md") == (kit / "docs/cli.md").read_bytes()
    assert not [*laptop.home.glob("docs/.*.part"),
                *laptop.home.glob(".*.part"),
                *laptop.top.glob("tmp/cv-update-*")]
    # With another date, each later grade would read every file of the kit.
    shutil.copystat(laptop.home / "VERSION", laptop.home / manifest.MANIFEST)


def run(laptop, seed, count):
    laptop.random = random.Random(seed)
    for function in laptop.random.choices(ACCIDENTS, k=count):
        laptop.suffer(function)
