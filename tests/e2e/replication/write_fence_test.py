# SPDX-License-Identifier: Apache-2.0
"""A write fence stays in force when shards migrate and masters restart."""

import unittest

from cluster_case import ClusterCase
from write_fence import fence_as_moved, is_fenced


class WriteFenceTest(ClusterCase):
    SERVERS = 3
    SHARDS = 4

    def test_a_later_group_enforces_it(self):
        self.put("key", b"old")
        fence_as_moved(self.cluster, 1)
        self.assertTrue(is_fenced(self.cluster, "key"))
        self.cluster.ballast("group", "join", 2, *self.cluster.add_group(2))
        self.cluster.ballast("group", "leave", 1)
        self.cluster.restart_process("master2.1", kill=True)
        for key in ("key", "a/1", "b/2", "c/3"):
            self.assertTrue(is_fenced(self.cluster, key), key)
        self.assertEqual(self.get("key"), b"old")


if __name__ == "__main__":
    unittest.main()
