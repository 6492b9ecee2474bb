# SPDX-License-Identifier: Apache-2.0
"""A source with two master groups and two endpoints, whose shards migrate during a backlog."""

import json
import unittest

from cluster_case import CALL_SECONDS, poll_until
from endpoints_case import ENDPOINTS, EndpointsCase
from faulty_proxy import FaultyProxy
from replication_case import moment_between
from s3_stores import MARKER, Ballast

BUCKET = "files"
FIGURES = ("complete_unix_ms", "pending_keys", "pending_bytes")


class ClusterTest(EndpointsCase):

    def ballast(self, *arguments, **options):
        return self.cluster.ballast(*arguments, timeout=CALL_SECONDS, **options).stdout

    def figures(self, name):
        s3 = self.cluster.start_s3(name)
        status = self.copy.call("ballast", "--json", "--endpoint", s3["endpoint_url"], "replicate", "status",
                                status=None, BALLAST_CLUSTER="", AWS_ACCESS_KEY_ID=s3["access_key"],
                                AWS_SECRET_ACCESS_KEY=s3["secret_key"])
        self.assertTrue(status.stdout, status.stderr)
        return {figure: json.loads(status.stdout)["targets"][0].get(figure) for figure in FIGURES}

    def shard_counts(self):
        members = json.loads(self.ballast("status", "--json", check=False)).get("members", [])
        return [member["shard_count"] for member in members if member.get("is_leader")]

    def test_a_backlog_migrates_and_every_endpoint_reports_it(self):  # minio#17939, minio#15013
        copy = self.copy = Ballast(self.scratch / "copy")
        self.addCleanup(copy.kill)
        copy.start()
        proxy = FaultyProxy(self, copy.url)
        s3 = self.clients[0]
        s3.create_bucket(Bucket=BUCKET)
        s3.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
        (self.scratch / "secret").write_text(copy.keys[1])
        self.ballast("destination", "add", "copy", proxy.url, "--key", copy.keys[0],
                     "--secret-file", self.scratch / "secret")
        self.ballast("replicate", "add", "--all", "copy")
        self.ballast("replicate", "wait", "--limit", "5m")
        wanted = {}

        def write(round_):
            for number in range(24):
                key = {"Bucket": BUCKET, "Key": f"key{number}"}
                client = self.clients[number % 2]
                entry = (client.delete_object(**key) and MARKER if round_ == 1 and number % 3 == 0
                         else client.put_object(**key, Body=f"{round_} {number}".encode() * 100 * number)["ETag"])
                wanted.setdefault(key["Key"], []).append(entry)

        proxy.intercept = lambda exchange: setattr(exchange, "dropped", exchange.writes())
        write(0)
        written = moment_between()
        before = self.figures(ENDPOINTS[0])
        self.assertEqual(before["pending_keys"], 24)
        self.assertLess(before["complete_unix_ms"], written)
        self.ballast("group", "join", 2, *self.cluster.add_group(2))
        poll_until(lambda: self.shard_counts() == [self.SHARDS // 2] * 2, 30, "the shards migrate")
        self.assertEqual([self.figures(name) for name in ENDPOINTS], [before] * 2)

        write(1)
        proxy.intercept = lambda exchange: None
        self.ballast("group", "leave", 1)
        write(2)
        self.ballast("key", "create", "--id", "later")
        self.ballast("replicate", "wait", "--limit", "5m")
        self.assertEqual({key: [etag for _, etag in entries] for key, entries in copy.entries(BUCKET).items()}, wanted)
        self.assertTrue(copy.query("key", "show", "later")["disabled"])


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
