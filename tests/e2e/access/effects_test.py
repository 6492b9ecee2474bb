# SPDX-License-Identifier: Apache-2.0
"""Every effect of a request needs its own permission, and a policy means what it says."""

import json
import unittest

from access_case import AccessCase, policy, statement
from cluster_case import poll_until
from raw_client import RawClient
from s3_errors import error_code
from system_records import fields_of

EVERYTHING = statement("Allow", "s3:*", "*")


class EffectsTest(AccessCase):

    def test_a_deny_that_can_never_match_is_refused_and_a_stored_one_is_reported(self):
        bucket = self.new_bucket("k")
        name, _, _ = self.new_user()
        useless = statement("Deny", "s3:DeleteObject", bucket)
        text = policy({**useless, "Principal": "*"}, statement("Allow", "s3:GetObject", f"{bucket}/*", Principal="*"))
        self.assertEqual(error_code(self.root.put_bucket_policy, Bucket=bucket, Policy=text), "MalformedPolicy")
        self.assertIn("none of the resources",
                      self.cli("policy", "set", "--user", name, "-", stdin=policy(useless), status=1))
        self.assertEqual(error_code(self.assume, key=self.root_key, Policy=policy(useless)), "MalformedPolicyDocument")

        record = f".ballast/s3/buckets/{bucket}"
        self.put(record, json.dumps({**fields_of(self.get(record)), "policy": text}).encode())
        self.cluster.restart_process("s3gateway")
        self.assert_becomes("ok", lambda: error_code(self.anonymous.get_object, Bucket=bucket, Key="k"))
        self.assertIn("warning: statement 1", self.cluster.ballast("policy", "get", "--bucket", bucket).stderr)
        poll_until(lambda: "s3.ineffective_deny" in self.cluster.log("s3gateway"), 10, "no warning")

    def narrowed_key(self):
        return self.connect(self.cli("key", "create", "--policy", "-", stdin=policy(EVERYTHING)))

    def published(self, bucket):
        return [entry["Key"] for entry in self.root.list_objects(Bucket=bucket)["Contents"]
                if error_code(self.anonymous.get_object, Bucket=bucket, Key=entry["Key"]) != "AccessDenied"]

    def write_in_every_way(self, s3, bucket, acl):
        """The bucket needs the objects "plain", "itself" and "later"."""
        s3.put_object(Bucket=bucket, Key="put", ACL=acl)
        s3.copy_object(Bucket=bucket, Key="renamed", CopySource=f"{bucket}/put")
        s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/plain", ACL=acl)
        s3.copy_object(Bucket=bucket, Key="itself", CopySource=f"{bucket}/itself", ACL=acl)
        s3.put_object_acl(Bucket=bucket, Key="later", ACL=acl)
        upload = {"Bucket": bucket, "Key": "parts"}
        upload["UploadId"] = s3.create_multipart_upload(**upload, ACL=acl)["UploadId"]
        etag = s3.upload_part(**upload, PartNumber=1, Body=b"x")["ETag"]
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
        fields = s3.generate_presigned_post(bucket, "form", {"acl": acl}, [{"acl": acl}])["fields"]
        form = "".join(f'--B\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                       for name, value in {**fields, "file": "x"}.items()) + "--B--\r\n"
        headers = {"Content-Type": "multipart/form-data; boundary=B"}
        self.assertEqual(RawClient(self.url).send("POST", f"/{bucket}", headers=headers, body=form).status, 204)

    def test_an_acl_that_closes_is_obeyed_whenever_the_bucket_becomes_public(self):
        callers = {"store": self.root, "user": self.new_user(EVERYTHING)[2], "key policy": self.narrowed_key()}
        for caller, s3 in callers.items():
            for at_first, acl in (("private", "private"), ("public-read", "private"),
                                  ("public-read", "authenticated-read")):
                with self.subTest(caller=caller, bucket=at_first, acl=acl):
                    bucket = self.new_bucket("plain", "itself", "later", ACL=at_first)
                    self.write_in_every_way(s3, bucket, acl)
                    s3.put_bucket_acl(Bucket=bucket, ACL="public-read")
                    self.assertEqual(self.published(bucket), ["plain"])
                    s3.put_bucket_acl(Bucket=bucket, ACL="private")
                    self.assertEqual(error_code(self.anonymous.get_object, Bucket=bucket, Key="plain"), "AccessDenied")

    def test_session_tags_need_a_grant_and_then_satisfy_conditions(self):
        bucket = self.new_bucket("red/k", "blue/k")
        reads = statement("Allow", "s3:GetObject", bucket + "/${aws:PrincipalTag/Team}/*")
        _, plain, _ = self.new_user(reads)
        _, key, _ = self.new_user(reads, {"Effect": "Allow", "Action": "sts:TagSession", "Resource": "*",
                                          "Condition": {"StringEquals": {"aws:RequestTag/team": "red"}}})
        red, blue = ([{"Key": "team", "Value": value}] for value in ("red", "blue"))
        self.assertEqual(error_code(self.assume, key=plain, Tags=red), "AccessDenied")
        self.assertEqual(error_code(self.assume, key=key, Tags=blue), "AccessDenied")
        self.assertEqual(error_code(self.assume, key=key, Tags=[*red, {"Key": "TEAM", "Value": "blue"}]),
                         "ValidationError")
        s3 = self.connect(self.assume(key, Tags=red, TransitiveTagKeys=["team"]))
        self.assertEqual([error_code(s3.get_object, Bucket=bucket, Key=f"{team}/k") for team in ("red", "blue")],
                         ["ok", "AccessDenied"])

    def test_the_callers_identity_is_a_principal_that_a_deny_can_name(self):
        bucket = self.new_bucket("k")
        name, key, _ = self.new_user(EVERYTHING, {"Effect": "Deny", "Action": "sts:TagSession", "Resource": "*"})
        for caller in (key, self.assume(key), self.root_key):
            identity = self.connect(caller, "sts").get_caller_identity()
            self.assertEqual(identity["Account"], "ballast" if caller is self.root_key else name)
            self.root.put_bucket_policy(Bucket=bucket, Policy=policy(
                statement("Deny", "s3:GetObject", f"{bucket}/*", Principal={"AWS": identity["Arn"]})))
            self.assertEqual(error_code(self.connect(caller).get_object, Bucket=bucket, Key="k"), "AccessDenied")
        self.assertEqual(error_code(self.connect(None, "sts").get_caller_identity), "AccessDenied")


if __name__ == "__main__":
    unittest.main()
