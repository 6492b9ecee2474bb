# SPDX-License-Identifier: Apache-2.0
"""S3 operations on erasure-coded objects, with all disks and without some."""

import hashlib
import shutil
import unittest

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

from cluster_case import full_only
from disk_case import KEY, SECRET
from chunk_replicas import CHUNK_FILES
from erasure_case import BUCKET, MIB, REPLICAS, ErasureCase, content


class ObjectsTest(ErasureCase):

    def upload_in_parts(self, key, *sizes):
        name = {"Bucket": BUCKET, "Key": key}
        name["UploadId"] = self.client.create_multipart_upload(**name)["UploadId"]
        pieces = [content(size, number) for number, size in enumerate(sizes)]
        self.client.complete_multipart_upload(**name, MultipartUpload={"Parts": [
            {"PartNumber": number, "ETag": self.client.upload_part(**name, PartNumber=number, Body=piece)["ETag"]}
            for number, piece in enumerate(pieces, 1)]})
        self.objects[key] = b"".join(pieces)

    def test_six_disks_store_a_byte_in_at_most_1_55_and_survive_two_losses(self):
        self.assertIn("4+2 erasure coding", self.create_store(6))
        for size in (4 * MIB, 9 * MIB + 1, 17 * MIB):
            etag = self.write(str(size), size)["ETag"]
            self.assertEqual(etag, f'"{hashlib.md5(self.objects[str(size)]).hexdigest()}"')
            self.assertEqual(self.layouts(str(size)), {"4+2"})
            self.assertCountEqual(self.disks_of(str(size), *range(6)), self.disks)
        self.assertEqual(self.query("protection")["chunks_converted"], 0, "they were coded as they were written")
        self.assertTrue(1.5 <= self.disk_bytes() / sum(map(len, self.objects.values())) <= 1.55, self.disk_bytes())
        self.assert_objects()
        self.assertRegex(self.ballast("explain", f"{BUCKET}/{4 * MIB}"),
                         r"(?s)erasure-coded as 4\+2.*data fragment 3.*parity fragment 5")
        self.await_status(lambda status: not status["degraded"] and status["directory_losses"] == 2)
        for key in self.objects:
            self.client.delete_object(Bucket=BUCKET, Key=key)
        self.wait_until(lambda: self.disk_bytes() == 0, "the fragments of deleted objects are gone")

    def test_small_chunks_and_requested_replicas_are_not_coded(self):
        self.create_store(6)
        self.write("below", MIB - 1)
        self.write("at", MIB)
        (self.scratch / "source").write_bytes(content(2 * MIB))
        self.ballast("put", "source", f"{BUCKET}/requested", "--replicas", "2")
        self.ballast("protection", "--wait")
        self.assertEqual([self.layouts(key) for key in ("below", "at", "requested")], [{REPLICAS}, {"4+2"}, {REPLICAS}])
        self.ballast("replicas", f"{BUCKET}/at", "2")
        self.await_layout(REPLICAS)
        self.assertEqual(len(self.chunks("at")[0]["replicas"]), 2)
        self.assert_objects()

    def test_every_kind_of_object_is_read_whole_and_in_ranges_also_without_two_disks(self):
        self.create_store(6)
        self.write("plain", 3 * MIB + 5)
        self.write("encrypted", 2 * MIB + 1, ServerSideEncryption="AES256")
        self.upload_in_parts("parts", 5 * MIB, 5 * MIB + 3, 1000)
        self.write("original", 2 * MIB)
        self.client.copy_object(Bucket=BUCKET, Key="copy", CopySource=f"{BUCKET}/original")
        self.client.delete_object(Bucket=BUCKET, Key="original")
        self.objects["copy"] = self.objects.pop("original")
        self.client.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
        old = {"VersionId": self.write("versioned", MIB + 7)["VersionId"], "data": self.objects["versioned"]}
        self.write("versioned", MIB + 8)
        for key in self.objects:
            self.assertIn("4+2", self.layouts(key), key)
        self.assertEqual(self.stored_layouts(), {"4+2"})
        stored = b"".join(self.files(*self.disks).values())
        self.assertEqual([self.objects[key][:64] in stored for key in ("plain", "encrypted")], [True, False])

        def check():
            self.assert_objects()
            self.assert_read("versioned", **old)
            self.assert_ranges("plain")
            self.assert_ranges("parts")
            self.assert_read("encrypted", self.objects["encrypted"][500_000:1_600_001], Range="bytes=500000-1600000")
        check()
        self.take_away(*self.disks_of("plain", 0, 3))
        check()
        self.await_status(lambda status: status["degraded"] and status["directory_losses"] == 0)
        self.client.copy_object(Bucket=BUCKET, Key="degraded copy", CopySource=f"{BUCKET}/plain")
        self.assert_read("degraded copy", self.objects["plain"])

    def test_three_lost_disks_give_an_error_and_delete_nothing_until_one_returns(self):
        self.create_store(6)
        self.write("large", 3 * MIB)
        self.put("small")
        before = self.files(*self.disks)
        self.await_healthy()
        lost = [disk for disk in self.disks if str(disk) not in self.redundancy()["metadata_disks"]]
        self.take_away(*lost)
        self.await_status(lambda status: status["objects_unavailable"] == 1)
        self.assertIn("data is unavailable", self.ask("status", "-v"))
        self.assertIn("3 of 6 fragments; 4 are needed", self.ballast("fsck", "--deep", status=1))
        self.assertRegex(self.ballast("get", f"{BUCKET}/large", "target", "--timeout", "2s", status=1),
                         "only 3 of 6 fragments can be read, and 4 are needed")
        self.assertFalse((self.scratch / "target").exists())
        self.assertEqual(self.get("small"), b"value")
        self.ballast("repair", "all")
        self.ballast("free")

        self.bring_back(lost[0])
        self.await_status(lambda status: status["objects_unavailable"] == 0)
        self.assert_objects()
        self.bring_back(*lost[1:])
        self.await_healthy()
        self.assertTrue(self.files(*self.disks) == before)

    @full_only
    def test_s3_gives_up_on_an_object_without_enough_fragments_with_503_and_the_reason(self):
        self.create_store(6)
        self.write("large", 3 * MIB)
        self.take_away(*self.disks[3:])
        once = boto3.client("s3", endpoint_url=self.url, region_name="us-east-1", aws_access_key_id=KEY,
                            aws_secret_access_key=SECRET, config=Config(proxies={}, retries={"total_max_attempts": 1}))
        self.addCleanup(once.close)
        with self.assertRaisesRegex(ClientError, "only 3 of 6 fragments") as raised:
            once.get_object(Bucket=BUCKET, Key="large")
        self.assertEqual(raised.exception.response["ResponseMetadata"]["HTTPStatusCode"], 503)

    def test_a_backup_restores_the_stripes_and_the_protection_also_without_two_fragments(self):
        self.environment.update(CHUNK_FILES)
        self.create_store(6)
        self.write("converted", 2 * MIB)
        self.ballast("protection", BUCKET, "--erasure", "3+2", "--wait")
        self.write("written", 3 * MIB + 1)
        before = self.query("protection")
        self.assertEqual(set(before["layouts"]), {"3+2"})
        self.ballast("backup", "backup")
        fragments = self.fragments("written")
        self.kill()
        for disk in self.disks:
            for name in ("master", "shardctl"):
                shutil.rmtree(disk / name, ignore_errors=True)
        for fragment in fragments[:2]:
            next(fragment.disks[0].glob(f"chunkserver/chunks/*/{fragment.handle}")).unlink()
        self.ballast("restore", "--drop-missing", "backup", *self.disks)
        self.run_on(*self.disks)
        self.assert_objects()
        after = self.query("protection")
        self.assertEqual((after["rules"], after["layouts"]), (before["rules"], before["layouts"]))
        self.await_clean_fsck()


if __name__ == "__main__":
    unittest.main(verbosity=2)
