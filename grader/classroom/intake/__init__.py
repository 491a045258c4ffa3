"""Finds the submissions in a download, and unpacks them safely."""
