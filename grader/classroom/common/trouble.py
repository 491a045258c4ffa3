"""What is said to the instructor when something cannot be done."""

CONFLICT = "correct one of the files, or remove it with --withdraw"


class Trouble(Exception):
    """One sentence: what is wrong, where, and what to do."""
