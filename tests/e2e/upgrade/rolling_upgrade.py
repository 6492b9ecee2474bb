# SPDX-License-Identifier: Apache-2.0
"""Upgrades the separate programs from those of 1.1 in BALLAST_PREVIOUS_BIN, under load. Part of ./dev test --full."""

import unittest

from cluster_case import BINARIES, poll_until
from load import CommandLineClient, Load, S3Client
from receiver import Receiver, rule, subscribe
from releases import PREVIOUS, PREVIOUS_LEVEL, MixedCluster, all_upgraded, members_of, status_of
from s3_case import S3Case

EVENT_KEYS = "abcd"


class RollingUpgradeTest(S3Case):
    MASTERS = 3
    SHARDS = 8
    SETTINGS = {"heartbeat-interval": "2s"}
    TIMEOUT_SECONDS = 1800

    @classmethod
    def make_cluster(cls, folder):
        return MixedCluster(folder, PREVIOUS)

    def setUp(self):
        super().setUp()
        cluster = self.cluster
        self.first, self.controllers = cluster.names("master"), cluster.names("shardctl")
        cluster.ballast("group", "join", 2, *cluster.add_group(2, masters=3))
        self.second = cluster.names("master2.")
        for shard, group in ((0, 1), (1, 2)):
            cluster.ballast("shard", "move", shard, group)
        self.start_events()
        self.start_load()

    def start_events(self):
        """Each switch queues one event for each key, which the receiver refuses until the end."""
        self.receiver, self.sizes = self.enterContext(Receiver(status=400)), []
        self.client.create_bucket(Bucket="events")
        self.cluster.ballast("webhook", "add", "hook", self.receiver.url)
        subscribe(self.client, "events", rule("hook"))

    def check_events(self):
        self.receiver.respond_with(200)
        events = [record["s3"]["object"] for record in self.receiver.wait(len(EVENT_KEYS) * len(self.sizes))]
        for key in EVENT_KEYS:
            self.assertEqual([event["size"] for event in events if event["key"] == key], self.sizes)

    def check_result(self):
        cluster = self.cluster
        poll_until(lambda: all_upgraded(cluster), 20, "a member is not upgraded")
        for load in self.loads:
            load.finish()
        for load in self.loads:
            load.verify()
        poll_until(self.replicas_agree, 20, "the members of a group differ")
        poll_until(lambda: cluster.ballast("fsck", "--deep", check=False).returncode == 0, 30, "fsck finds problems")
        print(f"{sum(load.operations() for load in self.loads)} writes and deletes, none failed")

    def start_load(self):
        self.client.create_bucket(Bucket="load")
        self.loads = [Load(CommandLineClient(self.cluster, PREVIOUS), "old/"),
                      Load(CommandLineClient(self.cluster, BINARIES), "new/"),
                      Load(S3Client(self.client, "load"), "s3/")]
        for load in self.loads:
            load.start()
            self.addCleanup(load.finish)
        self.await_progress()

    def await_progress(self):
        goals = [(load, load.operations() + 15) for load in self.loads]
        poll_until(lambda: all(load.operations() >= goal for load, goal in goals), 30, "a client makes no progress")

    def switch(self, name, binaries):
        def rejoined():
            members = members_of(self.cluster).values()
            return len(members) == 9 and all(m["leader_address"] and not m["catching_up"] for m in members)
        self.cluster.switch(name, binaries)
        self.cluster.wait_ready()
        poll_until(rejoined, 20, f"{name} does not rejoin")
        self.sizes.append(len(self.sizes))
        for key in EVENT_KEYS:
            self.client.put_object(Bucket="events", Key=key, Body=bytes(self.sizes[-1]))
        self.await_progress()

    def levels(self, names):
        members = members_of(self.cluster)
        return [members.get(self.cluster.address(name), {}).get("feature_level", 0) for name in names]

    def upgrade_group(self, names):
        *others, last = names
        for name in others:
            self.switch(name, BINARIES)
        self.switch(last, PREVIOUS)  # an upgraded member now leads
        self.assertEqual(self.levels(names), [PREVIOUS_LEVEL] * 3)
        poll_until(lambda: f"{self.cluster.address(last)} (older release)" in status_of(self.cluster, "-v"), 10,
                   "status does not name the old member")
        self.switch(others[0], PREVIOUS)  # a rollback is still possible
        self.switch(others[0], BINARIES)
        self.switch(last, BINARIES)
        poll_until(lambda: min(self.levels(names)) > PREVIOUS_LEVEL, 20, "the feature level is not raised")

    def run_old_release_until_it_exits(self, name):
        logged = len(self.cluster.log(name))
        self.cluster.switch(name, PREVIOUS)
        poll_until(lambda: not self.cluster.pid(name), 20, f"the old {name} keeps running")
        return self.cluster.log(name)[logged:]

    def replicas_agree(self):
        masters = [member for member in members_of(self.cluster).values() if "object_count" in member]
        fields = ("group_id", "applied_index", "shard_count", "object_count", "chunk_count", "doomed_count")
        return len(masters) == 6 and len({tuple(member[field] for field in fields) for member in masters}) == 2

    def test_no_request_fails_and_nothing_is_lost(self):
        cluster = self.cluster
        self.upgrade_group(self.controllers)
        self.upgrade_group(self.first)
        cluster.ballast("shard", "move", 1, 1)  # from the old release to the new one
        cluster.ballast("shard", "move", 0, 2, "--no-wait")
        poll_until(lambda: "requires feature level" in cluster.ballast("migrations").stdout, 10,
                   "the move to the old group is not refused")
        self.upgrade_group(self.second)
        poll_until(lambda: "no shards" in cluster.ballast("migrations").stdout, 20, "the move does not resume")
        for name in cluster.names("chunkserver") + ["s3gateway"]:
            self.switch(name, BINARIES)
        self.assertNotIn("\nupgrade ", status_of(cluster, "-v"))
        for name in (self.controllers[0], self.first[0]):
            self.assertIn("feature level", self.run_old_release_until_it_exits(name))
            self.switch(name, BINARIES)
        self.switch("s3gateway", PREVIOUS)
        self.check_events()
        self.check_result()


if __name__ == "__main__":
    unittest.main()
