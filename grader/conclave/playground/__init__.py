"""`make play`: a page on which the user is the network of a Raft cluster."""
