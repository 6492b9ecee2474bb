# SPDX-License-Identifier: Apache-2.0
"""Nothing is deleted on the strength of a remembered check: chunk files vanish or rot on the disks of
running servers, and then the cluster is asked to do without the copies that are left."""

import functools
import json
import os
import subprocess
import sys
import unittest

from chunk_replicas import CHUNK_FILES
from cluster_case import TOP, ClusterCase, poll_until

os.environ.update(CHUNK_FILES)

MB = 1_000_000
SECONDS = 120  # for a busy machine
CHUNK_DATA_OFFSET = 8192  # services/chunkserver/FORMATS.md


def vanish(path):
    """By hand, while its server runs."""
    path.unlink()


def rot(path):
    with open(path, "r+b") as file:
        file.seek(CHUNK_DATA_OFFSET + 500_000)
        byte = file.read(1)
        file.seek(-1, os.SEEK_CUR)
        file.write(bytes([byte[0] ^ 1]))


class DeletesTest(ClusterCase):
    SERVERS = 4
    SETTINGS = {"heartbeat-interval": "250ms", "min-replicas": "1", "rebalance-auto": "off"}

    def chunk_of(self, key):
        return json.loads(self.cluster.ballast("explain", key, "--json").stdout)["chunks"][0]

    def holders(self, chunk):
        """Server -> file of each that has the chunk on its disk."""
        found = {}
        for name in self.cluster.names("chunkserver"):
            for path in (self.cluster.path(name) / "chunks").rglob(chunk["handle"]):
                found[name] = path
        return found

    def wait_clean(self, what):
        poll_until(lambda: self.cluster.ballast("fsck", check=False).returncode == 0, SECONDS, what)

    def store(self, prefix, replicas, count=4):
        """Objects of one chunk each, reported and verified; key -> (bytes, chunk)."""
        contents = {f"{prefix}/{number}": os.urandom(MB + number) for number in range(count)}
        self.put_all(contents, "--replicas", replicas)
        objects = {key: (data, self.chunk_of(key)) for key, data in contents.items()}
        self.wait_clean("reports of what was written")
        return objects

    def wait_copies(self, objects, done, what):
        """Until done(holders) of every chunk; never is one without any file."""
        def all_done():
            held = [self.holders(chunk) for _, chunk in objects.values()]
            self.assertTrue(all(held), "no disk has a copy")
            return all(done(holders) for holders in held)
        poll_until(all_done, SECONDS, what)

    def compare(self, objects):
        self.assert_stored({key: data for key, (data, _) in objects.items()})

    @functools.cache
    def id_of(self, name):
        address = self.cluster.address(name)
        return next(s["server_id"] for s in json.loads(self.cluster.ballast("disk", "list", "--json").stdout)
                    if s["address"] == address)

    def surplus(self, prefix, harm):
        """Two of three copies are harmed, then one is wanted: it must be the good one that stays."""
        objects = self.store(prefix, replicas=3)
        for number, (_, chunk) in enumerate(objects.values()):
            held = self.holders(chunk)
            for name in sorted(held)[:number % 3] + sorted(held)[number % 3 + 1:]:
                harm(held[name])
        for key in objects:
            self.cluster.ballast("replicas", key, "1")
        self.wait_copies(objects, lambda held: len(held) == 1, "one copy each")
        self.compare(objects)
        self.wait_clean("nothing left to do")

    def test_surplus_goes_only_while_what_stays_is_on_its_disk(self):
        self.surplus("vanished", vanish)

    def test_surplus_goes_only_while_what_stays_is_sound(self):
        self.surplus("rotten", rot)

    def test_a_drain_leaves_nothing_that_cannot_be_read(self):
        for prefix, harm in (("drained-vanished", vanish), ("drained-rotten", rot)):
            objects = self.store(prefix, replicas=2)
            drained = sorted(self.holders(next(iter(objects.values()))[1]))[0]
            for _, chunk in objects.values():
                for name, path in self.holders(chunk).items():
                    if name != drained and drained in self.holders(chunk):
                        harm(path)
            self.cluster.ballast("disk", "drain", self.id_of(drained))
            try:
                self.wait_copies(objects, lambda held, drained=drained: len(held.keys() - {drained}) >= 2,
                                 "the drain")
                self.wait_clean("nothing left to do")
                self.cluster.kill_process(drained)
                self.compare(objects)
            finally:
                self.cluster.start_process(drained)
                self.cluster.ballast("disk", "undrain", self.id_of(drained))

    def test_a_move_takes_its_source_away_only_while_the_others_can_be_read(self):
        for prefix, harm in (("moved-vanished", vanish), ("moved-rotten", rot)):
            objects = self.store(prefix, replicas=2)
            moves = []
            for _, chunk in objects.values():
                source, other = sorted(self.holders(chunk).items())
                target = next(name for name in self.cluster.names("chunkserver")
                              if name not in (source[0], other[0]))
                harm(other[1])
                moves.append({"handle": int(chunk["handle"], 16), "from_server_id": self.id_of(source[0]),
                              "to_server_id": self.id_of(target)})
            answer = subprocess.run(
                [sys.executable, "-B", TOP / "examples/python/reflect.py", "--cluster",
                 self.cluster.shardctl, self.cluster.address("master1"),
                 "ballast.v1.Master/MoveReplicas", json.dumps({"moves": moves})],
                capture_output=True, text=True, check=True, timeout=SECONDS)
            self.assertEqual(len(json.loads(answer.stdout)["outcomes"]), len(moves), answer.stdout)
            # Whatever became of the moves, there are two good copies of each in the end.
            self.wait_clean("the repair")
            self.wait_copies(objects, lambda held: len(held) == 2, "two copies each")
            self.compare(objects)

    def test_a_deep_look_finds_what_nobody_has_noticed(self):
        # A server looks through its chunks when it has just started, and may be the first to notice; then
        # again after ten minutes. So the second or third try is all the deep look's.
        for attempt in range(5):
            objects = self.store(f"deep{attempt}", replicas=3)
            chunks = [chunk for _, chunk in objects.values()]
            harmed = {}  # handle -> server
            for chunk, harm in zip(chunks, (vanish, rot)):
                name, path = sorted(self.holders(chunk).items())[0]
                harm(path)
                harmed[chunk["handle"]] = self.id_of(name)
            nobody_knows = self.cluster.ballast("fsck", check=False).returncode == 0
            done = self.cluster.ballast("fsck", "--deep", "--json", check=False)
            found = {finding["handle"]: finding["server_id"]
                     for finding in map(json.loads, done.stdout.splitlines())
                     if finding["kind"] in ("KIND_CORRUPT", "KIND_MISSING")}
            self.assertLessEqual(found.items(), harmed.items(), done.stdout)
            if nobody_knows and found == harmed:
                self.assertEqual(done.returncode, 1, done.stderr)
                break
            self.wait_clean("the repair of what was noticed early")
        else:
            self.fail(f"not found: {harmed}, but {found}")
        # What was found is repaired.
        poll_until(lambda: self.cluster.ballast("fsck", "--deep", check=False).returncode == 0, SECONDS,
                   "the repair")
        self.assertIn("copies read", self.cluster.ballast("fsck", "--deep").stdout)
        self.compare(objects)


if __name__ == "__main__":
    unittest.main()
