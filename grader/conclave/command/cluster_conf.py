"""Prints the configuration for `make cluster-conf`."""

import os
import random

from ..common import ports

if __name__ == "__main__":
    with ports.claim(ports.BLOCK_PORTS - 1) as block:
        addresses = map(ports.address, random.sample(block.ports, 8))
    print("# From lab 5 on, run this once for each node, and then start all "
          "without --init:\n"
          "#     build/release/labs/node-kv --config build/cluster.conf "
          "--id 1 --data build/n1 --init")
    print("# If one of these ports is taken, delete this file and run "
          f"make cluster-conf.\ncluster {os.getuid() + 1}")
    for node in "node 1", "node 2", "node 3", "# node 4":
        print(f"{node} listen={next(addresses)} client={next(addresses)}")
