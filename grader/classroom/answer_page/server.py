"""Serves the page until Ctrl-C."""

from __future__ import annotations

import asyncio
import json
import pathlib
import re
import sys
from typing import Callable

from basics import denied
from conclave.common import browser, stop_signals, surroundings
from conclave.course.course_file import CourseFile
from conclave.demo.web import Route, Web
from conclave.reports.bundle import bundle

from ..common.decoded import Formats
from ..common.trouble import Trouble
from ..reports import standing
from ..reports.inputs import Inputs
from ..results import steps, store
from .session import Json, Session

_PAGE = pathlib.Path(__file__).resolve().parent / "page"
_MAX_REQUEST_BYTES = 4 << 20  # A request may list every answer.
_AFTER_RESTART = "Each start prints a new address. All entries were saved.\n"


def open_session(results: pathlib.Path, plan: CourseFile, formats: Formats
                 ) -> Session:
    """Raises Trouble."""
    store.check(results)
    return Session(results, lambda: standing.read(
        results, Inputs(results, plan, formats).read()))


def run(results: pathlib.Path, plan: CourseFile, formats: Formats) -> None:
    """Raises Trouble."""
    session = open_session(results, plan, formats)
    print(f"{session.count_left()} of "
          f"{len(session.submissions) * len(session.questions)} answers are "
          f"left. Each entry is saved to {session.table_path}.")
    stop_signals.serve(lambda stop: _serve(session, stop))
    print(f"\nTo apply the entries to the grades, run:\n  "
          f"{session.report_command}")


def html() -> str:
    """The page has no data; it asks for all of them."""
    colors = steps.ROOT / "grader/conclave/reports/page/common.css"
    parts = {"STYLE": colors.read_text("utf-8")
             + (_PAGE / "answers.css").read_text("utf-8"),
             "SCRIPT": bundle(_PAGE / "main.js")}
    return re.sub(r"@(STYLE|SCRIPT)@", lambda found: parts[found[1]],
                  (_PAGE / "answers.html").read_text("utf-8"))


def reply(action: Callable[[Json], Json], body: str) -> str:
    try:
        return json.dumps(action(json.loads(body)))
    except Trouble as error:
        message = str(error)
    except OSError as error:
        message = str(surroundings.cause_of(error) or denied.denied(error)
                      or error)
    except (ValueError, LookupError, TypeError, AttributeError) as error:
        message = f"the request is invalid ({error!r:.200}); reload the page"
    return json.dumps({"error": message})


def _route(action: Callable[[Json], Json]) -> Route:
    async def answer(body: str) -> str:
        return reply(action, body)

    return answer


async def _serve(session: Session, stop: asyncio.Event) -> None:
    actions = (session.state, session.save, session.settle,
               session.clear_total, session.whole_file, session.document)
    web = Web(html, None, routes={("POST", action.__name__): _route(action)
                                  for action in actions},
              max_body_bytes=_MAX_REQUEST_BYTES, advice=_AFTER_RESTART)
    address = await web.open(0)
    print(f"The page is at {browser.forwarded(address)}"
          f"{browser.tunnel(address)}\nPress Ctrl-C to stop.", flush=True)
    if sys.stdout.isatty():
        await asyncio.to_thread(browser.open_page, address)
    await stop.wait()
    await web.close()
