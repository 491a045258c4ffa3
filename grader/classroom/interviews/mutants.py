"""The names that kit 1.7 defined here, for scripts that import them."""

from conclave.puzzles.mutants import (Edit, Mutant, squeezed, text_of,
                                      without_comments)

from .questions import candidates

__all__ = ["Edit", "Mutant", "candidates", "squeezed", "text_of",
           "without_comments"]
