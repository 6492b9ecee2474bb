# SPDX-License-Identifier: Apache-2.0
"""Reads of compressed chunks and of members of bundles while their servers fail."""

import json
import random

from chunk_replicas import replicas
from cluster_case import poll_until
from disk_case import flip_bit

BUCKET = "coded"
PLAIN, COMPRESSED, STRIPED = (f"{BUCKET}/{name}" for name in ("plain0", "text0", "large"))


class CodedReads:
    """For a ClusterCase that runs no other test. A reader is a function from a key to the object's bytes."""

    SERVERS = 6
    SHARDS = 1
    SETTINGS = {"heartbeat-interval": "2s", "grace": "0s"}

    def query(self, *arguments):
        return json.loads(self.cluster.ballast(*arguments, "--json").stdout)

    def copies(self, key):
        """Of the first chunk or its first fragment, by server."""
        chunk = self.query("explain", key)["chunks"][0]
        handle = (chunk["fragments"][0] if key == STRIPED else chunk)["handle"]
        return {name: replica for name in self.cluster.names("chunkserver")
                if (replica := replicas(self.cluster.path(name)).get(handle))}

    def store_coded_objects(self):
        self.query("protection", "--erasure", "4+2", "--wait")
        self.query("settings", "--compression", "on")
        draw = random.Random(1).randbytes
        self.objects = {STRIPED: draw(1_300_001).hex().encode()}
        for number in range(2):
            self.objects[f"{BUCKET}/plain{number}"] = draw(300_000 + number)
            self.objects[f"{BUCKET}/text{number}"] = draw(290_000 + number).hex().encode()
        self.put_all(self.objects)
        for key in (COMPRESSED, STRIPED):
            self.assertLess(self.query("stat", key)["compressed_bytes"], len(self.objects[key]))
        poll_until(lambda: all(len(self.copies(key)) == 1 for key in self.objects), 20, "a bundle has formed", 1)

    def check_reads(self, readers, state, keys=(PLAIN, COMPRESSED, STRIPED)):
        for reader in readers:
            for key in keys:
                self.assert_same(reader(key), self.objects[key], f"{reader.__name__} of {key}, {state}")

    def check_damage(self, reader):
        """The reader is the first to meet the damage."""
        for key in (PLAIN, COMPRESSED, STRIPED):
            for replica in self.copies(key).values():
                flip_bit(replica.path, replica.offset + replica.length - 100)
            self.check_reads([reader], "damaged", [key])
            poll_until(lambda: self.cluster.ballast("fsck", "--deep", check=False).returncode == 0, 10,
                       "the damage is repaired", 0.3)

    def check_freeze(self, readers):
        [name] = self.copies(PLAIN)
        self.cluster.pause_process(name)
        self.check_reads(readers, "frozen")
        self.cluster.resume_process(name)
        self.cluster.wait_ready()

    def check_kills(self, readers):
        for name in [next(iter(self.copies(key))) for key in (PLAIN, COMPRESSED)]:
            self.cluster.kill_process(name)
        self.check_reads(readers, "just killed")
