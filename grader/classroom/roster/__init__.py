"""Reads the list of students, and matches it with the submissions."""
