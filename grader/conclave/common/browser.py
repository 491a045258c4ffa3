"""Opens a page in the user's browser."""

import os
import subprocess
import sys


def open_page(address: str) -> bool:
    """Returns False if there is neither a display nor $BROWSER. A text browser
    cannot show the pages, so none is started."""
    if not any(map(os.environ.get, ("BROWSER", "DISPLAY", "WAYLAND_DISPLAY"))):
        return False
    subprocess.Popen(
        [sys.executable, "-m", "webbrowser", address],
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL, start_new_session=True)
    return True
