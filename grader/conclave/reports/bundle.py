"""Joins ES modules into one script, so that a page is one file and needs no
tools.

Each module keeps its own scope. The entry module's exports become the
page's only globals, for tests and the browser's console. These forms are
supported, at the start of a line:

    import { a, b as c } from "./other.js";
    import * as other from "./other.js";
    export const a = ...            (one name; also functions and classes)
    export { a, b };
    // @include script.js           (a classic script, in this module's scope)

An import copies its value, so cycles and `export let` are refused.
"""

from __future__ import annotations

import functools
import pathlib
import re
from typing import NamedTuple

_IMPORT = re.compile(
    r'^import\s+(?:\{([^}]*)\}|\*\s+as\s+(\w+))\s+from\s+"(\.[^"]+)";', re.M)
_DECLARATION = re.compile(
    r"^export\s+((?:const|class|(?:async\s+)?function\*?)\s+([\w$]+))", re.M)
_EXPORT_LIST = re.compile(r"^export\s+\{([\w$,\s]*)\};", re.M)
_INCLUDE = re.compile(r"^// @include (\S+)$", re.M)
_UNSUPPORTED = re.compile(r"^(?:import|export)\b.*|</script", re.M)


class _Module(NamedTuple):
    variable: str
    exports: list[str]
    code: str


@functools.lru_cache(maxsize=None)
def bundle(entry: pathlib.Path) -> str:
    """Returns the text of a <script>. Raises ValueError for other forms."""
    modules: dict[pathlib.Path, _Module] = {}
    main = _load(entry.resolve(), modules, ())
    return ('"use strict";\n{\n' + "".join(
        f"const {one.variable} = (() => {{\n{one.code}"
        f"\nreturn {{ {', '.join(one.exports)} }};\n}})();\n"
        for one in modules.values())
        + f"Object.assign(globalThis, {main.variable});\n}}\n")


def _names(text: str) -> list[str]:
    return [one.strip() for one in text.split(",") if one.strip()]


def _load(path: pathlib.Path, modules: dict[pathlib.Path, _Module],
          importers: tuple[pathlib.Path, ...]) -> _Module:
    """Adds a module to `modules`, after those that it imports."""
    if path in importers:
        raise ValueError("import cycle: "
                         + " -> ".join(one.name for one in (*importers, path)))
    if path in modules:
        return modules[path]

    def link(found: re.Match[str]) -> str:
        other = _load((path.parent / found[3]).resolve(), modules,
                      (*importers, path))
        pairs = [re.split(r"\s+as\s+", one) for one in _names(found[1] or "")]
        for name, *_ in pairs:
            if name not in other.exports:
                raise ValueError(
                    f"{path.name}: {found[3]} does not export {name}")
        target = found[2] or "{ " \
            + ", ".join(": ".join(one) for one in pairs) + " }"
        return f"const {target} = {other.variable};"

    code = _IMPORT.sub(link, path.read_text(encoding="utf-8"))
    exports = [name for _, name in _DECLARATION.findall(code)] \
        + _names(",".join(_EXPORT_LIST.findall(code)))
    code = _EXPORT_LIST.sub("", _DECLARATION.sub(r"\1", code))
    code = _INCLUDE.sub(
        lambda found: (path.parent / found[1]).read_text(encoding="utf-8"),
        code)
    unsupported = _UNSUPPORTED.search(code)
    if unsupported:
        raise ValueError(f"{path.name}: cannot inline `{unsupported[0]}`; "
                         "reports/bundle.py lists the supported forms")
    modules[path] = _Module(f"$module{len(modules)}", exports, code)
    return modules[path]
