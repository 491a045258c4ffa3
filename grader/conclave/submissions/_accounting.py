"""Makes the account of a build's files (course/_file_account.py).

stage_files.py decides which files the compiler gets, and salvage.py which of
those are dropped. This module finds the cause behind each decision, and whether
the node needs the file. If nothing was dropped, it reads no source.
"""

from __future__ import annotations

import contextlib
import pathlib
import re
from dataclasses import replace
from typing import Dict, Iterator, List, Mapping, Set

from basics.sources import BadFile, as_text, is_source, plain, read_regular

from ..course import kit
from ..course._file_account import Account, Entry, Use
from . import _bad_includes, _definitions
from ._collisions import Cause, Collisions, unused_work
from ._places import command, keep_one
from .calls import File
from .missing import Missing
from .salvage import Salvage
from .stage_files import Taken

_MAX_READ = 100  # unused files of one lab
_ERROR = re.compile(r"^(?P<path>[^\s:][^:\n]*):(?P<line>\d+):(?:\d+:)? "
                    r"(?:fatal )?error: (?P<text>.*)$", re.MULTILINE)
_ERROR_ALONE = re.compile(r"^[\w-]+: fatal error: (?P<text>.*)$", re.MULTILINE)
_DEFINES = re.compile(r"defines (?P<name>\w+)\(\): (?P<why>[^;]*)")
_MERGE = ("Finish the merge: keep one version of the lines between <<<<<<< and >>>>>>>, and "
          "delete the marker lines.")


def account(root: pathlib.Path, labs: Mapping[str, Taken], built: Mapping[str, pathlib.Path],
            salvage: Salvage) -> Account:
    """`built` has the directory that the tools' messages name for each lab."""
    return _Accounting(root, labs, built, salvage).account()


class _Accounting:
    def __init__(self, root: pathlib.Path, labs: Mapping[str, Taken],
                 built: Mapping[str, pathlib.Path], salvage: Salvage):
        self._root, self._labs, self._built, self._salvage = root, labs, built, salvage
        self._collisions = Collisions(labs, salvage)
        self._left_out = sorted(file for file in salvage.left_out
                                if file[0] in labs and file[1] in labs[file[0]].files)
        # The names that nothing defined in the node, with the lab that lacks each.
        self._lacking = {name: missing.home.stage
                         for missing in salvage.lacking for name in missing.names}
        self._explained_names: Set[str] = set()     # An unused file has them.
        self._explained_includes: Set[str] = set()  # Their files exist.
        self._included: Dict[str, Entry] = {}       # by path: the files of those

    def account(self) -> Account:
        entries = [entry for file in self._left_out for entry in self._of_left_out(file)]
        entries = [replace(entry, output=self._cleaned(entry.output)) for entry in entries]
        untaken = [self._of_untaken(lab, taken, entry)
                   for lab, taken in self._labs.items() for entry in taken.entries]
        missing = [entry for group in self._salvage.lacking for entry in self._of_missing(group)]
        entries = [*(entry for entry in untaken if entry.is_needed), *self._of_calls(), *entries,
                   *missing, *(entry for entry in untaken if not entry.is_needed)]
        named = {entry.path for entry in entries}
        for lab, taken in self._labs.items():
            entries += [Entry(path, lab=lab) for path in map(taken.path, taken.files)
                        if path not in named]
        return Account(tuple(entries), self._cleaned(self._salvage.log))

    def _path(self, name: str) -> str:
        """Turns "1-rpc/rpc.c" into the path that the user can open."""
        lab, _, file = name.partition("/")
        return self._labs[lab].path(file) if lab in self._labs else name

    def _cleaned(self, output: str) -> str:
        """The tools' output with the user's paths, and without the errors
        that the account explains better."""
        if not output:
            return ""
        return _bad_includes.without(self._with_paths(output), self._explained_includes)

    def _with_paths(self, output: str) -> str:
        for lab, directory in self._built.items():
            for name in self._labs[lab].files:
                output = output.replace(f"{directory}/{name}:", f"{self._labs[lab].path(name)}:")
        return output

    # Files that the build dropped

    def _of_left_out(self, file: File) -> Iterator[Entry]:
        lab, name = file
        taken, output = self._labs[lab], self._salvage.uncompiled.get(file, "")
        has_starter = self._salvage.skeleton(*file) is not None
        is_used = self._provides([taken.files[part]
                                  for part in _definitions.included_by(taken.files, name)])
        entry = Entry(taken.path(name), Use.REPLACED_BY_STARTER if has_starter else Use.LEFT_OUT,
                      lab=lab, is_needed=has_starter or is_used or bool(output))
        causes = self._of_includes(file) or self._of_definitions(file)
        for cause in causes:
            yield replace(entry, reason=cause.reason, remedy=cause.remedy,
                          is_needed=entry.is_needed or cause.is_needed)
        if not causes:
            yield self._of_uncompiled(file, entry, self._with_paths(output), is_used)

    def _provides(self, contents: List[bytes]) -> bool:
        """Whether unused sources define a name that the node lacks."""
        names = {name for content in contents for name, definition
                 in _definitions.in_source(content).items()
                 if name in self._lacking and not definition.is_static}
        self._explained_names |= names
        return bool(names)

    def _of_includes(self, file: File) -> List[Cause]:
        lab, name = file
        taken = self._labs[lab]
        double = self._salvage.doubled.get(file)
        shared = double and _definitions.find(taken.files, name, double.name)
        included = {part for other in taken.files if other.endswith(".c")
                    for part in _definitions.included_by(taken.files, other)[1:]}
        causes = []
        for part in _definitions.included_by(taken.files, name):
            if part.endswith(".c") and part in included and (
                    (lab, part) in self._left_out or shared and shared.file == part):
                cause = _bad_includes.of_c_file(self._root, lab, taken, part)
                self._explained_includes.update((part, f"./{part}"))
                # The files that include it fail without it.
                causes.append(cause._replace(is_needed=part == name))
        if causes:
            return causes
        output = self._salvage.uncompiled.get(file, "")
        for operand, (path, cause) in _bad_includes.of_unreachable(
                self._root, taken, name, output).items():
            self._explained_includes.add(operand)
            self._included[path] = Entry(path, Use.LEFT_OUT, cause.reason, cause.remedy, lab, True)
            causes.append(cause)
        return causes

    def _of_definitions(self, file: File) -> List[Cause]:
        if file in self._salvage.doubled:
            return list(self._collisions.of_double(file, self._salvage.doubled[file]))
        causes = []
        for complaint in self._salvage.refused.get(file, ()):
            defines = _DEFINES.match(complaint)
            causes.append(
                self._collisions.of_reserved(file, defines["name"], defines["why"]) if defines
                else Cause(f"it {complaint}", "Fix this so that the file can be graded."))
        return causes

    def _of_uncompiled(self, file: File, entry: Entry, output: str, is_used: bool) -> Entry:
        taken = self._labs[file[0]]
        copy = self._collisions.of_copy(file)
        if copy:
            return replace(entry, reason=f"{copy.reason}, and does not compile", remedy=copy.remedy)
        paths = [taken.path(part) for part in _definitions.included_by(taken.files, file[1])]
        reason = f"it does not compile{_first_error(output, paths)}"
        remedy = ""
        if "conflict marker" in reason:
            remedy = _MERGE
        elif entry.use is Use.LEFT_OUT and not is_used:
            remedy = "Fix the error, or delete the file if you do not need it."
        return replace(entry, reason=reason, remedy=remedy, output=output)

    # Files that the compiler never got

    def _of_untaken(self, lab: str, taken: Taken, entry: Entry) -> Entry:
        entry = replace(entry, lab=lab)
        if entry.use is Use.REPLACED_BY_ORIGINAL:
            return self._of_header(taken, entry)
        if entry.use is not Use.LEFT_OUT:
            return entry
        if entry.path in self._included:
            return self._included[entry.path]
        file = taken.unused[entry.path]
        name = plain(file.name) if is_source(file.name) else f"{file.stem}.c"
        content = b""
        if name.endswith(".c") and len(taken.unused) <= _MAX_READ:
            with contextlib.suppress(BadFile):
                content = as_text(read_regular(file) or b"")[0]
        if name in taken.files:
            work = unused_work(content, taken.files[name], self._salvage.skeleton(lab, name))
            if not (work or self._provides([content])):
                return entry if file.parent == taken.directory else replace(entry, remedy=(
                    "Delete such a file, unless it is the version that you want: moving it to "
                    f"{taken.shown}/ replaces the file of that name."))
            lacks = f"code for {work[0]}()" if work else "other functions"
            return replace(entry, is_needed=True, remedy=keep_one(entry.path, taken.path(name)),
                           reason=f"{entry.reason}; {taken.path(name)} lacks its {lacks}")
        for missing in self._salvage.lacking:
            is_home = (missing.home.stage, missing.home.file) == (lab, name)
            if is_home:
                self._explained_names.update(missing.names)
            defined = _definitions.in_source(content).keys()
            if is_home or not defined.isdisjoint(missing.names) and self._provides([content]):
                target = self._labs[missing.home.stage].path(name)
                remedy = entry.remedy if file.is_symlink() else \
                    f"Run {command('mv', entry.path, target)}."
                return replace(entry, is_needed=True, lab=missing.home.stage, remedy=remedy)
        return entry

    def _of_header(self, taken: Taken, entry: Entry) -> Entry:
        """The code needs an edit if the tools complain about one of its names."""
        edit = taken.edits[entry.path]
        errors = [error["text"] for output in set(self._salvage.uncompiled.values())
                  for error in _ERROR.finditer(output)]
        names = {name for text in errors for name in re.findall(r"'(\w+)'", text)}
        names.update(self._lacking, (name for _, name in self._salvage.calls.undeclared_names))
        self._explained_names |= names & edit.names
        name = plain(entry.path.rpartition("/")[2])
        restore = "Then undo your edits."
        if (self._root / kit.ORIGINALS).is_file() and taken.path(name) == entry.path and \
                taken.directory.absolute().parent == self._root / "labs":
            restore = "Then restore the header: " + command(
                "tar", "xf", kit.ORIGINALS, "-C", "labs", f"{entry.lab}/{name}")
        return replace(entry, remedy=f"{entry.remedy} {restore}",
                       is_needed=bool(names & edit.names or errors and edit.adds_include))

    # Files that were compiled, and lack something

    def _of_calls(self) -> Iterator[Entry]:
        for (lab, function), (name, text) in self._salvage.calls.remarks.items():
            if function not in self._explained_names:
                path = self._path(f"{lab}/{name}")
                yield Entry(path, reason=f"{path}{text}", lab=lab)

    def _of_missing(self, missing: Missing) -> Iterator[Entry]:
        home, taken = missing.home, self._labs[missing.home.stage]
        names = []
        for name in missing.names:
            if name not in self._explained_names:
                found = list(self._of_private(home.stage, name))
                yield from found
                names += [] if found else [name]
        # A file that does not compile may hide its definitions from us, too.
        if not names or not home.file and self._salvage.uncompiled:
            return
        is_there = not home.file or home.file in taken.files
        reason = Missing(replace(home, is_there=is_there), names).described(self._path)
        outcome = "The node stops if it reaches such a call"
        if home.file:
            used = "empty functions" if home.is_own else "the kit's skeleton"
            outcome = f"The grader used {used} instead"
        yield Entry(self._path(home.caller or home.path), Use.USED if is_there else Use.ABSENT,
                    f"{reason}. {outcome}", lab=home.stage)

    def _of_private(self, lab: str, symbol: str) -> Iterator[Entry]:
        """For a missing name whose definition is static, or that is only declared extern."""
        taken = self._labs[lab]
        for name, content in sorted(taken.files.items()):
            definition = _definitions.in_source(content).get(symbol)
            if definition and definition.is_static and name.endswith(".c"):
                place = f"{taken.path(name)}:{definition.line}"
                yield Entry(taken.path(name), Use.USED, f"Another file uses {symbol}, but {place} "
                            "defines it for one file only", f"Delete `static` at {place}.", lab,
                            True)
                return
        for name, content in sorted(taken.files.items()):
            text = content.decode(errors="replace")
            declared = re.search(rf"(?m)^extern\s+([^;(\n]*\b{symbol}\b[^;(\n]*;)", text)
            if declared:
                line = 1 + text.count("\n", 0, declared.start())
                yield Entry(taken.path(name), Use.USED, f"{taken.path(name)}:{line} declares the "
                            f"variable {symbol}, but no file that was compiled defines it",
                            f"Add `{declared[1]}` to one .c file, outside of any function.", lab,
                            True)
                return


def _first_error(output: str, paths: List[str]) -> str:
    """Such as ": line 7: expected ';'". `paths` are a C file and the headers that it includes."""
    errors = list(_ERROR.finditer(output))
    for path in paths:
        for error in errors:
            if error["path"] == path:
                header = "" if path == paths[0] else f"{path}, "
                return f": {header}line {error['line']}: {error['text']}"
    without_place = _ERROR_ALONE.search(output)
    if errors or without_place:
        return f": {without_place['text']}" if without_place else ""
    return ": the compiler exceeded its time, memory or disk limit"
