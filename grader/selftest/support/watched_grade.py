"""Runs grader/grade, and fails if a stage changes its input or if printing
starts a process. With `--reworded` first, every sentence of the grader, the
rules and the labs has other words, which restored() translates back. Tests
keep their titles, because the suspects are weighed by a title's words."""

import ast
import codecs
import importlib.machinery
import pathlib
import re
import sys
from unittest import mock

ROOT = pathlib.Path(__file__).resolve().parents[3]
_STARTS = "subprocess.Popen", "os.fork", "os.posix_spawn", "os.system"
# Commands and keys have none of these words, and patterns have a backslash.
_SENTENCE = re.compile(r"(^| )(the|an?|is|are|was|not|of|that|its?|has) ")
_WORD = re.compile(r"(?<![^ ])[A-Za-z][a-z]+(?![^ ])")
_REWORDED = re.compile(r"([A-Za-z]+)_[g-p]+_")
_LETTERS = str.maketrans("0123456789", "ghijklmnop")


def reworded(text, number=0):
    suffix = f"_{number}_".translate(_LETTERS)
    return _WORD.sub(lambda word: codecs.encode(word[0], "rot13") + suffix,
                     text)


def restored(text):
    return _REWORDED.sub(lambda word: codecs.encode(word[1], "rot13"), text)


def _reworded_code(loader, name, original=importlib.machinery.SourceFileLoader
                   .get_code):
    """Each literal gets its own words, so no code can recognize another's."""
    if not loader.path.startswith((f"{ROOT}/grader/conclave", f"{ROOT}/labs")):
        return original(loader, name)
    tree = ast.parse(loader.get_data(loader.path))
    titles = {call.args[0] for node in ast.walk(tree)
              for call in getattr(node, "decorator_list", ())
              if isinstance(call, ast.Call) and call.args}
    for node in ast.walk(tree):
        if isinstance(node, ast.Constant) and isinstance(node.value, str) \
                and _SENTENCE.search(node.value) and "\\" not in node.value \
                and node not in titles:
            node.value = reworded(node.value, node.lineno)
    return compile(tree, loader.path, "exec", dont_inherit=True)


def _reword_fields(record, *names):
    """For the sentences that the C code hands over."""
    original = record.__init__

    def init(self, *args, **more):
        original(self, *args, **more)
        vars(self).update({name: reworded(vars(self)[name]) for name in names})

    record.__init__ = init


def _reword():
    importlib.machinery.SourceFileLoader.get_code = _reworded_code
    from conclave.course.rule import Rule
    from conclave.engine.explore import Found
    from conclave.observed.record import Violation
    _reword_fields(Rule, "says", "hint")
    _reword_fields(Found, "expected")
    _reword_fields(Violation, "expected", "observed")


def _without_changes(stage):
    def watched(grade, *args):
        before = repr(grade)
        result = stage(grade, *args)
        assert repr(grade) == before, f"{stage.__name__} changed its input"
        print(f"watched {stage.__name__}")
        return result
    return watched


def _without_processes(results):
    def watched(report, located):
        started = []
        sys.addaudithook(
            lambda event, _: event in _STARTS and started.append(event))
        _without_changes(lambda located: results(report, located))(located)
        assert not started, f"printing did {started}"
    return watched


def main(args):
    sys.path.insert(0, str(ROOT / "grader"))
    if args[0] == "--reworded":
        _reword()
        args = args[1:]
    from conclave import cli, pipeline
    for owner, name in ((pipeline.points, "score"),
                        (pipeline.examining, "examine"),
                        (pipeline.examining, "explain"), (pipeline, "locate")):
        setattr(owner, name, _without_changes(getattr(owner, name)))
    with mock.patch.object(pipeline.Report, "results",
                           _without_processes(pipeline.Report.results)):
        return cli.main(args)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
