"""Where the self-tests find the kit and their fixtures."""

import pathlib

SUPPORT = pathlib.Path(__file__).resolve().parent
SELFTEST = SUPPORT.parent
ROOT = SELFTEST.parents[1]
SOLVED = ROOT / "solution" / "selftest"  # fixtures that give away a lab
