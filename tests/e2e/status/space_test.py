# SPDX-License-Identifier: Apache-2.0
"""`ballast space` agrees with what was stored, and with the files on the disks."""

import json
import os
import shutil
import unittest

import boto3
from botocore.config import Config

from cluster_case import full_only, poll_until
from disk_case import KEY, SECRET, DiskCase, destroy

MIB = 1 << 20
SIZES = ("object_bytes", "noncurrent_bytes", "undo_bytes", "upload_bytes")


def allocated_bytes(directories):
    blocks = {}
    try:
        for info in (path.lstat() for directory in directories for path in directory.rglob("*")):
            blocks[info.st_ino] = info.st_blocks
    except FileNotFoundError:
        return 0
    return 512 * sum(blocks.values())


class SpaceTest(DiskCase):

    def begin(self, *arguments):
        self.run_on(*arguments, "--access-key", KEY, "--secret-key", SECRET)
        self.call("ballast", "settings", "--heartbeat-interval", "1s")
        self.assertRegex(self.call("ballast", "space"), "^current data +0 B +0 objects")
        s3 = boto3.client("s3", "us-east-1", endpoint_url=self.url, aws_access_key_id=KEY, aws_secret_access_key=SECRET,
                          config=Config(proxies={}))
        self.addCleanup(s3.close)
        s3.create_bucket(Bucket="plain")
        return s3

    def await_space(self, holds):
        """Returns the first report for which holds(report), with the fields of `disks` merged into it."""
        space = {}

        def check():
            report = json.loads(self.ask("space", "--json") or "{}")
            if "disks" not in report:
                return False
            space.update(report, **report["disks"])
            parts = sum(space[name] for name in (*SIZES, "freeing_bytes", "redundancy_bytes", "metadata_bytes"))
            self.assertEqual(parts - space["compression_saved_bytes"] - space["missing_bytes"], space["store_bytes"])
            return holds(space)
        poll_until(check, 60, space)
        return space

    def test_each_kind_of_data_is_counted_once(self):
        disks = self.paths(3)
        s3 = self.begin(*disks)
        self.call("ballast", "protection", "--erasure", "off")
        for bucket in ("versioned", "gone"):
            s3.create_bucket(Bucket=bucket)
        s3.put_bucket_versioning(Bucket="versioned", VersioningConfiguration={"Status": "Enabled"})
        for bucket, key, body in [("plain", "zeros", bytes(8 * MIB)), ("plain", "inline", b"x" * 100),
                                  ("versioned", "k", os.urandom(2 * MIB)), ("versioned", "k", os.urandom(MIB)),
                                  ("gone", "k", os.urandom(3 * MIB))]:
            s3.put_object(Bucket=bucket, Key=key, Body=body)
        s3.delete_object(Bucket="gone", Key="k")
        s3.delete_bucket(Bucket="gone")
        upload = s3.create_multipart_upload(Bucket="plain", Key="open")["UploadId"]
        s3.upload_part(Bucket="plain", Key="open", UploadId=upload, PartNumber=1, Body=os.urandom(4 * MIB))
        self.call("ballast", "snapshot", "create", "versioned", "now")
        self.call("ballast", "view", "add", "earlier", "--of", "versioned", "--snapshot", "now")

        space = self.await_space(lambda space: space["redundancy_bytes"] // MIB == 20 and "buckets" in space)
        self.assertEqual([space[name] for name in SIZES], [9 * MIB + 100, 2 * MIB, 3 * MIB, 4 * MIB])
        counts = ("buckets", "objects", "noncurrent_versions", "undo_objects", "uploads")
        self.assertEqual([space[name] for name in counts], [2, 3, 1, 1, 1])
        self.assertEqual(round(space["compression_saved_bytes"] / MIB), 8)
        self.assertAlmostEqual(space["total_bytes"] / shutil.disk_usage(disks[0]).total, 1, delta=0.1)
        self.assertRegex(self.call("ballast", "space"),
                         r"(?s)^current data +9(\.0+)? MiB +3 objects.*other files.*\nplain +2 .*\nversioned +1 ")

        destroy(disks[2])
        after = self.await_space(lambda space: space["missing_disks"] == 1 and space["redundancy_bytes"] // MIB == 10)
        self.assertEqual([after[name] for name in SIZES], [space[name] for name in SIZES])

    @full_only
    def test_it_follows_the_files_through_erasure_coding_a_restart_and_deletion(self):
        disks, metadata = self.paths(6), self.scratch / "ssd"
        s3 = self.begin(*disks, "--metadata", metadata)
        self.call("ballast", "protection", "--erasure", "4+2")
        sizes = [40 * MIB + 1] + [MIB // 8] * 64
        for number, size in enumerate(sizes):
            s3.put_object(Bucket="plain", Key=str(number), Body=os.urandom(size))
        (self.scratch / "file").write_bytes(os.urandom(4 * MIB))
        self.call("ballast", "put", "file", "in-no-bucket")

        def matches_files(space):
            return abs(space["store_bytes"] - allocated_bytes([*disks, metadata])) < 2 * MIB
        for erasure, redundancy_mib in (("4+2", range(26, 40)), ("off", range(92, 106))):
            self.call("ballast", "protection", "--erasure", erasure, "--wait")
            space = self.await_space(
                lambda space: matches_files(space) and space["redundancy_bytes"] // MIB in redundancy_mib)
            self.assertEqual((space["object_bytes"], space["unsized_objects"]), (sum(sizes) + 4 * MIB, 1))
            self.kill()
            self.run_on(*disks)

        self.call("ballast", "rm", "in-no-bucket", *(f"plain/{number}" for number in range(len(sizes) - 1)))
        self.call("ballast", "free")
        space = self.await_space(lambda space: matches_files(space) and space["redundancy_bytes"] < MIB)
        self.assertEqual([space[name] for name in SIZES], [MIB // 8, 0, 0, 0])


if __name__ == "__main__":
    unittest.main()
