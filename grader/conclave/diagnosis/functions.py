"""Finds the functions in a C file, and tells which ones the student wrote."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Dict

GIVEN = "given"      # complete in the skeleton, and unchanged
STUB = "stub"        # left for the student to write, and unchanged
WRITTEN = "written"  # new or changed

_NOT_CODE = re.compile(
    r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'"""
    r"|^[ \t]*#(?:\\\n|[^\n])*", re.DOTALL | re.MULTILINE)
_NAME = re.compile(r"\b([A-Za-z_]\w*)\s*\(")
_ATTRIBUTE = re.compile(r"__attribute__\s*\(\((?:[^()]|\([^()]*\))*\)\)")
_TO_DO = "Your code here"


@dataclass(frozen=True)
class Function:
    """One definition."""

    first: int      # the line of its name
    last: int       # the line of its closing brace
    code: str       # without comments, strings and white space
    is_to_do: bool  # a comment asks the student for code


def code_of(source: str) -> str:
    """The text with spaces in place of comments, strings and directives."""
    return _NOT_CODE.sub(lambda one: re.sub(r"[^\n]", " ", one[0]), source)


def functions_in(source: str) -> Dict[str, Function]:
    """The functions that a file defines, by name."""
    code = code_of(source)
    code = _ATTRIBUTE.sub(lambda one: re.sub(r"[^\n]", " ", one[0]), code)
    found = {}
    depth = start = body = line = counted = 0
    for mark in re.finditer(r"[{};]", code):
        if mark[0] == "{":
            body = body if depth else mark.start()
            depth += 1
        elif mark[0] == "}" and depth:
            depth -= 1
            head = code[start:body] if not depth else ""
            name = _NAME.search(head)
            if name and head.rstrip().endswith(")") and "=" not in head:
                line += code.count("\n", counted, start + name.start())
                counted = start + name.start()
                text = code[counted:mark.end()]
                found[name[1]] = Function(
                    line + 1, line + 1 + text.count("\n"),
                    "".join(text.split()), _TO_DO in source[body:mark.end()])
        if not depth:
            start = mark.end()
    return found


def origin(name: str, function: Function, skeleton: Dict[str, Function]
           ) -> str:
    """GIVEN, STUB or WRITTEN."""
    given = skeleton.get(name)
    if given is None or given.code != function.code:
        return WRITTEN
    return STUB if given.is_to_do else GIVEN
