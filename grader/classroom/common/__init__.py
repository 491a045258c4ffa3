"""Errors, spreadsheets, dates and progress output."""
