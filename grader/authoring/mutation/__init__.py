"""`make mutants`: mechanical mutation testing of a lab's solution."""
