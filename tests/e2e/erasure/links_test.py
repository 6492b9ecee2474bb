# SPDX-License-Identifier: Apache-2.0
"""Copies that link the files of their source."""

import contextlib
import hashlib
import shutil
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

import boto3
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from chunk_replicas import replicas
from cluster_case import full_only
from disk_case import KEY, SECRET, empty
from erasure_case import BUCKET, MIB, ErasureCase, content
from hosts import enter_namespaces, run

NO_NAMESPACES = enter_namespaces()
PART = 8 * MIB


class LinksTest(ErasureCase):

    def setUp(self):
        super().setUp()
        if not NO_NAMESPACES:
            run("ip", "link", "set", "lo", "up")

    def copy(self, source, key, bucket=BUCKET, **arguments):
        result = self.client.copy_object(Bucket=bucket, Key=key, CopySource=f"{BUCKET}/{source}", **arguments)
        if bucket == BUCKET:
            self.objects[key] = self.objects[source]
        return result["CopyObjectResult"]["ETag"]

    def in_parts(self, key, size, send):
        """`send` gets a part's name and its first and last byte, and returns its ETag. Returns the object's."""
        name = {"Bucket": BUCKET, "Key": key}
        name["UploadId"] = self.client.create_multipart_upload(**name)["UploadId"]
        parts = [{"PartNumber": n, "ETag": send({**name, "PartNumber": n}, first, min(first + PART, size) - 1)}
                 for n, first in enumerate(range(0, size, PART), 1)]
        return self.client.complete_multipart_upload(**name, MultipartUpload={"Parts": parts})["ETag"]

    def upload(self, key, size):
        data = self.objects[key] = content(size, key)
        return self.in_parts(key, size, lambda part, first, last: self.client.upload_part(
            **part, Body=data[first:last + 1])["ETag"])

    def copy_in_parts(self, source, key):
        self.objects[key] = self.objects[source]
        return self.in_parts(key, len(self.objects[key]), lambda part, first, last: self.client.upload_part_copy(
            **part, CopySource=f"{BUCKET}/{source}", CopySourceRange=f"bytes={first}-{last}")["CopyPartResult"]["ETag"])

    def remove(self, key):
        self.client.delete_object(Bucket=BUCKET, Key=key)
        del self.objects[key]

    def stored(self):
        return {handle: replica for disk in self.disks for handle, replica in replicas(disk / "chunkserver").items()}

    def inodes(self, key, bucket=BUCKET):
        """Of the files of the object's pieces."""
        handles = {piece["handle"] for chunk in self.chunks(key, bucket) for piece in chunk["fragments"] or [chunk]}
        return {replica.inode for disk in self.disks for handle, replica in replicas(disk / "chunkserver").items()
                if handle in handles and not replica.packed}

    def assert_linked(self, source, key, bucket=BUCKET):
        self.assertEqual(self.inodes(key, bucket), self.inodes(source) or "some files")

    def assert_copied(self, source, key, bucket=BUCKET):
        self.assertFalse(self.inodes(key, bucket) & self.inodes(source))
        self.assert_read(key, self.objects[source], Bucket=bucket)

    def await_names(self, count):
        self.wait_until(lambda: len(self.stored()) == count, f"{count} chunks are stored")

    def test_copies_share_their_files_and_outlive_each_other(self):
        self.create_store(6)
        etag = self.write("first", 2 * PART + 2 * MIB)["ETag"]
        self.assertEqual(self.copy("first", "second"), etag)
        self.ballast("cp", f"{BUCKET}/second", f"{BUCKET}/third")
        self.objects["third"] = self.objects["first"]
        self.copy_in_parts("third", "fourth")
        for key in self.objects:
            self.assert_linked("first", key)
            self.assertEqual(self.layouts(key), {"4+2"})
        self.assertEqual(self.copy("third", "third", MetadataDirective="REPLACE", Metadata={"a": "b"}), etag)
        self.await_clean_fsck()
        for key in ("second", "first", "fourth", "third"):
            if key == "fourth":
                self.kill()
                self.run_on(*self.disks)
            self.assert_objects()
            self.remove(key)
            self.await_names(18 * len(self.objects))

    def test_a_copy_along_the_parts_has_the_etag_without_reading_them(self):
        self.create_store(1, "--compression", "off")
        etag = self.upload("first", 2 * PART + 5)
        self.assertEqual(self.copy_in_parts("first", "second"), etag)
        self.assert_linked("first", "second")
        self.assert_objects()
        with open(self.stored()[self.chunks("second")[1]["handle"]].path, "r+b") as only_replica:
            only_replica.seek(MIB)
            only_replica.write(b"damage")
        self.assertEqual(self.copy_in_parts("second", "third"), etag)

    def test_a_range_beside_the_ends_of_chunks_links_those_within_it(self):
        self.create_store(6)
        data = self.objects["first"] = content(3 * PART)
        self.client.put_object(Bucket=BUCKET, Key="first", Body=data)
        for first, last in ((PART - 1, 2 * PART), (PART, 2 * PART - 1), (PART + 1, 3 * PART - 1)):
            self.objects["part"] = data[first:last + 1]
            self.in_parts("part", 1, lambda part, *_, text=f"bytes={first}-{last}": self.client.upload_part_copy(
                **part, CopySource=f"{BUCKET}/first", CopySourceRange=text)["CopyPartResult"]["ETag"])
            self.assert_objects()
            self.assertEqual(len(self.inodes("part") & self.inodes("first")), 6)

    def test_a_copy_is_stored_as_its_bucket_wants(self):
        self.create_store(6)
        self.objects["text"] = content(PART).hex().encode()[:PART * 3 // 2]
        self.client.put_object(Bucket=BUCKET, Key="text", Body=self.objects["text"])
        self.write("random", PART)
        self.write("secret", PART, ServerSideEncryption="AES256")
        for bucket in ("alike", "plain", "other"):
            self.client.create_bucket(Bucket=bucket)
        self.ballast("bucket", "compression", "plain", "off")
        self.ballast("protection", "other", "--erasure", "2+2")

        def has_other_layout():
            self.copy("random", "random", "other")
            return self.layouts("random", "other") == {"2+2"}
        self.wait_until(has_other_layout, "the bucket's protection applies")
        self.assert_copied("random", "random", "other")
        self.copy("secret", "secret", "alike", ServerSideEncryption="AES256")
        self.copy("secret", "opened", "alike")
        self.assert_copied("secret", "opened", "alike")
        for bucket in ("alike", "plain"):
            self.copy("text", "text", bucket)
        for key in ("secret", "text"):
            self.assert_linked(key, key, "alike")
            self.assert_read(key, self.objects[key], Bucket="alike")
        self.assert_copied("text", "text", "plain")
        self.assertFalse(self.query("stat", "plain/text").get("compressed_bytes"))
        self.client.copy_object(Bucket="alike", Key="again", CopySource="plain/text")
        self.assertLess(self.query("stat", "alike/again")["compressed_bytes"], PART)

    def test_every_name_of_a_damaged_file_is_repaired(self):
        self.create_store(6)
        self.write("first", PART)
        self.copy("first", "second")
        self.copy("first", "third")
        damaged = self.fragments("second")[1]
        path = self.stored()[damaged.handle].path
        kept = self.scratch / "kept"
        kept.hardlink_to(path)  # so that no new file gets its inode
        self.damage(damaged)
        self.assert_read("second", self.objects["second"])
        self.wait_until(lambda: kept.stat().st_nlink == 1, "no name has the damaged file")
        self.await_clean_fsck()
        self.assert_objects()

    def test_many_chunks_are_linked_in_batches_and_one_that_fails_is_written(self):
        self.create_store(3, "--pack-bytes", "64KiB")
        self.ballast("protection", "--erasure", "off")
        self.objects["first"] = content(300 * 128 * 1024)
        (self.scratch / "source").write_bytes(self.objects["first"])
        self.ballast("put", "source", f"{BUCKET}/first", "--chunk-size", "128KiB")
        self.copy("first", "second")
        self.assertEqual([replica.path.stat().st_nlink for replica in self.stored().values()], [2] * 600)
        self.stored()[self.chunks("first")[1]["handle"]].path.unlink()
        self.copy("first", "third")
        self.assert_objects()
        self.await_clean_fsck()

    def test_a_source_that_lacks_a_disk_is_copied_with_full_protection(self):
        self.create_store(7)
        self.write("first", PART)
        self.ballast("settings", "--repair-mbps", "1")
        self.take_away(*self.disks_of("first", 0))
        self.copy("first", "second")
        self.assertEqual([len(fragment.disks) for fragment in self.fragments("second")], [1] * 6)
        self.assert_objects()

    @full_only
    def test_the_links_of_interrupted_copies_are_collected(self):
        self.create_store(6)
        self.ballast("settings", "--draft-expiry", "5s")
        self.write("first", 4 * PART)
        once = boto3.client("s3", "us-east-1", endpoint_url=self.url, aws_access_key_id=KEY,
                            aws_secret_access_key=SECRET, config=Config(proxies={}, retries={"total_max_attempts": 1}))
        self.addCleanup(once.close)

        def copy(number):
            with contextlib.suppress(BotoCoreError):
                once.copy_object(Bucket=BUCKET, Key=f"copy{number}", CopySource=f"{BUCKET}/first")
                self.objects[f"copy{number}"] = self.objects["first"]
            if number == 8:
                self.kill()
        with ThreadPoolExecutor(6) as pool:
            list(pool.map(copy, range(24)))
        self.run_on(*self.disks)
        self.assert_objects()
        for entry in self.client.list_objects_v2(Bucket=BUCKET)["Contents"]:
            self.assert_read(entry["Key"], self.objects["first"])
            self.client.delete_object(Bucket=BUCKET, Key=entry["Key"])
        self.await_names(0)

    def create_small_store(self):
        """Each disk has room for about 150 MiB of chunks."""
        if NO_NAMESPACES:
            self.skipTest(f"needs a mount namespace: {NO_NAMESPACES}")
        for disk in self.paths(6):
            disk.mkdir()
            run("mount", "-t", "tmpfs", "-o", "size=300m", "none", disk)
            self.addCleanup(run, "umount", "--lazy", disk)
            (disk / "store").mkdir()
            run("fallocate", "--length", "100M", disk / "other files")
        self.paths = lambda count: [disk / "store" for disk in ErasureCase.paths(self, count)]
        self.create_store(6)

    @full_only
    def test_a_copy_that_just_fits_is_stored(self):
        self.create_small_store()
        self.write("first", 30 * PART)
        self.write("other", 8 * PART)
        self.copy("first", "second")
        self.assert_linked("first", "second")
        self.assert_objects()

    @full_only
    def test_a_store_full_of_links_rebuilds_a_disk(self):
        self.create_small_store()
        self.write("first", 2 * PART)
        with self.assertRaisesRegex(ClientError, "(?i)full|space"):
            for number in range(60):
                self.copy("first", f"copy{number}")
        self.assertGreater(len(self.objects), 10)
        self.assert_linked("first", "copy5")
        self.kill()
        empty(self.disks[2])
        run("truncate", "--size", "80M", self.disks[2].with_name("other files"))  # a new copy of the logs is longer
        self.run_on(*self.disks)
        self.wait_until(lambda: len(replicas(self.disks[2] / "chunkserver")) >= 2 * len(self.objects), "it is rebuilt")
        self.take_away(*self.disks[:2])
        self.assert_objects()

    @full_only
    def test_a_file_copy_under_a_hold_and_a_restore_keep_every_name(self):
        self.create_store(3)
        self.write("first", PART)
        self.copy("first", "second")
        self.remove("first")
        self.copy("second", "third")
        self.ballast("backup", "before.backup")
        self.copy("third", "later")
        self.assert_linked("second", "later")
        (self.scratch / "saved").mkdir()
        self.ballast("hold", "--", "cp", "-a", "--no-preserve=links", *self.disks, "saved")
        self.stop()
        self.ballast("restore", "--force", "before.backup", *self.disks)
        self.run_on(*self.disks)
        self.wait_until(lambda: "quarantined" in self.ask("fsck"), "the later copy is found")
        self.ballast("fsck", "--purge", "all")
        later = self.objects.pop("later")
        self.assert_objects()
        self.stop()
        for disk in self.disks:
            shutil.rmtree(disk)
            subprocess.run(["mv", self.scratch / "saved" / disk.name, disk], check=True)
        self.run_on(*self.disks)
        self.objects["later"] = later
        self.assert_objects()
        self.await_clean_fsck()

    @full_only
    def test_restoring_a_version_links_it(self):
        self.create_store(6)
        self.client.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
        first = self.write("key", PART)
        inodes = self.inodes("key")
        self.ballast("snapshot", "create", BUCKET, "before")
        self.client.put_object(Bucket=BUCKET, Key="key", Body=b"later")
        self.ballast("rewind", BUCKET, "--snapshot", "before")
        self.assertEqual(self.inodes("key"), inodes)
        self.ballast("snapshot", "remove", BUCKET, "before")
        self.client.delete_object(Bucket=BUCKET, Key="key", VersionId=first["VersionId"])
        self.ballast("free")
        self.await_names(6)
        self.assertEqual(self.client.head_object(Bucket=BUCKET, Key="key")["ETag"].strip('"'),
                         hashlib.md5(self.objects["key"]).hexdigest())
        self.assert_objects()


if __name__ == "__main__":
    unittest.main()
