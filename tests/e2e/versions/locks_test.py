# SPDX-License-Identifier: Apache-2.0
"""Object lock on every interface."""

import datetime
import unittest

from cluster_case import poll_until
from s3.endpoints_case import error_code
from versions_case import CHUNKED, VersionsCase


def from_now(**period):
    return (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(**period)).replace(microsecond=0)


class LocksTest(VersionsCase):
    CREATE = {"ObjectLockEnabledForBucket": True}

    def test_the_default_protects_what_the_command_line_writes(self):
        self.s3.put_object_lock_configuration(Bucket=self.bucket, ObjectLockConfiguration={
            "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": 1}}})
        key = f"{self.bucket}/k"
        self.put(key, CHUNKED, "--replicas", 2)
        id_ = self.other.head_object(**self.at)["VersionId"]
        self.cluster.restart_process(self.cluster.names("master")[0], kill=True)
        self.assertIn("compliance until", self.ballast("stat", key))
        self.assertIn("compliance retention", self.ballast("replicas", key, 1, status=1))
        self.assertIn("compliance retention", self.ballast("rm", key, "--version-id", id_, "--bypass-governance", status=1))
        self.assertEqual(error_code(self.s3.delete_object, **self.at, VersionId=id_, BypassGovernanceRetention=True),
                         "AccessDenied")
        self.put(key, b"a new version")
        self.ballast("rm", key)
        self.assert_same(self.read(VersionId=id_), CHUNKED)
        self.assertEqual(error_code(self.versioning, status="Suspended"), "InvalidBucketState")
        self.assertEqual(error_code(self.s3.delete_bucket, Bucket=self.bucket), "BucketNotEmpty")
        self.assertIn("compliance 1d", self.ballast("bucket", "list"))

    def test_a_batch_fails_only_for_its_locked_entry(self):
        locked = self.write(b"1", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=from_now(days=1))
        free = self.write(b"2")
        result = self.other.delete_objects(Bucket=self.bucket, Delete={
            "Objects": [{"Key": "k", "VersionId": id_} for id_ in (locked, free)]})
        self.assertEqual([(one["VersionId"], one["Code"]) for one in result["Errors"]], [(locked, "AccessDenied")])
        self.assertEqual([one["VersionId"] for one in result["Deleted"]], [free])
        self.ballast("rm", f"{self.bucket}/k", "--version-id", locked, "--bypass-governance")
        self.assertEqual(self.entries(), [])

    def test_an_upload_keeps_its_lock_and_a_copy_inherits_none(self):
        until = from_now(days=1)
        upload = self.s3.create_multipart_upload(**self.at, ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=until,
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
        until = from_now(seconds=4)
        id_ = self.write(b"1", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=until)
        poll_until(lambda: error_code(self.s3.delete_object, **self.at, VersionId=id_) == "ok", 10, "it stays locked")
        self.assertGreaterEqual(from_now(), until)

    def test_an_invalid_lock_stores_nothing(self):
        for lock in ({"ObjectLockMode": "COMPLIANCE"}, {"ObjectLockRetainUntilDate": from_now(days=1)},
                     {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": from_now(days=-1)}):
            self.assertEqual(error_code(self.write, body=b"1", **lock), "InvalidArgument")
        self.assertEqual(self.entries(), [])
        self.s3.create_bucket(Bucket="plain")
        self.assertEqual(error_code(self.s3.put_object, Bucket="plain", Key="k", ObjectLockLegalHoldStatus="ON"),
                         "InvalidRequest")


if __name__ == "__main__":
    unittest.main()
