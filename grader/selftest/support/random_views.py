"""Generates views for the picture, with every role, message type and term."""

from conclave.picture.view import ShardView

ROLES = ("leader", "candidate", "follower", "down", "paused", "silent",
         "primary", "spare")
KINDS = ("RequestVote", "VoteReply", "PreVote", "PreVoteReply", "Other",
         "AppendEntries", "AppendReply", "InstallSnapshot", "SnapshotReply")


def _node(rng, number):
    base = rng.choice([0, 0, rng.randrange(20)])
    # The demo has only a log's end, which may overlap the snapshot.
    index = rng.choice([base, base, rng.randrange(base + 5)])
    log, term = [], rng.randrange(8)
    for _ in range(rng.randrange(6)):
        length, term = rng.choice([1, 1, 2, 9]), term + rng.randrange(2)
        log.append([index + 1, index + length, term])
        index += length
    if index < base or not log:
        log, index = [], base
    count = rng.randint(0, index - log[0][0] + 1) if log else 0
    return dict(
        id=number, role=rng.choice(ROLES), term=term, lines=[f"term {term}"],
        style=rng.choice(["", "", "", "unconfirmed", "stalled"]),
        badge=rng.choice(["", "Other lost"]), timer=rng.choice([(), (9, 30)]),
        commit=rng.randint(0, index), base=base, log=log,
        commands=[f"<{at}>" for at in range(index - count + 1, index + 1)],
        ineffective=[rng.randint(0, index)], syncs=rng.choice([None, 0, 1]),
        indexes=rng.choice([(), (None, 0), (4, 3)]))


def random_view(rng):
    ids = range(1, rng.randint(2, 7) + 1)
    links = [(a, b) for a in ids for b in ids if a != b]
    view = dict(
        nodes=[_node(rng, number) for number in ids], delivered=[],
        messages=[dict(
            link=link, name="", kind=rng.choice(KINDS), fields="",
            label=rng.choice(["", "ok", "refused", "entry 2"]),
            late=rng.random() < .2, routine=rng.random() < .2,
            fate=rng.choice(["flying", "delivered", "lost"]),
            mark=rng.choice(["", "", "named", "cited", "dimmed"]))
            for link in rng.choices(links, k=len(ids))],
        sides=rng.choice([[], [[number] for number in ids]]),
        cuts=rng.sample(links, rng.randrange(len(links))),
        clients=[(1, "GET a", "")],
        panels=[[["key", "value"], ["a", "1"], ["A note."]]],
        has_logs=True, has_tables=True, leader=1, is_busy=rng.random() < .1)
    if rng.random() < .1:
        view["unit"] = "group"
        for node in view["nodes"]:
            node["shards"] = [ShardView(0, False, 0, 0),
                              ShardView(1, True, 0, 0)]
    return view


def tagged_view(count, tags, timeline):
    """So many nodes, whose boxes are full and have the same tags."""
    nodes = [dict(id=node, role="follower", lines=["term 1", "voted for 1"],
                  tags=tags, timer=(), syncs=None)
             for node in range(1, count + 1)]
    return dict(nodes=nodes, timeline=timeline, messages=[], sides=[], cuts=[],
                clients=[], panels=[], has_logs=False, has_tables=True)
