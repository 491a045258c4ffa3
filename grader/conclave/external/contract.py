"""Checks that a node follows docs/other-languages.md before any test runs.

A node that cannot start or connect would fail every test, slowly and with
hints about Raft. One check that names the section of the contract is more
useful.
"""

from __future__ import annotations

import os
import pathlib
import shlex
import subprocess
import tempfile
from typing import Sequence

from ..common.failure import Failure
from ..common.resp import RespError
from ..course.spec import REAL, Test, test
from ..language.client import describe_reply
from ..language.cluster import Cluster
from ..observed import strange
from ..observed.record import START
from ..processes import reaper
from ..submissions.submission import BadSubmission
from ..worlds.real_command import (
    CLOCK_RATE,
    FEATURES,
    INITIAL_LOG,
    PAGE,
    SLOW_APPLY,
    SLOW_STORE,
    NodeCommand,
    needs_feature,
    section,
)

# The supported labs, each with a sample of the commands that its tests send.
COMMANDS = {
    "election": (),
    "replication": ("PROPOSE x 100", "CONFIRM 100"),
    "kv": (
        "GET k",
        "SET k v",
        "DEL k",
        "EXISTS k",
        "MGET k",
        "INCRBY k 1",
        "APPEND k v",
        "GETM k",
        "CAS k 0 v",
        "TTL k",
        "DBSIZE",
        "SESSION",
    ),
}
_FEATURES_LIMIT_S = 10.0
_FEATURES_BYTES = 4096
_REFUSAL = "refusal "  # the first word of a mark of grader/proxy/relay.c


def read_command(text: str) -> NodeCommand:
    """Splits the command, and asks the node for its features. Raises
    BadSubmission if it cannot be run."""
    try:
        argv = tuple(os.path.expanduser(arg) for arg in shlex.split(text))
    except ValueError as error:
        raise BadSubmission(
            f"--node: cannot split the command: {error}"
        ) from None
    if not argv:
        raise BadSubmission("--node: the command is empty")
    with tempfile.TemporaryFile() as output:
        try:
            child = subprocess.Popen(
                [*argv, "--features"],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.DEVNULL,
                start_new_session=True,
            )
        except OSError as error:
            raise BadSubmission(
                f"--node: cannot run {argv[0]}: {error.strerror}. "
                f"See {section('Starting a node')}"
            ) from None
        failed = reaper.wait(child, _FEATURES_LIMIT_S, lambda: None)
        output.seek(0)
        names = output.read(_FEATURES_BYTES).decode(errors="replace").split()
    return NodeCommand(
        argv,
        pathlib.Path.cwd(),
        frozenset(() if failed else names) & frozenset(FEATURES),
    )


def why_not_applicable(spec: Test, command: NodeCommand) -> str | None:
    """Why a test cannot run, as far as its declaration shows. CommandNode
    finds the remaining cases while the test runs."""
    if REAL not in spec.worlds:
        return "needs the simulator"
    if spec.guests:
        return "needs nodes of the reference solution"
    needed = {
        INITIAL_LOG: spec.logs,
        SLOW_STORE: spec.config.get("store_sync_ms"),
        SLOW_APPLY: spec.config.get("apply_ms"),
        CLOCK_RATE: spec.clocks,
    }
    return next(
        (
            needs_feature(name)
            for name, is_needed in needed.items()
            if is_needed and name not in command.features
        ),
        None,
    )


def check_for(lab: str) -> Test:
    """The check for one lab, in the form of a test."""

    @test(
        "The node follows the contract",
        points=0,
        nodes=2,
        peers=[2],
        start=False,
        worlds=(REAL,),
    )
    async def contract(c: Cluster) -> None:
        peer = await c.peer(2)
        try:
            await c.start()
            await _check_commands(c, COMMANDS[lab])
        except Failure as failure:
            if not (failure.rule or "").startswith(PAGE):
                failure.rule, failure.hint = section("Client commands"), None
            raise
        c.check(
            lab == "election"
            or any(act.kind == START for act in c.log.acts(1)),
            expected="the node writes a start record to DIR/.acts",
            observed="the file is missing or has no start record",
            node=1,
            rule=section("The record of applied entries"),
        )
        await _check_preface(c)
        try:
            await (await peer.accept(1)).recv()
        except Failure as failure:
            await c.settle()
            failure.observed = (
                strange.cause(c.proxy.record.garbage, [1]) or failure.observed
            )
            failure.rule = section("Messages between nodes")
            raise

    spec: Test = getattr(contract, "conclave_test")
    return spec


async def _check_commands(c: Cluster, commands: Sequence[str]) -> None:
    """The node has no quorum, so it may refuse a command, but must know it."""
    for command in ("PING", "STATUS", *commands):
        reply = await c.cmd(1, *command.split())
        c.check(
            not isinstance(reply, RespError)
            or str(reply).startswith(("CLUSTERDOWN", "LOST")),
            expected=f"the node implements {command.split()[0]}",
            observed=f"`{command}` returned {describe_reply(reply)}",
            node=1,
        )
    status = await c.status(1)
    for name in ("term", "leader"):
        c.check(
            isinstance(status.get(name), int),
            node=1,
            expected=f"the reply to STATUS has the integer field `{name}`",
            observed=f"STATUS returned {status}",
        )


async def _check_preface(c: Cluster) -> None:
    def refusal() -> str:
        for mark in c.proxy.record.marks:
            if mark.startswith(_REFUSAL):
                return mark.removeprefix(_REFUSAL)
        return ""

    expected = "node 1 connects to node 2 and sends a valid 32-byte preface"
    await c.until(
        lambda: refusal() or c.streams,
        what=expected,
        rule=section("Messages between nodes"),
        hint="Connect to the `dial` address of every peer at startup.",
    )
    c.check(
        not refusal(),
        expected=expected,
        observed=refusal(),
        node=1,
        rule=section("Messages between nodes"),
    )
