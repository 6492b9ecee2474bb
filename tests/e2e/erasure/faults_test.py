# SPDX-License-Identifier: Apache-2.0
"""Stripes with wrong parity, disks that hang or fail during a write, and backups that predate a conversion."""

import os
import shutil
import subprocess
import unittest

from chunk_replicas import CHUNK_FILES, replicas
from erasure_case import BUCKET, MIB, REPLICAS, ErasureCase, content

# Adding the polynomial of CRC32C to any bytes leaves their checksum as it is.
POLYNOMIAL = (0x82F63B78 << 1 | 1).to_bytes(5, "little")


class WrongParityTest(ErasureCase):

    def falsify(self, key, index):
        """As if the parity had been damaged in memory before its checksum was taken."""
        fragment = self.fragments(key)[index]
        replica = replicas(fragment.disks[0] / "chunkserver")[fragment.handle]
        with open(replica.path, "r+b") as file:
            file.seek(replica.offset + 100)
            wrong = bytes(a ^ b for a, b in zip(file.read(5), POLYNOMIAL))
            file.seek(replica.offset + 100)
            file.write(wrong)
        return fragment.handle

    def test_it_is_never_served_and_is_computed_again(self):
        self.environment.update(CHUNK_FILES)
        self.create_store(6)
        self.write("key", 3 * MIB)
        wrong = self.falsify("key", 5)
        self.assertIn("parity does not match", self.ballast("fsck", "--deep", status=1))
        self.wait_until(lambda: self.fragments("key")[5].handle != wrong, "the chunk has a new stripe")
        self.await_clean_fsck()

        self.falsify("key", 4)
        lost = self.fragments("key")[0]
        self.kill()
        replicas(lost.disks[0] / "chunkserver")[lost.handle].path.unlink()
        self.run_on(*self.disks)
        self.assert_read("key", self.objects["key"][90:120], Range="bytes=90-119")
        self.assert_objects()
        self.await_clean_fsck()
        self.assert_objects()


class FailureDuringWriteTest(ErasureCase):

    def test_an_upload_completes_after_two_of_six_disks_have_failed(self):
        self.create_store(6)
        name = {"Bucket": BUCKET, "Key": "upload"}
        name["UploadId"] = self.client.create_multipart_upload(**name)["UploadId"]
        data = content(2 * MIB)
        etag = self.client.upload_part(**name, PartNumber=1, Body=data)["ETag"]
        self.take_away(*self.disks[4:])
        self.client.complete_multipart_upload(**name, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
        self.assert_read("upload", data)

    @unittest.skipUnless(os.geteuid() == 0 and shutil.which("mkfs.ext4") and os.path.exists("/dev/loop-control"),
                         "needs root, mkfs.ext4 and loop devices")
    def test_writes_leave_a_disk_that_hangs(self):
        disk, image = self.paths(6)[0], self.scratch / "image"
        disk.mkdir(exist_ok=True)
        self.call("sh", "-ec", f"truncate -s 400M {image}; mkfs.ext4 -q {image}; mount -o loop {image} {disk}")
        self.addCleanup(subprocess.run, ["umount", "-l", disk], check=False)
        self.create_store(6)
        self.write("before", 2 * MIB)
        self.call("fsfreeze", "-f", disk)
        self.addCleanup(subprocess.run, ["fsfreeze", "-u", disk], check=False)
        for size in (2 * MIB, 9 * MIB, 200_000, 20_000, 10):
            self.write(f"during {size}", size)
        self.assert_objects()
        self.assertNotIn("disk_watch.hung", self.log.read_text(), "the writes waited until the disk was given up")


class EarlierBackupTest(ErasureCase):

    def convert_after_a_backup(self):
        self.create_store(3, "--erasure", "off")
        for number in range(3):
            self.write(f"key{number}", 2 * MIB + number)
        self.assertEqual(self.stored_layouts(), {REPLICAS})
        self.ballast("backup", "store.backup")
        self.kill()
        self.disks = self.paths(6)
        self.run_on(*self.disks, "--erasure", "4+2")
        self.await_layout("4+2")
        self.wait_until(lambda: len(self.files(*self.disks)) == 18, "the replicas are deleted")

    def restore(self):
        self.ballast("restore", "store.backup", *self.disks, "--force")
        self.run_on(*self.disks, "--erasure", "4+2")
        self.await_layout("4+2")
        self.assert_objects()

    def test_labels_identify_stripes_that_lack_fragments(self):
        self.environment.update(CHUNK_FILES)
        self.convert_after_a_backup()
        lost = self.fragments("key0")[1]
        self.kill()
        replicas(lost.disks[0] / "chunkserver")[lost.handle].path.unlink()
        self.restore()
        self.await_clean_fsck()
        for key in self.objects:
            self.client.delete_object(Bucket=BUCKET, Key=key)
        self.wait_until(lambda: not self.files(*self.disks), "the adopted fragments are collected")

    def test_checksums_identify_stripes_without_labels(self):
        self.convert_after_a_backup()
        self.kill()
        for disk in self.disks:
            shutil.rmtree(disk / "chunkserver/labels")
        self.restore()
        self.await_clean_fsck()
        self.wait_until(lambda: all(any(disk.glob("chunkserver/labels/*")) for disk in self.disks),
                        "the fragments have labels")

    def test_automatic_backups_rotate_over_the_disks_and_can_be_restored(self):
        def backups():
            return sorted(self.scratch.glob("disk?/metadata-backups/*.backup"), key=lambda path: path.name)

        self.create_store(2, "--backup-interval", "300ms", "--backup-keep", "2")
        self.write("key", 2 * MIB)
        earlier = max((path.name for path in backups()), default="")
        self.wait_until(lambda: len(found := backups()) == 2 and found[0].name > max(earlier, "ballast-000002"),
                        "older backups are replaced")
        self.kill()
        self.assertEqual(len({path.parent for path in backups()}), 2)
        self.ballast("restore", backups()[-1], *self.disks, "--force")
        self.run_on(*self.disks)
        self.assert_objects()


if __name__ == "__main__":
    unittest.main()
