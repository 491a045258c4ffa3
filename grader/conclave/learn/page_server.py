"""Opens a page in a browser that cannot read this machine's files."""

from __future__ import annotations

import argparse
import asyncio
import functools
import pathlib
import threading

from ..common import browser, stop_signals
from ..demo.web import Web


@functools.lru_cache(maxsize=None)
def address_of(page: pathlib.Path) -> str:
    """Serves a page until this process ends. Each page has its own port and
    token, so no request names a file."""
    loop = asyncio.new_event_loop()
    address = loop.run_until_complete(Web(lambda: _read(page), None).open(0))
    threading.Thread(target=loop.run_forever, daemon=True).start()
    return browser.forwarded(address)


def _read(page: pathlib.Path) -> str:
    try:
        return page.read_text(encoding="utf-8", errors="replace")
    except OSError:
        return "This page was removed. Run the test again to get a new one."


async def _show(address: str, stop: asyncio.Event) -> None:
    print(f"The page is at {address}{browser.tunnel(address)}\n"
          "Press Ctrl-C to stop.", flush=True)
    # Ctrl-C need not wait for the browser to start.
    threading.Thread(target=browser.open_page, args=(address,),
                     daemon=True).start()
    await stop.wait()


def main() -> int:
    parser = argparse.ArgumentParser(prog="grader/open", description=__doc__)
    parser.add_argument("page", type=pathlib.Path, help="such as a timeline")
    page = parser.parse_args().page
    if page.suffix != ".html" or not page.is_file():
        parser.error(f"there is no HTML file {page}")
    address = address_of(page)
    stop_signals.serve(lambda stop: _show(address, stop))
    return 0
