"""What is said to the instructor when something cannot be done."""

CONFLICT = "correct one of the files, or remove it with --withdraw"


class Trouble(Exception):
    """One sentence: what is wrong, where, and what to do. If a list may show
    the cause alone, the advice is a second argument."""

    def __str__(self) -> str:
        return "; ".join(map(str, self.args))
