"""The third stage of a grade: chooses a failure, and looks for its cause.

Nothing here changes a status or a score.
"""
