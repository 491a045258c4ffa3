"""The made-up lab in the demo."""

from conclave.demo.lab import LabDemo

DEMO = LabDemo(what="doublers", reads={"DOUBLE": "NUMBER"}, leader="",
               sessions=False)
