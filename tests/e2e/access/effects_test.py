# SPDX-License-Identifier: Apache-2.0
"""Every effect of a request needs its own permission, and a policy means what it says."""

import json
import unittest

from access_case import AccessCase, policy, statement
from cluster_case import poll_until
from endpoints_case import error_code
from raw_client import RawClient

ROLE = {"RoleArn": "arn:aws:iam:::role/ignored", "RoleSessionName": "ignored"}
EVERYTHING = statement("Allow", "s3:*", "*")
TAGS = {"TagSet": [{"Key": "a", "Value": "b"}]}
PURGE = {"x-minio-force-delete": "true"}


class EffectsTest(AccessCase):

    def raw(self, key):
        return RawClient(self.url, key["id"], key["secret"])

    def assume(self, key, **arguments):
        issued = self.connect(key, "sts").assume_role(**ROLE, **arguments)["Credentials"]
        return {"id": issued["AccessKeyId"], "secret": issued["SecretAccessKey"], "token": issued["SessionToken"]}

    def test_a_new_bucket_gets_no_setting_that_its_creator_may_not_change(self):
        denied = ["s3:PutBucketAcl", "s3:PutBucketObjectLockConfiguration", "s3:PutBucketOwnershipControls",
                  "s3:PutBucketTagging"]
        _, key, s3 = self.new_user(statement("Deny", denied, "*"), flags=["--create-buckets"])
        for setting in ({"ACL": "public-read-write"}, {"ObjectLockEnabledForBucket": True},
                        {"ObjectOwnership": "ObjectWriter"}):
            self.assertEqual(error_code(s3.create_bucket, Bucket="refused", **setting), "AccessDenied")
        tagged = ("<CreateBucketConfiguration><Tags><Tag><Key>a</Key><Value>b</Value></Tag></Tags>"
                  "</CreateBucketConfiguration>")
        self.assertEqual(self.raw(key).send("PUT", "/refused", body=tagged).status, 403)
        self.assertEqual(s3.list_buckets()["Buckets"], [])
        s3.create_bucket(Bucket="plain", ACL="private")

    def test_owning_an_object_is_no_right_to_publish_or_tag_it(self):
        _, _, owner = self.new_user(flags=["--create-buckets"])
        bucket = self.new_bucket(client=owner)
        _, _, writer = self.new_user(statement("Allow", "s3:PutObject", f"{bucket}/*"))
        at = {"Bucket": bucket, "Key": "k"}
        writer.put_object(**at, Body=b"mine")
        for call, arguments in (
                (writer.put_object, {"ACL": "public-read"}), (writer.put_object, {"Tagging": "a=b"}),
                (writer.create_multipart_upload, {"ACL": "public-read"}), (writer.delete_object_tagging, {}),
                (writer.put_object_acl, {"ACL": "public-read"}), (writer.put_object_tagging, {"Tagging": TAGS}),
                (writer.copy_object, {"CopySource": at, "ACL": "authenticated-read"})):
            self.assertEqual(error_code(call, **at, **arguments), "AccessDenied", arguments)
        self.assertEqual(error_code(self.anonymous.get_object, **at), "AccessDenied")
        writer.put_object_acl(**at, ACL="bucket-owner-full-control")
        self.assertEqual(owner.get_object(**at)["Body"].read(), b"mine")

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
        self.put(record, json.dumps({**json.loads(self.get(record)), "policy": text}).encode())
        self.cluster.restart_process("s3gateway")
        self.assert_becomes("ok", lambda: error_code(self.anonymous.get_object, Bucket=bucket, Key="k"))
        self.assertIn("warning: statement 1", self.cluster.ballast("policy", "get", "--bucket", bucket).stderr)
        poll_until(lambda: "s3.ineffective_deny" in self.cluster.log("s3gateway"), 10, "no warning")

    def test_a_copy_onto_itself_is_private_unless_it_says_otherwise(self):
        at = {"Bucket": self.new_bucket(), "Key": "k"}
        self.root.put_object(**at, ACL="public-read")
        self.root.copy_object(**at, CopySource=at, MetadataDirective="REPLACE")
        self.assertEqual(error_code(self.anonymous.get_object, **at), "AccessDenied")
        self.root.copy_object(**at, CopySource=at, ACL="public-read")
        self.assertEqual(error_code(self.anonymous.get_object, **at), "ok")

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

    def test_the_acl_of_a_key_with_a_policy_opens_no_more_than_the_bucket(self):
        s3 = self.narrowed_key()
        name, _, grantee = self.new_user()
        for acl, published in (("private", []), ("public-read", ["copy"])):
            bucket = self.new_bucket(ACL=acl)
            s3.put_object(Bucket=bucket, Key="k", GrantRead=f"id={name}")
            s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/k", ACL="public-read")
            self.assertEqual(self.published(bucket), published)
            self.assertEqual(error_code(grantee.get_object, Bucket=bucket, Key="k"), "AccessDenied")

    def test_a_private_replica_is_accepted_where_acls_are_disabled(self):
        path = f"/{self.new_bucket(ObjectOwnership='BucketOwnerEnforced')}/k"
        replica = {"x-amz-ballast-modified-ms": "1000", "x-amz-ballast-replica": f"{'a' * 16}-1-1000"}
        self.assertEqual([self.raw(self.root_key).send("PUT", path, headers={"x-amz-acl": "private", **more}).status
                          for more in ({}, replica)], [400, 200])

    def test_a_deny_of_a_tag_holds_in_any_case_and_for_copies(self):
        bucket = self.new_bucket()
        self.root.put_object(Bucket=bucket, Key="secret", Tagging="classification=secret")
        self.root.put_object(Bucket=bucket, Key="kept", Tagging="KEEP=yes")
        _, _, s3 = self.new_user(
            EVERYTHING,
            statement("Deny", "s3:GetObject", "*",
                      Condition={"StringEquals": {"s3:ExistingObjectTag/Classification": "secret"}}),
            statement("Deny", "s3:PutObject", "*", Condition={"Null": {"s3:RequestObjectTag/keep": "false"}}))
        self.assertEqual(error_code(s3.get_object, Bucket=bucket, Key="secret"), "AccessDenied")
        copy = {"Bucket": bucket, "Key": "copy", "CopySource": f"{bucket}/kept"}
        self.assertEqual(error_code(s3.copy_object, **copy), "AccessDenied")
        s3.copy_object(**copy, TaggingDirective="REPLACE")

    def test_a_condition_reveals_nothing_to_a_writer_who_may_not_read(self):
        bucket = self.new_bucket("k")
        _, key, _ = self.new_user(statement("Allow", ["s3:PutObject", "s3:DeleteObject"], f"{bucket}/*"))
        etag = self.root.head_object(Bucket=bucket, Key="k")["ETag"]
        for method, headers in (("PUT", {"If-Match": etag}), ("PUT", {"If-None-Match": etag}),
                                ("DELETE", {"If-Match": '"other"'}), ("DELETE", {"x-amz-if-match-size": 1})):
            self.assertEqual(self.raw(key).send(method, f"/{bucket}/k", headers=headers).status, 403, headers)
        self.assertEqual(self.raw(key).send("PUT", f"/{bucket}/k", headers={"If-None-Match": "*"}).status, 412)

    def test_a_purge_removes_all_versions_below_a_key_or_none(self):
        bucket = self.new_bucket("dir", "dir/a", "dir/kept", "dir2")
        self.root.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        self.root.delete_object(Bucket=bucket, Key="dir/a")

        def keys():
            listing = self.root.list_object_versions(Bucket=bucket)
            return sorted(one["Key"] for one in listing["Versions"] + listing.get("DeleteMarkers", []))

        _, key, _ = self.new_user(EVERYTHING, statement("Deny", "s3:DeleteObjectVersion", f"{bucket}/dir/kept"))
        self.assertEqual(self.raw(key).send("DELETE", f"/{bucket}/dir", headers=PURGE).status, 403)
        self.assertEqual(keys(), ["dir", "dir/a", "dir/a", "dir/kept", "dir2"])
        root = self.raw(self.root_key)
        self.assertEqual(root.send("DELETE", f"/{bucket}/dir", headers=PURGE).status, 204)
        self.assertEqual(keys(), ["dir2"])
        locked = self.new_bucket("k", ObjectLockEnabledForBucket=True)
        self.assertEqual(root.send("DELETE", f"/{locked}/k", headers=PURGE).code, "InvalidRequest")

    def test_conditions_on_accounts_and_the_age_of_a_signature(self):
        _, _, s3 = self.new_user(flags=["--create-buckets"])
        bucket = self.new_bucket("own", "old", "young", client=s3)
        conditions = {"own": {"StringNotEquals": {"aws:PrincipalAccount": "${s3:ResourceAccount}"}},
                      "old": {"NumericGreaterThanEquals": {"s3:signatureAge": 0}},
                      "young": {"NumericGreaterThan": {"s3:signatureAge": 3_600_000}}}
        s3.put_bucket_policy(Bucket=bucket, Policy=policy(*[
            statement("Deny", "s3:GetObject", f"{bucket}/{key}", Principal="*", Condition=condition)
            for key, condition in conditions.items()]))
        self.assertEqual([error_code(s3.get_object, Bucket=bucket, Key=key) for key in conditions],
                         ["ok", "AccessDenied", "ok"])
        self.assertEqual(error_code(self.root.get_object, Bucket=bucket, Key="own"), "AccessDenied")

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
