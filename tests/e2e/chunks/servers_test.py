# SPDX-License-Identifier: Apache-2.0
"""Servers that come and go, and room that comes back, on real processes."""

import json
import unittest

from cluster_case import ClusterCase, poll_until

MIB = 1 << 20
SECONDS = 90  # for a busy machine


class ServersCase(ClusterCase):
    SETTINGS = {"heartbeat-interval": "500ms"}

    def ballast(self, *arguments):
        return self.cluster.ballast(*arguments).stdout

    def refusal(self, *arguments):
        done = self.cluster.ballast(*arguments, check=False)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        return done.stderr

    def servers(self, *flags):
        return json.loads(self.ballast("disk", "list", *flags, "--json"))

    def id_of(self, name):
        address = self.cluster.address(name)
        return next(s["server_id"] for s in self.servers() if s["address"] == address)

    def holders(self, key):
        chunk = json.loads(self.ballast("explain", key, "--json"))["chunks"][0]
        return {r["server_id"] for r in chunk["replicas"] if r["standing"].startswith("counts")}

    def wait_dead(self, server_id):
        poll_until(lambda: any(s["server_id"] == server_id and s["liveness"] == "dead"
                               for s in self.servers()), SECONDS, "the death")


class TwoServersTest(ServersCase):
    SERVERS = 2

    def test_a_server_with_last_copies_is_never_drained(self):
        data = self.random_bytes(MIB, seed=1)
        self.put("key", data)
        poll_until(lambda: len(self.holders("key")) == 2, SECONDS, "reports of what was written")
        first = self.id_of("chunkserver1")
        self.ballast("disk", "drain", first)
        poll_until(lambda: "cannot end now" in self.ballast("status", "-v"), SECONDS, "the reason")
        self.assertIn("add disks", self.ballast("status", "-v"))
        self.assertNotIn("taken away", self.ballast("status", "-v"))
        self.assertIn("is alive", self.refusal("disk", "remove", first))
        self.cluster.kill_process("chunkserver1")
        self.wait_dead(first)
        self.assertNotIn("taken away", self.ballast("status", "-v"))
        self.assert_same(self.get("key"), data)
        # The other one has the last copy now.
        second = self.id_of("chunkserver2")
        self.assertIn("last copy", self.refusal("disk", "remove", second))
        self.cluster.start_process("chunkserver1")
        self.ballast("disk", "undrain", first)
        poll_until(lambda: len(self.holders("key")) == 2, SECONDS, "the return")


class RemovalTest(ServersCase):
    SERVERS = 4

    def test_a_dead_server_is_removed_unless_it_has_a_last_copy(self):
        data = self.random_bytes(MIB, seed=2)
        self.put("single", data, "--replicas", "1")
        self.put("safe", data)
        poll_until(lambda: self.holders("single") and len(self.holders("safe")) == 3, SECONDS,
                   "reports of what was written")
        holder = next(iter(self.holders("single")))
        name = next(n for n in self.cluster.names("chunkserver") if self.id_of(n) == holder)
        self.cluster.kill_process(name)
        self.wait_dead(holder)
        refusal = self.refusal("disk", "remove", holder)
        self.assertIn("last copy", refusal)
        self.assertIn("single", refusal)
        self.assertNotIn("safe", refusal)
        self.assertIn(holder, [s["server_id"] for s in self.servers()])

        removal = self.ballast("disk", "remove", holder, "--force")
        self.assertIn("given up: 1 chunk of 1 object", removal)
        self.assertNotIn("erase", removal)
        self.assertNotIn(holder, [s["server_id"] for s in self.servers()])
        self.assertIn(holder, [s["server_id"] for s in self.servers("--removed")])
        self.assertNotIn("dead", self.ballast("status", "-v"))
        poll_until(lambda: len(self.holders("safe")) == 3, SECONDS, "the repair")

        # It comes back with what it has.
        self.ballast("disk", "undrain", holder)
        self.cluster.start_process(name)
        poll_until(lambda: self.holders("single") == {holder}, SECONDS, "the return")
        self.assert_same(self.get("single"), data)

    def test_another_zone_moves_what_is_stored(self):
        keys = [f"zones/{i}" for i in range(4)]
        for key in keys:
            self.put(key, self.random_bytes(MIB, seed=3), "--replicas", "2")
        poll_until(lambda: all(len(self.holders(key)) == 2 for key in keys), SECONDS,
                   "reports of what was written")
        other = self.id_of("chunkserver4")
        self.cluster.stop_process("chunkserver4")
        self.cluster.add_arguments("chunkserver4", "--zone", "other")
        self.cluster.start_process("chunkserver4")
        poll_until(lambda: all(other in self.holders(key) and len(self.holders(key)) == 2
                               for key in keys), SECONDS, "a copy of each in the other zone")


class RoomTest(ServersCase):
    SERVERS = 0
    SETTINGS = {"heartbeat-interval": "500ms", "default-replicas": "2"}

    def fits(self, key):
        return self.cluster.ballast("put", self.scratch / "source", key, check=False,
                                    timeout=120).returncode == 0

    def test_deleted_objects_make_room_when_asked(self):
        for number in (1, 2):
            self.cluster.add_chunkserver(number, capacity="200MiB")
        self.cluster.wait_ready()
        self.put("first", self.random_bytes(150 * MIB, seed=4))
        self.ballast("rm", "first")
        self.assertIn("become free", self.ballast("status", "-v"))
        self.assertIn("300 MiB", self.ballast("free"))
        poll_until(lambda: self.fits("second"), SECONDS, "room")
        self.ballast("rm", "--now", "second")
        poll_until(lambda: self.fits("third"), SECONDS, "room")
        self.assertIn("no deleted objects", self.ballast("free"))
        self.ballast("rm", "third")
        self.ballast("put", self.scratch / "source", "fourth")  # reclaims the space itself


if __name__ == "__main__":
    unittest.main()
