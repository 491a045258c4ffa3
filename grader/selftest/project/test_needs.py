"""Proves that grader/needs asks the right package manager for what is missing,
and says so.

The machine is played: PATH holds nothing but stand-ins for the tools. A
package that was "installed" is a file in a folder, and what the stand-ins were
called with is a log.
"""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from paths import ROOT

NEEDS = ROOT / "grader" / "needs"

# What a script may expect of any system.
BASE = ("sh", "env", "rm", "tail", "touch", "cat", "chmod", "uname")


class Needs(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.bin = pathlib.Path(folder.name, "bin")
        self.bin.mkdir()
        self.log = pathlib.Path(folder.name, "log")
        self.log.write_text("")
        for name in BASE:
            (self.bin / name).symlink_to(shutil.which(name))
        self.tool("id", "echo 0")
        self.tool("cc", "cat >/dev/null")
        self.tool("make", "exit 0")
        self.tool("python3", "exit 0")

    def tool(self, name, body):
        path = self.bin / name
        path.unlink(missing_ok=True)
        path.write_text(f"#!/bin/sh\n{body}\n")
        path.chmod(0o755)

    def without(self, name):
        (self.bin / name).unlink()

    def manager(self, name, body):
        """A package manager that notes how it was called."""
        self.tool(name, f'echo "{name} $*" >>{self.log}\n{body}')

    def makes(self, name):
        """Shell text that puts a tool onto the machine."""
        path = self.bin / name
        return (f"printf '#!/bin/sh\\ncat >/dev/null\\n' >{path}; "
                f"chmod +x {path}")

    def without_libuv_until(self, here):
        """A compiler's text."""
        return f'cat >/dev/null; case "$*" in *-luv*) [ -e {here} ];; esac'

    def run_needs(self, *words, **env):
        env = {"PATH": str(self.bin), "TMPDIR": str(self.bin.parent), **env}
        done = subprocess.run([str(NEEDS), *words], env=env, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              stdin=subprocess.DEVNULL, timeout=300)
        left = [path.name for path in self.bin.parent.iterdir()]
        self.assertEqual(sorted(left), ["bin", "log"])  # nothing left behind
        return done.returncode, done.stdout

    def calls(self):
        return self.log.read_text().splitlines()

    def test_all_there_is_silent(self):
        self.manager("apt-get", "exit 1")
        self.assertEqual(self.run_needs(), (0, ""))
        self.assertEqual(self.calls(), [])

    def test_what_is_missing_is_installed(self):
        self.without("make")
        self.manager("apt-get", self.makes("make"))
        self.assertEqual(self.run_needs(), (
            0, "Conclave needs make: running apt-get install -y -q make\n"))
        self.assertEqual(self.calls(), ["apt-get install -y -q make"])

    def test_libuv_is_tried_out(self):
        here = self.bin / "have-libuv"
        self.tool("cc", self.without_libuv_until(here))
        self.manager("apt-get", f"touch {here}")
        code, said = self.run_needs()
        self.assertEqual(code, 0)
        self.assertEqual(said, "Conclave needs libuv: running apt-get install "
                               "-y -q libuv1-dev\n")

    def test_old_package_lists_are_fetched_anew(self):
        self.without("make")
        fresh = self.bin / "fresh"
        self.manager("apt-get", f"case $1 in update) touch {fresh};; "
                                f"*) [ -e {fresh} ] && {self.makes('make')};; "
                                "esac")
        self.assertEqual(self.run_needs()[0], 0)
        self.assertEqual(self.calls(), [
            "apt-get install -y -q make", "apt-get update -q",
            "apt-get install -y -q make"])

    def test_all_missing(self):
        for name in ("cc", "make", "python3"):
            self.without(name)
        self.manager("apk", "; ".join(map(self.makes,
                                          ("cc", "make", "python3"))))
        self.assertEqual(self.run_needs()[0], 0)
        self.assertEqual(self.calls(), [
            "apk add build-base make python3 libuv-dev"])

    def test_every_manager_has_its_names(self):
        for name, call in {
                "dnf": "dnf install -y -q libuv-devel",
                "yum": "yum install -y -q libuv-devel",
                "zypper": "zypper --non-interactive install libuv-devel",
                "pacman": "pacman -S --noconfirm --needed libuv",
                "apk": "apk add libuv-dev",
                "brew": "brew install libuv"}.items():
            with self.subTest(manager=name):
                here = self.bin / f"libuv-by-{name}"
                self.tool("cc", self.without_libuv_until(here))
                self.log.write_text("")
                self.manager(name, f"touch {here}")
                self.assertEqual(self.run_needs()[0], 0)
                self.assertEqual(self.calls(), [call])
                self.without(name)

    def test_a_user_at_a_terminal_is_asked_first(self):
        self.without("make")
        self.manager("apt-get", self.makes("make"))
        for answer, status in (b"n\n", 1), (b"\n", 0):
            self.assertEqual(self.calls(), [])
            keyboard, terminal = os.openpty()
            for end in keyboard, terminal:
                self.addCleanup(os.close, end)
            os.write(keyboard, answer)
            self.assertEqual(subprocess.call(
                [NEEDS], env={"PATH": str(self.bin)}, stdin=terminal,
                stdout=terminal, stderr=terminal, timeout=300), status)
        self.assertEqual(self.calls(), ["apt-get install -y -q make"])

    def test_sudo_is_used_where_needed(self):
        self.tool("id", "echo 1000")
        self.without("make")
        self.manager("apt-get", self.makes("make"))
        self.manager("sudo", 'shift; "$@"')
        code, said = self.run_needs()
        self.assertEqual(code, 0)
        self.assertIn("running sudo -n apt-get install -y -q make", said)
        self.assertTrue(self.calls()[0].startswith("sudo -n env "))

    def test_without_sudo_a_sentence_says_what_to_run(self):
        self.tool("id", "echo 1000")
        self.without("make")
        self.manager("apt-get", "exit 1")
        self.assertEqual(self.run_needs(), (
            1, "Conclave needs make: as root, run: apt-get install -y -q "
               "make\nTo install without root, see docs/install.md.\n"))
        self.assertEqual(self.calls(), [])

    def test_without_a_manager_a_sentence_says_what_is_needed(self):
        self.without("make")
        code, said = self.run_needs()
        self.assertEqual(code, 1)
        self.assertIn("Conclave needs make", said)
        self.assertIn("no supported package manager", said)

    def test_a_failed_install_is_shown(self):
        self.without("make")
        self.manager("apt-get", "echo no network; exit 100")
        code, said = self.run_needs()
        self.assertEqual(code, 1)
        self.assertIn("no network", said)
        self.assertIn("could not install make", said)

    def test_a_version_too_old_is_said(self):
        self.tool("python3", "exit 1")
        self.manager("apt-get", "exit 0")
        code, said = self.run_needs()
        self.assertEqual(code, 1)
        self.assertIn("still cannot find python", said)

    def test_a_compiler_may_be_several_words(self):
        self.tool("ccache", 'case $1 in gcc) shift; exec cc "$@";; esac; exit 1')
        self.without("make")
        self.assertEqual(self.run_needs("--check", CC="ccache gcc"),
                         (1, "missing: make\n"))

    def test_a_compiler_that_compiles_nothing_is_quoted(self):
        self.tool("cc", "cat >/dev/null; echo cc: no such flag >&2; exit 1")
        self.manager("apt-get", "exit 0")
        code, said = self.run_needs(CFLAGS="-marsh")
        self.assertEqual(code, 1)
        self.assertIn("'cc -marsh' does not compile an empty program: cc: no "
                      "such flag", said)

    def test_settings_that_break_the_compiler_are_named(self):
        """Nothing is installed: nothing is missing."""
        self.tool("cc", 'cat >/dev/null; case "$*" in *-marsh*) '
                        "echo cc: no such flag >&2; exit 1;; esac")
        self.manager("apt-get", "exit 0")
        for name, value in (("CFLAGS", "-marsh"), ("LDFLAGS", "-marsh"),
                            ("CC", "cc -marsh"), ("CC", "klang")):
            with self.subTest(name, value=value):
                code, said = self.run_needs(**{name: value})
                self.assertEqual(code, 1)
                self.assertIn(f"does not work with {name}='{value}' from your "
                              "environment. Unset it and try again. The "
                              "compiler reports: ", said)
                self.assertEqual(self.calls(), [])

    def test_musl_is_told_what_to_do(self):
        self.tool("cc", "echo x86_64-alpine-linux-musl")
        code, said = self.run_needs()
        self.assertEqual(code, 1)
        self.assertIn("needs glibc", said)
        self.assertIn("grader/container", said)

    def test_nothing_is_installed_on_another_system(self):
        self.without("make")
        self.manager("brew", "exit 0")
        for system in ("Darwin", "MINGW64_NT-10.0"):
            self.tool("uname", f"echo {system}")
            code, said = self.run_needs()
            self.assertEqual(code, 1)
            self.assertRegex(said, "^Conclave needs Linux.*grader/container")
        self.assertEqual(self.calls(), [])

    def test_libuv_is_found_by_pkg_config(self):
        self.tool("cc", 'cat >/dev/null; case "$*" in *-L/prefix/lib*) ;; '
                        "*-luv*) exit 1;; esac")
        self.tool("pkg-config", "echo -L/prefix/lib -luv")
        self.assertEqual(self.run_needs("--check"), (0, ""))

    def test_no_place_to_write_is_passed_over(self):
        self.assertEqual(self.run_needs(TMPDIR="/nonexistent"), (0, ""))

    def test_check_installs_nothing(self):
        self.without("make")
        self.manager("apt-get", "exit 0")
        self.assertEqual(self.run_needs("--check"), (1, "missing: make\n"))
        self.assertEqual(self.calls(), [])

    def test_sudo_is_asked_once_in_any_language(self):
        self.tool("id", "echo 1000")
        self.without("make")
        self.manager("apt-get", "exit 0")
        self.manager("sudo", "echo Zugriff verweigert >&2; exit 1")
        status, output = self.run_needs()
        self.assertEqual((status, len(self.calls())), (1, 1))
        self.assertIn("without root, see docs/install.md", output)

    def test_the_simulator_needs_a_compiler_but_no_libuv(self):
        self.tool("cc", self.without_libuv_until(self.bin / "never"))
        self.assertEqual(self.run_needs("--simulator"), (0, ""))
        self.tool("cc", "cat >/dev/null; exit 1")
        self.assertIn("needs compiler,", self.run_needs("--simulator")[1])

    def make_cc_old(self):
        self.tool("cc", 'case $1 in --version) echo gcc 12; exit;; esac\n'
                        'case $(cat) in *__GNUC__*) exit 1;; esac')

    def test_gcc_16_replaces_only_an_old_default_compiler(self):
        self.tool("gcc-16", "cat >/dev/null")
        self.assertEqual(self.run_needs("--compiler"), (0, "cc\n"))
        self.make_cc_old()
        self.assertEqual(self.run_needs("--compiler"), (0, "gcc-16\n"))
        self.assertEqual(self.run_needs(), (0, ""))
        self.assertEqual(self.run_needs("--compiler", CC="env cc"), (1, ""))
        status, output = self.run_needs(CC="env cc")
        self.assertEqual(status, 1)
        self.assertIn("but 'env cc' is gcc 12.\nUnset CC", output)

    def test_gcc_16_is_installed_where_the_system_has_it(self):
        self.make_cc_old()
        self.tool("apt-cache", "exit 0")
        self.manager("apt-get", self.makes("gcc-16"))
        self.assertEqual(self.run_needs()[0], 0)
        self.assertEqual(self.calls(), ["apt-get install -y -q gcc-16 libc6-dev"])

    def test_an_older_gcc_is_never_installed(self):
        self.tool("apt-cache", '[ "$2" = gcc ]')
        self.manager("apt-get", "exit 0")
        for change in self.make_cc_old, lambda: self.without("cc"):
            change()
            status, output = self.run_needs()
            self.assertEqual((status, self.calls()), (1, []))
            self.assertIn("apt-get offers no GCC 16", output)
            self.assertIn("    sh grader/toolchain ~/conclave-tools\n", output)

    def test_rocky_linux_9_gets_libuv_and_a_newer_python(self):
        here = self.bin / "have-libuv"
        self.tool("cc", self.without_libuv_until(here))
        self.tool("python3", "exit 1")
        self.manager("dnf", f'case "$*" in *=crb*) touch {here}; {self.makes("python3.12")};; '
                            "*) exit 1;; esac")
        self.assertEqual(self.run_needs()[0], 0)
        self.assertEqual(self.calls()[-1],
                         "dnf install -y -q --enablerepo=crb python3.12 libuv-devel")

    def test_a_newer_python_is_found_next_to_an_old_one(self):
        self.tool("python3.11", "exit 0")
        self.assertEqual(self.run_needs("--python"), (0, "python3\n"))
        self.tool("python3", "exit 1")
        self.assertEqual(self.run_needs("--python"), (0, "python3.11\n"))
        self.assertEqual(self.run_needs(), (0, ""))
