# SPDX-License-Identifier: Apache-2.0
"""Repair, drains and the verbs about them, on real processes."""

import json
import os
import unittest

from cluster_case import ClusterCase, poll_until, scaled

MIB = 1 << 20
SECONDS = 60  # for a busy machine


class HealingCase(ClusterCase):
    def ballast(self, *arguments, check=True):
        return self.cluster.ballast(*arguments, check=check).stdout

    def servers(self):
        return json.loads(self.ballast("disk", "list", "--json"))

    def fsck_is_clean(self):
        return self.cluster.ballast("fsck", check=False).returncode == 0

    def wait_healed(self, what):
        # Twice in a row: between a death and the look at what it held, all seems well.
        poll_until(self.fsck_is_clean, SECONDS, what)

    def store(self, prefix, count):
        self.objects = {f"{prefix}/{i}": os.urandom(scaled(1, 3) * MIB + i) for i in range(count)}
        self.put_all(self.objects)

    def compare(self):
        self.assert_stored(self.objects)

    def id_of(self, name):
        address = self.cluster.address(name)
        return next(s["server_id"] for s in self.servers() if s["address"] == address)

    def liveness(self, name):
        address = self.cluster.address(name)
        return next(s["liveness"] for s in self.servers() if s["address"] == address)


class LastCopiesTest(HealingCase):
    SERVERS = 3
    SETTINGS = {"heartbeat-interval": "60s", "default-replicas": "2"}  # a death takes 3 minutes

    def test_last_copies_do_not_wait_for_a_death(self):
        self.store("last", 12)
        self.cluster.kill_process("chunkserver1")
        left = [self.cluster.address(f"chunkserver{i}") for i in (2, 3)]
        poll_until(lambda: all(s["chunk_count"] == len(self.objects) for s in self.servers()
                               if s["address"] in left), SECONDS, "the copies")
        self.assertEqual(self.liveness("chunkserver1"), "suspect")
        self.cluster.kill_process("chunkserver2")
        self.compare()


class HealingTest(HealingCase):
    SERVERS = 5
    SETTINGS = {"heartbeat-interval": "1s", "default-replicas": "2"}

    def test_a_dead_servers_chunks_are_copied_by_themselves(self):
        self.store("dead", 12)
        self.wait_healed("reports of what was written")
        self.cluster.kill_process("chunkserver1")
        try:
            poll_until(lambda: self.liveness("chunkserver1") == "dead", SECONDS, "the death")
            self.wait_healed("the repair")
            # Another one: had nothing been copied, some object would have lost both its copies.
            self.cluster.kill_process("chunkserver2")
            self.compare()
        finally:
            for name in ("chunkserver1", "chunkserver2"):
                self.cluster.start_process(name)
        poll_until(lambda: self.liveness("chunkserver2") == "alive", SECONDS, "the return")

    def test_two_drained_servers_end_empty_and_can_be_taken_back(self):
        self.store("drain", 12)
        self.wait_healed("reports of what was written")
        names = ["chunkserver3", "chunkserver4"]
        ids = [self.id_of(name) for name in names]
        out = self.ballast("disk", "drain", ids[0], self.cluster.address(names[1]))
        self.assertIn("draining", out)
        try:
            poll_until(lambda: all(s["chunk_count"] == 0 for s in self.servers()
                                   if s["server_id"] in ids), SECONDS, "the drain")
            poll_until(lambda: self.ballast("status", "-v").count("it can be taken away") == 2, SECONDS,
                       "the news of it")
            self.compare()
        finally:
            self.ballast("disk", "undrain", *ids)

    def test_the_verbs_explain_what_is_there(self):
        self.store("explain", 1)
        key = next(iter(self.objects))
        text = self.ballast("explain", key)
        self.assertIn("2 replicas wanted", text)
        self.assertEqual(text.count("  ok"), 2, text)
        explained = json.loads(self.ballast("explain", key, "--json"))
        handle = explained["chunks"][0]["handle"]
        self.assertIn(f"chunk {handle}", self.ballast("explain", handle))
        server = self.id_of("chunkserver5")
        self.assertIn("% full", self.ballast("explain", server))
        self.assertNotEqual(self.cluster.ballast("explain", "no/such/key", check=False).returncode, 0)
        check = json.loads(self.ballast("rebalance", "check", "--json"))
        self.assertEqual(check["overloaded"], [])
        plan = json.loads(self.ballast("rebalance", "plan", "--json"))
        self.assertEqual(int(plan["moves_planned"]), 0)
        self.assertIn("nothing to do", self.ballast("rebalance", "run"))
        self.assertIn("repair", self.ballast("status", "-v"))

    def test_wrong_names_are_refused(self):
        for arguments in (["disk", "drain", "nobody"], ["fsck", "--purge", "12"], ["rebalance", "flatten"],
                          ["rebalance", "plan", "--moves", "100000"]):
            done = self.cluster.ballast(*arguments, check=False)
            self.assertNotEqual(done.returncode, 0, arguments)
            self.assertEqual(done.stdout, "")


if __name__ == "__main__":
    unittest.main()
