"""Fills in the gradebook files of Canvas and Moodle."""
