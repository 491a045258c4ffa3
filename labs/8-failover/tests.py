"""Failover, an elective: tests and points.

Parts B to D play everybody else around one node, frame by frame, where a moment
has to be met; else there are clusters. What clients saw, and the rules of
tests_rules.py, are judged after every test.
"""

from __future__ import annotations

from conclave import Lab

from . import (tests_active, tests_backup, tests_cluster, tests_detector,
               tests_drawn, tests_equal, tests_front, tests_primary, tests_rules,
               tests_views)
from .messages import MESSAGES

LAB = Lab(
    title="Elective: Failover", hours="14-18",
    parts={"A": "a detector: who is silent, and who was only slow",
           "B": "views: who decides who belongs to the group",
           "C": "a primary, its backups, and no request lost or done twice",
           "D": "active replicas: every member executes, in one order"},
    elective=True, messages=MESSAGES, rules=tests_rules.RULES)

# In the order of the parts.
FILES = (tests_detector, tests_views, tests_primary, tests_drawn, tests_backup,
         tests_front, tests_cluster, tests_active, tests_equal)
