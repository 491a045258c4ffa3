"""What the kit has under a name: files, tests, make's targets and variables,
options. Pages and comments may name nothing else.

    names = Names(root)
    names.lacks(Text(...))       sentences on what a text names in vain
    names.wrong_in("make gradd") the same of a command's words
"""

from __future__ import annotations

import fnmatch
import pathlib
import re
import shlex
from typing import Iterator

from conclave.command.names import choose
from conclave.command.options import UsageError
from conclave.course import discover
from doc_pages import Text, files
from paths import ROOT

TOPS = ("labs", "handout", "solution", "grader", "docs")
KINDS = ("c", "h", "S", "py", "md", "mk", "map", "js", "html", "css", "patch")
_PATH = re.compile(
    r"(?<![\w./<-])((?:[\w.*-]+/)*[\w*-][\w.*-]*\.(?:%s)|(?:%s)/[\w./*-]*)"
    r"(?![\w-]|\.\w|/)" % ("|".join(KINDS), "|".join(TOPS)))
_TYPED = re.compile(r"`(--[a-z][a-z-]+|[A-Z][A-Z_]+(?==))")
_VARIABLE = re.compile(r"(?<![\w$({=])([A-Z][A-Z_]+)=")
_ANY = re.compile(r"\b(?:N-name|NAME|KIT|N)\b"  # to be filled in
                  r"|(?<=released/)\d\.\d+")    # or still to come
_OUT = re.compile(r"(?:OUT|RESULTS|build|[\w-]+-results)/")  # made
# Whose options stand elsewhere than in the program that is typed: where.
PARSERS = {"grader/learn": "grader/conclave/learn/main.py",
           "grader/grade": "grader/conclave/command/options",
           "grader/hunt": "grader/conclave/hunting/cli",
           "grader/grade-class": "grader/classroom/",
           "grader/bake-off": "grader/classroom/bake_off",
           "grader/selftest/steps": "grader/selftest/support/step_commands",
           "grader/convert": "grader/adapters/"}


class Names:
    """What there is."""

    def __init__(self, root: pathlib.Path = ROOT):
        self._root = root
        names = files(root)
        self._paths: set[str] = set(names)
        for name in names:
            self._paths |= {one.as_posix()
                            for one in pathlib.PurePosixPath(name).parents}
        self._endings = {path.split("/", count)[-1] for path in self._paths
                         for count in range(path.count("/") + 1)}
        sources = {name: (root / name).read_text(errors="replace")
                   for name in names
                   if name.endswith((".py", ".c", ".h", ".mk", ".js", ".in"))
                   or "." not in name.rpartition("/")[2]}
        self._sources = sources
        self._code = "\n".join(text for name, text in sources.items()
                               if not name.endswith("test_docs.py"))
        self._variables = {"".join(found) for found in re.findall(
            r"\$[({](\w+)|\bifn?def (\w+)|[\"']([\w-]+)(?=[\"'])",
            self._code)}
        self._make = "\n".join(text for name, text in sources.items()
                               if name.endswith((".mk", "Makefile")))
        self.courses = discover.load_all(root / "labs") + \
            discover.load_hunt(root / "labs")
        self._labs = [course.lab.name for course in self.courses]
        self.targets = self._targets()

    def _targets(self) -> set[str]:
        found = set(re.findall(r"^([a-z][\w.-]*):(?!=)", self._make,
                               re.MULTILINE))
        for line in re.findall(r"^\.PHONY:((?:.*\\\n)*.*)", self._make,
                               re.MULTILINE):
            found |= set(re.findall(r"[a-z][\w.-]*", line))
        return found | {f"node-{lab}{end}" for lab in self._labs
                        for end in ("", ".so")}

    # What is there

    def has_path(self, word: str) -> bool:
        """Whether a file or folder is called so, or ends so: rules/rule.c."""
        if _OUT.match(word):  # what is made there
            word = word.rpartition("/")[2]
        word = _ANY.sub("*", word.rstrip("/."))
        while word.startswith("../"):
            word = word[3:]
        if "*" in word:
            return any(fnmatch.fnmatchcase("/" + path, "*/" + word)
                       for path in self._paths)
        return word in self._endings \
            or re.search(rf"[\"'/]{re.escape(word)}[\"']",
                         self._code) is not None  # what a program writes

    def has_test(self, name: str) -> bool:
        """A test or a part: rpc/echo, rpc/A."""
        return bool(discover.select(self.courses, [name]))

    def _has_unlisted_test(self, name: str, file: str) -> bool:
        """A step's check, or a hidden test, which only solution/ may name."""
        lab_name, _, test = name.partition("/")
        lab = self.courses[self._labs.index(lab_name)].lab
        if any(check.name == test for check in lab.checks):
            return True
        return file.startswith("solution/") and any(
            f"async def {test}(" in text
            for path, text in self._sources.items()
            if path.startswith(f"solution/hidden/{lab.folder}/"))

    def has_variable(self, name: str) -> bool:
        """Whether make or a program reads it, be it an option or a variable.
        Of the stages, those of labs."""
        if name.startswith("STAGE_"):
            return name[len("STAGE_"):] in self._labs
        return name in self._variables

    # What a text names

    def lacks(self, text: Text) -> Iterator[str]:
        """A sentence on each name in it that nothing has."""
        for found in _PATH.finditer(text.text):
            if not self.has_path(found[1]):
                yield f"{text.at(found.start())}: there is no {found[1]}"
        pattern = r"(?<![\w./-])((?:%s)/[a-z][a-z_0-9]+)(?![\w./:*-])"
        for found in re.finditer(pattern % "|".join(self._labs), text.text):
            if not (self.has_test(found[1]) or self.has_path(found[1])
                    or self._has_unlisted_test(found[1], text.file)):
                yield f"{text.at(found.start())}: there is no test {found[1]}"
        for found in _TYPED.finditer(text.text):
            if not self.has_variable(found[1]):
                yield f"{text.at(found.start())}: nothing reads {found[1]}"
        for found in re.finditer(r"`make ([a-z][\w.-]*)", text.text):
            if found[1] not in self.targets:
                yield f"{text.at(found.start())}: there is no make {found[1]}"

    # What a command names

    def wrong_in(self, command: str) -> Iterator[str]:
        """A sentence on each word of a command that its program refuses."""
        for one in re.split(r"\s*(?:&&|\||;)\s*", command):
            try:
                words = shlex.split(one)
            except ValueError:
                words = one.split()
            while words and _VARIABLE.match(words[0]):
                yield from self._variable(words.pop(0))
            if words and words[0] == "make":
                yield from self._make_words(words[1:])
            elif words and words[0].startswith("grader/"):
                yield from self._own_words(words[0], words[1:])

    def _variable(self, word: str) -> Iterator[str]:
        name = word.partition("=")[0]
        if not self.has_variable(name):
            yield f"nothing reads {name}="

    def _make_words(self, words: list[str]) -> Iterator[str]:
        target = words[0] if words else ""
        for word in words:
            name, is_set, value = word.partition("=")
            if is_set:
                yield from self._variable(word)
            elif word.startswith("-") or word.isupper():
                continue
            elif word not in self.targets:
                yield f"make knows no {word}"
            if name == "ARGS" and target == "grade":
                yield from self._own_words("grader/grade", shlex.split(value))

    def _own_words(self, program: str, words: list[str]) -> Iterator[str]:
        if not (self._root / program).is_file():
            yield f"there is no program {program}"
            return
        parser = "".join(text for name, text in self._sources.items()
                         if name.startswith(PARSERS.get(program, program)))
        for word, value in zip(words, [*words[1:], ""]):
            if word.startswith("--") and word != "--help" and \
                    f'"{word}"' not in parser:
                yield f"{program} knows no {word}"
            if word == "--only" and not (value.isupper()
                                         or self.has_test(value)):
                yield f"no test matches {value}"
        if program == "grader/grade":
            yield from self._labs_of(words)

    def _labs_of(self, words: list[str]) -> Iterator[str]:
        """Those that a grade names come first."""
        for word in words:
            if word.startswith("-"):
                return
            try:
                if not word.isupper():
                    choose(self.courses, [word])
            except UsageError:
                yield f"there is no lab {word}"
