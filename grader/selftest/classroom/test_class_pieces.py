"""Proves that the same work is found however it was packed and whatever lies
beside it: any arrangement of ordinary pieces gives the same stages, or one
sentence that names what contradicts what."""

import io
import pathlib
import random
import tarfile
import tempfile
import unittest
import zipfile

from classroom.intake import content, entries, lab_of_file, unpack
from paths import ROOT

SLOW = 3
STAGES = tuple(sorted(path.parent.name for path in
                      ROOT.glob("labs/*/lab.mk")))
ROUNDS = 100
KITS = {path.relative_to(ROOT / "labs").as_posix(): path.read_bytes()
        for stage in ("1-rpc", "2-election")
        for path in (ROOT / "labs" / stage).glob("*.[ch]")}
# What the student has written.
WORK = {
    "1-rpc/rpc.c": b'#include "mine.h"\nvoid rpc_start(void)\n{\n    '
                   b'mine();\n}\n',
    "1-rpc/link.c": b"int link_of_mine(void)\n{\n    return 1;\n}\n",
    "1-rpc/mine.c": b"void mine(void)\n{\n}\n",
    "1-rpc/mine.h": b"void mine(void);\n",
    "2-election/election.c": b"void election_start(void)\n{\n}\n",
}
OLDER = {"1-rpc/rpc.c": b"void rpc_start(void)\n{\n    half();\n}\n"}


def zipped(files):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    return data.getvalue()


def tarred(files):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w:gz") as archive:
        for name, text in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(text)
            archive.addfile(member, io.BytesIO(text))
    return data.getvalue()


def under(top, files):
    return {f"{top}/{name}": text for name, text in files.items()}


class Arranged:
    """The work in some packing, with some company."""

    def __init__(self, dice):
        self.dice = dice
        self.count = 0
        self.files = {}
        left = dict(WORK)
        while left:  # in one piece or in several
            names = dice.sample(sorted(left), dice.randint(1, len(left)))
            self.put(self.laid({name: left.pop(name) for name in names}))
        if dice.random() < 0.3:  # the same once more
            self.put(self.laid(dict(WORK)))
        self.differs = dice.random() < 0.25
        if self.differs:
            self.put(self.laid(OLDER))
        for company in (
                self.project, lambda: KITS,
                lambda: {"answers.pdf": b"%PDF-1.7"},
                lambda: {"tries/try.c": b"int main(void)\n{\n}\n"},
                lambda: {"try.c": b"int main(void)\n{\n}\n"},
                lambda: {"notes.txt": b"done"},
                lambda: {"backup/1-rpc/rpc.c": b"int first_day;\n"},
                lambda: under("conclave/reference", OLDER)):
            if dice.random() < 0.3:
                self.put(company())

    def project(self):
        """The kit as it came, the archive of its originals included."""
        return {**under("conclave/labs", KITS), "conclave/Makefile": b"all:\n",
                "conclave/labs/.original.tar.gz": tarred(KITS),
                "conclave/handout/apps/kv/kv_words.c": b"int edited;\n"}

    def laid(self, files):
        """In labs' folders, by other names, or loose."""
        how = self.dice.randrange(5)
        if how == 0:
            return files
        if how == 1:
            return under("conclave/labs", files)
        if how == 2:
            return {name.replace("1-rpc", "Lab 1").replace(
                "2-election", "election (1)"): text
                for name, text in files.items()}
        if how == 3:  # a helper alone would say nothing of its lab
            return {name.partition("/")[2]: text
                    for name, text in files.items()}
        return under("my work/now", files)

    def put(self, files):
        """As it is, in a folder, in an archive, or in one in another."""
        self.count += 1
        pack = self.dice.choice(
            (None, None, "folder", zipped, tarred, "twice"))
        if pack is None and not set(files) & set(self.files):
            self.files.update(files)
        elif pack in (None, "folder"):
            self.files.update(under(f"part {self.count}", files))
        elif pack == "twice":
            self.files[f"part{self.count}.zip"] = zipped(
                {"inner.tar.gz": tarred(files)})
        else:
            end = "zip" if pack is zipped else "tar.gz"
            self.files[f"part{self.count}.{end}"] = pack(files)


class Pieces(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def gathered(self, name, files, labs):
        """What is graded of it: name -> content, without skeletons."""
        for path, text in files.items():
            path = self.folder / name / path
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(text)
        into = self.folder / f"{name}-into"
        unpack.unpack(entries.entry_of(self.folder / name), into)
        top, notes, _ = content.gather(into, STAGES, labs, ROOT)
        self.assertFalse([note for note in notes if "\n" in note])
        given = {lab_of_file.digest(text) for text in KITS.values()}
        return {f"{path.parent.name}/{path.name}": path.read_bytes()
                for stage in STAGES for path in (top / stage).glob("*.[ch]")
                if lab_of_file.digest(path.read_bytes()) not in given}

    def test_any_arrangement_gives_the_same_stages(self):
        for seed in range(ROUNDS):
            arranged = Arranged(random.Random(seed))
            told = f"seed {seed}: {sorted(arranged.files)}"
            try:
                found = self.gathered(f"s{seed}", arranged.files,
                                      ("rpc", "election"))
            except unpack.Refused as error:
                self.assertTrue(arranged.differs, f"{told}: {error}")
                self.assertRegex(str(error), r"1-rpc/rpc\.c in .* and in .*, "
                                             "and they differ")
                continue
            self.assertFalse(arranged.differs, told)
            wrong = {name for name in {*found, *WORK}
                     if found.get(name) != WORK.get(name)}
            self.assertLessEqual(wrong, {"1-rpc/try.c", "2-election/try.c"},
                                 told)

    def test_a_directory_may_have_the_name_of_a_newer_lab(self):
        caller = b"void rpc_start(void)\n{\n    help();\n}\n"
        helper = b"void help(void)\n{\n}\n"
        found = self.gathered("helper", {
            "1-rpc/rpc.c": caller, "1-rpc/discovery/a.c": helper}, ("rpc",))
        self.assertIn("1-rpc/a.c", found)
        found = self.gathered("lab", {
            "gossip/a.c": b'#include "gossip.h"\n' + helper}, ("gossip",))
        self.assertIn("13-gossip/a.c", found)
