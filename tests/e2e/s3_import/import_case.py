# SPDX-License-Identifier: Apache-2.0
"""Runs `ballast import` into a new ballastd, and compares what two stores hold."""

import datetime
import json
import subprocess

from cluster_case import CALL_SECONDS
from store_case import BALLASTD, StoreCase
from local_cluster import free_ports

SOURCE_KEY = "source-key"
SOURCE_SECRET = "source-secret-never-printed"
COMPARED = ("ETag", "ContentType", "CacheControl", "ContentEncoding", "ContentDisposition", "Metadata", "LastModified",
            "ObjectLockMode", "ObjectLockRetainUntilDate", "ObjectLockLegalHoldStatus", "ServerSideEncryption")
ODD_KEYS = ("a b+c%20&=?#", "ünï/ço€de", "directory/", "a.b", "a/b", "a0")


def future_day(day):
    return datetime.datetime(2090, 1, day, tzinfo=datetime.timezone.utc)


def set_versioning(s3, bucket, status):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})


def put_in_parts(s3, bucket, key, parts, **arguments):
    upload = {"Bucket": bucket, "Key": key}
    upload["UploadId"] = s3.create_multipart_upload(**upload, **arguments)["UploadId"]
    listed = [{"PartNumber": number, "ETag": s3.upload_part(**upload, PartNumber=number, Body=body)["ETag"]}
              for number, body in enumerate(parts, 1)]
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": listed})


def entries(s3, bucket):
    """Versions and markers in the store's order; boto3 keeps it only within a page of one."""
    pages = s3.get_paginator("list_object_versions").paginate(Bucket=bucket, PaginationConfig={"PageSize": 1})
    return [entry for page in pages for entry in page.get("Versions", []) + page.get("DeleteMarkers", [])]


def contents(s3, bucket):
    """All that an import must keep of a bucket's objects."""
    found = []
    for entry in entries(s3, bucket):
        facts = {"Key": entry["Key"], "null": entry["VersionId"] == "null", "LastModified": entry["LastModified"]}
        if len(entry["VersionId"]) > 16:  # the ids of another Ballast are not kept
            facts["VersionId"] = entry["VersionId"]
        if "ETag" in entry:
            version = {"Bucket": bucket, "Key": entry["Key"], "VersionId": entry["VersionId"]}
            read = s3.get_object(**version)
            facts.update({name: read.get(name) for name in COMPARED}, body=hash(read["Body"].read()),
                         tags={tag["Key"]: tag["Value"] for tag in s3.get_object_tagging(**version)["TagSet"]})
        found.append(facts)
    return found


class ImportCase(StoreCase):
    """`self.new` is a client of the destination. A subclass sets `self.old` and `self.source_url`."""

    maxDiff = None

    def start_ballastd(self, directory, *flags, **environment):
        """Returns a client. `ballast` then connects to this store."""
        cluster = f"127.0.0.1:{free_ports(8)[0]}"
        self.environment.update(BALLASTD_CLUSTER_ADDRESS=cluster, BALLAST_CLUSTER=cluster)
        self.start(BALLASTD, directory, *flags, **environment)
        return self.s3()

    def start_destination(self):
        self.new = self.start_ballastd("new")
        self.environment.update(BALLAST_DESTINATION=self.url, BALLAST_SOURCE_KEY=SOURCE_KEY,
                                BALLAST_SOURCE_SECRET=SOURCE_SECRET)

    def start_import(self, *arguments, source=None):
        process = subprocess.Popen(["ballast", "--json", "import", source or self.source_url, *arguments],
                                   env=self.environment, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def finish_import(self, process, status=0):
        output, errors = process.communicate(timeout=CALL_SECONDS)
        self.assertEqual(process.returncode, status, output + errors)
        self.assertNotIn(SOURCE_SECRET, output + errors)
        report = json.loads(output)
        self.assertEqual(report["complete"], status == 0)
        return report

    def run_import(self, *arguments, source=None, status=0):
        return self.finish_import(self.start_import(*arguments, source=source), status)

    def assert_same(self, *buckets):
        for bucket in buckets:
            self.assertEqual(contents(self.new, bucket), contents(self.old, bucket))

    def assert_nothing_left(self, *arguments):
        report = self.run_import(*arguments)
        changes = ("versions_copied", "delete_markers_copied", "settings_copied", "updated")
        self.assertEqual([report[name] for name in changes], [0, 0, 0, 0], report)
        return report

    @staticmethod
    def failures(report):
        return {failure["key"]: failure["reason"] for failure in report["failures"]}

    @staticmethod
    def notes(report):
        return {note["subject"]: note["reason"] for note in report["notes"]}

    def fill_history(self, bucket):
        """A bucket that was unversioned, then versioned, and is now suspended."""
        old = self.old
        old.create_bucket(Bucket=bucket)
        old.put_object(Bucket=bucket, Key="first", Body=b"before versioning")
        set_versioning(old, bucket, "Enabled")
        for key in ("first", "last", "gone"):
            old.put_object(Bucket=bucket, Key=key, Body=b"one", Tagging="n=1", ContentType="text/plain")
            old.delete_object(Bucket=bucket, Key=key)
            old.put_object(Bucket=bucket, Key=key, Body=b"", Metadata={"n": "2"})
            old.put_object(Bucket=bucket, Key=key, Body=b"")
        set_versioning(old, bucket, "Suspended")
        old.put_object(Bucket=bucket, Key="last", Body=b"while suspended")
        old.delete_object(Bucket=bucket, Key="gone")

    def fill_locked(self, bucket):
        old = self.old
        old.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
        old.put_object(Bucket=bucket, Key="free", Body=b"before the default")
        old.put_object(Bucket=bucket, Key="held", Body=b"h", ObjectLockLegalHoldStatus="ON", ChecksumAlgorithm="CRC32")
        put_in_parts(old, bucket, "kept", [b"k"], ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=future_day(3))
        old.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration={
            "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 9}}})

    def assert_locks_catch_up(self, bucket):
        old = self.old
        old.put_object_legal_hold(Bucket=bucket, Key="free", LegalHold={"Status": "ON"})
        old.put_object_retention(Bucket=bucket, Key="kept", Retention={"Mode": "COMPLIANCE",
                                                                       "RetainUntilDate": future_day(5)})
        self.assertEqual(self.run_import(bucket)["updated"], 2)
        self.assert_same(bucket)
