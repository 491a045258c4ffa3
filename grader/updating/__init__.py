"""The command `make update`. grader/update.py starts it."""
