"""The demo's page without a browser: what it is told, and what it posts."""

import contextlib
import http.client
import json
import re
import socket
import threading
import time
import urllib.parse

from demo_driver import LIMIT_S


class Tab:
    def __init__(self, address):
        self._url = urllib.parse.urlsplit(address)
        self.data, self.lines, self.diagrams = {}, [], []
        self.frames = {}  # by number: rows of reports/timeline.py
        stream = http.client.HTTPConnection(self._url.netloc)
        stream.request("GET", self._url.path + "events")
        self._socket = stream.sock.dup()
        threading.Thread(target=self._read, args=[stream.getresponse()],
                         daemon=True).start()
        self.until(lambda: "first" in self.data and self.data.get("pictures"),
                   "the page is ready")

    def _read(self, response):
        with response, contextlib.suppress(OSError):
            for line in response:
                if line.startswith(b"data: ") and line.endswith(b"\n"):
                    self._take(json.loads(line[6:]))

    def _take(self, message):
        added = message.pop("add", {})
        self.frames.update((row[0], row) for row in added.get("frames", ()))
        for number, *fate in message.pop("fates", ()):
            if number in self.frames:
                self.frames[number][8:10] = fate
        if "Diagram" in (message.get("pictures") or ()):
            self.diagrams.append(message["pictures"]["Diagram"])
        self.data.update(message)
        self.lines += [row[1:3] for row in added.get("lines", ())]

    def send(self, line):
        post = http.client.HTTPConnection(self._url.netloc, timeout=LIMIT_S)
        post.request("POST", self._url.path + "line", line,
                     {"Origin": f"http://{self._url.netloc}"})
        post.getresponse().read()
        post.close()

    def until(self, holds, what):
        limit_s = time.monotonic() + LIMIT_S
        while not (value := holds()):
            if time.monotonic() > limit_s:
                raise AssertionError(
                    f"timed out until {what}:\n{self.transcript()}")
            time.sleep(0.05)
        return value

    def ask(self, line, pattern):
        """Posts a line; the first answer after it that matches."""
        def answer():
            rows = self.lines[first:]
            typed = ["typed", line.split("\n")[-1]]
            rows = rows[rows.index(typed):] if typed in rows else []
            return next((text for kind, text in rows
                         if kind == "said" and re.search(pattern, text)), "")

        first = len(self.lines)
        self.send(line)
        return self.until(answer, f"`{line}` is answered by {pattern!r}")

    def transcript(self):
        return "\n".join(f"> {text}" if kind == "typed" else text
                         for kind, text in self.lines)

    def having(self, *roles):
        return [node["id"] for node in self.data["cluster"]["nodes"]
                if node["role"] in roles]

    def close(self):
        with self._socket, contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)
