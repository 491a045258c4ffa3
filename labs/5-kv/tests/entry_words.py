"""The names that earlier kits had for the decoders in messages.py."""

from .messages import FORMAT
from .messages import commands_text as commands_in_words
from .messages import entry_text as entry_in_words

__all__ = ["FORMAT", "commands_in_words", "entry_in_words"]
