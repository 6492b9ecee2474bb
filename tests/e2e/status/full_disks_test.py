# SPDX-License-Identifier: Apache-2.0
"""Full disks are reported, and deleted objects give way to new ones."""

import os
import unittest

from botocore.exceptions import ClientError

from cluster_case import full_only, poll_until, scaled
from machine_faults import leave_free
from store_case import http_status
from status_case import BALLASTD, MIB, SECONDS, StatusCase

DATA = os.urandom(4 * MIB)


class FullDisksTest(StatusCase):

    def fill_empty_and_refill(self, *disks):
        s3 = self.serve(*disks)
        s3.create_bucket(Bucket="files")
        keys = []
        with self.assertRaises(ClientError) as refused:
            for key in map(str, range(100)):
                s3.put_object(Bucket="files", Key=key, Body=DATA)
                keys.append(key)
        self.assertEqual(refused.exception.response["ResponseMetadata"]["HTTPStatusCode"], 507)
        self.assertGreater(len(keys), 5)
        s3.delete_objects(Bucket="files", Delete={"Objects": [{"Key": key} for key in keys[1:]]})
        large = DATA * (len(keys) * 2 // 3)
        self.assertEqual(s3.put_object(Bucket="files", Key="new", Body=large)["ResponseMetadata"]["RetryAttempts"], 0)
        self.assertTrue(s3.get_object(Bucket="files", Key="new")["Body"].read() == large)
        self.assertTrue(s3.get_object(Bucket="files", Key=keys[0])["Body"].read() == DATA)
        self.await_redundancy(objects_below_wanted=0)

    def test_an_emptied_store_takes_the_next_write(self):
        self.fill_empty_and_refill(self.mount("d1"), self.mount("d2"))

    @full_only
    def test_an_emptied_store_on_one_device_takes_the_next_write(self):
        device = self.mount("device", 192)
        self.fill_empty_and_refill(device / "d1", device / "d2")

    @full_only
    def test_a_disk_full_of_packed_objects_takes_writes_after_half_are_deleted(self):
        s3 = self.serve(self.mount("d1", 96))
        s3.create_bucket(Bucket="files")
        small, count = DATA[:60_000], 0
        with self.assertRaisesRegex(ClientError, "Storage|Full"):
            for count in range(2000):
                s3.put_object(Bucket="files", Key=str(count), Body=small)
        self.assertGreater(count, 200)
        s3.delete_objects(Bucket="files", Delete={"Objects": [{"Key": str(key)} for key in range(1, count, 2)]})
        for key in range(count // 4):
            s3.put_object(Bucket="files", Key=f"new{key}", Body=small)
        for key in range(0, count, 2):
            self.assertTrue(s3.get_object(Bucket="files", Key=str(key))["Body"].read() == small)

    def test_a_short_last_chunk_needs_only_its_own_space(self):
        self.serve(self.mount("d1"))
        (self.scratch / "data").write_bytes(DATA * 17)
        self.assertEqual(self.query("put", "data", "first")["chunk_count"], 2)
        self.assertIn("no space: the object needs", self.ballast("put", "data", "second", status=1))
        self.ballast("rm", "first")
        self.ballast("put", "data", "second")

    @full_only
    def test_a_half_full_disk_is_not_full_after_a_restart(self):
        disk = self.mount("d1", 256)
        s3 = self.serve(disk)
        s3.create_bucket(Bucket="files")
        space = os.statvfs(disk)
        for key in range((space.f_bavail * space.f_frsize - 80 * MIB) // len(DATA)):
            s3.put_object(Bucket="files", Key=str(key), Body=DATA)
        for _ in range(scaled(3, 12)):  # the first measurement of the disk races with the scan
            self.stop()
            self.assertNotIn("is full", self.start(BALLASTD, disk))

    def test_the_health_check_and_status_agree_on_a_full_disk(self):
        disk = self.mount("d1", 400)
        self.store_files(self.serve(disk))
        # 32 MiB are left free for metadata, so the disk accepts 4 MiB.
        leave_free(disk / "foreign", 36 * MIB)
        self.assertIn(f"{disk} is full", self.await_redundancy(degraded=True)["summary"])
        poll_until(lambda: http_status(self.url, "/minio/health/cluster") == 503, SECONDS, "not writable")
        (disk / "foreign").unlink()
        self.await_redundancy(degraded=False)
        poll_until(lambda: http_status(self.url, "/minio/health/cluster") == 200, SECONDS, "writable")

    def test_one_full_disk_of_two_is_reduced_redundancy(self):
        first, second = self.mount("d1"), self.mount("d2")
        s3 = self.serve(first, second)
        s3.create_bucket(Bucket="files")
        s3.put_object(Bucket="files", Key="before", Body=DATA)
        space = os.statvfs(second)
        (second / "foreign").write_bytes(bytes(space.f_bavail * space.f_frsize - 30 * MIB))
        self.await_redundancy(
            summary=f"DEGRADED: does not survive the loss of a disk; new objects get 1 of 2 copies; {second} is full")
        s3.put_object(Bucket="files", Key="after", Body=DATA)
        self.assertRegex(self.ballast("status", "-v", "--check", status=1),
                         r"\ADEGRADED: does not survive the loss of a disk; 1 object has one copy;")
        (second / "foreign").unlink()
        self.await_redundancy(summary="survives the loss of any 1 disk")


if __name__ == "__main__":
    unittest.main()
