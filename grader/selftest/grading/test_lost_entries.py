"""The report of a lost entry says whether writing or recovery failed.

Each case plants a bug in the reference solution, so the answer is known.
"""

import collections
import os
import re
import shutil
import subprocess
import unittest

import preloaded
from paths import ROOT

SLOW = 6
# Reports show this path, and some tests look for the word "entry" in them.
WORK = ROOT / (os.environ.get("BUILD") or "build") / "lost-writes"

# (file, old text, new text)
FORGETS = ("recover.c", "take_records(number, at, records,",
           "take_records(number, at, at ? (struct bytes){0} : records,")
DROP_LAST_IF = """    if (!is_new && store_last_index() > store_base_index() &&
        store_entry(store_last_index()).data.len %s 0)
        store_truncate_after(store_last_index() - 1);
    wal_files_keep_house();"""
DROPS_LAST = ("wal.c", "    wal_files_keep_house();", DROP_LAST_IF % ">")
DROPS_EMPTY = ("wal.c", "    wal_files_keep_house();", DROP_LAST_IF % "==")
NO_SYNC = ("segment.c", "offset, bytes);\n    if (outcome == OK)\n",
           "offset, bytes);\n    if (outcome == OK && offset == 0)\n")
OVERWRITES = ("wal_files.c", "end->offset += batch->len;",
              "end->offset += sizeof(batch);")
NO_RECOVERY = ("recover.c", "i = first; i < count && outcome == OK",
               "i = count; i < count && outcome == OK")
RETURNS_EARLY = ("wal.c", "    int outcome = await_write_batch();\n",
                 "    int outcome = await_write_batch();\n"
                 "    store.durable = store.changes;\n")
ENCODES = [
    ("record.c", "        put_bytes(out, record->data);\n",
     "        for (size_t i = 0; i < record->data.len; i++)\n"
     "            put_u8(out, record->data.data[i] ^ 0x5a);\n"),
    ("record.c", "        record->data = get_bytes(in, get_u32(in));\n",
     "        record->data = get_bytes(in, get_u32(in));\n"
     "        for (size_t i = 0; i < record->data.len; i++)\n"
     "            ((uint8_t *)record->data.data)[i] ^= 0x5a;\n")]


@unittest.skipUnless((ROOT / "solution").is_dir(), "needs solution/")
class LostEntries(unittest.TestCase):
    def plant(self, *edits):
        shutil.rmtree(WORK, ignore_errors=True)
        shutil.copytree(ROOT / "solution/4-persistence",
                        WORK / "4-persistence")
        for name, old, new in edits:
            path = WORK / "4-persistence" / name
            self.assertEqual(path.read_text().count(old), 1, old)
            path.write_text(path.read_text().replace(old, new))

    def report(self, test):
        """The fields of the failure's report, each as one line."""
        switches = {f"CONCLAVE_{name}": "0" for name
                    in ("STEPS", "SUSPECTS", "MEMORY_CHECKS", "REUSE")}
        text = preloaded.run(
            ["grader/grade", f"persistence/{test}", "--submission", WORK, "-v",
             "--world", "sim", "--jobs", "1"], cwd=ROOT, text=True,
            env={**os.environ, **switches}, stdout=subprocess.PIPE).stdout
        fields = collections.defaultdict(str)
        for label, lines in re.findall(r"(?m)^  (\w.{8}) (.*\n(?: {12}.*\n)*)",
                                       text):
            # "Details" has the lines that the last screen lacks.
            whole = f"{fields[label.strip()]} {lines}"
            fields[label.strip()] = " ".join(whole.split())
        self.assertTrue(fields["actual"], text)
        return fields

    def test_recovery_skips_entries(self):
        self.plant(FORGETS)
        fields = self.report("entries_survive")
        self.assertRegex(
            fields["disk"], r"^entries 2 to 6 were written, but recovery did "
            r"not return them: entry 2 was in wal.0+1 at offset \d+$")
        self.assertNotIn("sync", fields["hint"])
        self.assertNotIn("started earlier", fields["history"])

    def test_a_later_write_overwrites_an_entry(self):
        self.plant(OVERWRITES, NO_RECOVERY)
        fields = self.report("batches_are_appended")
        self.assertRegex(fields["disk"], r"^entries 1 and 2 were written and "
                         r"then destroyed: entry 1 was in .* until the write")
        self.assertRegex(fields["expected"], "^entry 1,")
        self.assertRegex(fields["history"], "^of entry 1 ")

    def test_an_entry_is_never_written(self):
        self.plant(RETURNS_EARLY)
        self.assertRegex(self.report("callers_wait_for_their_batch")["disk"],
                         r"^entry \d was never written")

    def test_a_crash_undoes_an_entry(self):
        self.plant(NO_SYNC)
        self.assertRegex(self.report("entries_survive")["disk"],
                         "^entries 2 to 6 were written but not made durable")

    def test_a_copy_in_a_randomized_test_lacks_an_entry(self):
        self.plant(DROPS_LAST)
        self.assertRegex(self.report("legal_leaders")["disk"],
                         r"^entry \d+ was written, but recovery did not")

    def test_nothing_is_said_about_a_format_that_encodes_commands(self):
        for bug in FORGETS, NO_SYNC:
            self.plant(bug, *ENCODES)
            self.assertNotIn("entr", self.report("entries_survive")["disk"])

    def test_nothing_is_said_about_an_empty_command(self):
        self.plant(DROPS_EMPTY)
        self.assertNotIn("entr", self.report("legal_leaders")["disk"])

    def test_a_check_of_the_layout_follows_no_entry(self):
        self.plant(NO_RECOVERY, ("wal_files.c", "end->offset += batch->len;",
                                 "end->offset += batch->len + 8;"))
        fields = self.report("batches_have_headers")
        self.assertIn("each with its header", fields["expected"])
        self.assertNotIn("entr", fields["disk"] + fields["history"])
