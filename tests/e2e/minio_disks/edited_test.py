# SPDX-License-Identifier: Apache-2.0
"""States of MinIO's disks that only operations on existing objects produce."""

import itertools
import json
import random
import re
import shutil
import unittest
import uuid
import zlib
from concurrent.futures import ThreadPoolExecutor

from botocore.exceptions import BotoCoreError, ClientError

from conda_tools import needs
from disks_case import PART, DisksCase, change_byte
from encrypted_volume import COMPRESSION, KMS, MODES
from import_case import COMPARED, SOURCE_KEY, SOURCE_SECRET, future_day, put_in_parts, set_versioning
from store_case import BALLASTD

BUCKETS = ("unversioned", "versioned", "suspended")
DATA = random.Random(1).randbytes(270_000)
BODIES = {"inline": DATA[:3000] * 2, "file": DATA, "parts": DATA[:9000]}
LAYOUTS = tuple(BODIES)
# Each word is a method of `Edited`.
SEQUENCES = ("relabel tag", "reclassify relabel", "rotate", "recode", "overwrite revive prune", "tag export",
             "relabel splice", "leave relabel tag", "leave overwrite rejoin relabel", "relabel lose",
             "relabel rot", "revive revive overwrite", "assemble export relabel", "assemble reclassify", "rekey",
             "retype", "drop_context", "revive lose", "interrupt")
LOCK_SEQUENCES = ("lock relabel", "lock leave unlock")


class Edited:
    """A key of MinIO, and the operations on it."""

    def __init__(self, case, bucket, sequence, mode, layout, suffix):
        self.case, self.s3, self.steps, self.layout = case, case.old, sequence.split(), layout
        self.key = f"{'-'.join(self.steps)}/{mode}-{layout}{suffix}"
        self.name = {"Bucket": bucket, "Key": self.key}
        self.mode = MODES[mode]
        self.other_mode = [MODES[other] for other in MODES if other != mode][BUCKETS.index(bucket) % 2]
        self.other_name = {"Bucket": bucket, "Key": self.key + (".bin" if layout == "file" else ".log")}
        self.directory = case.scratch / "d2" / bucket / self.key
        self.saved = case.scratch / "away" / bucket / self.key
        arguments = {**self.mode, "Metadata": {"state": "first"}}
        if layout in ("parts", "large"):
            parts = [DATA[:1024] * (PART // 1024), b""] if layout == "large" else [BODIES[layout]]
            put_in_parts(self.s3, bucket, self.key, parts, **arguments)
        else:
            self.s3.put_object(**self.name, **arguments, ChecksumAlgorithm="CRC32", Body=BODIES[layout])
        self.first = {**self.name, "VersionId": self.s3.head_object(**self.name).get("VersionId", "null")}

    def edit(self):
        for step in self.steps:
            getattr(self, step)()

    def copy(self, **arguments):
        self.s3.copy_object(**{**self.name, "CopySource": self.name, **arguments})

    def relabel(self):
        self.copy(**self.mode, MetadataDirective="REPLACE", Metadata={"state": "edited"}, ContentType="text/x-edited")

    def reclassify(self):
        self.copy(**self.mode, StorageClass="REDUCED_REDUNDANCY")

    def rotate(self):
        self.copy(**(self.mode or self.other_mode))

    def recode(self):
        self.copy(**self.other_mode, MetadataDirective="REPLACE")

    def overwrite(self):
        self.s3.put_object(**self.name, **self.mode, Body=DATA[1:] if self.layout == "inline" else DATA[1:5000])

    def revive(self):
        self.copy(**self.mode, CopySource=self.first, MetadataDirective="REPLACE", Metadata={"state": "revived"})

    def prune(self):
        if self.first["VersionId"] != "null":
            self.s3.delete_object(**self.first)

    def tag(self):
        self.s3.put_object_tagging(**self.name, Tagging={"TagSet": [{"Key": "a b", "Value": "c+d"}]})

    def export(self):
        self.copy(**self.other_name, **self.other_mode)
        self.s3.delete_object_tagging(**self.name)

    def splice(self):
        upload = {**self.other_name,
                  "UploadId": self.s3.create_multipart_upload(**self.other_name, **self.other_mode)["UploadId"]}
        part = self.s3.upload_part_copy(**upload, PartNumber=3, CopySource=self.name, CopySourceRange="bytes=7-5000")
        self.s3.complete_multipart_upload(
            **upload, MultipartUpload={"Parts": [{"PartNumber": 3, "ETag": part["CopyPartResult"]["ETag"]}]})

    def assemble(self):
        checksum = {"ChecksumAlgorithm": "CRC32"}
        upload = {**self.name,
                  "UploadId": self.s3.create_multipart_upload(**self.name, **self.mode, **checksum)["UploadId"]}
        part = self.s3.upload_part(**upload, **checksum, PartNumber=1, Body=BODIES["parts"])
        self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [
            {"PartNumber": 1, "ETag": part["ETag"], "ChecksumCRC32": part["ChecksumCRC32"]}]})

    def rekey(self):
        """Unlike `rotate`, a batch job keeps the stored bytes."""
        if self.mode == MODES["sse-s3"] and self.key.endswith(".log"):
            job = self.case.scratch / (self.name["Bucket"] + ".yaml")
            job.write_text(json.dumps({"keyrotate": {"apiVersion": "v1", "bucket": self.name["Bucket"],
                                                     "prefix": "rekey/", "encryption": {"type": "sse-s3"}}}))
            self.case.mc("batch", "start", "m", job)

    def retype(self):
        self.copy(**self.mode, MetadataDirective="REPLACE", ContentType="text/csv")

    def drop_context(self):
        self.copy(ServerSideEncryption="aws:kms", SSEKMSKeyId="main-key")

    def interrupt(self):
        """Leaves what an overwrite has written just before it replaces xl.meta."""
        for path in self.case.paths(f"d?/{self.name['Bucket']}/{self.key}/xl.meta"):
            directory = path.with_name(str(uuid.UUID(bytes=path.read_bytes().split(b"DDir\xc4\x10")[1][:16])))
            directory.mkdir(exist_ok=True)
            shutil.copy(path, directory / "xl.meta.bkp")

    def rot(self):
        change_byte(self.directory / "xl.meta", -1)

    def lock(self):
        self.s3.put_object_retention(**self.name, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": future_day(1)})
        self.s3.put_object_legal_hold(**self.name, LegalHold={"Status": "ON"})

    def unlock(self):
        self.s3.put_object_legal_hold(**self.name, LegalHold={"Status": "OFF"})
        self.s3.put_object_retention(**self.name, Retention={}, BypassGovernanceRetention=True)

    def leave(self):
        shutil.copytree(self.directory, self.saved)

    def rejoin(self):
        """The disk has missed everything since `leave`."""
        self.lose()
        shutil.copytree(self.saved, self.directory, dirs_exist_ok=True)

    def lose(self):
        shutil.rmtree(self.directory)


def in_parallel(function, items):
    with ThreadPoolExecutor(4) as pool:
        return list(pool.map(function, items))


def served(s3):
    """The facts of each version, or None if it cannot be read."""
    def describe(item):
        bucket, entry = item
        version = {"Bucket": bucket, "Key": entry["Key"], "VersionId": entry["VersionId"]}
        try:
            read = s3.get_object(**version)
            facts = {"body": zlib.crc32(read["Body"].read()), "latest": entry["IsLatest"],
                     **{name: read.get(name) for name in COMPARED}}
        except (BotoCoreError, ClientError):
            return tuple(version.values()), None
        if read["ResponseMetadata"]["HTTPStatusCode"] != 200:  # the error XMinioObjectTampered has status 206
            return tuple(version.values()), None
        facts["tags"] = s3.get_object_tagging(**version)["TagSet"] if read.get("TagCount") else []
        facts["ObjectLockLegalHoldStatus"] = facts["ObjectLockLegalHoldStatus"] == "ON"
        if facts["ServerSideEncryption"] == "aws:kms":
            del facts["ETag"]  # MinIO's is no digest
        return tuple(version.values()), facts

    return dict(in_parallel(describe, [(bucket, entry) for bucket in BUCKETS
                                       for entry in s3.list_object_versions(Bucket=bucket)["Versions"]]))


def plans():
    """Each sequence meets each mode in every kind of bucket and in every layout."""
    for turn, bucket in enumerate(BUCKETS):
        for row, sequence in enumerate(SEQUENCES + (LOCK_SEQUENCES if bucket == "versioned" else ())):
            for column, (mode, suffix) in enumerate(itertools.product(MODES, ("", ".log"))):
                yield bucket, sequence, mode, LAYOUTS[(turn + row + column) % len(LAYOUTS)], suffix
        yield bucket, "relabel", list(MODES)[turn], "large", ".log" if turn == 1 else ""


@needs("minio")
class EditedObjectsTest(DisksCase):

    def write_disks(self):
        self.start_minio("d{1...4}", **KMS, **COMPRESSION)
        for bucket in BUCKETS:
            self.old.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=bucket == "versioned")
        set_versioning(self.old, "suspended", "Enabled")
        objects = in_parallel(lambda plan: Edited(self, *plan), plans())
        set_versioning(self.old, "suspended", "Suspended")
        in_parallel(Edited.edit, objects)
        in_parallel(lambda bucket: self.mc("admin", "heal", "--json", "-r", "--scan=deep", f"m/{bucket}/re"), BUCKETS)
        wanted = served(self.old)
        self.stop_minio()
        for edited in objects:
            if edited.steps.count("leave") > edited.steps.count("rejoin"):  # MinIO may serve a stale disk's metadata
                edited.rejoin()
        return wanted

    def serve(self, *arguments):
        self.start(BALLASTD, "server", *arguments, "--address", "127.0.0.1:0", **KMS,
                   MINIO_ROOT_USER=SOURCE_KEY, MINIO_ROOT_PASSWORD=SOURCE_SECRET)
        found = served(self.s3(SOURCE_KEY, SOURCE_SECRET))
        self.stop()
        return found

    def assert_served(self, found, wanted):
        self.assertEqual(set(found), set(wanted))
        for version, facts in wanted.items():
            if facts:
                self.assertEqual(found[version], facts, version)
            else:  # MinIO cannot read its own copy, but the bytes are intact
                broken = re.match(r"(retype/plain|drop_context/sse-kms|.*export.*/sse-kms)-(\w+)", version[1])
                self.assertTrue(broken, version)
                body = BODIES["parts" if "assemble" in broken[1] else broken[2]]
                self.assertEqual(found[version]["body"], zlib.crc32(body), version)

    def test_converts_what_minio_serves(self):
        wanted = self.write_disks()
        with self.subTest("a disk is missing"):
            for disk in ("d2", "d3", "d4"):
                shutil.copytree(self.scratch / disk, self.scratch / "degraded" / disk)
            (self.scratch / "degraded/d1").mkdir()
            self.assert_served(self.serve("degraded/d{1...4}"), wanted)
        self.assert_served(self.serve("d{1...4}", "--minio-data", "consume"), wanted)
        self.assertEqual([path for bucket in BUCKETS for path in self.paths(f"d?/{bucket}/**/xl.meta")], [])


if __name__ == "__main__":
    unittest.main()
