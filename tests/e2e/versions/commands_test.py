# SPDX-License-Identifier: Apache-2.0
"""`ballast rewind` and `ballast bucket`."""

import concurrent.futures
import datetime
import time
import unittest

from cluster_case import poll_until
from s3_errors import error_code
from versioned_buckets import backdated
from versions_case import CHUNKED, VersionsCase

EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)


class CommandsTest(VersionsCase):

    def moment(self):
        """The time of the latest write, which later ones do not share."""
        newest = max(one["modified_unix_ms"] for one in self.json("ls", "--versions", f"{self.bucket}/"))
        time.sleep(0.002)
        return (EPOCH + datetime.timedelta(milliseconds=newest)).isoformat()

    def state(self):
        listed = self.s3.list_objects_v2(Bucket=self.bucket).get("Contents", [])
        return {one["Key"]: (one["ETag"], self.read(one["Key"]),
                             self.s3.head_object(Bucket=self.bucket, Key=one["Key"])["Metadata"]) for one in listed}

    def test_a_rewind_restores_a_moment_and_can_be_undone(self):
        self.write(b"from before versioning", "a/replaced", Metadata={"by": "me"})
        self.assertIn("not versioned", self.ballast("rewind", self.bucket, "--to", "1h", status=1))
        self.versioning("Enabled")
        self.write(CHUNKED, "a/deleted")
        self.write(b"same", "a/same")
        self.write(b"1", "b/outside")
        good, then = self.state(), self.moment()
        self.write(b"ransom", "a/replaced")
        self.write(b"note", "a/new\nline")
        self.write(b"2", "b/outside")
        self.s3.delete_object(Bucket=self.bucket, Key="a/deleted")
        bad, entries, later = self.state(), self.entries(), self.moment()

        self.assertIn("2 restored", self.ballast("rewind", f"{self.bucket}/a/", "--to", then, "--dry-run"))
        self.assertEqual(self.entries(), entries)
        *steps, summary = self.json("rewind", f"{self.bucket}/a/", "--to", then)
        self.assertEqual([step["action"] for step in steps], ["restore", "delete", "restore"])
        self.assertEqual((summary["unchanged"], summary["copied_bytes"]), (1, len(CHUNKED) + 22))
        self.assertEqual(self.state(), {**good, "b/outside": bad["b/outside"]})
        self.assertLess(set(entries), set(self.entries()))
        self.assertIn("0 restored (0 B), 0 deleted", self.ballast("rewind", f"{self.bucket}/a/", "--to", then))
        self.ballast("rewind", self.bucket, "--to", later)
        self.assertEqual(self.state(), bad)

    def test_a_rewind_to_before_the_bucket_and_its_objects_needs_force(self):
        self.versioning("Enabled")
        self.write(b"new", "new")
        self.write(b"gone", "gone")
        self.s3.delete_object(Bucket=self.bucket, Key="gone")
        rewind, entries = ("rewind", self.bucket, "--to", "2020-01-01"), self.entries()
        for flags in [], ["--dry-run"]:
            self.assertIn("before the bucket was created", self.ballast(*rewind, *flags, status=1))
        self.assertEqual(self.entries(), entries)
        self.ballast(*rewind, "--force")
        self.assertEqual(self.state(), {})

        def backdate(params, **_):
            params["headers"]["x-amz-ballast-modified-ms"] = "1000000000000"

        self.write(b"new", "new")
        self.s3.meta.events.register("before-call.s3.PutObject", backdate)
        self.addCleanup(self.s3.meta.events.unregister, "before-call.s3.PutObject", backdate)
        self.write(b"imported", "old")
        self.ballast(*rewind)
        self.assertEqual(list(self.state()), ["old"])

    def test_a_rewind_hides_no_key_whose_earlier_version_may_have_expired(self):
        self.versioning("Enabled")
        self.write(b"content", "today")
        now = datetime.datetime.fromisoformat(self.moment())
        for key, days in (("oldest", 60), ("replaced", 35), ("new", 5)):
            with backdated(self.s3, int(now.timestamp() - days * 86400) * 1000):
                self.write(b"content", key)
        self.s3.put_bucket_lifecycle_configuration(Bucket=self.bucket, LifecycleConfiguration={"Rules": [
            {"Status": "Enabled", "Filter": {}, "NoncurrentVersionExpiration": {"NoncurrentDays": 30}}]})
        self.assertIn("may have removed", self.ballast("rewind", self.bucket, "--to", "40d", status=1))
        self.assertEqual(list(self.state()), ["oldest", "replaced"])

    def test_a_rewind_does_not_publish_what_the_bucket_blocks(self):
        self.versioning("Enabled")
        public = self.write(b"public", ACL="public-read")
        then = self.moment()
        self.write(b"private")
        self.s3.put_public_access_block(Bucket=self.bucket, PublicAccessBlockConfiguration={"BlockPublicAcls": True})
        self.assertIn("public ACL", self.ballast("rewind", self.bucket, "--to", then, status=1))
        self.assertEqual(self.read(), b"private")
        self.s3.put_object_acl(**self.at, VersionId=public, ACL="private")
        self.ballast("rewind", self.bucket, "--to", then)
        self.assertEqual(self.read(), b"public")

    def test_errors_name_a_marker_and_a_missing_version(self):
        self.versioning("Enabled")
        self.write(b"1")
        self.s3.delete_object(**self.at)
        key = f"{self.bucket}/k"
        self.assertIn("delete marker", self.ballast("stat", key, status=1))
        self.assertIn("no such version", self.ballast("stat", key, "--version-id", "00000000000000ff", status=1))

    def test_a_rewind_reports_what_is_gone_and_refuses_bad_input(self):
        self.ballast("bucket", "undo", self.bucket, "0")
        self.versioning("Enabled")
        self.write(b"1")
        gone = self.write(b"2")
        then = self.moment()
        self.write(b"3")
        self.s3.delete_object(**self.at, VersionId=gone)
        self.assertIn("deleted permanently", self.ballast("rewind", self.bucket, "--to", then, status=1))
        self.assertEqual(self.read(), b"3")
        self.assertIn("future", self.ballast("rewind", self.bucket, "--to", "2999-01-01", status=2))
        self.assertIn("does not exist", self.ballast("rewind", "nowhere", "--to", "1h", status=1))
        self.versioning("Suspended")
        self.assertIn("suspended", self.ballast("rewind", self.bucket, "--to", then, status=1))

    def test_a_quota_counts_versions_parts_copies_and_concurrent_writes(self):
        self.versioning("Enabled")
        size = len(CHUNKED)
        self.ballast("bucket", "quota", self.bucket, 5 * size)
        self.s3.head_bucket(Bucket=self.bucket)  # reloads the endpoint's record
        upload = self.s3.create_multipart_upload(**self.at)["UploadId"]
        self.s3.upload_part(**self.at, UploadId=upload, PartNumber=1, Body=CHUNKED)
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            codes = list(pool.map(lambda _: error_code(self.write, body=CHUNKED), range(8)))
        self.assertEqual(set(codes), {"ok", "QuotaExceeded"})
        for _ in range(4 - codes.count("ok")):  # a write in flight may have been counted twice
            self.write(CHUNKED)
        self.assertEqual(error_code(self.write, body=b"1"), "QuotaExceeded")
        self.assertEqual(error_code(self.s3.copy_object, **self.at, CopySource=self.at), "QuotaExceeded")
        self.assertEqual(error_code(self.s3.upload_part_copy, **self.at, UploadId=upload, PartNumber=2,
                                    CopySource=self.at), "QuotaExceeded")
        self.s3.delete_object(**self.at)
        usage = self.json("bucket", "usage", self.bucket)[0]["buckets"][0]
        self.assertEqual([usage[name] for name in ("objects", "noncurrent_versions", "delete_markers", "upload_bytes",
                                                   "used_bytes")], [0, 4, 1, size, 5 * size])
        self.s3.abort_multipart_upload(**self.at, UploadId=upload)
        self.write(CHUNKED)
        self.assertIn("quota none", self.ballast("bucket", "quota", self.bucket, "none"))
        poll_until(lambda: error_code(self.write, body=b"1") == "ok", 2, "the quota stays")
        for bad in ("0", "much", ""):
            self.ballast("bucket", "quota", self.bucket, bad, status=2)


if __name__ == "__main__":
    unittest.main()
