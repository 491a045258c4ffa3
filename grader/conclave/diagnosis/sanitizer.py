"""Finds invalid accesses and leaks with AddressSanitizer."""

from __future__ import annotations

import pathlib
import re
from dataclasses import dataclass

from ..worlds.replay import Output
from ..worlds.sim_end import NodeEnd
from .bug import Bug
from .rerun import Rerun
from .sources import Sources

# The simulator looks for leaks and names source lines itself.
_OPTIONS = {
    "ASAN_OPTIONS": "detect_leaks=0:symbolize=0:detect_odr_violation=0:"
                    "detect_stack_use_after_return=1:"
                    "max_uar_stack_size_log=16:"
                    "quarantine_size_mb=16:allocator_may_return_null=1:"
                    "verify_asan_link_order=0",
    "UBSAN_OPTIONS": "symbolize=0"}
_FINDING = re.compile(r"^finding (\d+)@(\d+):(\d+) (.*)$", re.MULTILINE)


@dataclass(frozen=True)
class Sanitizer:
    """The instrumented simulator and node."""

    simulator: pathlib.Path
    node: pathlib.Path

    def run(self, rerun: Rerun, zero_fill: bool = False) -> Output:
        """Stops at the first invalid access."""
        return rerun.run([str(self.simulator), "--findings",
                          *(["--zero-fill"] if zero_fill else [])],
                         self.node, _OPTIONS)


def bugs_in(output: Output, rerun: Rerun, sources: Sources) -> list[Bug]:
    """The memory bugs in the output that lead to a line of the student's."""
    bugs = []
    for seed, time_us, node, text in _FINDING.findall(output.text):
        bug = Bug.parse(text, sources, NodeEnd.CRASHED.defect(text))
        bug.test = rerun.test_of(seed)
        # The page of a randomized test has other faults: the shrunk ones.
        if rerun.scripted:
            bug.event = int(time_us), int(node)
        # Instrumented code is slower, so it may seem to loop endlessly.
        if bug.kind and not bug.defect.is_runaway and bug.place is not None:
            bugs.append(bug)
    return bugs
