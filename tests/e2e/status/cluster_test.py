# SPDX-License-Identifier: Apache-2.0
"""What a cluster of the separate programs survives."""

import json
import unittest

from cluster_case import ClusterCase, poll_until


class ClusterRedundancyTest(ClusterCase):
    MASTERS = 3
    SERVERS = 3

    def await_check(self, status, **expected):
        def matches():
            done = self.cluster.ballast("status", "--check", "--json", check=False)
            seen = json.loads(done.stdout)["redundancy"]
            return done.returncode == status and all(seen[name] == value for name, value in expected.items())
        poll_until(matches, 20, str(expected))

    def test_voters_groups_and_chunk_servers_all_count(self):
        self.put_all({f"keys/{number}": self.random_bytes(10_000, number) for number in range(12)})
        self.await_check(0, directory_losses=1, disk_losses=0)
        poll_until(lambda: "\nstored    12 objects (117 KiB)" in self.cluster.ballast("status").stdout, 20, "the size")

        self.cluster.kill_process("master1")
        self.await_check(1, directory_losses=0, degraded=True)
        self.cluster.start_process("master1")
        self.await_check(0, directory_losses=1)

        self.cluster.ballast("group", "join", "2", *self.cluster.add_group(2))
        self.await_check(0, directory_losses=0)
        self.cluster.kill_process("chunkserver1")
        self.await_check(1, known=True, objects_below_wanted=12)


if __name__ == "__main__":
    unittest.main()
