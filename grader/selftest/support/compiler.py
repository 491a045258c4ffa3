"""The compiler that make has chosen, as the start of a command."""

import os
import shlex

CC = shlex.split(os.environ.get("CC") or "cc")
