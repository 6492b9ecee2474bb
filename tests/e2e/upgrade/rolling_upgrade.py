# SPDX-License-Identifier: Apache-2.0
"""Upgrades from the programs in BALLAST_PREVIOUS_BIN; the arguments name the classes for their release.

Part of ./dev test --full.
"""

import hashlib
import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster_case import BINARIES, ClusterError, poll_until
from fixture_store import FixtureStore, fixture_addresses
from large_records import BUCKET_RECORD, CORS
from load import CommandLineClient, Load, S3Client
from receiver import Receiver, rule, subscribe
from releases import MixedCluster, all_upgraded, directory_format, members_of, status_of
from s3_case import S3Case

PREVIOUS = Path(os.environ["BALLAST_PREVIOUS_BIN"]).resolve()


def file_digests(*directories):
    return {path: hashlib.sha256(path.read_bytes()).digest()
            for directory in directories for path in directory.rglob("*") if path.is_file()}


class RollingUpgradeCase(S3Case):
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
        self.start_load()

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
        self.await_progress()

    def levels(self, names):
        members = members_of(self.cluster)
        return [members.get(self.cluster.address(name), {}).get("feature_level", 0) for name in names]

    def upgrade_group(self, names):
        *others, last = names
        for name in others:
            self.switch(name, BINARIES)
        self.switch(last, PREVIOUS)  # an upgraded member now leads
        self.assertEqual(self.levels(names), [self.PREVIOUS_LEVEL] * 3)
        poll_until(lambda: f"{self.cluster.address(last)} (older release)" in status_of(self.cluster, "-v"), 10,
                   "status does not name the old member")
        self.switch(others[0], PREVIOUS)  # a rollback is still possible
        self.switch(others[0], BINARIES)
        self.switch(last, BINARIES)
        poll_until(lambda: min(self.levels(names)) > self.PREVIOUS_LEVEL, 20, "the feature level is not raised")

    def run_old_release_until_it_exits(self, name):
        logged = len(self.cluster.log(name))
        self.cluster.switch(name, PREVIOUS)
        poll_until(lambda: not self.cluster.pid(name), 20, f"the old {name} keeps running")
        return self.cluster.log(name)[logged:]

    def replicas_agree(self):
        masters = [member for member in members_of(self.cluster).values() if "object_count" in member]
        fields = ("group_id", "applied_index", "shard_count", "object_count", "chunk_count", "doomed_count")
        return len(masters) == 6 and len({tuple(member[field] for field in fields) for member in masters}) == 2


class From02Test(RollingUpgradeCase):
    PREVIOUS_LEVEL = 0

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
            self.check_old_release_refuses_directory(name)
            self.check_old_release_cannot_join(name)
        self.check_result()

    def check_old_release_refuses_directory(self, name):
        self.cluster.stop_process(name)
        before = file_digests(self.cluster.path(name))
        self.assertEqual(directory_format(self.cluster.path(name)), 3)
        self.assertIn("identity is damaged", self.run_old_release_until_it_exits(name))
        self.assertEqual(file_digests(self.cluster.path(name)), before)

    def check_old_release_cannot_join(self, name):
        self.cluster.replace_folder(name)
        self.assertRegex(self.run_old_release_until_it_exits(name),
                         "is not a master_log.Entry|unreadable command|0-feature-level")
        self.switch(name, BINARIES)


class From03Test(RollingUpgradeCase):
    PREVIOUS_LEVEL = 6

    def protection(self, *flags):
        return subprocess.run([os.path.join(BINARIES, "ballast"), "protection", *flags], env=self.cluster.environment(),
                              text=True, capture_output=True, check=False)

    def test_no_request_fails_and_nothing_is_lost(self):
        cluster = self.cluster
        self.assertIn("nothing was changed", self.protection("--erasure", "compact").stderr)
        self.upgrade_group(self.controllers)
        self.upgrade_group(self.first)
        cluster.ballast("shard", "move", 1, 1)  # from the old release to the new one
        cluster.ballast("shard", "move", 0, 2, "--no-wait")  # at the latest when that group is upgraded
        self.upgrade_group(self.second)
        poll_until(lambda: "no shards" in cluster.ballast("migrations").stdout, 20, "the move does not end")
        for name in cluster.names("chunkserver") + ["s3gateway"]:
            self.switch(name, BINARIES)
        self.assertNotIn("\nupgrade ", status_of(cluster, "-v"))
        self.assertRegex(self.protection().stdout, r"\(default\) +\d +off", "the refused command must stay refused")
        for name in (self.controllers[0], self.first[0]):
            self.assertIn("feature level", self.run_old_release_until_it_exits(name))
            self.switch(name, BINARIES)
        self.check_result()


class From10Test(RollingUpgradeCase):
    def test_no_request_fails_and_nothing_is_lost(self):
        """Each release writes through leaders of the other while chunk servers restart."""
        first, *others = self.cluster.names("chunkserver")
        self.client.create_bucket(Bucket="big")
        receiver, sizes = self.enterContext(Receiver(status=400)), []
        self.cluster.ballast("webhook", "add", "hook", receiver.url)
        subscribe(self.client, "big", rule("hook"))
        for name in [*self.controllers, *self.first, first, "s3gateway", *others, *self.second]:
            self.client.put_bucket_cors(Bucket="big", CORSConfiguration={"CORSRules": CORS})
            sizes.append(len(sizes))
            for key in "abcd":
                self.client.put_object(Bucket="big", Key=key, Body=bytes(sizes[-1]))
            self.switch(name, BINARIES)
        poll_until(lambda: all_upgraded(self.cluster), 20, "the feature level is not raised")
        poll_until(lambda: json.loads(self.cluster.ballast("stat", BUCKET_RECORD, "--json").stdout)["chunk_count"] == 0,
                   90, "the record stays in chunks")
        self.switch("s3gateway", PREVIOUS)
        receiver.respond_with(200)
        events = [record["s3"]["object"] for record in receiver.wait(4 * len(sizes))]
        for key in "abcd":
            self.assertEqual([event["size"] for event in events if event["key"] == key], sizes)
        self.assertTrue(self.client.get_bucket_cors(Bucket="big")["CORSRules"] == CORS)
        self.check_result()


class From11Test(RollingUpgradeCase):
    PREVIOUS_LEVEL = 13

    def test_no_request_fails_and_nothing_is_lost(self):
        for group in (self.controllers, self.first, self.second):
            self.upgrade_group(group)
        for name in self.cluster.names("chunkserver") + ["s3gateway"]:
            self.switch(name, BINARIES)
        self.check_result()


class BallastdBackTo02Test(unittest.TestCase):
    def test_the_old_release_refuses_upgraded_disks_and_changes_nothing(self):
        self.enterContext(fixture_addresses())
        store = FixtureStore(self.enterContext(tempfile.TemporaryDirectory()))
        self.addCleanup(store.stop)
        store.unpack("a0fa220-ballastd")
        store.serve()
        store.stop()
        disks = [store.path("disk1"), store.path("disk2")]
        before = file_digests(*disks)
        store.binaries = PREVIOUS
        for given in (disks, disks[::-1], disks[:1], disks[1:]):
            with self.assertRaisesRegex(ClusterError, "identity is damaged|metadata are on another disk"):
                store.add_endpoint("ballastd", *given, "--degraded", "--cluster-address", store.shardctl)
        self.assertEqual(file_digests(*disks), before)


if __name__ == "__main__":
    unittest.main()
