#!/usr/bin/env python3
"""Runs one file of tests: the command that the pages of released kits name.

    grader/selftest/lines.py grader/selftest/sandbox/test_attacks.py
"""

import os
import pathlib
import sys

NAME = pathlib.Path(sys.argv[1]).stem.replace("test_", "", 1)
RUN = pathlib.Path(__file__).resolve().with_name("run.py")
os.execv(sys.executable, [sys.executable, str(RUN), NAME])
