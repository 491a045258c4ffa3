"""The switch between the fixed samples that CI runs and the full run.

`make test-all` sets CONCLAVE_TEST_ALL=1, and `make test-all ARGS=NAME` runs
one file in full.
"""

import os

IS_FULL = os.environ.get("CONCLAVE_TEST_ALL") == "1"
