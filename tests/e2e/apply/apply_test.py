# SPDX-License-Identifier: Apache-2.0
"""`ballast apply` through the cluster port and through the S3 endpoint."""

import json
import os
import re
import unittest

from botocore.exceptions import ClientError

from admin_case import AdminCase
from cluster_case import CALL_SECONDS
from manual_blocks import marked
from polling import poll_until
from store_case import http_status

EXAMPLE = marked("docs/operations/provisioning.md", "example")
DATABASE_SECRET = "00012345678"
RESTORE_SECRET = "the-restore-secret"


class ApplyCase:
    """Both ways give the same results."""

    def apply(self, text, *flags, status=0):
        (self.scratch / "store.yaml").write_text(text)
        output = self.call("ballast", "apply", "store.yaml", *self.connection(), *flags, status=status,
                           DATABASE_SECRET=DATABASE_SECRET, **self.variables())
        for secret in (DATABASE_SECRET, RESTORE_SECRET):
            self.assertNotIn(secret, output)
        return output

    def records(self):
        """The generation of each record of a bucket or identity."""
        listed = map(json.loads, self.call("ballast", "ls", "--json", ".ballast/").splitlines())
        return {one["key"]: one["generation"] for one in listed if "clock" not in one["key"]}

    def test_a_file_is_applied_once_and_then_only_where_it_differs(self):
        self.start_store()
        (self.scratch / "restore.secret").write_text(RESTORE_SECRET + "\r\n")
        for step in (self.check_example, self.check_conflicts, self.check_changes):
            step(self.s3())
        logs = self.log.read_text() + json.dumps(self.audited("marker"))
        self.assertIn("database-restore", logs)
        self.assertEqual([secret for secret in (DATABASE_SECRET, RESTORE_SECRET) if secret in logs], [])

    def check_example(self, s3):
        empty = self.records()
        self.assertIn("would create bucket backups: encryption, versioning, object_lock, quota, tags, lifecycle\n",
                      self.apply(EXAMPLE, "--dry-run"))
        self.assertEqual(self.records(), empty)
        self.assertIn("7 created, 0 updated, 0 unchanged\n", self.apply(EXAMPLE))
        applied = self.records()
        self.assertGreater(len(applied), len(empty) + 6)
        self.assertEqual(self.apply(EXAMPLE), "0 created, 0 updated, 7 unchanged\n")
        self.assertEqual(self.records(), applied)

        database, restore = self.s3("database", DATABASE_SECRET), self.s3("database-restore", RESTORE_SECRET)
        database.put_object(Bucket="backups", Key="dump", Body=b"rows")
        self.assertEqual(restore.get_object(Bucket="backups", Key="dump")["Body"].read(), b"rows")
        for client, bucket in ((restore, "backups"), (database, "scratch")):
            self.assertRaisesRegex(ClientError, "AccessDenied", client.put_object, Bucket=bucket, Key="x")
        dump = s3.head_object(Bucket="backups", Key="dump")
        self.assertEqual((dump["ServerSideEncryption"], dump["ObjectLockMode"]), ("AES256", "GOVERNANCE"))
        self.assertEqual(self.root.admin("GetBucket", {"bucket": "backups"}).responses[0]["quota_bytes"], 500 << 30)
        self.assertEqual(s3.get_bucket_tagging(Bucket="backups")["TagSet"], [{"Key": "team", "Value": "operations"}])
        self.assertEqual(s3.get_bucket_lifecycle_configuration(Bucket="backups")["Rules"][0]
                         ["NoncurrentVersionExpiration"], {"NoncurrentDays": 90})
        s3.put_object(Bucket="assets", Key="logo")
        self.assertEqual([http_status(self.url, "/assets/logo"), http_status(self.url, "/assets"),
                          http_status(self.url, "/assets/new", "PUT"), http_status(self.url, "/backups/dump")],
                         [200, 403, 403, 403])
        self.assertEqual(http_status(self.url, "/assets/logo", "OPTIONS", **{
            "Origin": "https://app.example.com", "Access-Control-Request-Method": "GET"}), 200)

    def check_conflicts(self, s3):
        s3.put_public_access_block(Bucket="scratch", PublicAccessBlockConfiguration={"BlockPublicPolicy": True})
        before = self.records()
        output = self.apply("""buckets:
  - valid
  - {name: backups, versioning: suspended}
  - {name: scratch, anonymous: public}
  - {name: assets, owner: nobody}
  - 192.168.0.1
users:
  - {name: valid, secret: long-enough}
  - {name: other, policies: [missing]}
  - {name: third, secret: short}
keys:
  - {id: database, user: valid, secret: long-enough}
policies:
  - {name: broken, policy: {Statement: {Effect: Allow, Action: "s3:Fly", Resource: "*"}}}
""", status=1)
        problems = dict(re.findall(r"(?m)^store.yaml:(\d+): (.*)", output))
        self.assertEqual(list(problems), ["3", "4", "5", "6", "9", "10", "12", "14"], output)
        for line, word in (("3", "object lock"), ("4", "BlockPublicPolicy"), ("5", "nobody"), ("6", "IP address"),
                           ("9", "missing"), ("14", "s3:Fly")):
            self.assertIn(word, problems[line])
        self.assertIn("nothing was changed", output)
        self.assertEqual(self.records(), before)

    def check_changes(self, s3):
        s3.put_bucket_acl(Bucket="assets", ACL="public-read")
        text = """buckets:
  - {name: assets, anonymous: none, cors: []}
  - {name: backups, object_lock: true, quota: none}
  - {name: scratch, owner: newcomer}
users:
  - {name: database, secret: the-second-secret}
  - {name: newcomer}
"""
        changes = json.loads(self.apply(text, "--json"))["changes"]
        self.assertEqual([(one["action"], one["name"], one["settings"]) for one in changes],
                         [("update", "assets", ["cors", "acl", "anonymous"]), ("update", "backups", ["quota"]),
                          ("update", "scratch", ["owner"]), ("create", "newcomer", []), ("update", "database", [])])
        self.assertEqual(self.apply(text), "0 created, 0 updated, 5 unchanged\n")
        self.assertEqual(s3.get_object_lock_configuration(Bucket="backups")["ObjectLockConfiguration"]["Rule"],
                         {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 30}})
        self.assertEqual(s3.get_bucket_acl(Bucket="scratch")["Owner"]["ID"], "newcomer")
        poll_until(lambda: http_status(self.url, "/assets/logo") == 403, CALL_SECONDS, "the bucket is private")
        for secret, status in (("the-second-secret", 200), (DATABASE_SECRET, 403)):
            client = self.http("database", secret).client
            poll_until(lambda c=client, s=status: c.send("GET", "/backups/dump").status == s, CALL_SECONDS,
                       "only the new secret works, with the rights of the group")


class ClusterTest(ApplyCase, AdminCase):

    def connection(self):
        return ["--cluster", self.addresses["BALLAST_CLUSTER"]]

    def variables(self):
        return {}

    def test_encryption_uses_the_key_file_of_the_servers(self):
        (self.scratch / "master.key").write_text(os.urandom(32).hex())
        self.start_store("--encryption-key-file", "master.key")
        self.apply("buckets: [{name: one, encryption: true}]", "--encryption-key-file", "master.key")
        self.assertIn("from a key file", self.call("ballast", "encryption", "status"))
        (self.scratch / "other.key").write_text(os.urandom(32).hex())
        self.assertRegex(self.apply("buckets: [{name: two, encryption: true}]", "--encryption-key-file", "other.key",
                                    status=1), "store.yaml:1: .*other.key")
        self.assertEqual([bucket["Name"] for bucket in self.s3().list_buckets()["Buckets"]], ["one"])
        self.apply("buckets: [{name: two, encryption: true}]")
        self.assertEqual(self.s3().put_object(Bucket="two", Key="k")["ServerSideEncryption"], "AES256")


class EndpointTest(ApplyCase, AdminCase):

    def connection(self):
        return ["--endpoint", self.url]

    def variables(self):
        return {"BALLAST_CLUSTER": "", **{f"AWS_{name}": value for name, value in self.exported.items()}}


if __name__ == "__main__":
    unittest.main(verbosity=2)
