"""VS Code (code-server) in a headless browser of 1366 x 768, with autosave."""

import json
import os
import re
import secrets
import shutil
import signal
import subprocess
import time
import unittest

from browser import LIMIT_S, Browser

# Our servers do not take this name for loopback, so it is like a real host's.
_HOST = "editor.localhost"
_SETTINGS = {
    "files.autoSave": "afterDelay",
    "terminal.integrated.gpuAcceleration": "off",  # The DOM then has its text.
    "terminal.integrated.localEchoEnabled": "off",
    "terminal.integrated.cwd": "labs",  # The task must not depend on it.
    "editor.autoClosingBrackets": "never", "editor.autoClosingQuotes": "never",
    "editor.autoIndent": "none", "editor.minimap.enabled": False,
    "editor.quickSuggestions": {"other": False},
    "editor.cursorBlinking": "solid", "workbench.reduceMotion": "on",
    "workbench.startupEditor": "none", "workbench.enableExperiments": False,
    "remote.autoForwardPorts": False, "chat.disableAIFeatures": True,
    "window.confirmBeforeClose": "never",
    "git.enabled": False, "json.schemaDownload.enable": False,
    "extensions.autoCheckUpdates": False, "telemetry.telemetryLevel": "off"}
_CODES = {"Enter": 13, "End": 35, "Home": 36, "c": 67, "F1": 112}
_CONTROL, _SHIFT = 2, 8
_PALETTE_TRIES = 20
_ROWS = ("[...document.querySelectorAll('.editor-instance .xterm-rows > div')]"
         ".map(row => row.textContent.replaceAll('\\u00a0', ' ').trimEnd())")

needs_editor = unittest.skipUnless(shutil.which("code-server"),
                                   "code-server is not installed")


class Editor:
    def __init__(self, add_cleanup, workspace):
        self.browser = Browser(1366, 768, [
            "--disable-popup-blocking", "--no-proxy-server",
            f"--host-resolver-rules=MAP {_HOST} 127.0.0.1, MAP * ~NOTFOUND"])
        add_cleanup(self.browser.close)
        password = secrets.token_hex()
        port = self._start_server(add_cleanup, workspace, password)
        self._address = f"http://{_HOST}:{port}/"
        self.browser.open(f"{self._address}login")
        self.browser.run(
            "fetch('login', {method: 'POST', redirect: 'manual', "
            f"body: new URLSearchParams({{password: {password!r}}})}})")

    def open(self, directory):
        self.browser.open(f"{self._address}?folder={directory}")
        self.browser.until("!!document.querySelector('.explorer-item')")

    def _start_server(self, add_cleanup, workspace, password):
        home = workspace.home.with_name("editor")
        (home / "User").mkdir(parents=True)
        (home / "User/settings.json").write_text(json.dumps(_SETTINGS))
        env = {name: value for name, value in workspace.env.items()
               if name == "PATH" or name.startswith("CONCLAVE_")}
        server = subprocess.Popen(
            ["code-server", "--bind-addr=127.0.0.1:0", "--disable-telemetry",
             "--disable-update-check", "--disable-workspace-trust",
             f"--user-data-dir={home}", f"--extensions-dir={home}/extensions"],
            env={**env, "HOME": str(home), "SHELL": "/bin/bash",
                 "LANG": "C.UTF-8", "PASSWORD": password,
                 "CONCLAVE_STEPS": "1", "EXTENSIONS_GALLERY": "{}"},
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
            start_new_session=True)
        add_cleanup(server.communicate)
        add_cleanup(os.killpg, server.pid, signal.SIGKILL)
        for line in server.stdout:
            if found := re.search(r"listening on http://.*:(\d+)", line):
                return found[1]
        raise AssertionError("code-server did not start")

    def _key(self, name, modifiers=0):
        text = "\r" if name == "Enter" else ""
        for kind in "keyDown", "keyUp":
            self.browser.do(
                "Input.dispatchKeyEvent", type=kind, key=name, text=text,
                code="KeyC" if name == "c" else name, modifiers=modifiers,
                windowsVirtualKeyCode=_CODES[name])

    def _pick(self, text, label):
        """Types into the command palette, and takes its first offer. While
        the editor starts, it may close the palette or lack its tasks."""
        for _ in range(_PALETTE_TRIES):
            self._key("F1")
            if not self._soon("!!document.activeElement.closest("
                              "'.quick-input-box')"):
                continue
            self.browser.run("document.activeElement.select()")
            self.browser.do("Input.insertText", text=text)
            if self._soon("document.querySelector('.quick-input-list "
                          f".focused')?.innerText.includes({label!r})"):
                self._key("Enter")
                return
        raise AssertionError(f"the palette does not offer {label}:\n"
                             + self.browser.run("document.body.innerText"))

    def _soon(self, script):
        for _ in range(30):
            if self.browser.run(script):
                return True
            time.sleep(0.3)
        return False

    def run_task(self, name):
        self._pick(f"task {name}", name)

    def wait_for_cursor(self, line):
        self.browser.until("document.getElementById('status.editor.selection')"
                           f"?.textContent.includes('Ln {line},')")

    def select_line(self, line):
        """Without its indentation."""
        self.browser.click(".editor-instance .monaco-editor")
        self._pick(f":{line}", str(line))
        self.wait_for_cursor(line)
        self._key("End")
        self._key("Home", _SHIFT)

    def type(self, text):
        for part in re.findall(r"\n|.+", text):
            if part == "\n":
                self._key("Enter")
            else:
                self.browser.do("Input.insertText", text=part)

    def press(self, keys):
        """Types into the pane."""
        self.browser.run("document.querySelector('.editor-instance "
                         ".xterm-helper-textarea').focus()")
        self.type(keys)

    def interrupt(self):
        self.press("")
        self._key("c", _CONTROL)
        self.wait_for_prompt()

    def wait_for_prompt(self):
        self.wait_for(r"[$#]\s*\Z")

    def wait_for(self, *patterns):
        """Returns the pane's text, once it matches all patterns."""
        limit_s = time.monotonic() + 3 * LIMIT_S
        while True:
            text = "\n".join(self.browser.run(_ROWS))
            if all(re.search(pattern, text) for pattern in patterns):
                return text
            assert time.monotonic() < limit_s, f"no {patterns} in:\n{text}"
            time.sleep(0.3)

    def in_new_tab(self, script):
        """Waits until a script is true in a page that the editor has opened,
        and then closes that page. Returns the script's value."""
        browser, limit_s = self.browser, time.monotonic() + 3 * LIMIT_S
        while not (tabs := [
                tab["targetId"]
                for tab in browser.do("Target.getTargets")["targetInfos"]
                if "/proxy/" in tab["url"]]):
            assert time.monotonic() < limit_s, self.wait_for()
            time.sleep(0.3)
        editor = browser._session
        browser._session = browser.do("Target.attachToTarget", flatten=True,
                                      targetId=tabs[0])["sessionId"]
        try:
            return browser.until(script)
        finally:
            browser._session = editor
            browser.do("Target.closeTarget", targetId=tabs[0])
            browser.do("Page.bringToFront")
