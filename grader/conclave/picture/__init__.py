"""The picture of a cluster, which the demo and the playground share."""
