# SPDX-License-Identifier: Apache-2.0
"""Compression saves space, follows its settings, and changes nothing that a client sees."""

import base64
import hashlib
import shutil
import unittest

import urllib3
from botocore.exceptions import ClientError

from cluster_case import poll_until
from erasure_case import BUCKET, MIB, ErasureCase, content
from fixture_store import FixtureStore, fixture_addresses

SSE_S3 = {"ServerSideEncryption": "AES256"}
SSE_C = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
FRAME = 256 << 10


def text(size, seed=0):
    """Compresses to a little more than half."""
    return content(size // 2 + 1, seed).hex().encode()[:size]


class CompressionTest(ErasureCase):

    def store(self, key, data=text(50_000), **arguments):
        self.objects[key] = data
        return self.client.put_object(Bucket=BUCKET, Key=key, Body=data, **arguments)

    def upload(self, key, pieces, **encryption):
        """A piece is content, or the arguments of a copy."""
        name = {"Bucket": BUCKET, "Key": key}
        name["UploadId"] = self.client.create_multipart_upload(**name, **encryption)["UploadId"]
        part = {**name, **(SSE_C if encryption == SSE_C else {})}
        parts = [{"PartNumber": number,
                  "ETag": (self.client.upload_part(**part, PartNumber=number, Body=piece) if isinstance(piece, bytes)
                           else self.client.upload_part_copy(**part, PartNumber=number, **piece)["CopyPartResult"]
                           )["ETag"]} for number, piece in enumerate(pieces, 1)]
        self.assertEqual(self.client.list_parts(**name)["Parts"][0]["Size"], len(pieces[0]))
        return self.client.complete_multipart_upload(**name, MultipartUpload={"Parts": parts})

    def is_compressed(self, key):
        return "compressed_bytes" in self.query("stat", f"{BUCKET}/{key}")

    def compresses(self):
        key = f"probe{len(self.objects)}"
        self.store(key)
        return self.is_compressed(key)

    def assert_content(self):
        self.assert_objects()
        for key, data in self.objects.items():
            for first in (0, FRAME - 3, 5 * MIB - 3, 8 * MIB - 3, len(data) // 2, len(data) - 1):
                if first < len(data):
                    self.assert_read(key, data[first:first + 9000], Range=f"bytes={first}-{first + 8999}")

    def test_a_new_store_compresses_before_coding_and_reads_without_two_disks(self):
        self.create_store(6)
        large = text(9 * MIB + 1)
        response = self.store("large", large, ChecksumAlgorithm="SHA256")
        self.assertEqual(response["ETag"], f'"{hashlib.md5(large).hexdigest()}"')
        self.assertEqual(base64.b64decode(response["ChecksumSHA256"]), hashlib.sha256(large).digest())
        stat = self.query("stat", f"{BUCKET}/large")
        self.assertIn("4+2", stat["layouts"])
        self.assertTrue(0.5 < stat["compressed_bytes"] / len(large) < 0.6, stat)
        self.assertRegex(self.ballast("stat", f"{BUCKET}/large"), r"compressed +to [\d.]+ MiB \(5\d\.\d%\)")
        self.assertLess(self.disk_bytes(), len(large))

        self.store("small")
        self.store("zeros", bytes(3 * MIB))
        self.write("random", 2 * MIB)
        self.client.copy_object(Bucket=BUCKET, Key="copy", CopySource=f"{BUCKET}/large")
        self.objects["copy"] = large
        pieces = [text(3 * MIB) + content(2 * MIB), large[7:300_001]]
        etag = self.upload("parts", [pieces[0], {"CopySource": f"{BUCKET}/large",
                                                 "CopySourceRange": "bytes=7-300000"}])["ETag"]
        self.objects["parts"] = b"".join(pieces)
        digests = b"".join(hashlib.md5(piece).digest() for piece in pieces)
        self.assertEqual(etag, f'"{hashlib.md5(digests).hexdigest()}-2"')
        self.assert_read("parts", pieces[1], PartNumber=2)

        self.assertEqual([key for key in self.objects if not self.is_compressed(key)], ["random"])
        listed = self.client.list_objects_v2(Bucket=BUCKET)["Contents"]
        self.assertEqual({item["Key"]: item["Size"] for item in listed},
                         {key: len(data) for key, data in self.objects.items()})
        self.assert_content()
        self.await_clean_fsck()
        self.take_away(*self.disks_of("large", 0, 1))
        self.assert_content()

    def test_versions_usage_and_quotas_count_the_content(self):
        self.create_store(1)
        self.client.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
        versions = {self.store("k", data)["VersionId"]: data for data in (b"a" * 400_000, b"b" * 500_000)}
        self.assertTrue(self.is_compressed("k"))
        for version, data in versions.items():
            self.assert_read("k", data, VersionId=version)
        usage = self.query("bucket", "quota", BUCKET, "1MB")
        self.assertEqual((usage["object_bytes"], usage["noncurrent_bytes"]), (500_000, 400_000))
        self.stop()
        self.run_on(*self.disks)
        with self.assertRaisesRegex(ClientError, "QuotaExceeded"):
            self.store("more", bytes(200_000))

    def test_encrypted_objects_are_never_compressed(self):
        self.create_store(1)
        data, source = bytes(300_000), {"CopySource": f"{BUCKET}/plain"}
        self.store("plain", data)
        keys = {}
        for mode, encryption, key in (("s3", SSE_S3, {}), ("c", SSE_C, SSE_C)):
            self.store(f"{mode}/put", data, **encryption)
            self.client.copy_object(Bucket=BUCKET, Key=f"{mode}/copy", **source, **encryption)
            self.upload(f"{mode}/parts", [data], **encryption)
            keys.update({f"{mode}/{way}": key for way in ("put", "copy", "parts")})
        self.client.copy_object(Bucket=BUCKET, Key="decrypted", CopySource=f"{BUCKET}/s3/put")
        self.assertTrue(self.is_compressed("plain") and self.is_compressed("decrypted"))

        self.client.put_bucket_encryption(Bucket=BUCKET, ServerSideEncryptionConfiguration={
            "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
        (self.scratch / "source").write_bytes(data)
        self.ballast("put", "source", f"{BUCKET}/command")
        form = self.client.generate_presigned_post(BUCKET, "form")
        with urllib3.PoolManager() as http:
            http.request("POST", form["url"], fields={**form["fields"], "file": ("name", data)})
        self.ballast("encryption", "apply", BUCKET)
        for name, key in {**keys, "command": {}, "form": {}, "plain": {}}.items():
            self.assertGreater(self.chunks(name)[0]["length_bytes"], len(data), name)
            self.assertFalse(self.is_compressed(name), name)
            self.assert_read(name, data, **key)

    def test_a_bucket_overrides_the_store_and_a_backup_restores_both(self):
        self.create_store(1, "--compression", "off")
        self.assertFalse(self.compresses())
        self.assertIn("follows the store (off)", self.ballast("bucket", "compression", BUCKET))
        self.ballast("bucket", "compression", BUCKET, "on")
        self.assertTrue(self.compresses())
        self.assertEqual(*(self.query("stat", f"{BUCKET}/probe{number}")["crc32c"] for number in (0, 1)))

        self.ballast("backup", "backup")
        self.kill()
        for name in ("master", "shardctl"):
            shutil.rmtree(self.disks[0] / name)
        self.ballast("restore", "backup", *self.disks)
        self.run_on(*self.disks)
        self.assertIs(self.query("settings")["compression"], False)
        self.assertTrue(self.compresses())

        # The bucket's only rule goes, but not what it keeps for undo.
        self.ballast("settings", "--grace", "1h", "--compression", "on")
        self.ballast("bucket", "compression", BUCKET, "off")
        self.assertFalse(self.compresses())
        self.client.delete_object(Bucket=BUCKET, Key="probe1")
        self.assertNotIn("compression", self.query("bucket", "compression", BUCKET, "default"))
        self.wait_until(self.compresses, "the bucket follows the store")
        self.ballast("undelete", f"{BUCKET}/probe1")
        self.assert_objects()

        self.ballast("bucket", "create", "again")
        self.ballast("bucket", "compression", "again", "off")
        self.client.delete_bucket(Bucket="again")
        self.client.create_bucket(Bucket="again")
        self.client.put_object(Bucket="again", Key="k", Body=text(50_000))
        self.assertIn("compressed_bytes", self.query("stat", "again/k"))

        self.assertIn("on, off or default", self.ballast("bucket", "compression", BUCKET, "zstd", status=2))
        self.assertIn("on or off", self.ballast("settings", "--compression", "default", status=2))
        self.assertIn("on or off", self.call("ballastd", "other", "--compression", "zstd", status=2))
        self.assertIn("missing", self.ballast("bucket", "compression", "missing", "on", status=1))

    def test_an_upgraded_store_compresses_only_when_it_is_asked(self):
        self.enterContext(fixture_addresses())
        store = FixtureStore(self.scratch)
        self.addCleanup(store.stop)
        store.unpack("level10-records")
        store.serve()

        def compresses():
            store.write("k", text(50_000))
            return "compressed_bytes" in store.query("stat", "k")
        self.assertEqual((store.query("settings")["compression"], compresses()), (False, False))
        store.ballast("settings", "--compression", "on")
        poll_until(compresses, 12, "new objects are compressed")


if __name__ == "__main__":
    unittest.main()
