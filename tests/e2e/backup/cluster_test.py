# SPDX-License-Identifier: Apache-2.0
"""Backup and restore of a cluster of the separate programs, with two master groups."""

import shutil
import subprocess
import unittest

from chunk_replicas import replicas
from cluster_case import BINARIES, ClusterCase, poll_until


class ClusterTest(ClusterCase):
    SERVERS = 3
    MASTERS = 3
    SHARDS = 4
    SETTINGS = {"heartbeat-interval": "1s", "grace": "0s"}

    def chunks(self):
        return {(path, handle) for path in self.cluster.folder.glob("chunkserver*") for handle in replicas(path)}

    def write(self, prefix):
        objects = {f"{prefix}/{number}": self.random_bytes(20_000, f"{prefix}{number}") for number in range(12)}
        self.put_all(objects)
        return objects

    def delete(self, keys, remaining):
        self.cluster.ballast("rm", *keys)
        poll_until(lambda: self.chunks() == remaining, 15, "the space is free")

    def test_restores_every_group_although_shards_migrated_after_the_backup(self):
        cluster, file, target = self.cluster, self.scratch / "backup", self.scratch / "restored"
        objects = self.write("old")
        cluster.ballast("group", "join", "2", *cluster.add_group(2))
        cluster.kill_process("master1")
        cluster.ballast("backup", file)
        saved = file.read_bytes()

        cluster.kill_process("master2.1")
        cluster.ballast("group", "leave", "2", "--no-wait")
        refused = cluster.ballast("backup", file, "--timeout", "3s", check=False)
        self.assertIn("shards are migrating", refused.stderr)
        self.assertEqual((refused.returncode, file.read_bytes()), (1, saved))
        cluster.start_all()
        before = self.chunks()
        self.delete(self.write("fence"), before)  # chunk servers see later configurations
        cluster.stop()

        target.mkdir()
        cluster.ballast("restore", "--separate", file, target)
        for directory, name in (("shardctl", "shardctl1"), ("master", "master1"), ("master-2", "master2.1")):
            shutil.rmtree(cluster.path(name))
            (target / directory).rename(cluster.path(name))
        for service in ("shardctl", "master"):
            voters = ",".join(f"{node}={cluster.address(f'{service}{node}')}" for node in (1, 2, 3))
            subprocess.run([BINARIES / service, "grow", "--folder", cluster.path(f"{service}1"), "--voters", voters],
                           check=True, capture_output=True)
            for node in (2, 3):
                cluster.replace_folder(f"{service}{node}")
        self.setUp()

        objects.update(self.write("new"))
        cluster.ballast("group", "weight", "2", "3")  # a restored shard migrates
        cluster.kill_process("master1")
        self.assert_stored(objects)
        self.delete(objects, set())


if __name__ == "__main__":
    unittest.main()
