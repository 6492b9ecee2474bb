# SPDX-License-Identifier: Apache-2.0
"""Replication to a second Ballast through faults, and what users without rights can do."""

import json
import unittest

from any_destination import Faults
from raw_client import RawClient
from replication_case import ReplicationCase, outcome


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
        self.assertEqual(outcome(self.s3.head_object, **self.at("forged")), "404")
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


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
