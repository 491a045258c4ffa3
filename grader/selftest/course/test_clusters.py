"""A test with `clusters` meets each of them, from any starting seed."""

import unittest

from conclave.course import spec


async def body(c):
    """Nothing is injected."""


class Clusters(unittest.TestCase):
    def test_consecutive_seeds_use_each_cluster(self):
        test = spec.test(
            "Title", points=1, config={"apply_ms": 1, "lock_ms": 2},
            clusters=[{"ids": (0,)}, {"config": {"apply_ms": 5}}]
        )(body).conclave_test
        for first in (1, 2, 2 ** 47):
            met = [test.for_seed(first + one) for one in range(test.seeds)]
            self.assertCountEqual([(one.ids, one.config) for one in met], [
                ((0,), {"apply_ms": 1, "lock_ms": 2}),
                ((1, 2, 3), {"apply_ms": 5, "lock_ms": 2})])
