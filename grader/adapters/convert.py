"""The command line of grader/convert."""

from __future__ import annotations

import argparse
import contextlib
import json
import pathlib
import sys
from typing import Callable, Dict, Optional, Sequence

from basics import privacy
from basics.text import decode
from conclave.course import course_staff

from . import (autolab, classroom50, github, gradescope, markdown, prairielearn,
               tap, text)
from .common import STAFF, BadResult, Result, Shown, View, look

FORMS: Dict[str, Callable[[View], str]] = {
    "autolab": autolab.render,
    "classroom50": classroom50.render,
    "github": github.render,
    "gradescope": gradescope.render,
    "markdown": markdown.render,
    "prairielearn": prairielearn.render,
    "tap": tap.render,
    "text": text.render,
}


def load(path: pathlib.Path) -> Result:
    """A result as grader/grade --json writes it. BadResult."""
    try:
        result = json.loads(decode(path.read_bytes(), "it"))
        for lab in result["labs"]:
            for test in lab["tests"]:
                for name in ("name", "title", "status", "score", "max_score"):
                    test[name]
        result["seconds"]
    except OSError as error:
        raise BadResult(f"{path} cannot be read: {error.strerror}") from error
    except (ValueError, KeyError, TypeError) as error:
        raise BadResult(f"{path} was not written by grader/grade --json: "
                        f"{error!r}") from error
    return result  # type: ignore[no-any-return]


def main(words: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(
        prog="grader/convert",
        description="Converts the output of grader/grade --json to another "
                    "format.")
    parser.add_argument("form", choices=sorted(FORMS),
                        help="the output format")
    parser.add_argument("result", type=pathlib.Path,
                        help="a file written by grader/grade --json")
    parser.add_argument("-o", "--out", type=pathlib.Path, metavar="FILE",
                        help="the output file (default: standard output)")
    parser.add_argument("--all", action="store_true",
                        help="for staff: include the details of hidden "
                             "tests and the secret seeds")
    options = parser.parse_args(words)
    try:
        made = FORMS[options.form](
            look(load(options.result), STAFF if options.all
                 else Shown(visibility="visible")))
        if options.out is None:
            sys.stdout.write(made)
        else:
            with contextlib.ExitStack() as stack:
                if options.all:
                    stack.enter_context(privacy.private(options.out, staff=course_staff.find()))
                stack.enter_context(privacy.open_file(options.out, "w")).write(made)
    except BadResult as error:
        print(f"convert: {error}", file=sys.stderr)
        return 2
    except OSError as error:
        print(f"convert: {options.out} cannot be written: {error.strerror}",
              file=sys.stderr)
        return 2
    return 0
