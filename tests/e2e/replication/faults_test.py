# SPDX-License-Identifier: Apache-2.0
"""Replication to a second Ballast through faults, and what users without rights can do."""

import collections
import json
import threading
import unittest

from any_destination import Faults
from cluster_case import full_only, poll_until
from raw_client import RawClient
from replication_case import ReplicationCase
from s3_errors import error_code


class FaultsTest(Faults, ReplicationCase):

    def test_rules_in_both_directions_come_to_rest(self):  # rustfs#4878
        self.begin()
        self.copy.add_destination("back", self.source.url, self.source.keys)
        self.copy.run("replicate", "add", self.bucket, "back")
        for store, key in ((self.source, "from here"), (self.copy, "from there")):
            store.s3.put_object(**self.at(key), Body=b"first")
            store.s3.delete_object(**self.at(key))
            store.s3.put_object(**self.at(key), Body=b"second", Tagging="a=1")
            store.s3.put_object_tagging(**self.at(key), Tagging={"TagSet": [{"Key": "a", "Value": "2"}]})
        for store in (self.source, self.copy) * 3:
            store.wait(self.bucket)
        self.assert_equal_buckets()
        self.assertEqual([len(entries) for entries in self.source.entries(self.bucket).values()], [3, 3])
        for store in (self.source, self.copy):
            self.assertEqual(store.query("replicate", "status", self.bucket)["pending_keys"], 0)

    def test_a_user_neither_lists_targets_nor_writes_replicas(self):  # rustfs GHSA-796f-j7xp-hwf4, rustfs#5625
        self.begin()
        sent = []
        self.proxy.intercept = lambda exchange: exchange.writes() and sent.append(exchange.request_headers)
        self.put("key")
        self.wait()
        origin = {name.lower(): value for name, value in sent[0].items()}["x-amz-ballast-replica"]
        (self.source.directory / "policy").write_text(json.dumps({"Statement": [
            {"Effect": "Allow", "Action": ["s3:PutObject", "s3:GetObject"], "Resource": "*"}]}))
        self.source.run("user", "create", "alice")
        self.source.run("policy", "set", "--user", "alice", "policy")
        key = self.source.query("key", "create", "--user", "alice")
        user, root = (RawClient(self.source.url, *keys, region="")  # as mc signs admin requests
                      for keys in ((key["id"], key["secret"]), self.source.keys))
        path = f"/{self.bucket}/forged"
        self.assertEqual(user.send("PUT", path, headers={"x-amz-ballast-replica": origin}, body=b"x").status, 403)
        self.assertEqual(error_code(self.s3.head_object, **self.at("forged")), "404")
        self.assertEqual(user.send("PUT", path, body=b"x").status, 200)
        for request in ({"method": "GET", "path": "/minio/admin/v3/list-remote-targets",
                         "query": {"bucket": self.bucket, "type": ""}},
                        {"method": "POST", "path": "/.ballast/admin/v1/ListDestinations", "body": "{}"}):
            refused = user.send(**request)
            self.assertEqual(refused.status, 403, refused.body)
            listed = root.send(**request)
            self.assertIn(self.copy.keys[0].encode(), listed.body)
            self.assertNotIn(self.copy.keys[1].encode(), listed.body)
        self.assertNotIn(self.copy.keys[1], self.source.log() + self.source.run("replicate", "status"))

    def deliver(self, key):
        self.put(key)
        poll_until(lambda: self.state(key) == "COMPLETED", 20, f"{key} arrives")

    @full_only
    def test_many_keys_that_get_500_are_reported_and_delay_no_other(self):
        attempts = collections.Counter()

        def refuse(exchange):
            if exchange.key.startswith("bad"):
                attempts[exchange.key] += 1
                exchange.status = 500
        self.create()
        for number in range(150):
            self.put(f"bad{number}")
        self.proxy.intercept = refuse
        self.replicate()
        self.progress(lambda seen: seen["failing_keys"] == 150)
        self.assertLess(min(attempts.values()), 5, "each key has paused the bucket")
        self.deliver("good")

    @full_only
    def test_retries_that_hang_delay_no_other_key(self):
        hangs, hanging, released = threading.Event(), set(), threading.Event()
        self.addCleanup(released.set)

        def refuse_then_hang(exchange):
            if exchange.key.startswith("bad"):
                exchange.status = 403
                if hangs.is_set():
                    hanging.add(exchange.key)
                    released.wait()
        self.create()
        for number in range(60):
            self.put(f"bad{number}")
        self.proxy.intercept = refuse_then_hang
        self.replicate()
        self.progress(lambda seen: seen["failing_keys"] == 60)
        hangs.set()
        poll_until(lambda: len(hanging) >= 24, 30, "retries hang")
        for number in range(3):
            self.deliver(f"good{number}")
        self.assertLess(len(hanging), 60, "they arrived only after the retries had timed out")

    def test_a_bucket_that_gets_503_does_not_share_its_backoff_with_another(self):
        attempts = []

        def refuse(exchange):
            if exchange.path.startswith("/unavailable"):
                attempts.append(exchange.path)
                exchange.status = 503
        self.begin()
        self.source.create_bucket("unavailable")
        self.source.run("replicate", "add", "unavailable", self.bucket)
        self.addCleanup(self.source.run, "replicate", "remove", "unavailable")
        self.proxy.intercept = refuse
        self.s3.put_object(Bucket="unavailable", Key="key")
        poll_until(lambda: len(attempts) >= 6, 30, "the pause has grown")
        for number in range(10):
            self.deliver(f"good{number}")
        self.assertLess(len(attempts), 12)

    @full_only
    def test_a_standby_that_hangs_delays_no_settings_for_another(self):
        source, other = self.new_store(self.COPY, "whole"), self.new_store(self.COPY, "other")
        self.addCleanup(source.kill)
        self.addCleanup(other.kill)
        for name, url, keys in (("hung", self.proxy.url, self.copy.keys), ("other", other.url, other.keys)):
            source.add_destination(name, url, keys)
            source.run("replicate", "add", "--all", name)
        source.wait()
        hanging, released = [], threading.Event()
        self.addCleanup(released.set)

        def hang(exchange):
            exchange.dropped = True
            if "ReceiveSettings" in exchange.path:
                hanging.append(exchange.path)
            released.wait()
        self.proxy.intercept = hang
        source.run("user", "create", "first")
        poll_until(lambda: hanging, 30, "a transfer hangs")
        for user in ("second", "third"):
            source.run("user", "create", user)
            poll_until(lambda: user in other.run("ls", ".ballast/s3/standby/entries/"), 30, "the user arrives")
        self.assertEqual(len(hanging), 1, "they arrived only after the transfer had timed out")


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
