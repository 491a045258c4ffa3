"""`make site`: its links, its secrets, and its pages in a browser."""

import functools
import html
import http.server
import os
import pathlib
import random
import re
import shutil
import subprocess
import tarfile
import tempfile
import threading
import unittest
import urllib.parse
from unittest import mock

import access
import browser
from conclave.course import kit, tasks
from packing import assignments, leaks, site
from packing.archive import Entry
from packing.tracked import Trouble
from paths import ROOT

SLOW = 30
DIRECTIVE = "{{#include hints.md}} {{#title Other}}"
MARKUP = ("<Fall>", "*a*", "_b_", "[c](d)", "`e`", "f|g", "&amp;", "~~h~~",
          "\\(", "{#i}", "#", '"j"', "é", "{{#include README.md}}", "--")
COURSE = """\
[course]
name = Systèmes "répartis" & more
zone = Europe/Paris
roster = roster.csv
hints = {hints}
[lab rpc]
due = 2031-01-24
extensions = zyxwv@example.edu: 2031-01-29
[lab election]
due = 2031-02-07
points = A: 77
[lab register]
due = {register}
[lab replication]
due = 2031-03-21
"""


def broken_links(top):
    pages = {path: path.read_text() for path in top.rglob("*.html")}
    broken = []
    for path, text in pages.items():
        text = re.sub(r"(?s)(<script[^>]*>).*?</script>", r"\1", text)
        for tag, link in re.findall(r'<(\w+)[^<>]* (?:href|src)="(.*?)"',
                                    text):
            url = urllib.parse.urlsplit(html.unescape(link))
            if url.scheme == "data" or url.scheme and tag == "a":
                continue
            target = (path.parent / urllib.parse.unquote(
                url.path or path.name)).resolve()
            anchor = f'id="{urllib.parse.unquote(url.fragment)}"'
            if url.netloc or top not in target.parents or \
                    not target.is_file() or \
                    url.fragment and anchor not in pages[target]:
                broken.append(f"{path.relative_to(top)}: {link}")
    return broken


def texts_of(top):
    """The files without markup. The search index has no line breaks, so each
    secret that it contains is appended as a line, unless a page shows it."""
    files = {str(path.relative_to(top)): html.unescape(
        re.sub(r"</?\w[^<>]*>", "", path.read_text()))
        for path in top.rglob("*.html")}
    index, = top.glob("searchindex*.js")
    text = leaks.squeeze(html.unescape(index.read_text().replace("\\", "")))
    words, shown = set(text.split()), leaks.squeeze(" ".join(files.values()))
    files["index"] = "\n".join([text, *(
        one for one in leaks.secrets(ROOT / "solution")
        if words.issuperset(one.split()[1:-1]) and one in text
        and one not in shown)])
    return {name: Entry(text.encode()) for name, text in files.items()}


class WithoutMdbook(unittest.TestCase):
    def test_the_missing_tool_is_named(self):
        with mock.patch.dict(os.environ, PATH="/nowhere"), \
                self.assertRaisesRegex(Trouble, "mdbook is not installed"):
            site.build({}, "conclave")


@unittest.skipUnless(shutil.which("mdbook"), "needs mdbook")
@unittest.skipUnless((ROOT / ".git").exists(), "needs the git history")
class Site(unittest.TestCase):
    @classmethod
    def build(cls, course, *args):
        out = pathlib.Path(tempfile.mkdtemp()).resolve()
        cls.addClassCleanup(shutil.rmtree, out)
        (out / "course.ini").write_text(course)
        (out / "roster.csv").write_text(
            "name,email\nZyxwv Utsrq,zyxwv@example.edu\n")
        subprocess.run(
            ["make", "-s", "site", *args, f"ARGS=--out {out}"], cwd=ROOT,
            env={**os.environ, "MAKEFLAGS": "",
                 "CONCLAVE_COURSE": course and str(out / "course.ini")},
            check=True, stdout=subprocess.DEVNULL)
        return out / "site"

    @classmethod
    def setUpClass(cls):
        cls.top = cls.build(COURSE.format(hints="on", register="2031-03-01"),
                            "LAB=2")

    def labs_in(self, top):
        return re.findall(r'href="labs/([^/]+)/index.html"',
                          (top / "toc.html").read_text())

    def test_every_link_works(self):
        self.assertEqual(broken_links(self.top), [])
        whole = self.build("")
        self.assertEqual(broken_links(whole), [])
        for lab in self.labs_in(whole):
            directory = ROOT / "labs" / lab
            page = (whole / "labs" / lab / "index.html").read_text()
            self.assertEqual(page.count("<details>"), sum(
                len(tasks.hints(directory, one))
                + bool(tasks.recipe(directory, one))
                for one in tasks.of_lab(directory)), lab)
            self.assertNotIn("images/tour-", page)
        self.assertRegex((whole / "labs/14-kvclient/hints.html").read_text(),
                         "<h2.*kvclient/find-leader")
        (whole / "docs/runtime.html").unlink()
        self.assertTrue(broken_links(whole))

    def test_a_course_on_raft_has_the_animation_on_its_first_page(self):
        self.assertIn('src="docs/images/film.svg"',
                      (self.top / "index.html").read_text())
        self.assertNotIn("film.svg",
                         self.small_site("A", "goals")["index.html"])

    def test_the_sidebar_follows_the_map_of_the_manual(self):
        sidebar = (self.top / "toc.html").read_text()
        on_map = re.findall(r"\]\(([\w-]+)\.md\)",
                            (ROOT / "docs/README.md").read_text())
        shown = re.findall(r'href="docs/([\w-]+)\.html"', sidebar)
        self.assertGreater(len(shown), 10)
        self.assertEqual(shown, ["index", *filter(shown.count, on_map)])
        self.assertEqual(re.findall(r'part-title">(\w+)', sidebar),
                         ["Labs", "Manual", "Students", "Operators",
                          "Reference"])

    def test_it_has_only_released_labs_and_no_secret(self):
        self.assertEqual(self.labs_in(self.top), ["1-rpc", "2-election"])
        texts = texts_of(self.top)
        with tarfile.open(next(self.top.glob("*.tar.gz"))) as tar:
            texts.update((one.name, Entry(tar.extractfile(one).read()))
                         for one in tar)
        self.assertEqual(leaks.search(texts, ROOT / "solution"), [])
        later = (ROOT / "labs/3-replication/README.md").read_text()
        for secret in "zyxwv", "2031-01-29", later.split("\n")[2].lower():
            self.assertEqual([name for name, one in texts.items()
                              if secret.encode() in one.content.lower()], [])

    def test_the_leak_check_reads_pages_and_the_search_index(self):
        secret = min(one for one in leaks.secrets(ROOT / "solution").keys()
                     - leaks.shared(ROOT / "solution")
                     if re.fullmatch(r"if \(\w+->[^|'\"]+&&[^|'\"]+", one))
        pages, _ = site.build({
            "README.md": Entry(f"# A\n\nB\n\nC\n```c\n{secret}\n```".encode()),
            **{f"docs/{one.name}": Entry(b"# D")
               for one in ROOT.glob("docs/*.md")}}, "leaky")
        top = self.top.parent / "leaky"
        site.write_folder(pages, top)
        for name in "index.html", "index":
            found = leaks.search(texts_of(top), ROOT / "solution")
            self.assertEqual(found[0].partition(":")[0], name)
            (top / "index.html").write_text("")

    def small_site(self, name, level):
        """The pages of a package with one lab, whose title is `name`."""
        title = assignments.literal(name)
        return {path: one.content.decode() for path, one in site.build({
            path: Entry(text.encode()) for path, text in {
                **{f"docs/{one}.md": "# D" for one in kit.PAGES},
                "course.ini": f"[course]\nguidance = {level}\n",
                "README.md": f"# {title}\n\nB\n\nC\n\n| Lab |\n|---|\n"
                             f"| [{title}](labs/1-a/README.md) |\n",
                "labs/1-a/README.md":
                    f"# {title}\n\n### Step 1 of 1: A (a/1)\n\n{DIRECTIVE}"
                    "\n\nCheck: `grader/grade a/1`\n",
                "labs/1-a/hints.md": "# H\n\n## Task 1\n\n1. Think.\n\n"
                                     "### Recipe\n\nType.\n"}.items()},
            "small")[0].items() if path.endswith(".html")}

    def test_text_is_shown_as_typed(self):
        rng = random.Random(1)
        for _ in range(3):
            name = " ".join(rng.sample(MARKUP, len(MARKUP)))
            pages = self.small_site(name, "goals")
            for page, pattern in (
                    ("index.html", "<title>Start - (.*?)</title>"),
                    ("index.html", "<main>.*?<h1.*?>(.*?)</h1>"),
                    ("index.html", "<td>(.*?)</td>"),
                    ("toc.html", 'href="labs/1-a/index.html".*?>(.*?)</a>'),
                    ("labs/1-a/index.html", "<main>.*?<h1.*?>(.*?)</h1>")):
                shown = re.search(pattern, pages[page], re.DOTALL)[1]
                self.assertEqual(
                    html.unescape(re.sub("<.*?>", "", shown)), name, pattern)
            self.assertIn(DIRECTIVE, pages["labs/1-a/index.html"])

    def test_a_recipe_is_folded_unless_the_lab_is_guided(self):
        for level, tag in ("goals", "<details>"), ("guided", "<details open"):
            self.assertRegex(
                self.small_site("A", level)["labs/1-a/index.html"],
                r"(?s)<details>\s*<summary>Hint 1.*Think.*"
                rf"{tag}[^<]*<summary>Recipe.*Type")

    @unittest.skipUnless(browser.find(), "needs Chromium")
    def test_a_phone_shows_the_skip_link_and_a_whole_tour(self):
        with browser.Browser(375, 553) as page:
            page.open(f"{self.top.as_uri()}/index.html")
            access.press(page, "Tab")
            self.assertEqual(page.run("document.activeElement.textContent"),
                             "Skip to the content")
            page.click(".skip")
            page.until("document.activeElement.closest('main') !== null")
            self.assertLessEqual(page.run(
                "document.querySelector('.tour iframe').offsetHeight"), 500)
            phone = page.run("[innerWidth, innerHeight]")
            page.size(1093, 520)
            self.assertLessEqual(page.run(
                "document.querySelector('.tour iframe').offsetHeight"), 450)
            page.size(*phone)
            self.check_access(page)

    def check_access(self, page):
        access.tab_to(page, "[name=shortcuts]")
        access.press(page, " ")
        page.open(f"{self.top.as_uri()}/labs/2-election/index.html")
        is_searching = "document.all['mdbook-searchbar'].checkVisibility()"
        access.press(page, "s")
        self.assertFalse(page.run(is_searching))
        self.assertEqual(access.zoom_faults(page, 1366, 768), [])
        page.run("document.querySelector('[name=shortcuts]').click()")
        access.press(page, "s")
        page.until(is_searching)
        page.size(1366, 768)
        page.open(f"{self.top.as_uri()}/files/handout/runtime/event.h.html")
        access.tab_to(page, '[aria-label="Contents of Lab 1: RPC"]')
        access.press(page, "Enter")
        self.assertTrue(access.has_focus(page, "[aria-expanded=true]"))
        self.assertEqual(page.run(
            "document.querySelectorAll('a[href][role=button]').length"), 0)
        self.assertEqual(access.axe_violations(page), [])

    def test_it_follows_the_course_file(self):
        top = self.build(COURSE.format(hints="off", register="2031-02-01"),
                         "LAB=election")
        self.assertEqual(self.labs_in(top),
                         ["1-rpc", "7-register", "2-election"])
        self.assertEqual(broken_links(top), [])
        home = html.unescape((top / "index.html").read_text())
        self.assertIn('Systèmes "répartis" & more</title>', home)
        self.assertIn("February 7, 2031, at 23:59 (Europe/Paris)", home)
        self.assertRegex(home, r"<td>181 \(10 hidden\)</td>")
        self.assertNotIn("Answers for", (top / "toc.html").read_text())
        self.assertNotIn("<summary>Hint",
                         (top / "labs/1-rpc/index.html").read_text())

    @unittest.skipUnless(browser.find(), "needs Chromium")
    def test_search_and_an_embedded_tour(self):
        server = http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), functools.partial(
                http.server.SimpleHTTPRequestHandler,
                directory=str(self.top.parent)))
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        threading.Thread(target=server.serve_forever).start()
        served = f"http://127.0.0.1:{server.server_port}/site"
        with browser.Browser(390, 800) as page:
            for top in self.top.as_uri(), served:
                page.open(f"{top}/index.html?search=RequestVote")
                result = ("document.querySelector('#mdbook-searchresults "
                          "a[href*=\"2-election/index\"]')")
                page.until(f"{result} !== null")
                page.run(f"{result}.click()")
                page.until("location.pathname.includes('2-election') && "
                           "document.readyState === 'complete'")
                self.assertLessEqual(
                    page.run("document.documentElement.scrollWidth"), 390)
            tour = "document.querySelector('.tour iframe').contentDocument"
            caption = f"{tour}.querySelector('#caption').textContent"
            for _ in range(3):
                shown = page.until(caption)
                page.run(f"{tour}.querySelector('#next').click()")
                page.until(f"{caption} !== {shown!r}")
