# SPDX-License-Identifier: Apache-2.0
"""Object lock on every interface."""

import datetime
import json
import unittest

from cluster_case import poll_until
from s3_errors import error_code
from versions_case import CHUNKED, VersionsCase


class LocksTest(VersionsCase):
    CREATE = {"ObjectLockEnabledForBucket": True}

    def from_now(self, **period):
        return self.server_time() + datetime.timedelta(**period)

    def test_the_default_protects_what_the_command_line_writes(self):
        self.s3.put_object_lock_configuration(Bucket=self.bucket, ObjectLockConfiguration={
            "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}})
        key = f"{self.bucket}/k"
        self.put(key, CHUNKED, "--replicas", 2)
        id_ = self.other.head_object(**self.at)["VersionId"]
        self.cluster.restart_process(self.cluster.names("master")[0], kill=True)
        self.assertIn("compliance until", self.ballast("stat", key))
        self.assertIn("compliance retention", self.ballast("replicas", key, 1, status=1))
        self.assertIn("compliance retention",
                      self.ballast("rm", key, "--version-id", id_, "--bypass-governance", status=1))
        self.assertEqual(error_code(self.s3.delete_object, **self.at, VersionId=id_, BypassGovernanceRetention=True),
                         "AccessDenied")
        self.put(key, b"a new version")
        self.ballast("rm", key)
        self.assert_same(self.read(VersionId=id_), CHUNKED)
        self.assertEqual(error_code(self.versioning, status="Suspended"), "InvalidBucketState")
        self.assertEqual(error_code(self.s3.delete_bucket, Bucket=self.bucket), "BucketNotEmpty")
        self.assertIn("compliance 1d", self.ballast("bucket", "list"))

    def test_a_batch_fails_only_for_its_locked_entry(self):
        locked = self.write(b"1", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=self.from_now(days=1))
        free = self.write(b"2")
        result = self.other.delete_objects(Bucket=self.bucket, Delete={
            "Objects": [{"Key": "k", "VersionId": id_} for id_ in (locked, free)]})
        self.assertEqual([(one["VersionId"], one["Code"]) for one in result["Errors"]], [(locked, "AccessDenied")])
        self.assertEqual([one["VersionId"] for one in result["Deleted"]], [free])
        self.ballast("rm", f"{self.bucket}/k", "--version-id", locked, "--bypass-governance")
        self.assertEqual(self.entries(), [])

    def test_an_upload_keeps_its_lock_and_a_copy_inherits_none(self):
        until = self.from_now(days=1)
        upload = self.s3.create_multipart_upload(**self.at, ObjectLockMode="COMPLIANCE",
                                                 ObjectLockRetainUntilDate=until,
                                                 ObjectLockLegalHoldStatus="ON")["UploadId"]
        etag = self.s3.upload_part(**self.at, UploadId=upload, PartNumber=1, Body=CHUNKED)["ETag"]
        self.other.complete_multipart_upload(**self.at, UploadId=upload,
                                             MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
        head = self.s3.head_object(**self.at)
        self.assertEqual((head["ObjectLockRetainUntilDate"], head["ObjectLockLegalHoldStatus"], head["Metadata"]),
                         (until, "ON", {}))
        copy = self.s3.copy_object(**self.at, CopySource=self.at)["VersionId"]
        self.assertEqual(error_code(self.s3.delete_object, **self.at, VersionId=copy), "ok")

    def test_a_retention_ends(self):
        until = self.from_now(seconds=4)
        id_ = self.write(b"1", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=until)
        poll_until(lambda: error_code(self.s3.delete_object, **self.at, VersionId=id_) == "ok", 10, "it stays locked")
        self.assertGreaterEqual(self.from_now(), until)

    def test_a_policy_can_limit_retentions_and_a_bypass_needs_its_permission(self):
        on = {"Principal": "*", "Resource": f"arn:aws:s3:::{self.bucket}/*"}
        self.s3.put_bucket_policy(Bucket=self.bucket, Policy=json.dumps({"Statement": [
            {**on, "Effect": "Deny", "Action": "s3:PutObjectRetention",
             "Condition": {"NumericGreaterThan": {"s3:object-lock-remaining-retention-days": "10"}}},
            {**on, "Effect": "Deny", "Action": ["s3:BypassGovernanceRetention", "s3:PutObjectLegalHold"]}]}))
        for days, code in ((11, "AccessDenied"), (9, "ok")):
            until = self.from_now(days=days)
            lock = {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": until}
            self.assertEqual(error_code(self.write, body=b"1", **lock), code)
            self.assertEqual(error_code(self.s3.put_object_retention, **self.at,
                                        Retention={"Mode": "GOVERNANCE", "RetainUntilDate": until}), code)
        self.assertEqual(error_code(self.s3.put_object_legal_hold, **self.at, LegalHold={"Status": "ON"}),
                         "AccessDenied")
        self.assertEqual(error_code(self.s3.delete_object, **self.at, VersionId=self.entries()[0][1],
                                    BypassGovernanceRetention=True), "AccessDenied")

    def test_an_invalid_lock_stores_nothing(self):
        for lock in ({"ObjectLockMode": "COMPLIANCE"}, {"ObjectLockRetainUntilDate": self.from_now(days=1)},
                     {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": self.from_now(days=-1)}):
            self.assertEqual(error_code(self.write, body=b"1", **lock), "InvalidArgument")
        self.assertEqual(self.entries(), [])
        self.s3.create_bucket(Bucket="plain")
        self.assertEqual(error_code(self.s3.put_object, Bucket="plain", Key="k", ObjectLockLegalHoldStatus="ON"),
                         "InvalidRequest")


if __name__ == "__main__":
    unittest.main()
