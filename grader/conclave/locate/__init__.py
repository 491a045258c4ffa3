"""The fourth stage of a grade: where a student is, and what comes next."""
