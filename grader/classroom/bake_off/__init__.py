"""Runs the nodes of different students in the same cluster."""
