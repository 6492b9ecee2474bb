# SPDX-License-Identifier: Apache-2.0
"""`status`, `stat`, `key list`, `user list` and `bucket list` show what is in effect."""

import json
import os
import unittest

from status_case import MIB, StatusCase


class NamesTest(StatusCase):

    def test_objects_profile_and_usable_space(self):
        s3 = self.serve("--erasure", "2+1", "d1", "d2", "d3")
        s3.create_bucket(Bucket="films")
        s3.put_object(Bucket="films", Key="a", Body=os.urandom(2 * MIB))
        self.assertIn("1 chunk, erasure-coded as 2+1", self.ballast("stat", "films/a"))
        self.assertEqual(self.query("stat", "films/a")["layouts"], ["2+1"])
        text = self.ballast("status", "-v")
        self.assertIn(" 1 object, ", text)
        self.assertRegex(text, r"\nusable    .* at most for new objects, with 2\+1 erasure coding\n")
        for line in text.splitlines()[1:]:
            self.assertRegex(line, r"^.{9} \S")

    def test_rights_follow_policies_and_limits(self):
        s3 = self.serve("d1")
        for bucket in ("home", "open", "secret"):
            s3.create_bucket(Bucket=bucket)
        self.ballast("user", "create", "ann")
        self.ballast("key", "create", "--id", "ann-reads", "--user", "ann", "--read-only")
        self.assertRegex(self.ballast("key", "list"), r"ann-reads .* nothing\n")
        for bucket, principal, action, keys in (("home", {"AWS": "ann"}, "s3:*Object", "ann/*"),
                                                ("open", "*", "s3:GetObject", "*")):
            s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [{
                "Effect": "Allow", "Principal": principal, "Action": action,
                "Resource": f"arn:aws:s3:::{bucket}/{keys}"}]}))
        self.assertEqual(self.query("user", "list")[0]["rights"], [
            {"bucket": "home", "all_keys": [], "some_keys": ["read", "write", "delete"]},
            {"bucket": "open", "all_keys": ["read"], "some_keys": []}])
        keys = self.ballast("key", "list")
        self.assertRegex(keys, r"ann-reads .* open: read; home: read \(some keys\)\n")
        self.assertRegex(keys, r"tester .* all buckets: list, read, write, delete\n")
        s3.put_bucket_acl(Bucket="secret", ACL="public-read")
        self.assertEqual([bucket["public"] for bucket in self.query("bucket", "list")["buckets"]], [False, True, True])


if __name__ == "__main__":
    unittest.main()
