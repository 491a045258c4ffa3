"""Random sequences of a student's commands, with faults, lose no work.

Whatever a command replaces must come back from the checkpoint or the file
that the command printed, at any later time and from any lab.
"""

import collections
import multiprocessing
import os
import pathlib
import random
import re
import shutil
import tempfile
import time
import unittest

import tiny_workspace
from basics.step_names import shown
from conclave.learn import changes_page
from full_run import IS_FULL
from tiny_workspace import LABS, STEPS, SUPPLIED, starting_files

SLOW = 6
SEQUENCES = 1000 if IS_FULL else 20
LENGTH = 20
ACTIONS = {"edit": 5, "done": 3, "restore": 4, "update": 2, "guidance": 2,
           "adopt": 2, "clean": 1, "stray": 1, "line_ends": 1, "race": 1,
           "damage": 0.3}


def is_work(content):
    return b"work" in content or b"supplied" in content


def c_files(files, lab):
    return {name: content for (where, name), content in files.items()
            if where == lab and name.endswith(".c")}


def is_started(files, lab):
    return any(map(is_work, c_files(files, lab).values()))


class Sequence:
    def __init__(self, top, seed):
        self.rng = random.Random(seed)
        self.version, self.level = 1, self.rng.choice(["goals", "open"])
        self.space = tiny_workspace.Workspace(top / "work", self.level)
        self.started_from = dict.fromkeys(LABS, (1, self.level))
        self.passing = []      # the steps that are done
        self.left_open = None  # a `make learn` in a second terminal
        self.promises = {}     # by checkpoint: its labs, and their files
        self.copies = {}       # the content of each announced NAME.mine
        self.strays, self.log = set(), []

    def run(self, actions):
        for name in self.rng.choices(list(actions), actions.values(),
                                     k=LENGTH):
            self.log.append(name)
            getattr(self, name)()
        self.log.append("recover")
        for number in list(self.promises):
            self._restore(number, may_fail=False)
        for path, content in self.copies.items():
            assert path.read_bytes() == content, "a saved copy has changed"
        assert all(map(os.path.lexists, self.strays)), "a stray file is gone"
        assert not any(self.space.root.rglob("*.part")), "a partial file"

    # The student and the editor

    def _write(self, lab, name):
        (self.space.labs / lab / name).write_text(
            f"/* work {self.rng.random()} */\n" * 30)

    def edit(self):
        lab, files = self.rng.choice(LABS), self.space.sources()
        names = [name for where, name in files if where == lab]
        name = self.rng.choice([*names, "more.c", "own.h"])
        self._write(lab, name)
        victim = self.rng.choice(list(c_files(files, lab)))
        if name.endswith(".c") and victim != name and self.rng.random() < 0.2:
            (self.space.labs / lab / victim).unlink()
        if self.left_open:
            self.space.check(self.left_open, self.passing)

    def stray(self):
        name = self.rng.choice([".#a.c", "._a.c", "#a.c#", "a.c~", ".a.c.swp"])
        path = self.space.root / self.rng.choice(
            [f"reference/{LABS[0]}", *(f"labs/{lab}" for lab in LABS)]) / name
        path.unlink(missing_ok=True)
        if name == ".#a.c":
            path.symlink_to("ada@laptop.1:1")
        else:
            path.write_bytes(b"\0\5\26\7")
        self.strays.add(path)

    def line_ends(self):
        for (lab, name), content in self.space.sources().items():
            (self.space.labs / lab / name).write_bytes(
                content.replace(b"\n", b"\r\n"))

    def clean(self):
        shutil.rmtree(self.space.root / "build", ignore_errors=True)

    # Checkpoints

    def _solve(self, count):
        steps = STEPS[len(self.passing):][:count]
        for step in steps:
            self._write(step.folder, "more.c")
        self.passing += steps
        return steps

    def _expect_done(self, step):
        session = self.space.learn(step)
        for number in range(changes_page.count(session), 0, -1):
            title = changes_page.lines(session, number)[0].text
            if f"{shown(step.id)} was done" in title:
                assert number not in self.promises, "a number was reused"
                self.promises[number] = step.stack, self.space.sources()
                return
        raise AssertionError("a step has no checkpoint")

    def done(self):
        for step in self._solve(1):
            session = self.space.learn(step)
            self.space.check(session, self.passing)
            self._expect_done(step)
            if not self.left_open or self.rng.random() < 0.5:
                self.left_open = session

    def race(self):
        """Two processes store a checkpoint at the same moment."""
        def slow_rename(source, target):
            time.sleep(0.01)  # The other process runs, even with one CPU.
            os.rename(source, target)

        def finish(session):
            os.replace = slow_rename
            barrier.wait()
            session.history.remember(session.step)

        steps, context = self._solve(2), multiprocessing.get_context("fork")
        barrier = context.Barrier(len(steps))
        children = [context.Process(
            target=finish, args=[self.space.learn(step)]) for step in steps]
        for child in children:
            child.start()
        for child in children:
            child.join()
        for step in steps:
            self._expect_done(step)

    def damage(self):
        """The other promises must still hold at the end."""
        if not self.promises:
            return
        number = self.rng.choice(list(self.promises))
        name = self.rng.choice(["index.json", f"{number}.zip"])
        path = self.space.root / ".history" / name
        os.truncate(path, int(path.stat().st_size * self.rng.random()))
        if name != "index.json":
            del self.promises[number]
            is_ok, output = self.space.restore(self._session(), number)
            assert not is_ok and "damaged" in output, "damage is not reported"

    def _session(self):
        if self.left_open and self.rng.random() < 0.5:
            return self.left_open
        return self.space.learn(self.rng.choice(STEPS))

    def restore(self):
        if self.promises:
            self._restore(self.rng.choice(list(self.promises)))

    def _restore(self, number, may_fail=True):
        session, before = self._session(), self.space.sources()
        output = self._finish(lambda: self.space.restore(session, number),
                              may_fail)
        after = self.space.sources()
        labs, files = self.promises[number]
        for (lab, name), content in files.items():
            if lab in labs and name != "public.h" and is_work(content):
                assert after.get((lab, name)) == content, "work is not back"
        for lab in labs:
            if is_started(files, lab):
                assert c_files(after, lab) == c_files(files, lab), "a mixture"
                assert (lab, "replica.h") in after or \
                    (lab, "replica.h") not in files, "a header is missing"
            else:
                self._expect_skeleton(after, lab)
        changed = {lab for (lab, _), _ in before.items() ^ after.items()}
        if changed:
            saved = re.findall(r"as checkpoint (\d+)", output)[-1]
            self.promises[int(saved)] = sorted(changed), before

    def _expect_skeleton(self, files, lab):
        expected = starting_files(lab, *self.started_from[lab])
        expected.pop("replica.h", None)
        assert c_files(files, lab) == expected, "an outdated skeleton"

    # Updates and adoptions

    def update(self):
        self.version += 1
        self._install()

    def guidance(self):
        self.level = "open" if self.level == "goals" else "goals"
        self._install()

    def _install(self):
        before = self.space.sources()
        output = self._finish(self.space.update(self.version, self.level))
        after = self._expect_copies(before, output)
        for lab in LABS:
            if lab == LABS[0] or not is_started(before, lab) or \
                    self.started_from[lab][1] == self.level:
                self.started_from[lab] = self.version, self.level
            if is_started(before, lab):
                assert c_files(after, lab) == c_files(before, lab), "replaced"
            else:
                self._expect_skeleton(after, lab)

    def adopt(self):
        before = self.space.sources()
        args = self.rng.choice([[], ["1", "--replace"]])
        after = self._expect_copies(
            before, self._finish(lambda: self.space.adopt(*args)))
        if args or not is_started(before, LABS[0]):
            assert {"own.h": after.get((LABS[0], "own.h")),
                    **c_files(after, LABS[0])} == SUPPLIED, "half adopted"

    def _expect_copies(self, before, output):
        saved = set()
        for name in re.findall(r"labs/\S+\.mine(?:\.\d+)?", output):
            path = self.space.root / name
            content = self.copies.setdefault(path, path.read_bytes())
            saved.add(content.replace(b"\r\n", b"\n"))
        after = self.space.sources()
        for key, content in before.items():
            if b"work" in content and after.get(key) != content:
                assert content in saved, "work was replaced without a copy"
        return after

    def _finish(self, command, may_fail=True):
        """Repeats a command until no fault stops it. Returns all output."""
        rng, outputs = self.rng, ""
        while may_fail and rng.random() < 0.5:
            with rng.choice([
                    tiny_workspace.full_disk(rng.randrange(1500)),
                    tiny_workspace.failing_rename(
                        int(rng.expovariate(1 / 6)), rng.random() < 0.5)]):
                is_ok, output = command()
            outputs += output
            if is_ok:
                return outputs
            self.log.append("(failed)")
        is_ok, output = command()
        assert is_ok, f"a command failed: {output}"
        return outputs + output


class Sequences(unittest.TestCase):
    def test_no_sequence_loses_work(self):
        counts = collections.Counter()
        with tempfile.TemporaryDirectory() as top, tiny_workspace.installed():
            for seed in range(SEQUENCES):
                sequence = Sequence(pathlib.Path(top), seed)
                with self.subTest(seed=seed, actions=sequence.log):
                    sequence.run(ACTIONS)
                counts.update(sequence.log)
        self.assertGreater(counts["(failed)"], SEQUENCES)
