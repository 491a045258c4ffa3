"""Compares the data of the demo's page with two other sources: the lines that
the proxy printed, and the nodes' replies to a separate client."""

import http.client
import json
import pathlib
import sys
import threading
import time
import urllib.request
from unittest import mock
from xml.etree import ElementTree

import demo_driver
from conclave import Method
from store_client import Store

# Runs the demo, and copies the proxy's lines to the file in argv[1].
_COPYING = """
import sys
from conclave.demo.__main__ import main
from conclave.observed.record import Record
copy, feed = open(sys.argv[1], "w", buffering=1), Record.feed
Record.feed = lambda record, line: (print(line, file=copy), feed(record, line))
sys.exit(main(sys.argv[2:]))
"""


class WatchedDemo(demo_driver.Demo):
    """A demo whose page is open."""

    def __init__(self, directory, *words, **env):
        self._record = pathlib.Path(directory, "record")
        command = [
            sys.executable,
            "-B",
            "-c",
            _COPYING,
            self._record,
            "--data",
            f"{directory}/data",
            *words,
        ]
        with mock.patch.object(demo_driver, "command", return_value=command):
            super().__init__(directory, **env)
        self.page, self.frames, self.ports = {}, {}, {}

    def open_page(self):
        address = self.until(r"http://\S+")[0]
        self.ports = {
            node: port for node, (_, port) in enumerate(self.addresses(), 1)
        }
        threading.Thread(
            target=self._listen, args=[address], daemon=True
        ).start()
        self.settle(
            lambda: (
                [] if self.page.get("pictures") else ["there is no picture"]
            )
        )

    def _listen(self, address):
        try:
            with urllib.request.urlopen(address + "events") as events:
                for line in events:
                    if line.startswith(b"data: ") and line.endswith(b"\n"):
                        self._take(json.loads(line[6:]))
        except (OSError, http.client.HTTPException):
            pass  # The demo has ended.

    def _take(self, message):
        for row in message.get("add", {}).get("frames", ()):
            self.frames[row[0]] = row
        for number, *fate in message.get("fates", ()):
            self.frames[number][8:10] = fate
        self.page = {**self.page, **message}

    def do(self, *lines):
        """Returns what the demo printed until it had finished these lines."""
        first = len(self.said)
        self.type(*lines, "finished")
        self.until("unknown command 'finished'")
        return "\n".join(self.said[first:-1])

    def ask(self, node, *words):
        """None if the node is down."""
        try:
            with Store(self.ports[node]) as store:
                return store(*words)
        except OSError:
            return None

    def status(self, node):
        reply = self.ask(node, "STATUS") or ["role", "down"]
        return dict(zip(reply[::2], reply[1::2]))

    def record(self, kind):
        """The words of the complete lines of one kind (proxy/record.h)."""
        lines = self._record.read_text().split("\n")[:-1]
        return [line.split() for line in lines if line.startswith(kind)]

    def settle(self, differences):
        """The page lags, so this waits until there is no difference."""
        limit_s = time.monotonic() + demo_driver.LIMIT_S
        while found := differences():
            if time.monotonic() > limit_s:
                raise AssertionError(
                    "\n".join([*found[:10], *self.said[-20:]])
                )
            time.sleep(0.2)

    def check_frames(self):
        """Every frame so far reaches the page, with its true ends and fate."""
        fates = {words[2]: None for words in self.record("D")}
        fates.update({words[2]: words[3] for words in self.record("L")})
        sent = self.record("F")

        def differences():
            found = []
            for _, time_us, number, sender, receiver, *_ in sent:
                row = self.frames.get(int(number))
                if (
                    not row
                    or row[1:4] != [int(time_us), int(sender), int(receiver)]
                    or number in fates
                    and (bool(row[8]), row[9])
                    != (fates[number] is None, fates[number])
                ):
                    found.append(f"frame {number} is shown as {row}")
            return found

        self.settle(differences)

    def voters(self, term, candidate):
        """The nodes whose granted vote was delivered."""
        delivered = {words[2] for words in self.record("D")}
        grant = (term.to_bytes(8, "little") + b"\1").hex()
        return {
            words[3]
            for words in self.record("F")
            if words[2] in delivered
            and words[4] == str(candidate)
            and words[7:9] == ["REPLY", str(int(Method.REQUEST_VOTE))]
            and words[-1].endswith(grant)
        }

    def state_differences(self, isolated=()):
        """For one Raft group. `isolated` is one side of a partition."""
        page = self.page
        statuses = {node: self.status(node) for node in self.ports}
        svg = ElementTree.fromstring(f"<p>{page['pictures']['Cluster']}</p>")
        commits = {
            tail["id"]: tail["commit"] for tail in page.get("tails", ())
        }
        found, leaders = [], []
        for node, status in statuses.items():
            wanted = f"Node {node}, {status['role']}"
            if status["role"] != "down":
                wanted += f", term {status['term']}"
                if commits.get(node, 0) != status["commit"]:
                    found.append(
                        f"commit {commits.get(node)} is shown for {status}"
                    )
            if status["role"] == "leader":
                following = [
                    other
                    for other, its in statuses.items()
                    if other == node
                    or (
                        (its.get("leader"), its.get("term"))
                        == (node, status["term"])
                        and (other in isolated) == (node in isolated)
                    )
                ]
                if 2 * len(following) > len(statuses):
                    leaders.append(node)
                    wanted += (
                        f", {1 + len(self.voters(status['term'], node))} vote"
                    )
                else:
                    wanted += ", unconfirmed"
            label = svg.find(f".//*[@data-key='{node}']").get("aria-label")
            if not label.startswith(wanted):
                found.append(
                    f"the picture has {label!r} instead of {wanted!r}"
                )
        if page["cluster"]["leader"] not in (leaders or [0]):
            found.append(f"{page['cluster']['says']!r}, but {leaders} lead")
        return found
