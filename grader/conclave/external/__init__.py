"""The grader's connections to other languages and tools.

--node      grades a node written in any language (docs/other-languages.md)
--history   exports a history for another checker (docs/checking.md)
"""

from .run import grade

__all__ = ["grade"]
