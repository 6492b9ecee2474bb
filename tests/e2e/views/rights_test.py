# SPDX-License-Identifier: Apache-2.0
"""A view needs the rights that reading its source's versions needs."""

import json
import unittest

from s3_errors import error_code
from views_case import NUMBERS, ViewsCase, refusal

PRESENT = ["s3:GetObject", "s3:ListBucket"]
PAST = ["s3:GetObjectVersion", "s3:ListBucketVersions"]
DENIED, ALLOWED = ["AccessDenied"] * 3, ["ok", "ok", "NoSuchKey"]


class RightsTest(ViewsCase):

    def setUp(self):
        super().setUp()
        self.old = self.write(b"old")
        self.listed = self.listed_view()
        self.views = [self.view_of_now(), self.snapshot("s"), self.listed]
        self.delete()

    def statement(self, effect, actions, bucket=None, **more):
        arn = f"arn:aws:s3:::{bucket or self.bucket}"
        return {"Effect": effect, "Action": actions, "Resource": [arn, f"{arn}/*"], **more}

    def key(self, **fields):
        key = self.admin("CreateKey", **fields)
        return self.connect(key["id"], key["secret"])

    def user(self, *statements):
        self.name = self.admin("CreateUser", name=f"user{next(NUMBERS)}")["name"]
        self.admin("SetPolicy", user=self.name, policy=json.dumps({"Statement": statements}))
        return self.key(user=self.name)

    def assert_outcomes(self, client, expected):
        """Of a read, a listing, and a read of a missing key, in each kind of view."""
        for view in self.views:
            self.assertEqual([error_code(client.get_object, Bucket=view, Key="k"),
                              error_code(client.list_objects_v2, Bucket=view),
                              error_code(client.get_object, Bucket=view, Key="missing")], expected, view)

    def test_a_public_bucket_does_not_publish_its_deleted_files(self):
        anonymous = self.connect()
        self.write(b"now", "current", ACL="public-read")
        self.s3.put_bucket_acl(Bucket=self.bucket, ACL="public-read")
        self.assertEqual(error_code(anonymous.get_object, Bucket=self.bucket, Key="current"), "ok")
        self.assert_outcomes(anonymous, DENIED)
        self.assertEqual(error_code(anonymous.get_object, Bucket=self.view_of_now(), Key="current"), "AccessDenied")
        for actions, expected in ((PRESENT, DENIED), (PAST, ALLOWED)):
            self.s3.put_bucket_policy(Bucket=self.bucket, Policy=json.dumps(
                {"Statement": [self.statement("Allow", actions, Principal="*")]}))
            self.assert_outcomes(anonymous, expected)
        self.s3.put_public_access_block(Bucket=self.bucket,
                                        PublicAccessBlockConfiguration={"RestrictPublicBuckets": True})
        self.assert_outcomes(anonymous, DENIED)

    def test_policies_name_the_source_and_its_versions(self):
        self.assert_outcomes(self.user(self.statement("Allow", PRESENT)), DENIED)
        explained = self.admin("ExplainAccess", user=self.name, action="GetObject", resource=f"{self.listed}/k")
        self.assertEqual((explained["allowed"], explained["action"], explained["resource"]),
                         (False, "s3:GetObjectVersion", f"arn:aws:s3:::{self.bucket}/k"))
        self.assert_outcomes(self.user(*(self.statement("Allow", "s3:*", view) for view in self.views)), DENIED)
        self.assert_outcomes(self.user(self.statement("Allow", PAST[0])), ["ok"] + DENIED[1:])
        reader = self.user(self.statement("Allow", PAST))
        self.assert_outcomes(reader, ALLOWED)
        self.assertEqual(self.buckets(reader), [self.listed])
        self.assertEqual(error_code(reader.get_object_tagging, Bucket=self.listed, Key="k"), "AccessDenied")
        self.assertEqual(error_code(reader.delete_bucket, Bucket=self.listed), "AccessDenied")

    def test_a_deny_holds(self):
        everything = self.statement("Allow", "s3:*", "*")
        self.assert_outcomes(self.user(everything, self.statement("Deny", PRESENT)), DENIED)
        version = {"StringEquals": {"s3:VersionId": self.old}}
        self.assert_outcomes(self.user(everything, self.statement("Deny", PAST[0], Condition=version)),
                             ["AccessDenied"] + ALLOWED[1:])

    def test_a_copy_needs_the_same_rights(self):
        target = self.new_bucket(versioned=False)
        writes = self.statement("Allow", "s3:PutObject", target)
        from_source = {"StringLike": {"s3:x-amz-copy-source": f"{self.bucket}/*"}}
        for statements, expected in (
            ([self.statement("Allow", PRESENT)], "AccessDenied"),
            ([self.statement("Allow", PAST)], "ok"),
            ([self.statement("Allow", PAST), {**writes, "Effect": "Deny", "Condition": from_source}], "AccessDenied"),
        ):
            client = self.user(writes, *statements)
            for view in self.views:
                self.assertEqual(error_code(client.copy_object, Bucket=target, Key="k", CopySource=f"{view}/k"),
                                 expected)

    def test_a_key_for_a_bucket_reads_its_views_and_no_others(self):
        own = self.key(buckets=[self.bucket], read_only=True)
        self.assert_outcomes(own, ALLOWED)
        self.assertEqual(self.buckets(own), [self.bucket, self.listed])
        other = self.key(buckets=[self.new_bucket(versioned=False), self.listed])
        self.assert_outcomes(other, DENIED)
        self.assertNotIn(self.listed, self.buckets(other))
        for name in (f"{self.bucket}--snap-missing", "missing--snap-s"):
            self.assertIn("restricted to other buckets", refusal(other.list_objects_v2, Bucket=name))


if __name__ == "__main__":
    unittest.main()
