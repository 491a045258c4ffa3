"""Makes the account of a build's files (course/file_account.py).

stage_files.py decides which files the compiler gets, and salvage.py which of
those are dropped. This module finds the cause behind each decision, and
whether the node needs the file. If nothing was dropped, it parses no source.
"""

from __future__ import annotations

import contextlib
import pathlib
import re
from dataclasses import replace
from typing import Iterator, Mapping

from basics.sources import BadFile, as_text, is_source, plain, read_regular

from ..course import kit
from ..course.file_account import Account, Entry, Use
from . import bad_includes, c_definitions, reachable
from .collisions import Collisions, unused_work
from .c_definitions import included_by
from .places import Cause, command, keep_one
from .calls import File
from .missing import Missing
from .refusals import Kind
from .salvage import Salvage
from .stage_files import Taken

_MAX_READ = 100  # unused files of one lab
_ERROR = re.compile(r"^(?P<path>[^\s:][^:\n]*):(?P<line>\d+):(?:\d+:)? "
                    r"(?:fatal )?error: (?P<text>.*)$", re.MULTILINE)
_ERROR_ALONE = re.compile(r"^[\w-]+: fatal error: (?P<text>.*)$", re.MULTILINE)
_EXTERN = re.compile(r"^extern +([\w *\[\],]{1,100};)", re.MULTILINE)
MERGE = ("Finish the merge: keep one version of the lines between <<<<<<< "
         "and >>>>>>>, and delete the marker lines.")


def account(root: pathlib.Path, labs: Mapping[str, Taken],
            built: Mapping[str, pathlib.Path], salvage: Salvage) -> Account:
    """`built` has the directory that the tools' messages name for each lab."""
    return _Accounting(root, labs, built, salvage).account()


class _Accounting:
    def __init__(self, root: pathlib.Path, labs: Mapping[str, Taken],
                 built: Mapping[str, pathlib.Path], salvage: Salvage):
        self._root, self._labs, self._built = root, labs, built
        self._salvage = salvage
        self._collisions = Collisions(labs, salvage)
        # The linker may also name a file of a supplied solution.
        self._left_out = [(lab, name) for lab, name in sorted(salvage.left_out)
                          if lab in labs and name in labs[lab].files]
        self._files = {lab: taken.files for lab, taken in labs.items()}
        self._lacking = self._needed_names()
        self._needed = set(filter(self._is_needed, self._left_out))
        # These exist in unused files, so nothing may call them missing.
        self._explained_names: set[str] = set()
        self._explained_includes: set[str] = set()
        self._included: dict[str, Entry] = {}  # those files, by path

    def account(self) -> Account:
        """Each step leaves out what the steps before it have explained."""
        dropped: list[Entry] = []
        for file in self._left_out:
            dropped += self._of_left_out(file)
        entries = []
        for lab, taken in self._labs.items():
            entries += [self._of_untaken(taken, replace(entry, lab=lab))
                        for entry in taken.entries]
        # An untaken file that is needed is the cause of the other problems.
        entries = [
            *(entry for entry in entries if entry.is_needed),
            *self._of_calls(),
            *(replace(entry, output=self._cleaned(entry.output))
              for entry in dropped),
            *self._of_missing(),
            *(entry for entry in entries if not entry.is_needed)]
        named = {entry.path for entry in entries}
        for lab, taken in self._labs.items():
            entries += [Entry(path, lab=lab) for path
                        in map(taken.path, taken.files) if path not in named]
        # A log tells the readers of a result file that the build failed.
        is_sound = self._left_out and not (
            self._lacking or self._salvage.forbidden_calls
            or any(entry.is_needed for entry in entries))
        return Account(tuple(entries),
                       "" if is_sound else self._cleaned(self._salvage.log))

    def _needed_names(self) -> set[str]:
        """The names that the linker missed, unless only scratch files want
        them."""
        lacking = self._salvage.lacking
        names = {name for missing in lacking for name in missing.names}
        if not any(missing.home.caller for missing in lacking):
            return names
        reached = reachable.reached(self._files, kit.originals(self._root),
                                    self._salvage.left_out)
        words = reachable.mentioned(self._files, reached)
        for missing in lacking:
            lab, _, caller = missing.home.caller.partition("/")
            if caller in self._files.get(lab, ()) and \
                    (lab, caller) not in reached:
                names -= set(missing.names) - words
        return names

    def _is_needed(self, file: File) -> bool:
        """Whether the node lacks something without a file that was left out.
        A syntax error can hide a definition, so a mention counts there."""
        if self._salvage.skeleton(*file) is not None:
            return True
        names = reachable.exported(self._files, file)
        if file in self._salvage.uncompiled:
            names |= reachable.mentioned(self._files, [file])
        return bool(names & self._lacking)

    def _path(self, name: str) -> str:
        """Turns "1-rpc/rpc.c" into the path that the user can open."""
        lab, _, file = name.partition("/")
        return self._labs[lab].path(file)

    def _cleaned(self, output: str) -> str:
        """The tools' output with the user's paths, and without the errors
        that the account explains better."""
        for lab, directory in self._built.items():
            output = self._labs[lab].with_paths(output, directory)
        return bad_includes.without(output, self._explained_includes)

    def _explain_names(self, content: bytes) -> set[str]:
        """Notes and returns the lacking names that an unused file defines."""
        names = {name for name, definition
                 in c_definitions.in_source(content).items()
                 if name in self._lacking and not definition.is_static}
        self._explained_names |= names
        return names

    # Files that the build dropped

    def _of_left_out(self, file: File) -> Iterator[Entry]:
        lab, name = file
        taken = self._labs[lab]
        has_starter = self._salvage.skeleton(*file) is not None
        is_used = any([self._explain_names(taken.files[part])
                       for part in included_by(taken.files, name)])
        entry = Entry(taken.path(name),
                      Use.REPLACED_BY_STARTER if has_starter else Use.LEFT_OUT,
                      lab=lab)
        work = () if file in self._needed else self._collisions.work_in(file)
        entry = replace(entry, work=tuple(work),
                        is_needed=bool(work) or file in self._needed)
        of_includes = self._of_included_c(file) + self._of_unreachable(file)
        causes = of_includes or self._of_definitions(file)
        for cause in causes:
            yield replace(entry, **cause._asdict())
        if not causes:
            yield self._of_uncompiled(file, entry, has_starter or is_used)

    def _of_included_c(self, file: File) -> list[Cause]:
        """A C file that is included breaks the files that include it, if it
        is left out itself or if they get its definitions a second time."""
        lab, name = file
        files = self._labs[lab].files
        double = self._salvage.doubled.get(file)
        shared = double and c_definitions.find(files, name, double.name)
        included: set[str] = set()
        for other in files:
            if other.endswith(".c"):
                included.update(included_by(files, other)[1:])
        causes = []
        for part in included_by(files, name):
            is_cause = (lab, part) in self._left_out or \
                shared and shared.file == part
            if is_cause and part.endswith(".c") and part in included:
                self._explained_includes.update((part, f"./{part}"))
                causes.append(bad_includes.of_c_file(
                    self._root, lab, self._labs[lab], part))
        return causes

    def _of_unreachable(self, file: File) -> list[Cause]:
        lab, name = file
        found = bad_includes.of_unreachable(
            self._root, self._labs[lab], name,
            self._salvage.uncompiled.get(file, ""))
        self._explained_includes.update(found)
        for path, cause in found.values():
            if file in self._needed:
                self._included[path] = Entry(path, Use.LEFT_OUT, cause.reason,
                                             cause.remedy, lab, is_needed=True)
        return [cause for _, cause in found.values()]

    def _of_definitions(self, file: File) -> list[Cause]:
        double = self._salvage.doubled.get(file)
        if double:
            return list(self._collisions.of_double(file, double))
        causes = []
        for refusal in self._salvage.refused.get(file, ()):
            if refusal.kind is Kind.RESERVED:
                causes.append(self._collisions.of_reserved(
                    file, refusal.name, refusal.why))
            else:
                causes.append(Cause(
                    f"it {refusal.text}", "Fix this so that the file can be "
                    "graded.", is_singular=True, is_forbidden=True))
        return causes

    def _of_uncompiled(self, file: File, entry: Entry, is_used: bool) -> Entry:
        copy = self._collisions.of_copy(file)
        if copy:
            return replace(entry, remedy=copy.remedy, is_singular=True,
                           reason=f"{copy.reason}, and does not compile")
        taken, output = self._labs[file[0]], self._salvage.uncompiled[file]
        paths = list(map(taken.path, included_by(taken.files, file[1])))
        path, error = _first_error(self._cleaned(output), paths)
        if error is None:
            error = ": the compiler exceeded its time, memory or disk limit"
            entry = replace(entry, is_forbidden=True)
        remedy = ""
        if "conflict marker" in error:
            remedy = MERGE
        elif re.search("redefinition|redeclaration", error):
            remedy = bad_includes.guard_remedy(taken, file[1], path)
        if not (remedy or is_used):
            remedy = "Fix the error, or delete the file if you do not need it."
        return replace(entry, reason=f"it does not compile{error}",
                       remedy=remedy, output=output, is_singular=True)

    # Files that the compiler never got

    def _of_untaken(self, taken: Taken, entry: Entry) -> Entry:
        if entry.use is Use.REPLACED_BY_ORIGINAL:
            return self._of_header(taken, entry)
        if entry.use is not Use.LEFT_OUT:
            return entry
        if entry.path in self._included:
            return self._included[entry.path]
        file = taken.unused[entry.path]
        name = plain(file.name if is_source(file.name) else f"{file.stem}.c")
        content = b""
        if name.endswith(".c") and len(taken.unused) <= _MAX_READ:
            with contextlib.suppress(BadFile):
                content = as_text(read_regular(file) or b"")[0]
        if name in taken.files:
            return self._of_second_version(taken, entry, name, content)
        defined = self._explain_names(content)
        for missing in self._salvage.lacking:
            home = missing.home
            is_home = (home.stage, home.file) == (entry.lab, name)
            if is_home:  # A link is never read.
                self._explained_names.update(missing.names)
            if is_home or defined.intersection(missing.names):
                move = command("mv", entry.path,
                               self._labs[home.stage].path(name))
                remedy = entry.remedy if file.is_symlink() else f"Run {move}."
                return replace(entry, is_needed=True, lab=home.stage,
                               remedy=remedy)
        return entry

    def _of_second_version(self, taken: Taken, entry: Entry, name: str,
                           content: bytes) -> Entry:
        """For an unused file that has the plain name of a used one."""
        used = taken.path(name)
        skeleton = self._salvage.skeleton(entry.lab, name)
        stubs = unused_work(content, taken.files[name], skeleton)
        undefined = sorted(self._explain_names(content))
        work = [f"{function}()" for function in stubs] + undefined
        if work:
            return replace(
                entry, is_needed=True, remedy=keep_one(entry.path, used),
                reason=f"{entry.reason}; {used} lacks its code for {work[0]}",
                work=() if undefined else tuple(stubs))
        if taken.unused[entry.path].parent == taken.directory:
            return entry
        return replace(entry, remedy=(
            "Delete such a file, unless it is the version that you want: "
            f"moving it to {taken.shown}/ replaces the file of that name."))

    def _of_header(self, taken: Taken, entry: Entry) -> Entry:
        """The code needs an edit if a tool complains about a name in it."""
        edit = taken.edits[entry.path]
        errors = " ".join(map(self._errors_of, self._needed))
        names = edit.names & {*re.findall(r"'(\w+)'", errors), *self._lacking}
        if names:
            reached = reachable.reached(
                self._files, kit.originals(self._root),
                self._salvage.left_out - self._needed)
            names &= reachable.mentioned(self._files, reached | self._needed)
        self._explained_names |= names
        name = plain(entry.path.rpartition("/")[2])
        restore = "Then undo your edits."
        if (self._root / kit.ORIGINALS).is_file() and \
                entry.path == f"labs/{entry.lab}/{name}":
            restore = "Then restore the header: " + command(
                "tar", "xf", kit.ORIGINALS, "-C", "labs",
                f"{entry.lab}/{name}")
        is_needed = bool(names or errors and edit.changes_includes)
        return replace(entry, remedy=f"{edit.remedy} {restore}",
                       is_needed=is_needed)

    def _errors_of(self, file: File) -> str:
        """One run of make has the errors of all files, and of the headers."""
        others = tuple(f"/{name}" for lab, name in self._left_out
                       if (lab, name) not in self._needed)
        output = self._salvage.uncompiled.get(file, "")
        return " ".join(error["text"] for error in _ERROR.finditer(output)
                        if not error["path"].endswith(others))

    # Files that were compiled, and lack something

    def _of_calls(self) -> Iterator[Entry]:
        remarks = self._salvage.calls.remarks
        for (lab, function), (name, text) in remarks.items():
            if function not in self._explained_names:
                path = self._labs[lab].path(name)
                yield Entry(path, reason=f"{path}{text}", lab=lab,
                            ends_calls=self._salvage.calls.is_barred(
                                lab, name, function), function=function)

    def _of_missing(self) -> Iterator[Entry]:
        for missing in self._salvage.lacking:
            lab, names = missing.home.stage, []
            for name in missing.names:
                if name not in self._explained_names:
                    entry = _of_invisible(lab, self._labs[lab], name)
                    if entry:
                        yield replace(entry, is_needed=name in self._lacking)
                    else:
                        names.append(name)
            # We may have overlooked a definition in a file with syntax errors.
            is_unsure = self._needed.intersection(self._salvage.uncompiled)
            if names and (missing.home.file or not is_unsure):
                yield self._of_undefined(Missing(missing.home, names))

    def _of_undefined(self, missing: Missing) -> Entry:
        home = missing.home
        is_there = not home.file or home.file in self._labs[home.stage].files
        missing = replace(missing, home=replace(home, is_there=is_there))
        outcome = "The node stops if it reaches such a call"
        if home.file:
            used = "empty functions" if home.is_own else "the kit's skeleton"
            outcome = f"The grader used {used} instead"
        return Entry(self._path(home.caller or home.path),
                     Use.USED if is_there else Use.ABSENT,
                     f"{missing.sentence(self._path)}. {outcome}",
                     lab=home.stage, ends_calls=True,
                     function=missing.names[0])


def _of_invisible(lab: str, taken: Taken, symbol: str) -> Entry | None:
    """For a lacking name that is static, or that is only declared extern."""
    for name, content in sorted(taken.files.items()):
        path = taken.path(name)
        definition = c_definitions.in_source(content).get(symbol)
        if definition and definition.is_static and name.endswith(".c"):
            place = f"{path}:{definition.line}"
            return Entry(
                path, Use.USED, f"Another file uses {symbol}, but {place} "
                "defines it for one file only",
                f"Delete `static` at {place}.", lab, is_needed=True)
    for name, content in sorted(taken.files.items()):
        path, text = taken.path(name), content.decode(errors="replace")
        for declared in _EXTERN.finditer(text):
            if symbol in re.findall(r"\w+", declared[1]):
                line = 1 + text.count("\n", 0, declared.start())
                return Entry(
                    path, Use.USED, f"{path}:{line} declares the variable "
                    f"{symbol}, but no file that was compiled defines it",
                    f"Add `{declared[1]}` to one .c file, outside of any "
                    "function.", lab, is_needed=True)
    return None


def _first_error(output: str, paths: list[str]) -> tuple[str, str | None]:
    """Its path, and a text such as ": line 7: expected ';'", or None if the
    compiler reported no error. `paths` are a C file and the headers that it
    includes."""
    errors = list(_ERROR.finditer(output))
    for path in paths:
        for error in errors:
            if error["path"] == path:
                header = "" if path == paths[0] else f"{path}, "
                return path, f": {header}line {error['line']}: {error['text']}"
    without_place = _ERROR_ALONE.search(output)
    if without_place:
        return "", f": {without_place['text']}"
    return "", "" if errors else None
