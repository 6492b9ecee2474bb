# SPDX-License-Identifier: Apache-2.0
"""Users, expiring keys and sessions, and the subcommands that manage and explain them."""

import json
import unittest

import urllib3

from access_case import AccessCase, policy, statement
from cluster_case import CALL_SECONDS
from s3_errors import error_code


class CredentialsTest(AccessCase):

    def test_a_session_policy_narrows_headers_urls_and_forms(self):
        bucket, other = self.new_bucket("in/k", "out/k"), self.new_bucket("in/k")
        _, key, _ = self.new_user(statement("Allow", "s3:*", f"{bucket}/*"))
        s3 = self.connect(self.assume(key, Policy=policy(statement("Allow", "s3:*", "*/in/*"))))
        self.assertEqual(error_code(s3.get_object, Bucket=other, Key="in/k"), "AccessDenied")
        with urllib3.PoolManager(timeout=CALL_SECONDS, retries=False) as http:
            for name, expected in (("in/k", ("ok", 200, 204)), ("out/k", ("AccessDenied", 403, 403))):
                url = s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": name})
                form = s3.generate_presigned_post(bucket, name)
                fields = {**form["fields"], "file": ("f", b"x")}
                self.assertEqual((error_code(s3.put_object, Bucket=bucket, Key=name), http.request("GET", url).status,
                                  http.request("POST", form["url"], fields=fields).status), expected)

    def test_removing_a_key_or_a_user_ends_its_sessions(self):
        name, key, s3 = self.new_user()
        spare = self.cli("key", "create", "--user", name)
        of_key, of_spare = self.connect(self.assume(key)), self.connect(self.assume(spare))
        self.cli("key", "remove", spare["id"])
        self.assert_becomes("InvalidAccessKeyId", lambda: error_code(of_spare.list_buckets))
        self.assertEqual(error_code(of_key.list_buckets), "ok")
        self.cli("user", "remove", name)
        self.cli("user", "create", name)
        for client in (s3, of_key):
            self.assert_becomes("InvalidAccessKeyId", lambda: error_code(client.list_buckets))

    def test_a_key_expires_with_its_sessions(self):
        self.assertEqual(error_code(self.connect(self.cli("key", "create", "--expires", "1d")).list_buckets), "ok")
        key = self.cli("key", "create", "--expires", "5s")
        try:
            session = self.connect(self.assume(key))
        except self.root.exceptions.ClientError as error:  # A slow machine has used up the key's lifetime.
            self.assertEqual(error.response["Error"]["Code"], "InvalidAccessKeyId")
        else:
            self.assert_becomes("ExpiredToken", lambda: error_code(session.list_buckets))
        self.assertEqual(error_code(self.connect(key).list_buckets), "InvalidAccessKeyId")

    def test_bad_arguments_create_nothing(self):
        name, _, _ = self.new_user()
        before = self.cli("key", "list"), self.cli("user", "list")
        for status, *arguments in ((2, "key", "create", "--user", ""), (1, "key", "create", "--user", "nobody"),
                                   (2, "key", "create", "--expires", ""),
                                   (2, "key", "create", "--expires", "2020-01-01"),
                                   (1, "user", "create", name), (1, "user", "create", "ballast"),
                                   (1, "user", "create", "a/b"), (1, "policy", "set", "--user", name, "-"),
                                   (2, "policy", "get")):
            self.cli(*arguments, status=status)
        self.assertIn("statement 1: unknown action", self.cli(
            "policy", "set", "--user", name, "-", stdin=policy(statement("Deny", "s3:Get", "b")), status=1))
        self.assertEqual((self.cli("key", "list"), self.cli("user", "list")), before)

    def test_an_assigned_bucket_belongs_to_its_user(self):
        bucket = self.new_bucket("k")
        name, _, s3 = self.new_user()
        self.cli("user", "assign", name, bucket)
        self.assertEqual([one["Name"] for one in s3.list_buckets()["Buckets"]], [bucket])
        self.assertEqual(s3.get_object(Bucket=bucket, Key="k")["Body"].read(), b"k")
        self.assertIn("owns buckets", self.cli("user", "remove", name, status=1))
        self.cli("user", "assign", "ballast", bucket)
        self.assertEqual(self.cli("user", "remove", name), {"removed": name})

    def test_a_change_of_owner_neither_publishes_nor_hides_objects(self):
        name, _, s3 = self.new_user(flags=["--create-buckets"])
        site = self.new_bucket("k")
        self.root.put_bucket_acl(Bucket=site, ACL="public-read")
        self.assertIn("anyone can read", self.cluster.ballast("user", "assign", name, site).stderr)
        self.assertEqual(error_code(self.anonymous.get_object, Bucket=site, Key="k"), "ok")

        s3.create_bucket(Bucket="listable", ACL="public-read")
        s3.put_object(Bucket="listable", Key="k", Body=b"k", ACL="private")
        self.cli("user", "assign", "ballast", "listable")
        self.root.put_bucket_acl(Bucket="listable", ACL="public-read")
        self.assertEqual(error_code(self.anonymous.get_object, Bucket="listable", Key="k"), "AccessDenied")

    def test_a_user_cannot_claim_objects_by_creating_their_bucket(self):
        self.put("native/k", b"stored through gRPC", "--no-bucket")
        _, _, s3 = self.new_user(flags=["--create-buckets"])
        self.assertEqual(error_code(s3.create_bucket, Bucket="native"), "BucketAlreadyExists")
        self.assertEqual(error_code(self.root.create_bucket, Bucket="native"), "ok")

    def test_explain_names_the_statement_or_grant(self):
        bucket = self.new_bucket()
        self.root.put_object(Bucket=bucket, Key="k", ACL="public-read")
        name, key, _ = self.new_user(statement("Allow", "s3:PutObject", f"{bucket}/*", Sid="Uploads"))
        text = policy(statement("Allow", "s3:ListBucket", bucket, Principal={"AWS": name}),
                      statement("Deny", "s3:Put*", f"{bucket}/*", Principal="*", Sid="Office",
                                Condition={"NotIpAddress": {"aws:SourceIp": "10.0.0.0/8"}}))
        self.cli("policy", "set", "--bucket", bucket, "-", stdin=text)
        self.assertEqual(self.cli("policy", "get", "--bucket", bucket), json.loads(text))

        def explain(action, *flags):
            result = self.cli("explain", "access", action, f"{bucket}/k", *flags)
            return result["allowed"], result["basis"], result.get("statement") or result.get("grant")

        self.assertEqual(explain("UploadPart", "--user", name),
                         (False, "bucket_policy", {"number": 2, "sid": "Office"}))
        self.assertEqual(explain("s3:PutObject", "--key", key["id"], "--context", "aws:SourceIp=10.1.1.1"),
                         (True, "user_policy", {"number": 1, "sid": "Uploads"}))
        self.assertEqual(explain("HeadObject"), (True, "object_acl", {"grantee": "AllUsers", "permission": "READ"}))
        self.assertEqual(explain("DeleteObject", "--user", name), (False, "none", None))
        self.cli("explain", "access", "ListObjects", f"{bucket}/k", status=2)

    def test_explain_still_takes_an_object_called_access(self):
        self.cli("put", "-", "access", stdin="x")
        self.assertEqual(self.cli("explain", "access")["object"]["key"], "access")

    def test_a_policy_for_one_key_leaves_a_public_bucket_listable(self):
        bucket = self.new_bucket(ACL="public-read")
        for effect in ("Deny", "Allow"):
            self.root.put_bucket_policy(
                Bucket=bucket, Policy=policy(statement(effect, "s3:GetObject", f"{bucket}/a", Principal="*")))
            self.assertEqual(error_code(self.anonymous.list_objects, Bucket=bucket), "ok")


if __name__ == "__main__":
    unittest.main()
