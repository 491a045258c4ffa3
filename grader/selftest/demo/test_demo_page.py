"""Proves that the demo's page can be watched and used by whoever was told its
address, and by no other page or user; that what is clicked there stands in the
terminal, and what happens in the terminal on the page.

Where a browser is installed, it is driven by clicks; where none is, that part is
skipped and says so.
"""

import asyncio
import http.client
import pathlib
import tempfile
import threading
import unittest
import urllib.parse

import access
from browser import Browser
from conclave.demo.web import _REFUSAL, Web, is_loopback
from demo_driver import LIMIT_S, Demo

SLOW = 17


class Door(unittest.TestCase):
    """Requests as a browser, and as others, would make them."""

    def setUp(self):
        self.typed = []
        self.loop = asyncio.new_event_loop()
        self.web = Web(lambda: "the page", lambda: '{"past": 1}',
                       self.typed.append)
        threading.Thread(target=self.loop.run_forever, daemon=True).start()
        address = urllib.parse.urlsplit(self.wait(self.web.open(0)))
        self.port, self.path = address.port, address.path
        self.own = f"http://127.0.0.1:{self.port}"

    def tearDown(self):
        self.wait(self.web.close())
        self.loop.call_soon_threadsafe(self.loop.stop)

    def wait(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine,
                                                self.loop).result(LIMIT_S)

    def ask(self, method, path, body=None, **headers):
        """(status, text) of the answer to a request."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port,
                                                timeout=LIMIT_S)
        self.addCleanup(connection.close)
        connection.request(method, path, body, headers)
        answer = connection.getresponse()
        if answer.headers["Content-Type"] == "text/event-stream":
            return answer.status, answer.readline().decode()
        return answer.status, answer.read().decode()

    def refused(self, *words, **more):
        self.assertEqual(self.ask(*words, **more), (403, _REFUSAL))
        self.assertEqual(self.typed, [])

    def test_its_own_page_sees_and_types(self):
        self.assertEqual(self.ask("GET", self.path), (200, "the page"))
        self.assertEqual(self.ask("GET", self.path + "events"),
                         (200, 'data: {"past": 1}\n'))
        self.assertEqual(self.ask("POST", self.path + "line", "kill 2",
                                  Origin=self.own), (204, ""))
        self.assertEqual(self.typed, ["kill 2"])

    def test_a_tunnel_leads_here(self):
        self.assertEqual(
            self.ask("POST", self.path + "line", "heal", Host="localhost:99",
                     Origin="http://localhost:99")[0], 204)

    def test_another_page_presses_no_button(self):
        for origin in ("http://evil.example", "null", self.own + "1",
                       self.own.replace("http:", "https:") + "1"):
            with self.subTest(origin=origin):
                self.refused("POST", self.path + "line", "kill 1",
                             Origin=origin)
                self.refused("GET", self.path + "events", Origin=origin)
        self.refused("POST", self.path + "line", "kill 1")  # no origin at all

    def test_a_foreign_name_that_points_here_reads_nothing(self):
        for host in ("evil.example", f"evil.example:{self.port}",
                     "127.0.0.1.evil.example", "localhost.evil.example", "",
                     "127.0.0.1@evil.example", "[::1", "10.0.0.1"):
            with self.subTest(host=host):
                self.assertFalse(is_loopback(host))
                for path in ("", "events"):
                    self.refused("GET", self.path + path, Host=host)
                self.refused("POST", self.path + "line", "kill 1", Host=host,
                             Origin=f"http://{host}")

    def test_without_the_token_nothing_is_told(self):
        wrong = "/" + "x" * (len(self.path) - 2) + "/"
        for path in ("/", "//", "/events", "/line", wrong, self.path[:-2] + "/",
                     self.path[:-1]):
            with self.subTest(path=path):
                self.refused("GET", path)
                self.refused("POST", path + "line", "kill 1", Origin=self.own)

    def test_what_is_no_request_ends(self):
        for data in (b"\r\n\r\n",
                     b"GET / HTTP/1.1\r\nContent-Length: x\r\n\r\n",
                     b"x" * 100_000, b"POST / HTTP/1.1\r\nContent-Length: "
                     b"99999999\r\n\r\n"):
            with self.subTest(data=data[:40]):
                connection = http.client.HTTPConnection(
                    "127.0.0.1", self.port, timeout=LIMIT_S)
                connection.connect()
                try:
                    connection.sock.sendall(data)
                    self.assertEqual(connection.sock.recv(100), b"")
                except ConnectionError:
                    pass
                connection.close()
        self.test_its_own_page_sees_and_types()


class Page(unittest.TestCase):
    """The real one, over a real cluster."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="cv-demo-")
        self.addCleanup(folder.cleanup)
        self.browser = Browser()
        self.addCleanup(self.browser.close)
        self.demo = Demo(pathlib.Path(folder.name) / "demo", "--nodes", "3")
        self.addCleanup(self.demo.kill)
        self.browser.open(self.demo.until(r"(http://127\.0\.0\.1:\S+)")[1])

    def leader(self, but=0):
        return int(self.browser.until(
            "(() => { const one = document.documentElement.dataset.leader; "
            f"return one && one !== '0' && one !== '{but}' && one; }})()"))

    def press(self, key, code):
        for kind in "keyDown", "keyUp":
            self.browser.do("Input.dispatchKeyEvent", type=kind, key=key,
                            windowsVirtualKeyCode=code)

    def test_the_lecturer_sets_the_pace(self):
        self.leader()
        self.assertEqual(self.browser.run(
            "[...acts.querySelectorAll('[aria-disabled=true]')].map((at) => at.innerText)"),
            ["Restart", "Heal"])
        self.browser.click('[data-key="z"]')
        for is_running in False, True:
            self.press(" ", 32)
            self.assertEqual(self.browser.run("view.follows"), is_running)
        self.browser.run("send('ping')")
        self.demo.until("PONG")
        self.assertEqual(self.demo.said.count("> reset"), 1)

        self.browser.click("summary")
        self.browser.click('#stories [data-line="story 1"]')
        self.demo.until(r"^\[1/")
        self.browser.until("DATA.story && !first.offsetHeight")
        self.demo.type("sleep 14", "ping")  # A script's step would be over by then.
        self.demo.until("PONG")
        self.assertEqual(self.browser.run("DATA.story.step"), 1)
        self.browser.run("drawing.querySelector('.leader').focus()")
        focused = "document.activeElement.dataset.key"
        leader = self.browser.run(focused)
        for step, key, code in (2, "ArrowRight", 39), (3, "PageDown", 34):
            self.press(key, code)
            self.browser.until(f"DATA.story.step === {step} && !DATA.story.is_running")
        self.assertEqual(self.browser.run(focused), leader)
        self.assertEqual(access.out_of_sight(
            self.browser, "#story p", "#story button", "#line"), [])

        self.demo.type("load 1")
        self.browser.until("tab === 'Chart'")
        self.demo.type("story 1")
        self.browser.until("tab === 'Cluster'")
        self.demo.type("story stop")
        self.browser.until("!DATA.story")
        self.assertEqual(self.browser.run(
            "take({now: clock.us, story: {text: '', step: 2, tab: 'Chart'}}); tab"),
            "Chart")
        self.assertEqual(self.browser.run(
            "take({now: clock.us, story: {text: '', step: 1}}); tab"), "Cluster")

    def check_first_screen(self):
        page = self.browser
        page.size(1366, 768)
        page.until("said.textContent.includes('> patience')")  # by the driver
        text, height = page.run("""(() => {
            const lines = [...said.querySelectorAll("div:not(.event)")];
            const last = lines[lines.indexOf(said.querySelector(".typed")) - 1];
            return [last.lastChild.data, last.offsetHeight];
        })()""")
        self.assertRegex(text, "^Try `")
        self.assertLessEqual(height, page.run("said.offsetHeight") + 1)
        page.click('#first [data-line^="set"]')
        self.demo.until("^OK")
        page.until("said.textContent.includes('OK')")
        self.assertIn("crash the leader", page.run("first.innerText"))
        page.click("#first > :last-child")
        self.assertEqual(page.run("first.offsetHeight"), 0)

    def test_a_short_window_shows_answers_and_curves(self):
        page, leader = self.browser, self.leader()
        self.check_first_screen()
        page.size(1093, 520)

        def is_whole(selector):
            """Nothing cuts off or covers the element's top or bottom."""
            return f"""(() => {{
                const part = [...document.querySelectorAll({selector!r})].pop();
                const box = part.getBoundingClientRect();
                return [box.top + 2, box.bottom - 2].every((y) => part.contains(
                    document.elementFromPoint(box.left + 20, y)));
            }})()"""

        for line, text in (("status", f" {leader}  127.0.0.1:"),
                           ("help", "freeze a node")):
            page.run(f"send({line!r})")
            page.until(f"answer?.textContent.includes({text!r})")
            self.assertTrue(page.run(is_whole("#said .long")), line)
        access.press(page, "Escape")
        self.assertFalse(page.run(is_whole("#said .long")))
        self.assertIn("log index", page.run("drawing.textContent"))

        # The caption is so long that the lanes do not fit.
        page.run("take({now: clock.us, story: "
                 "{text: 'A caption\\n'.repeat(7), step: 1, tab: 'Chart'}})")
        self.assertGreater(
            page.run("lanes.scrollHeight - lanes.clientHeight"), 0)
        for selector in "#caption", "#strips", "#line":
            self.assertTrue(page.run(is_whole(selector)), selector)

    def test_typing_a_command_triggers_no_shortcut(self):
        page, first = self.browser, self.leader()
        for clicked, command in ((None, "set colour blue"),
                                 ('[data-key="s"]', "SET k 1"),
                                 (f'.node[data-key="{first}"]', "@1 ping")):
            if clicked:
                page.click(clicked)
            access.press(page, *command, "Enter")
            self.demo.until(f"^> {command}")
        page.until("DATA.cluster.has_link_faults")
        for draft in "x", "":  # Only an empty prompt passes a shortcut on.
            page.run(f"line.value = '{draft}'")
            page.do("Input.dispatchKeyEvent", type="keyDown", key="h",
                    code="KeyH", modifiers=1)
        self.demo.until("^> heal")
        access.press(page, "Escape")
        # On macOS, Alt+k types another character.
        page.do("Input.dispatchKeyEvent", type="keyDown", key="\u02da",
                code="KeyK", modifiers=1)
        self.demo.until(f"^node {first} is killed")
        self.assertEqual(
            [line[2:] for line in self.demo.said if line.startswith("> ")],
            ["set colour blue", "slow leader 150", "SET k 1", "@1 ping", "heal",
             f"kill {first}"])

    def test_it_works_by_keyboard_and_zoomed(self):
        page, first = self.browser, self.leader()
        access.tab_to(page, f'.node[data-key="{first}"]')
        access.press(page, " ")
        access.tab_to(page, '[data-key="k"]')
        access.press(page, " ")
        self.demo.until(f"^node {first} is killed")
        page.until("document.activeElement.ariaDisabled === 'true'")
        access.press(page, "Enter", "?", "Tab", "Tab", " ", "Escape", "Escape", "r")
        self.assertTrue(access.has_focus(page, "#help"))
        second = self.leader(but=first)
        self.demo.type("isolate leader")
        self.demo.until(f"^the network is partitioned: {second} \\| ")
        self.assertEqual([line for line in self.demo.said if line.startswith("> ")],
                         [f"> kill {first}"])
        page.until("drawing.textContent.includes('cut off from nodes')")
        self.assertRegex(access.spoken(page), f"Node {first}: down.* Log as last seen")

        access.count_changes(page, "#alarm")
        page.run("for (const _ of [1, 2]) take({now: clock.us, alarm: 'Two leaders'})")
        self.assertEqual(page.run("changes"), 1)
        self.assertEqual(access.zoom_faults(page, 1920, 1080), [])
        page.run("showTab('Chart')")
        access.tab_to(page, "#chart")
        access.press(page, ".")
        self.assertIn("At this time: node 1 ", access.spoken(page))
        self.assertEqual(access.low_contrast(page, "paintAll"), [])
        self.assertEqual(access.axe_violations(page), [])
        page.run("showTab('Cluster')")
        self.assertEqual(access.axe_violations(page), [])

    def test_clicks_are_lines_and_lines_are_seen(self):
        first = self.leader()
        self.browser.click('[data-key="k"]', meanwhile="showCluster()")
        self.assertEqual(self.demo.until(r"^> (.*)")[1], "kill leader")
        self.demo.until(f"^node {first} is killed")
        second = self.leader(but=first)
        self.demo.until(rf"^\* [\d:]+ node {second} leads in")
        self.browser.until("document.querySelector('#heads [data-node="
                           f"\"{first}\"]').className === 'role-down'")

        self.browser.click('[data-key="r"]')  # with no node selected
        self.assertEqual(self.demo.until("^> (.*)")[1], "restart down")
        self.assertEqual(self.demo.until("^node .*")[0],
                         f"node {first} runs again")
        box = f'.node[data-key="{first}"]'
        for tab, place, is_chosen in (
                ("Cluster", box, True), ("Chart", f'[data-node="{first}"] small', False),
                ("Cluster", box, True)):
            self.browser.run(f"showTab('{tab}')")
            self.browser.click(place, meanwhile="showCluster()")
            self.assertEqual(self.browser.run("chosen"), [first] * is_chosen)
        self.browser.click('[data-key="x"]')
        self.assertEqual(self.demo.until("^> (.*)")[1], f"isolate {first}")
        self.demo.until("^the network is partitioned")
        self.browser.until("DATA.bands.length === 1 && "
                           "FRAMES.some((one) => one.lost === 'cut')")

        self.demo.type("heal", "set colour blue")
        self.demo.until("^OK ")
        self.browser.until("/as seen by\\s*colourblue/.test(drawing.textContent)")
        legend = self.browser.run("document.querySelector('#arrows').innerText")
        for kind in "reply", "AppendEntries", "RequestVote":
            self.assertIn(kind, legend)
        said = self.browser.run("document.querySelector('#said').innerText")
        for line in (f"isolate {first}", "> set colour blue",
                     f"node {second} leads in term"):
            self.assertIn(line, said)
        self.assertIsNone(
            self.browser.run("document.documentElement.dataset.error"))
