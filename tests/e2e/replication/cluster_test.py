# SPDX-License-Identifier: Apache-2.0
"""A source with two master groups and two endpoints, whose shards migrate during a backlog or a repair."""

import json
import threading
import unittest

from cluster_case import CALL_SECONDS, FULL, poll_until
from cluster_groups import ClusterGroups
from endpoints_case import ENDPOINTS, EndpointsCase
from faulty_proxy import FaultyProxy
from replication_case import moment_between
from s3_stores import MARKER, Ballast

BUCKET = "files"
FIGURES = ("complete_unix_ms", "pending_keys", "pending_bytes")


class ClusterTest(EndpointsCase):

    def setUp(self):
        super().setUp()
        self.copy = Ballast(self.scratch / self._testMethodName[:20])
        self.addCleanup(self.copy.kill)
        self.copy.start()
        self.proxy = FaultyProxy(self, self.copy.url)
        (self.scratch / "secret").write_text(self.copy.keys[1])
        self.ballast("destination", "add", "copy", self.proxy.url, "--key", self.copy.keys[0],
                     "--secret-file", self.scratch / "secret")
        self.addCleanup(self.ballast, "destination", "remove", "copy")
        self.addCleanup(self.ballast, "replicate", "remove", "--all", "copy")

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
        copy, proxy, s3 = self.copy, self.proxy, self.clients[0]
        ClusterGroups(self, 1)
        s3.create_bucket(Bucket=BUCKET)
        s3.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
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
        ClusterGroups(self, 1, 2).assert_spread(BUCKET, wanted)
        poll_until(lambda: self.shard_counts() == [self.SHARDS // 2] * 2, 30, "the shards migrate")
        self.assertEqual([self.figures(name) for name in ENDPOINTS], [before] * 2)

        write(1)
        proxy.intercept = lambda exchange: None
        self.ballast("group", "leave", 1)
        write(2)
        self.ballast("key", "create", "--id", "later")
        self.ballast("replicate", "wait", "--limit", "5m")
        self.assertEqual(self.etags(BUCKET), wanted)
        self.assertTrue(copy.query("key", "show", "later")["disabled"])

    def etags(self, bucket):
        return {key: [etag for _, etag in entries] for key, entries in self.copy.entries(bucket).items()}

    def test_existing_objects_of_all_groups_are_copied_and_repaired(self):
        groups, s3 = ClusterGroups(self, 1, 2), self.clients[0]
        keys = [f"key{number}" for number in range(12)]
        hidden, lost = keys[:6], keys[6:]
        for bucket, some in ("plain", keys), ("versioned", hidden), ("versioned", lost):
            groups.assert_spread(bucket, some)
            s3.create_bucket(Bucket=bucket)
        s3.put_bucket_versioning(Bucket="versioned", VersioningConfiguration={"Status": "Enabled"})
        plain = {key: key.encode() * 3000 for key in keys}
        versions = {}
        for key, data in plain.items():
            s3.put_object(Bucket="plain", Key=key, Body=data)
            versions[key] = [s3.put_object(Bucket="versioned", Key=key, Body=body)["ETag"] for body in (data, b"new")]
        for key in hidden:
            s3.delete_object(Bucket="versioned", Key=key)
            versions[key].append(MARKER)

        if FULL:  # pending keys wait 7 s after a migration
            self.proxy.intercept = lambda exchange: setattr(exchange, "dropped",
                                                            exchange.writes() and exchange.key in keys[::2])
        self.ballast("replicate", "add", "--all", "copy")
        if FULL:
            def backlog():
                status = json.loads(self.ballast("replicate", "status", "versioned", "--json", check=False))
                return [status["targets"][0].get(figure) for figure in FIGURES[:2]]
            poll_until(lambda: backlog() == [None, len(keys[::2])], 30, "half of the first copy is done")
            groups.migrate()
            self.assertEqual(backlog(), [None, len(keys[::2])])
            self.proxy.intercept = lambda exchange: None
        self.ballast("replicate", "wait", "--limit", "5m")
        self.assertEqual(self.copy.bodies("plain"), plain)
        self.assertEqual(self.etags("versioned"), versions)

        for key, entries in self.copy.entries("versioned").items():
            if key in lost:
                self.copy.s3.delete_object(Bucket="versioned", Key=key, VersionId=entries[-1][0])
        once = threading.Lock()

        def migrate(exchange):
            """The command has read the configuration by now, so it turns to the former owner of every key."""
            if exchange.path.startswith("/versioned") and once.acquire(blocking=False):
                groups.migrate()
        before = groups.owners()
        self.proxy.intercept = migrate
        report, = json.loads(self.ballast("replicate", "verify", "versioned", "--repair", "--json"))["targets"]
        self.assertEqual(groups.owners(), [3 - group for group in before])
        self.assertEqual([one["key"] for one in report["differences"]], sorted(lost))
        self.ballast("replicate", "wait", "--limit", "5m")
        self.assertEqual(self.etags("versioned"), versions)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
