"""The results directory: reading it, and writing each student's files."""
