"""Turns results into grades: overrides, partners and late penalties."""
