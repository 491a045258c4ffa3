"""What clangd indexes in a workspace whose lab 1 is supplied."""

import json
import shutil
import subprocess
import unittest

from conclave.command import clangd
from learner import Workspace

SLOW = 7


class LanguageServer:
    def __init__(self, case, root):
        self._root = root
        self._process = subprocess.Popen(
            ["clangd-22", "--background-index"], cwd=root,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL)
        case.addCleanup(self._process.communicate)
        case.addCleanup(self._process.kill)
        self._call("initialize", rootUri=root.as_uri(), capabilities={
            "window": {"workDoneProgress": True,
                       "implicitWorkDoneProgressCreate": True}})

    def _send(self, **message):
        body = json.dumps({"jsonrpc": "2.0", **message}).encode()
        self._process.stdin.write(
            b"Content-Length: %d\r\n\r\n%s" % (len(body), body))
        self._process.stdin.flush()

    def _read(self):
        length = int(self._process.stdout.readline().split()[1])
        self._process.stdout.readline()
        return json.loads(self._process.stdout.read(length))

    def _call(self, method, **params):
        self._send(id=method, method=method, params=params)
        while (message := self._read()).get("id") != method:
            pass
        return message["result"]

    def definitions(self, file, headers, names):
        """The files that Go to Definition opens, once the index is ready."""
        document = {"uri": (self._root / file).as_uri()}
        lines = [f'#include "{header}"' for header in headers]
        lines += ["void *used[] = {", *(f"{name}," for name in names), "};"]
        self._send(method="textDocument/didOpen", params={"textDocument": {
            **document, "languageId": "c", "text": "\n".join(lines)}})
        while self._read()["params"].get("value", {}).get("kind") != "end":
            pass
        for name in names:
            place, = self._call(
                "textDocument/definition", textDocument=document,
                position={"line": lines.index(f"{name},"), "character": 1})
            yield place["uri"].removeprefix(f"{self._root.as_uri()}/")


class Index(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.work = Workspace(cls.addClassCleanup, "FROM=2")
        cls.home = cls.work.home
        cls.config = cls.home / "labs/.clangd"
        cls.database = cls.home / "compile_commands.json"

    def change(self, path, text):
        self.addCleanup(clangd.refresh, self.home)
        self.addCleanup(path.write_text, path.read_text())
        path.write_text(text)

    def test_the_database_has_no_mocks_and_no_older_kits(self):
        for entry in json.loads(self.database.read_text()):
            self.assertRegex(entry["file"], "^(labs/|handout/(?!older/))")

    @unittest.skipUnless(shutil.which("clangd-22"), "needs clangd-22")
    def test_definitions_are_real_code_or_a_header(self):
        expected = {"node_now_us": "handout/node/node.c",
                    "await_call": "labs/1-rpc/retry.h",
                    "store_term_at": "handout/standin/memstore.c"}
        # A file without these names would only make the test slower.
        self.change(self.database, json.dumps([
            entry for entry in json.loads(self.database.read_text())
            if any(f" {name}(" in (self.home / entry["file"]).read_text()
                   for name in expected)]))
        found = LanguageServer(self, self.home).definitions(
            "labs/2-election/election.c", ["node.h", "retry.h", "store.h"],
            expected)
        self.assertEqual(dict(zip(expected, found)), expected)
        self.assertTrue(any(self.home.glob(".cache/clangd/index/*.idx")))
        self.assertEqual(self.work.run("git", "status", "--short"), "")

    def test_a_lab_is_indexed_once_it_is_started(self):
        self.assertIn("1-rpc", self.config.read_text())
        self.change(self.home / "labs/1-rpc/warmup.c", "int mine;\n")
        clangd.refresh(self.home)
        self.assertNotIn("1-rpc", self.config.read_text())

    def test_an_edited_configuration_stays(self):
        edited = self.config.read_text() + "Diagnostics:\n  Suppress: '*'\n"
        self.change(self.config, edited)
        clangd.refresh(self.home)
        self.assertEqual(self.config.read_text(), edited)

    def test_an_update_replaces_the_older_kits_files(self):
        current = self.database.read_text(), self.config.read_text()
        kit = shutil.copytree(self.home, self.home.with_name("kit"),
                              ignore=shutil.ignore_patterns(".git"))
        self.change(self.database, current[0].replace(
            "[", '[{"file": "grader/bench/switch.c"},', 1))
        self.config.unlink()
        self.work.run("make", "update", f"KIT={kit}")
        self.assertEqual((self.database.read_text(), self.config.read_text()),
                         current)
