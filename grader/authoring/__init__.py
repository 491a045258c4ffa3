"""`make new-lab` and `make check-lab`; see docs/writing-labs.md."""
