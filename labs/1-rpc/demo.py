"""Lab 1 in `make demo` and `make play`: each node has a counter, to which the
others can add."""

from conclave.demo.lab import Column, LabDemo

DEMO = LabDemo(
    what="nodes that call each other", nodes=2, leader="", sessions=False,
    reads={"SERVICE.COUNTER": ""},
    writes={"RPC.CALL": "NODE add N [TIMEOUT MS] [ATTEMPT MS] [SESSION NAME]"},
    probe=["SERVICE.COUNTER"], columns=[Column("counter", is_probe=True)],
    load=())
