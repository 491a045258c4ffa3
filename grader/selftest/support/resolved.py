"""What grader/grade makes of a command line, without grading anything."""

import io
from unittest import mock

from conclave import cli, external
from conclave.command import grade_settings, options
from conclave.reports.report import Report


def settings_of(*args):
    parsed = options.parse([str(arg) for arg in args])
    return grade_settings.resolve(parsed, grade_settings.open_code(parsed))


def order_of(*args):
    """The Order that the engine would get, and the report with its notes."""
    report = Report(io.StringIO())
    engine = mock.Mock(return_value=0)
    with mock.patch.object(cli, "grade_all", engine), \
            mock.patch.object(external, "grade", engine), \
            mock.patch("signal.signal"):
        status = cli.main([str(arg) for arg in args], report)
    assert status == 0, args
    return engine.call_args[0][0], report
