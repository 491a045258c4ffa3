"""What grader/grade makes of a command line, without grading anything."""

import io
from unittest import mock

from conclave import cli
from conclave.command import grade_settings, options
from conclave.course.results import Grade
from conclave.reports.report import Report


def settings_of(*args):
    parsed = options.parse([str(arg) for arg in args])
    return grade_settings.resolve(parsed, grade_settings.open_code(parsed))


def order_of(*args):
    """The Order that the engine would get, and the report with its notes."""
    report = Report(io.StringIO())
    engine = mock.Mock(return_value=Grade([], 1, ""))
    with mock.patch.object(cli, "_grade", engine), \
            mock.patch.object(cli, "exit_status", return_value=0), \
            mock.patch.object(cli.clangd, "refresh"), \
            mock.patch("signal.signal"):
        status = cli.main([str(arg) for arg in args], report)
    assert status == 0, args
    return engine.call_args[0][0], report
