"""Compares grades with the last accepted or reported ones."""
