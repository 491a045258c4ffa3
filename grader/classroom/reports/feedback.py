"""Feedback as the platforms take it back: RESULTS/feedback-PLATFORM.zip, if what
was handed in came from there.

    Canvas       Assignment, "Upload submissions": a file for each student, called
                 like the one that they handed in
    Moodle       "Upload multiple feedback files in a zip": folders that are
                 called like those of the download
    Gradescope   "Configure autograder", then "Regrade all": an autograder that
                 grades nothing, and hands out what stands here
    others       feedback-others.zip has a folder for each student whom none of
                 them reaches

Canvas shows a file under the name of what it answers, whatever it is called here.
So what was a zip file is answered by one, with the same two texts in it.

Each student gets grade.txt and report.txt, and nothing that is not for students.
"""

from __future__ import annotations

import json
import re
from typing import Dict, Iterator, List, Tuple

from packing.archive import Entry, tar_gz_bytes, zip_bytes

from adapters import gradescope, shown
from ..intake import platforms
from ..marks.marks import Mark
from ..results import for_student, store
from ..results.store import Graded

_MOODLE = re.compile(r"(.+?_\d+)_assignsubmission_[a-z]+(_.*)?", re.DOTALL)
_GRADESCOPE = re.compile(r"submission_(\d+)\Z")
_TAR = (".tar.gz", ".tgz")
_TEXT = (".txt", ".c", ".h", ".md", ".log", ".csv")
OTHERS = "others"
_SETUP = "#!/usr/bin/env bash\n"
# Gradescope says which submission it is; python3 is in each of its images.
_RUN = """\
#!/usr/bin/env bash
# Hands out the results that were graded elsewhere.
number=$(python3 -c 'import json
print(json.load(open("/autograder/submission_metadata.json"))["id"])')
result=/autograder/source/results/$number.json
if [ -f "$result" ]; then
    cp "$result" /autograder/results/results.json
else
    echo '{"score": 0, "output": "This submission was not graded yet."}' \\
        >/autograder/results/results.json
fi
"""
Files = Iterator[Tuple[str, bytes]]


def packages(graded: "list[Graded]", marks: Dict[str, Mark]
             ) -> Dict[str, bytes]:
    """Name -> zip file, of each platform that anybody's work came from."""
    found: Dict[str, Dict[str, Entry]] = {}
    for one in graded:
        names = [str(name) for name in one.meta.get("paths", ())] or \
            [str(one.meta.get("submission", ""))]
        for platform, files in (
                ("canvas", _canvas(one, names)), ("moodle", _moodle(one, names)),
                ("gradescope", _gradescope(one, marks[one.student], names)),
                (OTHERS, ((f"{one.student}/{name}", content)
                          for name, content in _texts(one)))):
            put = dict(files)
            for name, content in put.items():
                found.setdefault(platform, {})[name] = Entry(content)
            if put:
                break
    if "gradescope" in found:
        found["gradescope"].update({
            "setup.sh": Entry(_SETUP.encode(), True),
            "run_autograder": Entry(_RUN.encode(), True)})
    return {f"feedback-{platform}.zip": zip_bytes(files)
            for platform, files in found.items()}


def _texts(one: Graded) -> Files:
    """What a student may read, by name."""
    for name in (for_student.GRADE, for_student.REPORT):
        path = one.folder / store.FOR_STUDENT / name
        if path.is_file():
            yield name, path.read_bytes()


def _canvas(one: Graded, names: List[str]) -> Files:
    """An answer to the file that can best be answered."""
    files = {name: file for name, file in
             ((name, platforms.canvas_file(name)) for name in names) if file}
    texts = dict(_texts(one))
    for ends, packed in (((".zip",), _zipped), (_TAR, _tarred),
                         (_TEXT, _joined)):
        for name, file in sorted(files.items()):
            if texts and file.lower().endswith(ends):
                yield name, packed(texts)
                return


def _zipped(texts: Dict[str, bytes]) -> bytes:
    return zip_bytes({name: Entry(text) for name, text in texts.items()})


def _tarred(texts: Dict[str, bytes]) -> bytes:
    return tar_gz_bytes({name: Entry(text) for name, text in texts.items()})


def _joined(texts: Dict[str, bytes]) -> bytes:
    return b"\n".join(texts.values())


def _moodle(one: Graded, names: List[str]) -> Files:
    found = next(filter(None, map(_MOODLE.fullmatch, names)), None)
    if found is not None:  # whatever was handed in, files come back
        for name, content in _texts(one):
            yield f"{found[1]}_assignsubmission_file_/{name}", content


def _gradescope(one: Graded, mark: Mark, names: List[str]) -> Files:
    found = _GRADESCOPE.match(names[0])
    if found is None:
        return
    texts = dict(_texts(one))
    told = gradescope.results(shown.look(one.result)) if one.labs else {}
    told.update(score=mark.final,
                output=texts.get(for_student.GRADE, b"").decode())
    yield f"results/{found[1]}.json", json.dumps(told, indent=1).encode()
