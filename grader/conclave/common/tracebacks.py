"""Locates an exception in a lab's Python files, and says whose fault it is.

A malformed reply can make a correct test raise an exception, and must cost
points. A misspelled name or a wrong argument list fails whatever a node
replies, and must not.
"""

from __future__ import annotations

import ast
import inspect
import linecache
import os
import traceback
from types import FrameType
from typing import Any, Callable, Mapping

from .resp import RespError

_LAB_PACKAGES = "conclave_"  # the prefix under which discover.py imports
_REPLY_TYPES = (bytes, str, int, float, list, tuple, dict, RespError)
_CHECKS = ("check", "until")  # methods of Cluster that fail for their caller
_EXPECTATIONS = {"expected", "wanted", "what", "why"}  # names of parameters


def place(path: object, line: int | None) -> str:
    """Returns "FILE:LINE", relative if the file is below this directory."""
    return f"{str(path).removeprefix(os.getcwd() + os.sep)}:{line}"


def _lab_frame(error: BaseException) -> tuple[FrameType, int] | None:
    """The innermost frame in a lab's or a course's file, and its line."""
    return next((one for one in reversed([
        *traceback.walk_tb(error.__traceback__)])
        if _module(one[0]).startswith(_LAB_PACKAGES)),
        None)


def location(error: BaseException) -> str:
    """Returns "FILE:LINE", or "" if no file of a lab was running."""
    if isinstance(error, SyntaxError):
        return place(error.filename, error.lineno)
    found = _lab_frame(error)
    return place(found[0].f_code.co_filename, found[1]) if found else ""


def running_check() -> str:
    """Where the check is that is failing now, such as "tests/voter.py:12". A
    function that is told what to expect checks for its caller."""
    for frame, line in traceback.walk_stack(inspect.currentframe()):
        code = frame.f_code
        count = code.co_argcount + code.co_kwonlyargcount
        is_told = _EXPECTATIONS.intersection(code.co_varnames[:count])
        if _module(frame) != __name__ and not is_told:
            return "/".join(code.co_filename.split("/")[-2:]) + f":{line}"
    return ""


def is_from_helper(error: BaseException, test: Callable[..., Any]) -> bool:
    """Whether a shared helper, and not the test, chose what to expect.

    A test's own checks are in its file, or in a lab's function that checks for
    its caller, such as says(c, 1, b"OK", "SET", "a", 1). Such a function calls
    no other helper, or it takes the rule or the hint as a parameter.
    """
    below: list[FrameType] = []
    for frame, _ in traceback.walk_tb(error.__traceback__):
        if _module(frame) == test.__module__:
            below.clear()
        elif frame.f_code.co_name not in _CHECKS:
            below.append(frame)
    if not all(_module(frame).startswith(_LAB_PACKAGES) for frame in below):
        return True
    return len(below) > 1 and {"rule", "hint"}.isdisjoint(
        inspect.getargs(below[0].f_code).args)


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__", ""))


def is_mistake_in_test(error: BaseException) -> bool:
    """Whether the failing line is wrong for every reply of a node."""
    found = _lab_frame(error)
    if found is None:
        return False
    frame, line = found
    names = {**frame.f_globals, **frame.f_locals}
    source = "".join(linecache.getlines(frame.f_code.co_filename))
    return any(_explains(node, names, error)
               for node in ast.walk(ast.parse(source))
               if isinstance(node, ast.expr)
               and node.lineno <= line <= (node.end_lineno or 0))


def _explains(node: ast.expr, names: Mapping[str, object],
              error: BaseException) -> bool:
    if isinstance(error, AttributeError) and isinstance(node, ast.Attribute):
        owner = _value(node.value, names)
        if owner is None or hasattr(owner, node.attr):
            return False
        return not isinstance(owner, _REPLY_TYPES) or not any(
            hasattr(kind, node.attr) for kind in _REPLY_TYPES)
    if not isinstance(error, TypeError):
        return False
    if isinstance(node, ast.Call):
        return _has_wrong_arguments(node, _value(node.func, names))
    if isinstance(node, ast.Await) and isinstance(node.value, ast.Call):
        called = _value(node.value.func, names)
        return not inspect.iscoroutinefunction(called) and getattr(
            called, "__annotations__", {}).get("return") in ("None", "bool")
    value = _value(node, names)  # A coroutine here means a missing `await`.
    return inspect.iscoroutine(value) and \
        inspect.getcoroutinestate(value) == inspect.CORO_CREATED


def _value(node: ast.expr, names: Mapping[str, object]) -> object:
    """The value of a name such as `c.log.commit`; None if it is unknown."""
    if isinstance(node, ast.Name):
        return names.get(node.id)
    if isinstance(node, ast.Attribute):
        owner = _value(node.value, names)
        if not isinstance(getattr(type(owner), node.attr, None), property):
            return getattr(owner, node.attr, None)
    return None


def _has_wrong_arguments(call: ast.Call, function: object) -> bool:
    keywords = {one.arg: None for one in call.keywords if one.arg}
    is_unpacked = len(keywords) < len(call.keywords) or any(
        isinstance(one, ast.Starred) for one in call.args)
    if is_unpacked or not (inspect.isfunction(function)
                           or inspect.ismethod(function)):
        return False
    try:
        inspect.signature(function).bind(*call.args, **keywords)
    except TypeError:
        return True
    return False
