"""Interview sheets: questions about changes to a student's own code."""
