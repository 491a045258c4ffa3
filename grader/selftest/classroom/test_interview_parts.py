"""Checks the changes that interviews try, and the pages that show them."""

import html
import random
import re
import unittest

from class_results import Results, one_lab, one_test
from classroom.interviews import questions, search, sheets
from classroom.reports import standing
from conclave.course import discover
from conclave.puzzles import mutants
from made_results import made_result
from paths import ROOT

CODE = """#define A(x) if (x) { \\
    f(); }
static int f(int a, int b)
{
    /* if (a) return; */ const char *s = "a && b /* no comment */";
    if (a > term && b)  // a secret
        return 0;
    commit = MIN(a, b);
    int c = a < b ? a : b;
    if (a)
        store_cut(a);
    outcome = await_disk_sync(file);
    raft.vote = 1;
    LOG("x", a && b);
    given_call(a);
    return await_store_sync() == OK;
}
"""


def changes(text, given="", seed=1):
    return questions.candidates({"a.c": mutants.without_comments(text)}, given,
                                random.Random(seed))


class Changes(unittest.TestCase):
    def test_each_operator_changes_one_line_of_the_students_code(self):
        self.assertEqual(
            sorted((one.line, one.new.strip())
                   for one in changes(CODE, "given_call(a);")),
            [(6, "if (a > term)"), (6, "if (b)"), (6, "if (false)"),
             (8, "commit = a;"), (8, "commit = b;"), (9, "int c = a;"),
             (9, "int c = b;"), (10, "if (true)"), (11, ";"),
             (12, "outcome = OK;"), (13, ""), (16, "return true;")])

    def test_only_calls_are_noise(self):
        for line, count in (("x = a.last_log_term && b;", 2),
                            ("x = is_free && prev_log_term;", 2),
                            ("x = is_free(a) && MAX_LOG;", 2),
                            ("log_term(a && b);", 0), ("buf_free(&a);", 0)):
            self.assertEqual(len(changes(f"void f()\n{{\n{line}\n}}")), count)

    def test_an_expression_on_several_lines_is_changed_as_a_whole(self):
        text = "void f()\n{\n  x = g(a < b\n    ? a\n    : b);\n}"
        self.assertEqual(
            sorted(one.apply(text) for one in changes(text)),
            [f"void f()\n{{\n  x = g({arm});\n\n\n}}" for arm in "ab"])

    def test_comments_go_and_strings_stay(self):
        text = mutants.without_comments(CODE)
        self.assertEqual(text.count("\n"), CODE.count("\n"))
        self.assertNotIn("secret", text)
        self.assertIn("/* no comment */", text)

    def test_the_seed_decides_the_order(self):
        self.assertEqual(changes(CODE), changes(CODE))
        self.assertNotEqual(changes(CODE), changes(CODE, seed=2))

    def test_starter_code_gives_no_question(self):
        path = ROOT / "labs/2-election/election.c"
        self.assertTrue(changes(path.read_text()))
        self.assertEqual(
            changes(path.read_text(), search.starter_code("2-election")), [])

    def test_damaged_code_is_no_error(self):
        rng = random.Random(1)
        for _ in range(300):
            words = CODE.split(" ")
            for _ in range(3):
                words[rng.randrange(len(words))] = rng.choice('(){}?:"&,')
            text = mutants.without_comments(" ".join(words))
            for one in changes(text):
                self.assertEqual(one.apply(text).count("\n"), text.count("\n"))


class Keys(unittest.TestCase):
    def test_each_key_names_existing_tests(self):
        tests = {f"{course.lab.name}/{test.name}"
                 for course in discover.load_all(ROOT / "labs")
                 for test in course.tests}
        self.assertLessEqual(set(search.BASIC_TESTS), tests)
        for key in questions.read_keys():
            self.assertLessEqual(set(key.tests), tests)

    def test_a_key_says_what_the_run_showed_whichever_pattern_chose_it(self):
        sync, = (one for one in changes(CODE) if one.line == 12)
        author = questions.Author({"a.c": CODE})
        failure = made_result(
            "a/b", "Votes once", "", "", "own", 1, 1, "", expected="a vote",
            observed="no vote", story=["1. Node 2 asks."], rule="Figure 2")
        for key in questions.read_keys():
            self.assertEqual(author.question(sync, key, failure).answer, {
                "purpose (1 point)": ["Votes once"], "rule": ["Figure 2"],
                "expected": ["a vote"], "answer": ["With the change: no vote"],
                "test": ["a/b, which the unchanged code passes"]})

    def test_a_question_states_the_configuration_that_its_key_needs(self):
        premises = {"append_max_bytes 1": "carries at most one entry"}
        for witness in questions.witnesses():
            for setting in re.findall("(?m)^config (.*)", witness.story):
                self.assertIn(premises[setting], witness.opening)

    def test_comments_do_not_decide_which_questions_are_alike(self):
        def alike(text):
            author = questions.Author({"a.c": text})
            return [author.repeats(first, [second])
                    for first in changes(text) for second in changes(text)]

        plain = CODE.replace("given_call(a)", "raft.vote = 1")
        commented = plain.replace("1;", "1; // mine", 1).replace(
            ";\n", ";\n    // why\n")
        self.assertEqual(alike(commented), alike(plain))


class Sheets(Results):
    def setUp(self):
        super().setUp()
        evil = "<script>x</script>"
        self.put("ann", [one_lab("rpc", [one_test("rpc/a", 2, 2)])], name=evil)
        question = search.Question(
            evil, evil, 7, evil, [[7, evil, f"{evil} // why"]], "a/b",
            {"actual": [f"the\nanswer {evil}"]})
        self.pages = self.folder / "interviews"
        self.pages.mkdir()
        sheets.write(self.pages, standing.read(self.folder), {
            "ann": search.Saved({"kv": search.Found([], [question])})}, [evil])

    def test_code_stays_text_and_only_the_key_has_answers(self):
        pages = {path.relative_to(self.pages).as_posix(): path.read_text()
                 for path in self.pages.rglob("*.html")}
        self.assertEqual(len(pages), 7)
        for name, text in pages.items():
            self.assertNotIn("<script", text)
            self.assertIn("&lt;script", text)
            self.assertEqual("the answer" in text, "keys" in name)
            self.assertNotIn("// why", text)

    def test_the_quiz_has_the_original_line_of_none_of_its_questions(self):
        author, rng = questions.Author({"a.c": CODE}), random.Random(1)
        told = standing.read(self.folder)
        for _ in range(20):
            chosen = {one.line: one for one in rng.sample(changes(CODE), 3)}
            asked = [author.witnessed(one, questions.witnesses()[0], [])
                     for one in chosen.values()]
            sheets.write(self.pages, told, {
                "ann": search.Saved({"kv": search.Found([], asked)})}, [])
            quiz, key = (html.unescape((self.pages / name).read_text())
                         for name in ("quiz.html", "quiz-keys.html"))
            for one in chosen.values():
                self.assertNotIn(one.old, quiz)
                self.assertIn(one.old, key)
                self.assertIn(f"{one.line} ! {one.new.rstrip(' ;')}", quiz)

    def test_each_place_where_a_printed_page_can_start_has_the_name(self):
        for name in "quiz", "quiz-keys", "questions", "keys":
            _, section = (self.pages / f"{name}.html").read_text().split(
                "<section>")
            self.assertIn('"name">&lt;script', section)

    def test_a_sheet_of_an_earlier_submission_is_named(self):
        self.report(status=0)
        path = self.folder / "students/ann/meta.json"
        path.write_text(path.read_text().replace("annann", "newnew"))
        self.assertIn("show an earlier submission", self.report(status=1))

    def test_other_labs_are_refused(self):
        self.assertIn("labs 2 to 5",
                      self.command("--interviews", self.folder, status=2))
