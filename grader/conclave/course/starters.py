"""The files from which labs 2 and 3 start at the level `open`.

Such a lab has one C file instead of its skeleton. The file defines the
functions that the skeleton exports and a public header declares, as stubs.
Its comment names what the skeleton would otherwise have provided for the demo
and the later labs.
"""

from __future__ import annotations

import functools
import pathlib
import re
from typing import Mapping, NamedTuple

from ..common import c_source
from . import kit


class Starter(NamedTuple):
    name: str   # of the C file and of the lab's public header
    title: str
    hooks: str  # the rest of the file's first comment
    private: tuple[str, ...] = ()  # the headers of the skeleton's own design


STARTERS: Mapping[str, Starter] = {
    "2-election": Starter("election", "Lab 2: leader election", """\
- Keep raft.current_term, voted_for, role and leader up to date (raft.h).
  raft.leader is NO_NODE until the current term's leader is known. Call
  cond_broadcast(&raft.changed) whenever the term, the role or the leader
  changes; the kit and the later labs wait for it.
- Call replication_lead() once each time that this node becomes the leader.
- Call log_term() (log.h) at the start and whenever the term changes, so
  that each log line shows its term.
- The kit and lab 9 make a leader step down by passing the next term to
  election_saw_term(). Labs 3 and 4 pass it the terms of their messages.
- PreVote, in the demo: if raft.await_prevote is not NULL when an election
  timeout expires, call it from a coroutine; it may suspend. Start the
  election only if it returns true, and otherwise wait for another timeout.
- Leadership handover, in the demo: in election_start(), set
  raft.timeout_now to a function that starts an election at once, without
  PreVote and without suspending.
- Lab 9 changes the set of voters (members.h). Ask and count only the nodes
  in members_voters(), which need not include this node. Start an election
  only if members_may_lead(), and otherwise wait for another timeout.
  Answer a vote request from any candidate.
"""),
    "3-replication": Starter("replication", "Lab 3: log replication", """\
- Keep raft.commit_index and raft.last_applied up to date (raft.h). Call
  cond_broadcast(&raft.progress) when one of them rises, and when a
  leadership ends; lab 5's reads wait for it. raft.changed tells you of
  each change of the role or the leader.
- Pass terms to election_saw_term(), and report the current term's leader
  to election_heard_leader() (election.h).
- Lab 4 compacts the log, possibly while your code is suspended. The
  entries up to store_base_index() are then gone (store.h). A follower that
  needs one of them gets await_snapshot_send() instead. Lab 4 calls
  replication_restored() after it has restored a snapshot, and at a restart
  it does so before replication_start().
- Labs 5 and 9 rely on the no-op that a leader appends after its election,
  even if no client proposes anything.
- Lab 6 computes leases from AppendEntries and its replies. Send each one,
  including heartbeats, with await_call() (retry.h), which runs the
  interceptors. await_rpc_call() bypasses them.
- Lab 9 changes the set of voters (members.h). Send entries to every other
  node in node_config(), but count only the nodes in members_voters(), for
  the commit index and for await_leadership(). The set can change with each
  entry, and need not include the leader.
- Labs 10 and 11 run several replica groups. node_config() lists only this
  node's group, so do not assume that node ids start at 1 or are adjacent.
""", ("replica.h", "progress.h")),
}

_DECLARATION = re.compile(r"^(\w[\w *]*[ *](\w+)\([^;{]*\));", re.MULTILINE)
_HEAD = """\
{name}.c - {title}.

The design is yours. You may add C files and headers to this directory, and
define the functions below in any file. The assignment states the goals, and
{name}.h is the interface.

The demo and the later labs rely on the following. This lab's tests do not
check all of it.

{hooks}"""


def private_headers(folder: str) -> tuple[str, ...]:
    return STARTERS[folder].private if folder in STARTERS else ()


@functools.lru_cache(maxsize=None)
def files(root: pathlib.Path, folder: str) -> Mapping[str, bytes]:
    """Returns a lab's starting file by its name, such as "2-election/
    election.c". The result is empty if the lab always has its skeleton."""
    stubs = _public_stubs(root, folder) if folder in STARTERS else []
    if not stubs:
        return {}
    starter = STARTERS[folder]
    comment = "".join(f" * {line}".rstrip() + "\n" for line in
                      _HEAD.format(**starter._asdict()).splitlines())
    text = "\n".join([f'/*\n{comment} */\n#include "{starter.name}.h"\n',
                      *stubs])
    return {f"{folder}/{starter.name}.c": text.encode()}


def instead_of_skeleton(root: pathlib.Path, folder: str,
                        originals: Mapping[str, bytes]) -> dict[str, bytes]:
    """Returns kit.originals() as it is with this lab at the level `open`."""
    starting = files(root, folder)
    return {**{name: content for name, content in originals.items()
               if not (starting and is_of_skeleton(folder, name))}, **starting}


def is_of_skeleton(folder: str, name: str) -> bool:
    """Whether the starting file replaces labs/NAME."""
    lab, _, file = name.partition("/")
    return lab == folder and "/" not in file and (
        file.endswith(".c") or file in private_headers(folder))


def _public_stubs(root: pathlib.Path, folder: str) -> list[str]:
    """Returns the lab's public functions, in the order of the headers."""
    sources = {name: content.decode(errors="replace")
               for name, content in sorted(kit.originals(root).items())}
    declared = {
        function: signature for name, text in sources.items()
        if name.endswith(".h") and name.partition("/")[0] in STARTERS
        and not is_of_skeleton(name.partition("/")[0], name)
        for signature, function
        in _DECLARATION.findall(c_source.unattributed(c_source.code_of(text)))}
    bodies = {
        function: text[one.body:one.end] for name, text in sources.items()
        if name.endswith(".c") and is_of_skeleton(folder, name)
        for function, one in c_source.functions_in(text).items()
        if not one.is_static}
    return [_stub(signature, bodies[function])
            for function, signature in declared.items() if function in bodies]


def _stub(signature: str, body: str) -> str:
    """Keeps only the value that the skeleton's function returns at its end."""
    result = re.search(r"^    return [^;]+;\n(?=\}\Z)", body, re.MULTILINE)
    return (f"{signature}\n{{\n    /* Your code here. */\n"
            f"{result[0] if result else ''}}}\n")
