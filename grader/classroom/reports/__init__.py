"""Pages, tables and feedback archives that are made from the results."""
