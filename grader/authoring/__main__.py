"""Usage: python3 -m authoring new NAME | mutants ...
                            | check LAB [--check NAME]... [GRADING OPTIONS]"""

from __future__ import annotations

import os
import pathlib
import shlex
import sys
from typing import Sequence

from conclave.common.failure import GraderError
from conclave.course import deadline_names, course_file, course_staff
from conclave.course.course_file import BadCourse
from skeleton import SkeletonError

from . import check_lab, new_lab
from .mutation import command as mutants

_ROOT = pathlib.Path(__file__).resolve().parents[2]


def _without_deadline(args: Sequence[str]) -> Sequence[str]:
    """These commands take whole labs. Raises BadCourse."""
    if len(args) < 2 or args[0] == "new":
        return args
    title, lab = deadline_names.split(args[1])
    if title and args[0] == "mutants":
        option = shlex.join(["--course", str(course_file.find(_ROOT).path)])
        raise BadCourse(
            f"mutants: {title} is a deadline. To test each deadline of its "
            f"lab, run: make mutants LAB={lab} ARGS={shlex.quote(option)}")
    return [args[0], lab, *args[2:]]


def main(args: Sequence[str]) -> int:
    course_staff.close_solutions(_ROOT)
    try:
        args = _without_deadline(args)
        # A course may omit or change tests.
        os.environ[course_file.VARIABLE] = ""
        if len(args) == 2 and args[0] == "new":
            print(new_lab.create(_ROOT, args[1]))
            return 0
        if len(args) >= 2 and args[0] == "check":
            return 0 if check_lab.check(_ROOT, args[1], args[2:]) else 1
        if args and args[0] == "mutants":
            return mutants.main(_ROOT, args[1:])
        print(__doc__, file=sys.stderr)
    except (GraderError, BadCourse, SkeletonError, OSError) as error:
        print(error, file=sys.stderr)
    except KeyboardInterrupt:
        return 130
    return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
