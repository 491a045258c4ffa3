"""Names of released kits that this lab's own tests no longer use.

A course's tests still import them from the modules that had them.
"""

WIDE = {"heartbeat_ms": 100, "election_min_ms": 1000, "election_max_ms": 1200,
        "rpc_timeout_ms": 90, "snapshot_log_bytes": 0}
