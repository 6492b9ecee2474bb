# SPDX-License-Identifier: Apache-2.0
"""The metrics of the separate programs."""

import subprocess
import unittest

from cluster_case import BINARIES, CALL_SECONDS, Cluster, ClusterCase, poll_until
from store_case import http_status
from scrapes import Scrape, await_scrape, documented, metrics_url, needs_promtool, promtool

ANY_PORT = ["--metrics-address", "127.0.0.1:0"]
CONSENSUS, LEADER = "Shard controllers and masters", "The leader of each master group"
IS_LEADER, HAS_LEADER = "ballast_raft_is_leader", "ballast_raft_has_leader"


class ObservedCluster(Cluster):
    def _command(self, name):
        return [*super()._command(name), *ANY_PORT]


class ProgramMetricsTest(ClusterCase):
    SERVERS = 3
    MASTERS = 3
    SETTINGS = {"heartbeat-interval": "1s"}

    @classmethod
    def make_cluster(cls, folder):
        return ObservedCluster(folder, die_with_parent=True)

    def members(self, kind):
        return [f"{kind}{number}" for number in range(1, self.MASTERS + 1)]

    def url(self, name):
        """Waits until the latest start of the process has logged that it serves."""
        def serves():
            return "metrics.serving" in (log := self.cluster.log(name)) and (
                ".serving" in log.rsplit("metrics.serving", 1)[1])
        poll_until(serves, 10, f"{name} serves")
        return metrics_url(self.cluster.log(name))

    def assert_exports(self, url, program, *headings, without=()):
        expected = documented("Every process", "Background jobs", *headings)
        for name in ("ballast_certificate_expiry_timestamp_seconds", *without):
            del expected[name]
        scrape = await_scrape(url, lambda scrape: scrape.metrics() == expected)
        self.assertEqual(scrape.values("ballast_build_info", program=program), [1])
        promtool("check", "metrics", stdin=scrape.text)

    @needs_promtool
    def test_each_program_exports_its_sections(self):
        self.assert_exports(self.url("shardctl1"), "shardctl", CONSENSUS)
        self.assert_exports(self.url("chunkserver1"), "chunkserver", "Disks")
        leader = self.cluster.leading_master()
        for name in self.members("master"):
            self.assert_exports(self.url(name), "master", CONSENSUS, *[LEADER] * (name == leader),
                                without=["ballast_shardctl_config_version"])

        self.assertEqual(http_status(self.cluster.start_s3()["endpoint_url"], "/"), 403)
        self.assert_exports(self.url("s3gateway"), "s3gateway", "S3 endpoints", without=["ballast_collector_success"])

        with subprocess.Popen([BINARIES / "gateway", "--folder", self.scratch, *ANY_PORT], text=True,
                              stdin=subprocess.PIPE, stderr=subprocess.PIPE) as gateway:
            self.assert_exports(metrics_url(gateway.stderr.readline()), "gateway", CONSENSUS, LEADER)
            gateway.communicate(timeout=CALL_SECONDS)
        self.assertEqual(gateway.returncode, 0)

    def test_lost_servers_reduce_redundancy_and_then_availability(self):
        self.put("object", self.random_bytes(200_000, 1))
        url = self.url(self.cluster.leading_master())
        self.cluster.kill_process("chunkserver1")
        await_scrape(url, lambda scrape: scrape.values("ballast_master_degraded_chunks", copies="2") == [1] and
                     scrape.values("ballast_master_servers", state="alive") == [2] and
                     scrape.values("ballast_master_servers", state="dead") == [1])
        self.cluster.kill_process("chunkserver2")
        self.cluster.kill_process("chunkserver3")
        await_scrape(url, lambda scrape: scrape.values("ballast_master_unavailable_chunks") == [1])
        self.cluster.start_all()
        await_scrape(url, lambda scrape: scrape.values("ballast_master_unavailable_chunks") == [0] and
                     scrape.values("ballast_master_degraded_chunks") == [0, 0, 0])

    def test_shards_that_wait_for_a_group_count_as_migrating(self):
        url = self.url(self.cluster.leading_master())
        [address] = self.cluster.add_group(2)
        own_url = self.url("master2.1")
        self.cluster.ballast("group", "join", "2", address)
        await_scrape(own_url, lambda scrape: scrape.values("ballast_master_shards", group="2") == [8] and
                     scrape.values("ballast_master_migrating_shards") == [0, 0])
        self.cluster.kill_process("master2.1")
        self.cluster.ballast("group", "leave", "2", "--no-wait")
        await_scrape(url, lambda scrape: scrape.values("ballast_master_migrating_shards", direction="in") == [8])
        self.cluster.start_all()
        await_scrape(url, lambda scrape: scrape.values("ballast_master_shards", group="1") == [16] and
                     scrape.values("ballast_master_migrating_shards") == [0, 0])

    def test_a_member_without_a_majority_responds_and_has_no_leader(self):
        for kind in ("master", "shardctl"):
            urls = {name: self.url(name) for name in self.members(kind)}
            leaders = []

            def has_one_leader():
                leaders[:] = [name for name, url in urls.items() if Scrape(url).values(IS_LEADER) == [1]]
                return len(leaders) == 1
            poll_until(has_one_leader, 10, f"one {kind} leads")
            survivor = next(name for name in urls if name not in leaders)
            await_scrape(urls[survivor], lambda scrape: scrape.values(HAS_LEADER, component=kind) == [1])
            for name in urls.keys() - {survivor}:
                self.cluster.kill_process(name)
            scrape = await_scrape(urls[survivor], lambda scrape: scrape.values(HAS_LEADER) == [0])
            self.assertEqual((scrape.values(IS_LEADER), scrape.values("ballast_raft_is_voter")), ([0], [1]))


if __name__ == "__main__":
    unittest.main()
