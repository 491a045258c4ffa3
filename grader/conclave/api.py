"""The names that tests import from the package `conclave`."""
# flake8: noqa: F401
# mypy: implicit-reexport

import contextlib

from .common.failure import Failure, own_stages
from .common.patience import Patience
from .common.resp import RespError
from .common.table import Table
from .common.tolerance import TOLERANCE_MS
from .course.rule import Breach, rule
from .course.spec import Lab, exploration, test
from .language.choices import any_bytes, sizes_up_to, sparse_ids
from .language.durations import check_prompt, suspend
from .language.load import check_ends_under_load
from .language.outages import (Speed, check_no_promise, check_stalled_disk,
                               repeat_slowly, wait_out)
from .language.client import coroutines
from .language.cluster import Cluster
from .language.disk import Region, changed
from .language.kv_clients import Clients
from .language.seat import Follower, Seat, follow, leads, power_cut, sit
from .language.start import start_crashing, try_start
from .observed.frames import (BadBytes, Frame, Message, Method, Reader,
                              encode_reply, encode_request)
from .observed.history import listed
from .observed.record import APPLY, RESTORE, SNAPSHOT, START, Act

with contextlib.suppress(ImportError):  # where lab 12 is handed out
    from .hunting.words import BRISK, CALM, SLOW, encode_command, hunt, requests
