"""Searches and sorts the class page in a browser."""

from browser import Browser
from class_results import Results, one_lab, one_test

SLOW = "grader/classroom/reports/page",
NAMES = """[...document.querySelectorAll("#students tbody tr")]
    .filter(row => row.offsetParent).map(row => row.cells[0].textContent)"""
SEARCH = """{{ const input = document.querySelector("#students input");
    input.value = "{}"; input.dispatchEvent(new Event("input")); }}"""


class Page(Results):
    def test_search_and_sorting(self):
        for login, score in ("jm", 9), ("aa", 10), ("zz", 2):
            self.put(login, [one_lab("rpc", [one_test("rpc/a", score, 10)])])
        self.put("pp", [], trouble="it was stopped")
        self.report("--roster", self.write(
            "r.csv", "name,email\nJörg Müller,jm@x.edu\nBo Alder,aa@x.edu\n"
            "Zoe Yew,zz@x.edu\nAda Pine,pp@x.edu\n"))
        with Browser() as browser:
            browser.open((self.folder / "index.html").as_uri())
            browser.until('document.querySelector("output")?.textContent')
            for wanted in (["Bo Alder", "Jörg Müller", "Zoe Yew", "Ada Pine"],
                           ["Zoe Yew", "Jörg Müller", "Bo Alder", "Ada Pine"]):
                browser.run('document.querySelector("#students th.n").click()')
                self.assertEqual(browser.run(NAMES), wanted)
            for text, wanted in (("muller, jorg", ["Jörg Müller"]),
                                 ("ZZ@x", ["Zoe Yew"]), ("nobody", []),
                                 ("pending", ["Ada Pine"])):
                browser.run(SEARCH.format(text))
                self.assertEqual(browser.run(NAMES), wanted, text)
