"""Runs the grader on submissions, and reuses results that are up to date."""
