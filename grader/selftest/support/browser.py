"""A headless browser for tests, driven over its debugging pipe: no port, no
package. Chromium and its relatives read commands at descriptor 3 and answer at
descriptor 4, each message ended by a NUL byte.

    with Browser() as browser:             # unittest.SkipTest if there is none
        browser.open(address)
        browser.until("document.title")
"""

import base64
import json
import os
import pathlib
import select
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

NAMES = ("chromium", "chromium-browser", "google-chrome", "chrome")
LIMIT_S = 120.0
# The address bar's pages load even without a window, and slow each start.
_UNUSED_FEATURES = "WebUIOmniboxPopup,WebUIOmniboxAimPopup"


def find():
    """The browser's path; None: none is installed."""
    return next(filter(None, map(shutil.which, NAMES)), None)


class NotExecuted(AssertionError):
    """The browser refused a command, as it does between two pages."""


class Browser:
    """One page."""

    def __init__(self, width=1600, height=1000, options=()):
        path = find()
        if path is None:
            raise unittest.SkipTest("no browser is installed: tried "
                                    + ", ".join(NAMES))
        self._folder = tempfile.TemporaryDirectory(prefix="cv-browser-")
        read, self._out = os.pipe()
        self._in, write = os.pipe()
        script = f'exec 3<&{read} 4>&{write}; exec "$0" "$@"'
        self.process = subprocess.Popen(
            ["bash", "-c", script, path, "--headless=new", "--no-sandbox",
             "--disable-gpu", "--no-first-run", "--remote-debugging-pipe",
             "--disable-background-networking", "--disable-component-update",
             "--disable-extensions", f"--disable-features={_UNUSED_FEATURES}",
             f"--user-data-dir={pathlib.Path(self._folder.name) / 'profile'}",
             f"--window-size={width},{height}", *options, "about:blank"],
            pass_fds=(read, write), stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL, start_new_session=True,
            env={**os.environ, "HOME": self._folder.name})
        os.close(read)
        os.close(write)
        self._rest = b""
        self._count = 0
        self._session = None
        target = next(one for one in self.do("Target.getTargets")["targetInfos"]
                      if one["type"] == "page")
        self._session = self.do("Target.attachToTarget", flatten=True,
                                targetId=target["targetId"])["sessionId"]
        self.size(width, height)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def do(self, method, **params):
        """One command of the protocol; its result."""
        self._count += 1
        message = {"id": self._count, "method": method, "params": params}
        if self._session:
            message["sessionId"] = self._session
        os.write(self._out, json.dumps(message).encode() + b"\0")
        while True:
            answer = self._read()
            if answer.get("id") == self._count:
                if "error" in answer:
                    raise NotExecuted(f"{method}: {answer['error']}")
                return answer["result"]

    def _read(self):
        while b"\0" not in self._rest:
            if not select.select([self._in], [], [], LIMIT_S)[0]:
                raise AssertionError("the browser does not answer")
            data = os.read(self._in, 1 << 20)
            if not data:
                raise AssertionError("the browser has exited")
            self._rest += data
        line, self._rest = self._rest.split(b"\0", 1)
        return json.loads(line)

    def open(self, address):
        self.do("Page.navigate", url=address)
        self.until(f"location.href === {address!r} "
                   "&& document.readyState === 'complete'")

    def run(self, script):
        """An expression's value."""
        answer = self.do("Runtime.evaluate", expression=script,
                         returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in answer:
            raise AssertionError(f"{script}: {answer['exceptionDetails']}")
        return answer["result"].get("value")

    def until(self, script):
        """Waits until an expression is true; its value."""
        limit_s = time.monotonic() + LIMIT_S
        while time.monotonic() < limit_s:
            try:
                value = self.run(script)
            except NotExecuted:
                value = None
            if value:
                return value
            time.sleep(0.1)
        raise AssertionError(f"timed out waiting for: {script}")

    def click(self, selector, meanwhile="null"):
        """With the mouse, in the middle of an element. The script `meanwhile`
        runs while the button is down."""
        x, y = self.until(
            f"(() => {{ const one = document.querySelector({selector!r}); "
            "if (!one || one.disabled || one.ariaDisabled === 'true') "
            "return null; one.scrollIntoView({block: "
            "'nearest'}); const box = one.getBoundingClientRect(); "
            "return [box.x + box.width / 2, box.y + box.height / 2]; })()")
        for kind in ("mousePressed", "mouseReleased"):
            self.do("Input.dispatchMouseEvent", type=kind, x=x, y=y,
                    button="left", clickCount=1)
            if kind == "mousePressed":
                self.run(meanwhile)

    def size(self, width, height):
        self.do("Emulation.setDeviceMetricsOverride", width=width,
                height=height, deviceScaleFactor=1, mobile=False)

    def dark(self, is_dark):
        self.do("Emulation.setEmulatedMedia", features=[
            {"name": "prefers-color-scheme",
             "value": "dark" if is_dark else "light"}])

    def picture(self, path):
        """Writes a PNG of what is seen."""
        data = self.do("Page.captureScreenshot", format="png")["data"]
        pathlib.Path(path).write_bytes(base64.b64decode(data))

    def close(self):
        try:
            os.killpg(self.process.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        self.process.wait()
        os.close(self._out)
        os.close(self._in)
        self._folder.cleanup()
