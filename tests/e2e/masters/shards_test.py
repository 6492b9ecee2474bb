# SPDX-License-Identifier: Apache-2.0
"""Shards move between groups of masters, on real processes, while clients go on."""

import json
import unittest

from cluster_case import ClusterCase, full_only, poll_until, scaled
from groups_test import Clients

MIB = 1 << 20
CALLS = scaled(6, 20)  # that show that the clients go on


class ShardsTest(ClusterCase):
    SERVERS = 3
    MASTERS = 1
    SHARDS = 64

    def shards(self):
        """Group -> number of shards it serves; without groups that have no leader now."""
        done = self.cluster.ballast("status", "--json", check=False, timeout=900)
        members = json.loads(done.stdout).get("members", [])
        return {member["group_id"]: member["shard_count"] for member in members
                if member.get("is_leader")}

    def await_shards(self, wanted):
        poll_until(lambda: self.shards() == wanted, 30, f"the shards are not where they belong")

    def check(self, objects):
        listed = self.cluster.ballast("ls", "--limit", "100000").stdout.splitlines()
        for key in objects:
            self.assertIn(key, listed)
        self.assert_stored(objects)
        self.assertEqual(len(listed), len(set(listed)))
        folders = sorted({key.partition("/")[0] + "/" if "/" in key else key for key in listed})
        self.assertEqual(self.cluster.ballast("ls", "--delimiter", "/").stdout.splitlines(), folders)

    def test_groups_join_and_leave_under_clients(self):
        objects = {f"{number % 7}/object{number:03}": self.random_bytes(MIB if number % 8 == 0 else 50, number)
                   for number in range(60)}
        self.put_all(objects)
        with Clients(self) as clients:
            for group in (2, 3):
                self.cluster.ballast("group", "join", group, *self.cluster.add_group(group))
            self.await_shards({1: 22, 2: 21, 3: 21})
            self.check(objects)
            self.cluster.ballast("shard", "move", 5, 3)
            # The first group goes, with its masters.
            self.cluster.ballast("group", "leave", 1)
            poll_until(lambda: sum(self.shards().values()) == 64 and len(self.shards()) == 2, 30,
                       "the first group does not leave")
            self.cluster.stop_process("master1")
            clients.calls = 0
            poll_until(lambda: clients.calls > CALLS, 30, "clients do nothing")
        self.assertEqual(clients.failures, [])
        self.check({**objects, **clients.last})
        # A shard that has just arrived cannot be examined until the disks have reported it.
        poll_until(lambda: self.cluster.ballast("fsck", check=False).returncode == 0, 30, "fsck fails")


class ShardFaultsTest(ClusterCase):
    SERVERS = 3
    MASTERS = 3
    CONTROLLERS = 1
    SHARDS = 32

    def test_masters_die_on_both_sides(self):
        with Clients(self) as clients:
            addresses = self.cluster.add_group(2, masters=3)
            for round_ in range(scaled(1, 3)):
                self.cluster.ballast("group", "join", 2, *addresses, "--no-wait")
                for group in (1, 2):
                    leader = []
                    poll_until(lambda: leader.append(self.cluster.leading_master(group))
                               or leader[-1], 10, f"nobody leads group {group}")
                    self.cluster.kill_process(leader[-1])
                    self.cluster.start_process(leader[-1])
                poll_until(lambda: self.shards() == {1: 16, 2: 16}, 60, "no end")
                self.cluster.ballast("group", "leave", 2)
                poll_until(lambda: self.shards().get(1) == 32, 60, "no end")
        self.assertEqual(clients.failures, [])
        self.assert_stored(clients.last)

    shards = ShardsTest.shards


@full_only
class ShardCyclesTest(ClusterCase):
    """Three groups that hand shards round, while the controller, a source and a target go and come back."""
    SERVERS = 3
    SHARDS = 6

    def owners(self):
        listed = json.loads(self.cluster.ballast("shards", "--json").stdout)["shards"]
        return {one["shard"]: one["group_id"] for one in listed if "from_group" not in one}

    def restart(self, name):
        self.cluster.kill_process(name)
        self.cluster.start_process(name)

    def test_shards_go_round_and_what_is_not_concerned_is_served(self):
        for group in (2, 3):
            self.cluster.ballast("group", "join", group, *self.cluster.add_group(group))
        objects = {}
        by_shard = {}
        for number in range(200):
            if len(by_shard) == self.SHARDS:
                break
            key = f"objects/{number}"
            objects[key] = self.random_bytes(MIB, number)
            self.put(key, objects[key])
            chunk = json.loads(self.cluster.ballast("explain", key, "--json").stdout)["chunks"][0]["handle"]
            by_shard[int(chunk[:4], 16)] = key
        self.assertEqual(len(by_shard), self.SHARDS)
        next_group = {1: 2, 2: 3, 3: 1}
        with Clients(self) as clients:
            for gone in ("shardctl", "master1", "master2.1", "master3.1"):
                with self.subTest(gone=gone):
                    wanted = {shard: next_group[group] for shard, group in self.owners().items()}
                    self.assertEqual(len(wanted), self.SHARDS)
                    for shard, group in wanted.items():
                        self.cluster.ballast("shard", "move", shard, group, "--no-wait")
                        if shard == 2:
                            self.restart(gone)
                    poll_until(lambda: self.owners() == wanted, 60, "the shards do not arrive")
            # A dead group concerns nobody but its own shards, whatever else goes on.
            self.cluster.kill_process("master3.1")
            living = [shard for shard, group in self.owners().items() if group != 3]
            self.cluster.ballast("shard", "move", living[0], 2)
            for shard in living:
                self.assert_same(self.get(by_shard[shard]), objects[by_shard[shard]], shard)
            # What it has waits for it, for as long as that takes.
            waiting = next(shard for shard in by_shard if shard not in living)
            self.cluster.ballast("shard", "move", waiting, 1, "--no-wait")
            self.assertNotIn(waiting, self.owners())
            self.cluster.start_process("master3.1")
            poll_until(lambda: self.owners().get(waiting) == 1, 60, "the shard does not arrive")
        self.assertEqual(clients.failures, [])
        self.assert_stored({**objects, **clients.last})


@full_only
class CancelTest(ClusterCase):
    SERVERS = 3
    SHARDS = 8

    def moving(self):
        listed = json.loads(self.cluster.ballast("shards", "--json").stdout)
        return [shard["shard"] for shard in listed["shards"] if "from_group" in shard]

    def explain(self, shard):
        return self.cluster.ballast("explain", "--shard", shard, timeout=900).stdout

    def test_moves_to_a_group_that_is_down_are_cancelled_and_writes_go_on(self):
        objects = {f"objects/{number}": self.random_bytes(50, number) for number in range(40)}
        self.put_all(objects)
        addresses = self.cluster.add_group(2)
        down = "master2.1"
        self.cluster.kill_process(down)
        refused = self.cluster.ballast("group", "join", 2, *addresses, check=False)
        self.assertIn("does not respond", refused.stderr)
        refused = self.cluster.ballast("group", "join", 2, self.cluster.address("master1"), check=False)
        self.assertIn("belongs to group 1", refused.stderr)
        self.cluster.ballast("group", "join", 2, *addresses, "--weight", 3, "--no-wait", "--force")
        moving = self.moving()
        self.assertEqual(len(moving), 6)
        explained = self.explain(moving[0])
        self.assertIn("belongs to group 2", explained)
        self.assertIn("served by group 1", explained)
        self.assertIn("does not answer", explained)
        self.assert_stored(objects)  # by a client that knows the new configuration alone
        self.assertEqual(self.cluster.ballast("ls", "object").stdout.split(), sorted(objects))
        with Clients(self) as clients:
            for shard in moving:
                self.cluster.ballast("shard", "cancel", shard)
            clients.calls = 0
            poll_until(lambda: clients.calls > CALLS, 30, "clients do nothing")
            self.cluster.ballast("group", "leave", 2)
            # The group is back, and has heard nothing of all that.
            self.cluster.start_process(down)
            clients.calls = 0
            poll_until(lambda: clients.calls > CALLS, 30, "clients do nothing")
            self.cluster.ballast("group", "join", 2, *addresses)
            self.assertEqual(self.moving(), [])
        self.assertEqual(clients.failures, [])
        self.assert_stored({**objects, **clients.last})
        listed = json.loads(self.cluster.ballast("shards", "--json").stdout)["shards"]
        arrived = next(shard["shard"] for shard in listed if shard["group_id"] == 2)
        done = self.cluster.ballast("shard", "cancel", arrived, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("not on its way", done.stderr)


if __name__ == "__main__":
    unittest.main()
