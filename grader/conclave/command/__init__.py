"""The parts of grader/grade (cli.py) around the grading engine."""
