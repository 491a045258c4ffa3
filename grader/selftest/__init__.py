"""Gives pytest and unittest the import path and environment of run.py."""

from . import run

run.set_environment()
