# SPDX-License-Identifier: Apache-2.0
"""Repeated imports from another ballastd: objects without a bucket, and changes of access."""

import json
import os
import unittest

from s3_errors import error_code
from store_case import http_status
from import_case import SOURCE_KEY, SOURCE_SECRET, ImportCase


class CatchUpTest(ImportCase):

    def setUp(self):
        super().setUp()
        self.old = self.start_ballastd("old")
        self.call("ballast", "key", "create", "--id", SOURCE_KEY, "--secret", SOURCE_SECRET)
        for user in ("alice", "bob"):
            self.call("ballast", "user", "create", user, "--create-buckets", "--secret", SOURCE_SECRET)
        self.alice = self.s3("alice", SOURCE_SECRET)
        self.source_url = self.url
        self.source_cluster = self.environment["BALLAST_CLUSTER"]
        self.start_destination()
        self.bob = self.s3("bob", SOURCE_SECRET)

    def test_follows_the_source(self):
        for check in (self.check_unbucketed, self.check_bucket_grants, self.check_public_bucket,
                      self.check_object_grants, self.check_owner, self.check_lifted_block):
            with self.subTest(check.__name__):
                check()

    def at_source(self, *arguments):
        self.call("ballast", *arguments, BALLAST_CLUSTER=self.source_cluster)

    def check_unbucketed(self):
        for size in (300_000, 5):
            text = os.urandom(size).hex()
            (self.scratch / "file").write_text(text)
            for key in ("loose", "nob/x"):
                self.at_source("put", "file", key, "--no-bucket")
            report = self.run_import()
            self.assertEqual((report["versions_copied"], report["buckets"]), (2, 0))
            for key in ("loose", "nob/x"):
                self.assertEqual(self.call("ballast", "get", key, "-"), text)
        self.assert_nothing_left("--refresh-tags")
        self.call("ballast", "put", "file", "own")
        self.at_source("rm", "loose")
        self.new.create_bucket(Bucket="taken")
        self.at_source("put", "file", "taken/x", "--no-bucket")
        report = self.run_import("--prune", status=1)
        self.assertEqual((report["pruned"], list(self.failures(report))), (1, ["taken/x"]))
        self.assertEqual(self.call("ballast", "get", "own", "-"), text)
        self.assertIn("s3:ReplicateObject", str(self.failures(self.run_import("--source-key", "bob", status=1))))

    def check_bucket_grants(self):
        self.alice.create_bucket(Bucket="alices", GrantWrite="id=bob")
        for _ in range(2):
            self.assertEqual(self.notes(self.run_import("alices")), {})
        self.alice.put_bucket_acl(Bucket="alices", ACL="private")
        self.run_import("alices", "--dry-run")
        self.bob.put_object(Bucket="alices", Key="early")
        self.assertEqual(self.notes(self.run_import("alices")), {})
        self.assertEqual(error_code(self.bob.put_object, Bucket="alices", Key="late"), "AccessDenied")

    def check_public_bucket(self):
        self.old.create_bucket(Bucket="site", ACL="public-read")
        self.old.put_object(Bucket="site", Key="page")
        self.run_import("site")
        self.old.put_bucket_acl(Bucket="site", ACL="private")
        self.assertEqual(self.notes(self.run_import("site")), {})
        self.assertEqual([http_status(self.url, path) for path in ("/site", "/site/page")], [403, 403])

    def check_object_grants(self):
        key = {"Bucket": "data", "Key": "key"}
        self.old.create_bucket(Bucket="data")
        self.old.put_object(**key, ACL="public-read")
        note = self.notes(self.run_import("data"))["object ACLs"]
        self.run_import("data", "--object-acls", "--refresh-tags")
        self.assertEqual(http_status(self.url, "/data/key"), 200)
        self.assertIn("--object-acls --refresh-tags", note)
        self.assert_nothing_left("data", "--refresh-tags")
        self.old.put_object_acl(**key, GrantRead="id=bob")
        self.run_import("data", "--refresh-tags")
        self.assertEqual(http_status(self.url, "/data/key"), 403)
        self.bob.head_object(**key)

    def check_owner(self):
        self.alice.create_bucket(Bucket="begun", GrantWrite="id=bob")
        self.new.create_bucket(Bucket="begun")  # as an interrupted import leaves it
        self.assertIn("owner", self.notes(self.run_import("begun")))
        self.run_import("begun", "--force-settings")
        self.assertEqual(self.new.get_bucket_acl(Bucket="begun")["Owner"]["ID"], "alice")
        self.bob.put_object(Bucket="begun", Key="key")

    def check_lifted_block(self):
        for s3 in (self.old, self.new):
            s3.create_bucket(Bucket="block")
        self.old.put_bucket_policy(Bucket="block", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::block/*"}]}))
        for s3 in (self.old, self.new):
            s3.put_public_access_block(Bucket="block",
                                       PublicAccessBlockConfiguration={"BlockPublicPolicy": s3 is self.old})
        self.assertEqual(self.notes(self.run_import("block")), {})
        block = self.new.get_public_access_block(Bucket="block")["PublicAccessBlockConfiguration"]
        self.assertTrue(block["BlockPublicPolicy"])


if __name__ == "__main__":
    unittest.main()
