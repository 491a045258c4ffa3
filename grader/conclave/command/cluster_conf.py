"""Prints the configuration for `make cluster-conf`."""

import os
import random

from ..common import ports

if __name__ == "__main__":
    with ports.claim(ports.BLOCK_PORTS - 1) as block:
        addresses = map(ports.address, random.sample(block.ports, 8))
    print("# If one of these ports is taken, delete this file and run "
          f"make cluster-conf.\ncluster {os.getuid() + 1}")
    for node in "node 1", "node 2", "node 3", "# node 4":
        print(f"{node} listen={next(addresses)} client={next(addresses)}")
