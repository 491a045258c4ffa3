"""Every view of a grade's failure, as text."""

import html
import io
import json

from adapters import convert, shown
from after_grade import learn_outcome, show
from conclave.reports import json_file, junit
from conclave.reports.report import Report


def platforms(data, seen=shown.Shown()):
    """By form. GitHub's is in base64, and Classroom 50's has no details."""
    view = shown.look(data, seen)
    return {"view": json.dumps(view.result), **{
        name: render(view) for name, render in convert.FORMS.items()
        if name not in ("github", "classroom50")}}


def local(grade, directory):
    """By view, without the page. JUnit's file is written to `directory`."""
    screen = io.StringIO()
    report = Report(screen, (100, 1000))
    report.lists_failures = True  # as with -v, which shows every hint
    show(report, grade)
    outcome = learn_outcome(grade)
    junit.write(grade, directory / "junit.xml")
    return {
        "terminal": screen.getvalue(),
        "learn": "\n".join([*outcome.problem, *outcome.hint,
                            *outcome.details]),
        "learn, short": "\n".join(part.text for part in outcome.parts),
        "junit": html.unescape((directory / "junit.xml").read_text()),
        "json": json.dumps(json_file.data_of(grade))}
