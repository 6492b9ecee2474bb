# SPDX-License-Identifier: Apache-2.0
"""Versions through S3 and the command line, and their expiry and restoration, also with several master groups."""

import json
import unittest

from cluster_case import poll_until, scaled
from cluster_groups import ClusterGroups
from endpoints_case import ENDPOINTS
from system_records import fields_of
from undo_case import UndoCase
from versioned_buckets import backdated
from versions_case import CHUNKED
from wrong_clock import needs_wrong_clock, shifted

DAY_MS = 86_400_000


class HistoryTest(UndoCase):

    def test_no_interface_destroys_a_version(self):
        self.other.put_object(**self.at, Body=b"before")  # this endpoint now caches an unversioned bucket
        self.versioning("Enabled")
        self.other.copy_object(**self.at, CopySource=self.at, MetadataDirective="REPLACE", Metadata={"a": "1"})
        self.other.put_object(**self.at, Body=CHUNKED)
        self.other.delete_object(**self.at)
        self.put(f"{self.bucket}/k", b"by the command")
        self.ballast("rm", f"{self.bucket}/k")
        entries = self.entries(page=1)
        self.assertEqual([None if marker else self.read(VersionId=id_) for _, id_, marker in entries],
                         [None, b"by the command", None, CHUNKED, b"before", b"before"])
        self.assertEqual(self.s3.head_object(**self.at, VersionId="null")["Metadata"], {})
        listed = self.json("ls", "--versions", f"{self.bucket}/")
        self.assertEqual([(one["version_id"], one.get("delete_marker", False)) for one in listed],
                         [entry[1:] for entry in entries])
        self.assert_same(self.get(f"{self.bucket}/k", "--version-id", entries[3][1]), CHUNKED)
        self.ballast("rm", f"{self.bucket}/k", "--version-id", entries[0][1])
        self.assertEqual(self.read(), b"by the command")
        self.ballast("rm", f"{self.bucket}/k", "--version-id", "7", status=2)

    def test_a_copy_onto_the_key_restores_a_version_with_chunks_of_its_own(self):
        self.versioning("Enabled")
        old = self.write(CHUNKED)
        self.write(b"newer")
        copied = self.s3.copy_object(**self.at, CopySource={**self.at, "VersionId": old})
        self.assertEqual(copied["CopySourceVersionId"], old)
        self.ballast("rm", f"{self.bucket}/k", "--version-id", old, "--now")
        self.ballast("free")
        self.assert_same(self.read(VersionId=copied["VersionId"]), CHUNKED)

    def test_an_interrupted_change_is_finished_before_it_is_reported(self):
        record = f".ballast/s3/buckets/{self.bucket}"
        self.put(record, json.dumps({**fields_of(self.get(record)), "versioning": "Enabled",
                                     "rules_pending": True}).encode())
        self.assertEqual(self.other.get_bucket_versioning(Bucket=self.bucket)["Status"], "Enabled")
        self.assertIsNotNone(self.write(b"1"))

    def test_lifecycle_removes_old_versions_and_then_their_marker(self):
        self.versioning("Enabled")
        self.s3.put_object_lock_configuration(Bucket=self.bucket,
                                              ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})

        long_ago = int(self.server_time().timestamp()) - 10 * 86400
        with backdated(self.s3, long_ago * 1000):
            kept = [("held", self.write(b"1", "held", ObjectLockLegalHoldStatus="ON"), False)]
            kept.insert(0, ("held", self.s3.delete_object(Bucket=self.bucket, Key="held")["VersionId"], True))
            self.write(CHUNKED, "old")
            self.s3.delete_object(Bucket=self.bucket, Key="old")
            recent = ("recent", self.write(b"1", "recent"), False)
        kept += [("recent", self.write(b"2", "recent"), False), recent]
        self.s3.put_bucket_lifecycle_configuration(Bucket=self.bucket, LifecycleConfiguration={"Rules": [{
            "Status": "Enabled", "Filter": {}, "NoncurrentVersionExpiration": {"NoncurrentDays": 3},
            "Expiration": {"ExpiredObjectDeleteMarker": True}}]})
        self.cluster.restart_process(ENDPOINTS[1])
        poll_until(lambda: not self.entries(Prefix="old"), 10, "the old key is not removed")
        self.assertEqual(self.entries(page=1), kept)

    def test_versions_rules_and_usage_migrate_and_survive_a_crash(self):
        ClusterGroups(self, 1)
        self.versioning("Enabled")
        keys = [f"{number % 3}/{number}" for number in range(12)]
        written = {self.write(CHUNKED + key.encode() if turn else b"", key) + key: turn
                   for key in keys for turn in range(2)}
        before = self.entries(page=1), self.json("bucket", "usage", self.bucket)
        ClusterGroups(self, 1, 2).assert_spread(self.bucket, keys)
        for name in self.cluster.names("master"):
            self.cluster.restart_process(name, kill=True)
        self.cluster.wait_ready()
        self.assertEqual((self.entries(page=5), self.json("bucket", "usage", self.bucket)), before)
        self.assertEqual([entry[0] for entry in self.entries(page=2, Delimiter="/")], ["0/", "1/", "2/"])
        for key, id_, _ in before[0]:
            self.assert_same(self.read(key, VersionId=id_), CHUNKED + key.encode() if written[id_ + key] else b"")
        self.assertTrue(all(self.write(b"more", key) for key in keys))

    def spread_keys(self, groups, prefix, count=12):
        keys = [f"{prefix}/{number:04}" for number in range(count)]
        groups.assert_spread(self.bucket, keys)
        return keys

    def uploads(self):
        pages = self.s3.get_paginator("list_multipart_uploads").paginate(Bucket=self.bucket, MaxUploads=5)
        return [(one["Key"], one["UploadId"]) for page in pages for one in page.get("Uploads", [])]

    @needs_wrong_clock
    def test_with_groups_one_sweep_expires_all_that_is_due_while_shards_migrate(self):
        groups, sweeper = ClusterGroups(self, 1, 2), ENDPOINTS[1]
        self.cluster.stop_process(sweeper)
        self.addCleanup(self.cluster.stop_process, sweeper)
        self.versioning("Enabled")
        rules = {
            "current": {"Expiration": {"Days": 3}},
            "markers": {"NoncurrentVersionExpiration": {"NoncurrentDays": 3},
                        "Expiration": {"ExpiredObjectDeleteMarker": True}},
            "noncurrent": {"NoncurrentVersionExpiration": {"NoncurrentDays": 3, "NewerNoncurrentVersions": 1}},
            "young": {"Expiration": {"Days": 30}, "NoncurrentVersionExpiration": {"NoncurrentDays": 30},
                      "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 30}},
            "uploads": {"AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 3}}}  # the last one of a sweep
        keys = {prefix: self.spread_keys(groups, prefix) for prefix in rules}
        kept = set()
        for prefix, written, left in ("current", 1, 1), ("markers", 1, 0), ("noncurrent", 3, 2), ("young", 2, 2):
            for key in keys[prefix]:
                ids = [self.write(b"", key) for _ in range(written)]
                kept.update((key, id_) for id_ in ids[written - left:])
        self.delete(*keys["markers"])
        uploads = [(key, self.s3.create_multipart_upload(Bucket=self.bucket, Key=key)["UploadId"])
                   for key in keys["uploads"] + keys["young"]]
        self.s3.put_bucket_lifecycle_configuration(Bucket=self.bucket, LifecycleConfiguration={"Rules": [
            {"Status": "Enabled", "Filter": {"Prefix": f"{prefix}/"}, **actions} for prefix, actions in rules.items()]})
        self.cluster.ballast("rm", ".ballast/s3/lifecycle_clock", check=False)  # so that the step counts as time

        young = uploads[len(keys["uploads"]):]
        with groups.migrating():
            self.cluster.start_process(sweeper, **shifted("+10d"))  # it sweeps when it starts, and then not for an hour
            poll_until(lambda: len(self.uploads()) <= len(young), 10, "the uploads are aborted")
        self.assertEqual(self.uploads(), young)
        entries = self.entries(page=7)
        self.assertEqual(sorted((key, id_) for key, id_, marker in entries if not marker), sorted(kept))
        self.assertEqual([key for key, _, marker in entries if marker], keys["current"])
        self.assertEqual(self.keys(), keys["noncurrent"] + keys["young"])
        self.assertEqual(self.deleted(), [(key, "expired") for key in keys["markers"] + keys["noncurrent"]])

    def test_with_groups_objects_and_their_bucket_are_restored_while_shards_migrate(self):
        groups = ClusterGroups(self, 1, 2)
        self.window("1d")
        deleted, replaced = self.spread_keys(groups, "deleted", scaled(12, 1100)), self.spread_keys(groups, "replaced")
        contents = {key: key.encode() * (1000 if number % 2 else 1) for number, key in enumerate(deleted + replaced)}
        self.write_all(contents)
        then = self.moment()
        with groups.migrating():
            self.delete(*deleted)
            self.write_all(dict.fromkeys(replaced, b"later"))
        self.assertEqual(self.deleted(), [(key, key.partition("/")[0]) for key in contents])
        window = self.window()
        self.assertEqual((window["window_ms"], window["deleted_objects"], window["deleted_bytes"]),
                         (DAY_MS, len(contents), sum(map(len, contents.values()))))

        with groups.migrating():
            self.assertEqual(self.undelete("deleted/")["restored"], len(deleted))
            summary = self.json("rewind", f"{self.bucket}/replaced/", "--to", then)[-1]
        self.assertEqual((summary["restored"], summary["deleted"]), (len(replaced), 0))
        self.assertTrue(self.contents() == contents)

        self.delete(*contents)
        with groups.migrating():
            self.s3.delete_bucket(Bucket=self.bucket)
            self.assertEqual(self.undelete()["restored"], len(contents))
        self.assertTrue(self.contents() == contents)
        self.assertEqual(self.window()["window_ms"], DAY_MS)

    def test_with_groups_one_without_shards_does_not_affect_the_history(self):
        groups = ClusterGroups(self, 1, 2, 3)
        self.addCleanup(ClusterGroups, self, 1, 2)
        groups.migrate([min(group, 2) for group in groups.owners()])
        self.window("1d")
        keys = self.spread_keys(groups, "key")
        self.write_all(dict.fromkeys(keys, b""))
        self.assertEqual(self.window()["window_ms"], DAY_MS)
        self.cluster.kill_process(groups.master(3))
        self.addCleanup(self.cluster.start_process, groups.master(3))
        self.assertEqual([key for key, _, _ in self.entries(page=5)], keys)


if __name__ == "__main__":
    unittest.main()
