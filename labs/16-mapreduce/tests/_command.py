"""`make mapreduce`: builds a node, runs a job on files, and prints its
output."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import os
import pathlib
import signal
import sys
import tempfile
from typing import Sequence

from conclave import BadBytes, Failure
from conclave.common.failure import GraderError
from conclave.course.discover import load_all
from conclave.demo.__main__ import build
from conclave.engine.verdict import EXIT_GRADER, EXIT_NOT_BUILT, EXIT_USAGE
from conclave.submissions.build import NotBuilt, build_word
from conclave.submissions.submission import BadSubmission

from . import _files as files
from ._files import BadInput
from ._processes import COORDINATOR, Processes
from ._protocol import COUNT, CUSTOM, Pair, decode_pairs

_KINDS = {"count": COUNT, "custom": CUSTOM}
_MAX_NODES = 9
_EXIT_FAILED = 1


def _say(*lines: str) -> None:
    for line in lines:
        print(line, file=sys.stderr)


def _number(name: str, text: str, least: int, most: int) -> int:
    if text not in map(str, range(least, most + 1)):
        raise BadInput(
            f"{name} must be a number from {least} to {most}, but is '{text}'"
        )
    return int(text)


def _victim(text: str, nodes: int) -> int | None:
    if not text:
        return None
    if nodes < 3:
        raise BadInput("KILL needs at least NODES=3, so that a worker is left")
    return _number("KILL, the id of a worker,", text, COORDINATOR + 1, nodes)


def _build(
    root: pathlib.Path, submission: pathlib.Path, directory: pathlib.Path
) -> pathlib.Path:
    if not submission.is_dir():
        raise BadInput(f"there is no directory {submission}")
    labs = {loaded.lab.name: loaded.lab for loaded in load_all(root / "labs")}
    with contextlib.redirect_stdout(sys.stderr):
        built = build(
            labs["mapreduce"],
            labs,
            submission.resolve(),
            directory / "program",
        )
    _say(*built.notices)
    return built.node


def _print(pairs: list[Pair]) -> None:
    try:
        sys.stdout.buffer.writelines(
            b"%s\t%s\n" % pair for pair in sorted(pairs)
        )
        sys.stdout.buffer.flush()
    except BrokenPipeError:  # as with `| head`
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


def _run(root: pathlib.Path, options: argparse.Namespace) -> None:
    nodes = _number("NODES", options.nodes or "5", 1, _MAX_NODES)
    victim = _victim(options.kill, nodes)
    kind = _KINDS.get(options.job or "count")
    if kind is None:
        raise BadInput(f"JOB must be count or custom, but is '{options.job}'")
    texts = files.read(files.names_in("\n".join(options.files)))
    splits = files.cut(texts)
    with tempfile.TemporaryDirectory(
        prefix="job-", dir=root / build_word()
    ) as name:
        directory = pathlib.Path(name)
        cluster = Processes(
            _build(root, pathlib.Path(options.submission), directory),
            directory,
            nodes,
        )
        try:
            pairs = decode_pairs(
                asyncio.run(cluster.run(kind, splits, victim))
            )
            _print(pairs)
        finally:
            if timeline := cluster.timeline():
                _say(*timeline.lines())
            _say(*files.notices(texts))
    if timeline is None:
        raise Failure(
            "the workers map", "await_job returned, but no split was mapped"
        )
    if victim and not cluster.outages:
        _say(f"The job ended before node {victim} could be killed.")
    _say(
        f"The job took {cluster.took_ms / 1000:.1f} s. Keys in its output:"
        f" {len(pairs):,}."
    )


def main(root: pathlib.Path, args: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="make mapreduce")
    parser.add_argument("--files", action="append", default=[])
    for option in "--nodes", "--kill", "--job", "--submission":
        parser.add_argument(option, default="")
    try:
        _run(root, parser.parse_args(args))
        return 0
    except (BadInput, BadSubmission) as error:
        message, status = str(error), EXIT_USAGE
    except NotBuilt as error:
        message, status = error.messages or error.sentence, EXIT_NOT_BUILT
    except Failure as failure:
        message, status = failure.observed, _EXIT_FAILED
    except BadBytes as error:
        message, status = (
            f"cannot read the job's output: {error}",
            _EXIT_FAILED,
        )
    except (GraderError, OSError) as error:
        message, status = str(error), EXIT_GRADER
    except KeyboardInterrupt:
        message, status = "interrupted", 128 + signal.SIGINT
    _say(f"mapreduce: {message}")
    return status
