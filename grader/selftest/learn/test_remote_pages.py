"""Pages and files open from an editor's terminal, and the servers refuse every
other request. The editor and the browser are mocks."""

import asyncio
import http.client
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest
import urllib.parse
import urllib.request
from unittest import mock

from conclave.common import browser
from conclave.demo.web import Web
from conclave.learn import programs
from conclave.learn.page_server import address_of
from conclave.reports import explanation
from interrupting import press_ctrl_c_until_exit
from paths import ROOT

REFUSED = 403, ("To see this page, open the whole address that the running "
                "command printed.\n")


def request(address, path=None, method="GET", **headers):
    url = urllib.parse.urlsplit(address)
    assert url.hostname == "127.0.0.1", address
    connection = http.client.HTTPConnection(url.netloc, timeout=120)
    try:
        connection.request(method, path or url.path, headers=headers)
        reply = connection.getresponse()
        return reply.status, reply.readline().decode()
    finally:
        connection.close()


class InTerminal(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.top = pathlib.Path(directory.name)
        self.page = self.top / "my run.html"
        self.page.write_text("the run")
        self.start(mock.patch.dict(os.environ, clear=True))

    def start(self, patch):
        self.addCleanup(patch.stop)
        return patch.start()


class Refusals(InTerminal):
    def test_only_the_opened_page_is_served(self):
        other = self.top / "other.html"
        other.write_text("another run")
        address, second = address_of(self.page), address_of(other)
        self.assertEqual(request(address), (200, "the run"))
        self.assertEqual(request(second), (200, "another run"))
        url = urllib.parse.urlsplit(address)
        for name in ("other.html", "../other.html", "%2e%2e/other.html",
                     str(other), "events", "line"):
            for method in "GET", "POST":
                self.assertEqual(
                    request(address, url.path + name, method,
                            Origin=f"http://{url.netloc}"), REFUSED, name)

    def test_a_missing_or_wrong_token_is_refused(self):
        address = address_of(self.page)
        own = urllib.parse.urlsplit(address).path
        foreign = urllib.parse.urlsplit(address_of(self.top / "b.html")).path
        for path in "/", "//", "/my%20run.html", own[:-2] + "/", foreign:
            self.assertEqual(request(address, path), REFUSED, path)

    def test_a_foreign_origin_or_host_is_refused(self):
        address = address_of(self.page)
        host = urllib.parse.urlsplit(address).netloc
        self.assertEqual(request(address, Origin=f"https://{host}")[0], 200)
        for origin in ("null", "", "https://other.test", "http://127.0.0.1",
                       f"https://{host}.other.test"):
            self.assertEqual(request(address, Origin=origin), REFUSED, origin)
        self.assertEqual(request(address, Host="other.test"), REFUSED)

    def test_only_the_editors_own_proxy_may_send_moves(self):
        os.environ["VSCODE_PROXY_URI"] = "https://{{port}}.ide.test:8443/"

        def check(address):
            name = f"{urllib.parse.urlsplit(address).port}.ide.test"
            own = f"https://{name}:8443"

            def post(path=None, **headers):
                return request(address + "line", path, "POST", **headers)

            # A reverse proxy may keep, shorten or replace the host.
            for host in f"{name}:8443", name, "localhost:8080":
                self.assertEqual(post(Host=host, Origin=own), (204, ""))
                self.assertEqual(post("/line", Host=host, Origin=own), REFUSED)
                self.assertEqual(post(Host=host), REFUSED)
                for origin in (f"http://{name}:8443", f"https://{name}",
                               "https://1.ide.test:8443"):
                    self.assertEqual(post(Host=host, Origin=origin), REFUSED)
            self.assertEqual(post(Host="1.ide.test:8443", Origin=own), REFUSED)

        async def serve():
            web = Web(str, str, typed=mock.Mock())
            await asyncio.to_thread(check, await web.open(0))
            await web.close()

        asyncio.run(serve())


class Pages(InTerminal):
    def opened(self, page, **environment):
        os.environ.update(environment, BROWSER="browser")
        with mock.patch.object(browser, "_starts") as starts:
            programs.browse(page)
        return starts.call_args[0][0][1]

    def test_only_a_remote_window_gets_a_server(self):
        self.assertEqual(self.opened(self.page), self.page.as_uri())
        address = self.opened(self.page, VSCODE_IPC_HOOK_CLI="ipc")
        self.assertEqual(self.opened(self.page), address)
        self.page.write_text("a newer run")
        self.assertEqual(request(address), (200, "a newer run"))
        self.page.unlink()
        self.assertIn("was removed", request(address)[1])

    def test_over_ssh_a_page_comes_with_its_tunnel(self):
        os.environ.update(SSH_CONNECTION="192.0.2.1 50000 192.0.2.7 2222",
                          USER="ada")
        message = programs.browse(self.page)
        address = address_of(self.page)
        port = urllib.parse.urlsplit(address).port
        self.assertIn(address + "\n", message)
        self.assertIn(
            f"ssh -N -L {port}:127.0.0.1:{port} -p 2222 ada@192.0.2.7",
            message)
        os.environ["SSH_CONNECTION"] = "::1 50000 ::1 22"
        self.assertIn(f":{port} ada@::1", browser.tunnel(address))
        os.environ.update(VSCODE_IPC_HOOK_CLI="ipc", BROWSER="browser")
        self.assertEqual(browser.tunnel(address), "")

    def test_the_proxys_address_keeps_the_token(self):
        local = "http://127.0.0.1:7200/token/"
        for proxy, expected in (
                ("http://127.0.0.1:80/proxy/{{port}}/",
                 "http://127.0.0.1:80/proxy/7200/token/"),
                ("https://{{port}}.ide.test", "https://7200.ide.test/token/"),
                ("./proxy/{{port}}", local), ("https://ide.test", local)):
            for address in local, expected:
                self.assertEqual(
                    self.opened(address, VSCODE_PROXY_URI=proxy), expected)

    def test_a_proxy_may_not_hold_back_a_response(self):
        with urllib.request.urlopen(address_of(self.page)) as reply:
            self.assertIn("no-transform", reply.headers["Cache-Control"])

    def test_a_remote_terminals_report_says_how_to_open_a_timeline(self):
        output = self.start(mock.patch("sys.stdout"))
        os.environ["VSCODE_IPC_HOOK_CLI"] = "ipc"  # as under WSL
        self.assertEqual(explanation.way_to_open("a b.html"), "a b.html")
        os.environ["BROWSER"] = "browser"
        self.assertEqual(explanation.way_to_open("a b.html"),
                         "grader/open 'a b.html'")
        output.isatty.return_value = False
        self.assertEqual(explanation.way_to_open("a b.html"), "a b.html")

    def test_the_command_serves_a_page_until_it_is_interrupted(self):
        command = [sys.executable, ROOT / "grader/open"]
        with subprocess.Popen(
                [*command, self.page], stdout=subprocess.PIPE, text=True,
                preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)
                ) as server:
            try:
                address = server.stdout.readline().split()[-1]
                self.assertEqual(request(address), (200, "the run"))
            finally:
                press_ctrl_c_until_exit(server)
        self.assertEqual(server.returncode, 0)
        for path in self.top / "missing.html", __file__:
            done = subprocess.run([*command, path], capture_output=True,
                                  text=True, timeout=120)
            self.assertIn(f"there is no HTML file {path}", done.stderr)


class Editing(InTerminal):
    def test_the_key_opens_the_line_in_the_students_editor(self):
        for name in "remote/code-server", "bin/code", "bin/nano":
            (self.top / name).parent.mkdir(exist_ok=True)
            (self.top / name).touch(0o755)
        os.environ["PATH"] = f"{self.top}/remote:{self.top}/bin"
        run = self.start(mock.patch.object(programs, "_run_in_foreground"))
        for environment, expected in (
                ({}, f"{self.top}/bin/nano +7 a.c"),
                ({"TERM_PROGRAM": "vscode"}, "code-server --goto a.c:7"),
                ({"EDITOR": "vim"}, "vim +7 a.c"),
                ({"EDITOR": "code -r --wait"}, "code -r --goto a.c:7")):
            os.environ.update(environment)
            programs.edit("a.c", 7)
            self.assertEqual(" ".join(run.call_args[0][0]), expected)
