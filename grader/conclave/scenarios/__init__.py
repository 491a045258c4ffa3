"""Scenarios: text files of moves that run on a simulated Raft cluster."""
