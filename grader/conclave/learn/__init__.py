"""`make learn`: leads a student from task to task."""
