"""Lays hand-ins out as the platforms' downloads do, to try the intake on.

    write(folder, "moodle", {"Jane Doe": {"lab1.tar.gz": b"..."}})

Each student hands in files, by name. Formats are those of the platforms' own
sources or of downloads that people have published.
"""

from __future__ import annotations

import pathlib
import re
from typing import Callable, Dict, Iterator, Mapping, Tuple

Class = Mapping[str, Mapping[str, bytes]]  # student -> file -> content
Files = Iterator[Tuple[str, bytes]]
LATE = "Late"  # in a name: handed in after the due date
_METADATA = """submission_{number}:
  :submitters:
  - :name: {name}
    :sid: '{id}'
    :email: {id}@example.org
  :created_at: 2026-10-0{day} 21:59:12.123456000 Z
  :score: 0.0
  :history:
  - :id: 1
    :created_at: 2026-09-09 09:09:09.000000000 Z
"""


def moodle(students: Class) -> Files:
    """With "Download submissions in folders", as is usual."""
    for number, (name, files) in enumerate(students.items(), 4711):
        for file, data in files.items():
            yield f"{name}_{number}_assignsubmission_file_/{file}", data


def moodle_flat(students: Class) -> Files:
    for number, (name, files) in enumerate(students.items(), 4711):
        for file, data in files.items():
            yield f"{name}_{number}_assignsubmission_file_{file}", data


def canvas(students: Class) -> Files:
    for number, (name, files) in enumerate(students.items(), 4711):
        letters = re.sub(r"\W", "", name).lower()
        late = "LATE_" if LATE in name else ""
        for at, (file, data) in enumerate(files.items()):
            yield f"{letters}_{late}{number}_{number}{at}_{file}", data


def gradescope(students: Class) -> Files:
    """The folder that the export's zip file holds."""
    top, told = "assignment_99_export", "---\n"
    for number, (name, files) in enumerate(students.items(), 4711):
        told += _METADATA.format(number=number, name=name, id=number,
                                 day=2 if LATE in name else 1)
        for file, data in files.items():
            yield f"{top}/submission_{number}/{file}", data
    yield f"{top}/submission_metadata.yml", told.encode()


def github(students: Class) -> Files:
    """Clones of all repositories, and the roster."""
    roster = '"identifier","github_username","github_id","name"\r\n'
    for number, (name, files) in enumerate(students.items(), 4711):
        roster += f'"{name}-{number}","gh-{number}","{number}",""\r\n'
        yield f"lab-1-gh-{number}/.git/HEAD", b"ref: refs/heads/main\n"
        for file, data in files.items():
            yield f"lab-1-gh-{number}/{file}", data
    yield "classroom_roster.csv", roster.encode()


def blackboard(students: Class) -> Files:
    """Two attempts of the first student's."""
    for number, (name, files) in enumerate(students.items(), 4711):
        login = f"{re.sub(r'[^a-z]', '_', name.lower())}_{number}"
        day = 2 if LATE in name else 1
        start = f"Lab_1_{login}_attempt_2026-10-0{day}-21-59-12"
        yield f"{start}.txt", f"Name: {name} ({login})\r\n".encode()
        for file, data in files.items():
            yield f"{start}_{file}", data
        if number == 4711:
            yield f"{start.replace('21-59-12', '08-00-00')}_old.c", b"int old;"


PLATFORMS: Dict[str, Callable[[Class], Files]] = {
    "moodle": moodle, "moodle-flat": moodle_flat, "canvas": canvas,
    "gradescope": gradescope, "github": github, "blackboard": blackboard}


def write(folder: pathlib.Path, platform: str, students: Class) -> None:
    """Unpacks a platform's download into a folder."""
    for name, data in PLATFORMS[platform](students):
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
