# SPDX-License-Identifier: Apache-2.0
"""Version ids and imported times give a caller no right that a policy denies."""

import datetime
import unittest

from access_case import AccessCase, policy, statement
from cluster_case import poll_until
from s3_errors import error_code
from versioned_buckets import backdated


class VersionRightsTest(AccessCase):

    def versioned_bucket(self):
        """Its key "k" has a null version and one with an id."""
        bucket = self.new_bucket("k")
        self.root.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        self.root.put_object(Bucket=bucket, Key="k", Body=b"precious")
        return bucket

    def versions(self, bucket, key="k"):
        listing = self.root.list_object_versions(Bucket=bucket, Prefix=key)
        return [entry["VersionId"] for entry in listing.get("Versions", [])]

    def test_a_deny_holds_for_requests_that_name_a_version(self):
        bucket, copies = self.versioned_bucket(), self.new_bucket()
        ids = self.versions(bucket)
        denied = statement("Deny", ["s3:DeleteObject", "s3:GetObject"], f"{bucket}/*")
        _, _, user = self.new_user(statement("Allow", "s3:*", "*"), denied)
        self.root.put_bucket_policy(Bucket=bucket, Policy=policy(
            statement("Allow", "s3:*", [bucket, f"{bucket}/*"], Principal="*"),
            {**denied, "Principal": "*", "Condition": {"StringEquals": {"aws:userid": "anonymous"}}}))
        self.assertEqual(len(ids), 2)
        for client in (user, self.anonymous):
            self.assertEqual(client.list_objects_v2(Bucket=bucket)["KeyCount"], 1)
            for version in ids:
                at = {"Bucket": bucket, "Key": "k", "VersionId": version}
                self.assertEqual(error_code(client.get_object, **at), "AccessDenied")
                self.assertEqual(error_code(client.head_object, **at), "403")
                self.assertEqual(error_code(client.delete_object, **at), "AccessDenied")
                self.assertEqual(error_code(user.copy_object, Bucket=copies, Key="k", CopySource=at), "AccessDenied")
                batch = client.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "k", "VersionId": version}]})
                self.assertEqual([error["Code"] for error in batch["Errors"]], ["AccessDenied"])
        self.assertEqual(self.versions(bucket), ids)

    def test_the_id_of_one_keys_version_names_nothing_under_another_key(self):
        bucket = self.versioned_bucket()
        ids = [self.root.put_object(Bucket=bucket, Key=str(number))["VersionId"] for number in range(20)]
        ids += [self.root.delete_object(Bucket=bucket, Key=f"marker{number}")["VersionId"] for number in range(20)]
        self.assertEqual(len(set(ids)), len(ids))
        for other in ids[1:]:
            self.assertEqual(error_code(self.root.get_object, Bucket=bucket, Key="0", VersionId=other), "NoSuchVersion")
            self.root.delete_object(Bucket=bucket, Key="0", VersionId=other)
        self.assertEqual(self.versions(bucket, "0"), ids[:1])

    def test_a_wildcard_does_not_allow_backdating(self):
        bucket = self.versioned_bucket()
        _, _, user = self.new_user(statement("Allow", "s3:*", "*"))
        at = {"Bucket": bucket, "Key": "k"}
        with backdated(user, 1000):
            for call in (user.put_object, user.delete_object, user.create_multipart_upload):
                self.assertEqual(error_code(call, **at), "AccessDenied")
            self.assertEqual(error_code(user.copy_object, **at, CopySource={**at, "VersionId": "null"}), "AccessDenied")
        self.assertEqual(len(self.versions(bucket)), 2)

    def test_a_backdated_write_neither_expires_nor_hides_the_previous_version(self):
        bucket = self.versioned_bucket()
        _, _, user = self.new_user(statement("Allow", ["s3:*", "s3:ReplicateObject"], "*"),
                                   statement("Deny", "s3:DeleteObjectVersion", "*"))
        stored_ms = self.cli("stat", f"{bucket}/k")["modified_unix_ms"]
        for key, client, times in (("k", self.root, [1000]), ("user", user, [1000, 2000]),
                                   ("z-imported", self.root, [1000, 2000])):
            for unix_ms in times:
                with backdated(client, unix_ms):
                    client.put_object(Bucket=bucket, Key=key, Body=b"junk")
        self.root.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [
            {"Status": "Enabled", "Filter": {}, "NoncurrentVersionExpiration": {"NoncurrentDays": 30}}]})
        self.cluster.restart_process("s3gateway")  # starts a sweep
        poll_until(lambda: len(self.versions(bucket, "z-imported")) == 1, 10, "the imported version stays")
        self.assertEqual((len(self.versions(bucket)), len(self.versions(bucket, "user"))), (3, 2))

        stored = datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=stored_ms)
        self.cluster.ballast("rewind", f"{bucket}/k", "--to", stored.isoformat() + "Z")
        self.assertEqual(self.root.get_object(Bucket=bucket, Key="k")["Body"].read(), b"precious")


if __name__ == "__main__":
    unittest.main()
