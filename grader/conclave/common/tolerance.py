"""The timing tolerance of all tests that compare a node with a model.

A correct node may poll or tick, and so act later than the model. Tests add the
delays that they inject themselves. docs/student.md states this number.
"""

TOLERANCE_MS = 50
