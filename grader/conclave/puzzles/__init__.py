"""Puzzles: one line of a student's code is changed, and harm must follow."""
