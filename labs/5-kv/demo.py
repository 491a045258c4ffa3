"""Lab 5 in `make demo`: what its nodes are asked and show, and its stories."""

from __future__ import annotations

import math
from typing import List, Optional

from conclave.demo.conditions import (
    Entry, State, among, committed, later_term, load_was_intact, logs_match,
    nobody_serves, not_replied, on_majority, parted, replied, refuses_read, role,
    same_term, serves, uncommitted, write_latency)
from conclave.demo.lab import Column, Effect, LabDemo, Requirement, Step, Story
from conclave_lab_5_kv.messages import entry_commands

_MOST_SHOWN = 16                 # commands of an entry
_SIGNS = {"SET": "=", "INCRBY": "+="}
_NAMES = {"a new session": "session", "a timestamp": "time"}
_WRITES = "SET", "DEL", "INCRBY", "APPEND", "CAS", "EXPIRE"
_HARMLESS = "GET", "MGET", "EXISTS", "TTL", "DBSIZE", *_NAMES

_SET_WITH = r"set \S+ \S+ (\S+ )*"
_REQUIREMENTS = [
    Requirement("persistence/8a", "await_machine_snapshot", "snapshot"),
    Requirement("kv/1a", "KV_SET", "m?set"),
    Requirement("kv/1b", "KV_GET", "getm?|getset|getrange|substr|strlen|load"),
    Requirement("kv/2a", "KV_MGET", "mget|exists|touch|type|dbsize"),
    Requirement("kv/2b", "KV_DEL", "del|unlink|getdel"),
    Requirement("kv/4a", "pairs_advance",
                f"p?ttl|p?expiretime|p?setex|{_SET_WITH}[ep]x(at)?"),
    Requirement("kv/4b", "KV_EXPIRE", "p?expire(at)?|persist|getex"),
    Requirement("kv/2c", "KV_INCRBY", "(in|de)cr(by)?"),
    Requirement("kv/2d", "KV_APPEND", "append"),
    Requirement("kv/3a", "KV_CAS", f"cas|setnx|{_SET_WITH}[nx]x"),
    Requirement("kv/3b", "KV_CHECK", "msetnx|rename(nx)?|copy|setrange|incrbyfloat|watch"),
    Requirement("kv/2e", "KV_OPEN", "session"),
    Requirement("kv/5b", "pairs_freeze", "snapshot"),
    Requirement("kv/10b", "KV_OLD_SEQUENCE", "req"),
]


def entry(data: bytes) -> List[Effect]:
    """An entry's commands. Data that is cut off gives those that are whole."""
    found = []
    for name, names, fields in entry_commands(data)[:_MOST_SHOWN]:
        keys = [key.decode(errors="replace") or "''" for key in names]
        rest = fields["value"].decode(errors="replace") if "value" in fields \
            else str(fields.get("amount", ""))
        words = f"{keys[0]} {_SIGNS[name]} {rest}" if name in _SIGNS and keys else " ".join(
            filter(None, (_NAMES.get(name, name.lower()), *keys[:4], rest)))
        found.append(Effect(
            words, keys[0] if keys and name in _WRITES else "",
            tuple(key.decode(errors="replace") for key in names),
            rest if name == "SET" else None, name in _HARMLESS))
    return found


def _conflict(state: State, name: str) -> Optional[Entry]:
    """The rival's entry of a later term that excludes a node's latest apple. If a
    key has an expiry time, entries for the time may surround them."""
    node, rival = state.of(f"{name} rival")
    apples = [entry for entry in node.log if entry.text == "fruit = apple"]
    for entry in rival.log:
        if apples and entry.index <= apples[-1].index and entry.term > apples[-1].term:
            return entry
    return None


def _only_rival_conflicts(state: State) -> bool:
    entry = _conflict(state, "a")
    return sum(entry in node.log for node in state.nodes.values()) == 1


def _rival_conflicts_with_committed(state: State) -> bool:
    return _conflict(state, "new") is not None and \
        committed("fruit = apple", "new")(state)


def _ends_with_own_no_op(state: State) -> bool:
    (leader,) = state.of("new")
    return any(one.term == leader.term and not one.text and one.is_committed
               for one in leader.log)


_CUT_OFF = Story("A leader is cut off", [
    Step("set fruit apple",
         "Node {leader} is the leader. Every write goes into its log, and is "
         "committed once a majority has stored it.",
         [replied(b"OK"), serves("leader"), logs_match("all")]),
    Step("partition {leader}; @{leader} set fruit pear &",
         "Node {leader} was cut off, and accepted a write of pear before it "
         "noticed. The entry is in its log only, so the client gets no OK.",
         [parted("leader"), uncommitted("fruit = pear", "leader"), not_replied(b"OK")]),
    Step("wait",
         "The others heard no leader, and elected node {new} in a later term. "
         "Node {leader} cannot commit pear. After a while without a majority, it "
         "steps down by raising its own term.",
         [serves("new"), later_term("new", "first_term"),
          uncommitted("fruit = pear", "leader"), not_replied(b"OK")]),
    Step("set fruit kiwi",
         "The new leader sets the fruit to kiwi. A majority has stored the "
         "entry, so it is committed.",
         [replied(b"OK"), committed("fruit = kiwi", "new"),
          on_majority("fruit = kiwi")]),
    Step("heal",
         "The network has healed. Node {leader} follows the new leader, which "
         "has replaced the uncommitted pear entry.",
         [role("leader", "follower"), uncommitted("fruit = pear", ""),
          logs_match("all")]),
    Step("get fruit",
         "The fruit is kiwi. Pear was never acknowledged, so no client has "
         "lost a write.", [replied(b"kiwi")]),
])

_HALVES = Story("Two halves", [
    Step("set fruit apple",
         "Three of five nodes are a majority. Any two majorities have a node "
         "in common.", [replied(b"OK"), logs_match("all")]),
    Step("partition {leader} {a} | {b} {c} {d}",
         "The network is partitioned. The old leader, node {leader}, reaches "
         "only node {a}: two of five.", [parted("leader a")]),
    Step("wait",
         "The other side has three nodes. Node {new} needed three votes, and "
         "has won the election.",
         [serves("new"), among("new", "b c d")]),
    Step("set fruit kiwi", "The majority side still accepts writes.",
         [replied(b"OK"), committed("fruit = kiwi", "b c d")]),
    Step("@{leader} get fruit",
         "The minority side cannot serve even a read, because it cannot know "
         "what the majority has written. The store stays linearizable, and gives "
         "up availability on one side (the CAP theorem).",
         [refuses_read("leader")]),
    Step("kill {new}; sleep 3",
         "Node {new} has crashed, so neither side has a majority. No node "
         "can win an election, and no write can be committed.",
         [role("new", "down"), role("b c d", "follower", "candidate", "down"),
          nobody_serves]),
    Step("heal; wait",
         "The network has healed. Four nodes reach each other, and have "
         "elected node {new}.", [serves("new"), among("new", "b c d")]),
    Step("get fruit",
         "The committed write is still there. Only a node that had it could "
         "win the election.", [replied(b"kiwi")]),
    Step("restart down",
         "The crashed node is back, and has received the entries that it "
         "missed.", [logs_match("all"), same_term("all")]),
], nodes=5, is_exact=True)

_FIGURE_8 = Story("Figure 8", [
    Step("set fruit fig",
         "Figure 8 of the Raft paper shows that an entry on a majority is not "
         "always committed. Watch the logs on the right.",
         [replied(b"OK"), serves("leader"), logs_match("all")]),
    Step("withhold {b} {c} {d} AppendEntries; pause {b} {c} {d}; "
         "partition {leader} {a} | {b} {c} {d}; @{leader} set fruit apple &",
         "As leader, node {leader} appended apple. Only node {a} received it. "
         "Two of five copies do not commit it.",
         [uncommitted("fruit = apple", "leader a")]),
    Step("kill {leader}; pause {a}; resume {b} {c} {d}; wait {b} {c} {d}",
         "Node {leader} has crashed. The three nodes without apple have "
         "elected node {rival}, but its AppendEntries messages are dropped.",
         [role("leader", "down"), role("rival", "leader"),
          among("rival", "b c d")]),
    Step("",
         "Only node {rival} has its new entry, which has a later term than apple "
         "and conflicts with it. Neither entry is committed.",
         [_only_rival_conflicts, uncommitted("fruit = apple", "leader a")]),
    Step("kill {rival}; heal; restart {leader}; resume {a}; wait",
         "Node {rival} has crashed, and node {leader} is back. Node {new} was "
         "elected, has copied apple to a majority, and has committed it.",
         [role("rival", "down"), serves("new"), among("new", "leader a"),
          committed("fruit = apple", "new")]),
    Step("",
         "Apple is committed now, but its copies were not enough: node {rival} "
         "could still have won and overwritten it. To stop at that moment, run "
         "`make play TOUR=figure8`.",
         [_rival_conflicts_with_committed]),
    Step("get fruit",
         "Node {new} also appended a no-op of its own term. Once a majority "
         "had that, node {rival} could no longer win, and apple was committed.",
         [replied(b"apple"), _ends_with_own_no_op]),
    Step("restart {rival}",
         "Node {rival} is back, and its entry has been replaced. That entry "
         "was never committed.",
         [logs_match("all"), committed("fruit = apple", "rival")]),
], nodes=5, is_exact=True, tab="Cluster")

_DELAY_MS = 300
_FAST = write_latency(0, _DELAY_MS)
_SLOW_DISK = Story("The slow disk", [
    Step("load 16",
         "Sixteen clients are writing. A write is acknowledged once three of "
         "the five nodes have it on disk.", [_FAST]),
    Step(f"disk {{a}} {_DELAY_MS}; sleep 2",
         f"Each disk sync on node {{a}} now takes {_DELAY_MS} ms longer. The "
         "latency curve shows that clients do not wait for it.",
         [role("a", "follower"), _FAST]),
    Step(f"disk {{b}} {_DELAY_MS}; sleep 2",
         "Node {b} is slow too. The three fast nodes are still a majority.",
         [role("b", "follower"), _FAST]),
    Step(f"disk {{c}} {_DELAY_MS}",
         "Node {c} is slow too. Every majority now includes a slow disk, so "
         "every write waits: the third fastest disk sets the latency.",
         [write_latency(_DELAY_MS, math.inf)]),
    Step("disk {a} 0; disk {b} 0; disk {c} 0",
         "All disks are fast again, and so are the writes.", [_FAST]),
    Step("load 0", "Every acknowledged write has been read back.",
         [load_was_intact()]),
], nodes=5, is_exact=True, needs_fast_links=True, tab="Chart")

DEMO = LabDemo(
    what="a key-value store",
    reads={"GET": "KEY", "GETM": "KEY", "MGET": "KEY ...",
           "EXISTS": "KEY ...", "TTL": "KEY", "DBSIZE": ""},
    writes={"SET": "KEY VALUE", "DEL": "KEY ...", "INCR": "KEY",
            "INCRBY": "KEY N", "APPEND": "KEY VALUE",
            "CAS": "KEY VERSION VALUE"},
    columns=[Column("term", width=5), Column("commit", needs=44),
             Column("applied", needs=90),
             Column("keys", width=6, needs=40),
             Column("base", field="snapshot", width=5, needs=60)],
    details=["PEEK"], entry=entry, value=["PEEK", "{key}"],
    requirements=_REQUIREMENTS,
    stories=[_CUT_OFF, _HALVES, _FIGURE_8, _SLOW_DISK])
