"""Errors, spreadsheets, dates and progress output that all of class grading uses."""
