# SPDX-License-Identifier: Apache-2.0
"""What `ballast import --from-disks` converts of one disk, and what it names instead."""

import base64
import hashlib
import json
import os
import shutil
import unittest

from conda_tools import needs
from disks_case import PART, DisksCase, change_byte
from import_case import ODD_KEYS, put_in_parts, set_versioning
from store_case import http_status


@needs("minio")
class OneDiskTest(DisksCase):

    def put_with_checksums(self):
        """Returns the checksum of each key."""
        old = self.old
        for name in ("CRC32", "SHA1", "SHA256"):
            old.put_object(Bucket="data", Key=name, Body=b"sum", ChecksumAlgorithm=name)
        upload = {"Bucket": "data", "Key": "gaps"}
        upload["UploadId"] = old.create_multipart_upload(**upload, ChecksumAlgorithm="SHA256")["UploadId"]
        parts = []
        for number, body in ((2, os.urandom(PART)), (7, b"end")):
            digest = base64.b64encode(hashlib.sha256(body).digest()).decode()
            etag = old.upload_part(**upload, PartNumber=number, Body=body, ChecksumSHA256=digest)["ETag"]
            parts.append({"PartNumber": number, "ETag": etag, "ChecksumSHA256": digest})
        old.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
        return self.checksums(old)

    @staticmethod
    def checksums(s3):
        return [s3.head_object(Bucket="data", Key=key, ChecksumMode="ENABLED")[f"Checksum{name}"]
                for key, name in (("CRC32", "CRC32"), ("SHA1", "SHA1"), ("SHA256", "SHA256"), ("gaps", "SHA256"))]

    def test_converts_every_kind_of_object_and_setting_and_changes_nothing(self):
        self.start_minio("disk")
        old = self.old
        named_like_ballasts = ("mirror", "master", "security")
        for bucket in ("data", "empty", *named_like_ballasts):
            old.create_bucket(Bucket=bucket)
        for bucket in named_like_ballasts:
            old.put_object(Bucket=bucket, Key="file", Body=bucket.encode())
        for key in (*ODD_KEYS, "directory/below", "public/page", "xl.metadata"):
            old.put_object(Bucket="data", Key=key, Body=b"" if key.endswith("/") else key.encode(),
                           Metadata={"spaces": "a  b"}, Tagging="a+b=c%2Fd", ContentDisposition="inline")
        for size in (0, 1, (128 << 10) + 1, 1 << 20, (2 << 20) + 1):
            old.put_object(Bucket="data", Key=f"size {size}", Body=os.urandom(size), CacheControl="no-cache")
        put_in_parts(old, "data", "parts", [os.urandom(PART + 1), os.urandom(PART), b"end"], Tagging="p=1")
        old.put_object(Bucket="data", Key="big", Body=os.urandom(300_000))
        old.put_object(Bucket="data", Key="big/child", Body=b"child")
        old.create_multipart_upload(Bucket="data", Key="never completed")
        checksums = self.put_with_checksums()
        self.fill_history("history")
        self.fill_locked("locked")
        self.mc("anonymous", "set", "download", "m/data/public")
        self.mc("ilm", "rule", "add", "m/data", "--prefix", "tmp/", "--expire-days", "3")
        self.mc("tag", "set", "m/data", "team=a&cost=b")
        self.mc("quota", "set", "m/data", "--size", "1MiB")  # below what it holds
        rules = old.get_bucket_lifecycle_configuration(Bucket="data")["Rules"]
        self.stop_minio("data", "empty", "history", "locked", *named_like_ballasts)
        (self.scratch / "disk/.ballast/master").mkdir(parents=True)
        (self.scratch / "disk/.ballast/master/xl.meta").write_text("Ballast's own")
        before = self.fingerprint("disk")

        survey = self.convert("disk", "--dry-run")  # needs no store
        self.assertIn("also counts what the store already has", survey["errors"])
        self.start_destination()
        report = self.convert("disk")
        for count in ("buckets", "versions_copied", "bytes_copied", "delete_markers_copied"):
            self.assertEqual(survey[count], report[count], count)
        self.assertEqual((report["buckets"], report["verified_by_size_only"], report["etags_changed"]), (7, 0, 0))
        self.assertEqual(set(self.notes(report)), set())
        self.assert_converted(but={"big/child"})  # which MinIO does not list
        self.assertEqual(self.new.get_object(Bucket="data", Key="big/child")["Body"].read(), b"child")
        self.assertEqual(self.checksums(self.new), checksums)
        self.assertEqual([http_status(self.url, f"/data/{key}") for key in ("public/page", "big")], [200, 403])
        self.assertEqual(self.new.get_bucket_lifecycle_configuration(Bucket="data")["Rules"], rules)
        self.assertEqual(len(self.new.get_bucket_tagging(Bucket="data")["TagSet"]), 2)
        self.assertEqual(self.new.get_bucket_versioning(Bucket="history")["Status"], "Suspended")
        self.assertEqual(self.new.get_object_lock_configuration(Bucket="locked")["ObjectLockConfiguration"]["Rule"],
                         {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 9}})
        self.assertEqual(self.quota("data"), 1 << 20)
        again = self.convert("disk")
        self.assertEqual([again[count] for count in ("versions_copied", "delete_markers_copied", "settings_copied")],
                         [0, 0, 0])
        self.assertEqual(self.fingerprint("disk"), before)

        # ballastd writes the same without HTTP.
        shutil.rmtree(self.scratch / "disk/.ballast")
        self.new = self.start_ballastd("disk")
        self.assert_converted(but={"big/child"})
        self.assertEqual((self.checksums(self.new), self.quota("data")), (checksums, 1 << 20))

    def test_names_what_it_cannot_convert_before_it_copies_the_rest(self):
        self.start_minio("disk", MINIO_KMS_SECRET_KEY="key:" + base64.b64encode(os.urandom(32)).decode())
        old = self.old
        for bucket in ("data", "suspended", "unreadable"):
            old.create_bucket(Bucket=bucket)
        old.put_object(Bucket="data", Key="encrypted", Body=b"e", ServerSideEncryption="AES256")
        put_in_parts(old, "data", "encrypted parts", [b"e"], ServerSideEncryption="aws:kms")
        for key in ("plain", "of 2020", "of 2021", "lost record", "rotten", "rotten record"):
            old.put_object(Bucket="data", Key=key, Body=os.urandom(200_000))
        set_versioning(old, "suspended", "Enabled")
        old.put_object(Bucket="suspended", Key="key", Body=b"e", ServerSideEncryption="AES256")
        set_versioning(old, "suspended", "Suspended")
        old.put_object(Bucket="suspended", Key="key", Body=b"plain")
        self.mc("admin", "user", "add", "m", "alice", "alice-secret")
        self.stop_minio()
        data = self.scratch / "disk/data"
        (data / "of 2020/xl.meta").rename(data / "of 2020/xl.json")
        older = data / "of 2021/xl.meta"
        older.write_bytes(b"XL2 \1\0\2\0" + older.read_bytes()[8:])
        (data / "lost record/xl.meta").unlink()
        change_byte(next(data.glob("rotten/*/part.1")), 100_000)
        change_byte(data / "rotten record/xl.meta", 100)
        change_byte(self.scratch / "disk/.minio.sys/buckets/unreadable/.metadata.bin/xl.meta", -1)
        shutil.copytree(data / "plain", os.fsdecode(os.fsencode(data) + b"/latin \xe9"))
        shutil.copytree(data / "plain", self.scratch / "disk/no bucket/key")
        (data / "stray.txt").write_text("copied in by hand")
        (data / "loop").symlink_to(data)
        (self.scratch / "disk/chunkserver/chunks").mkdir(parents=True)

        self.start_destination()
        report = self.convert("disk", "--skip-damaged", status=1)
        known = {"encrypted": "encrypted", "encrypted parts": "encrypted",
                 "of 2020": "before July 2020", "of 2021": "before November 2021", "rotten record": "checksum",
                 "latin \ufffd": "UTF-8", "key": "encrypted", "no bucket": "cannot have this name",
                 "unreadable": "settings cannot be read", "config/iam/users/alice/identity.json": "is not set"}
        failures = {failure["key"] or failure["bucket"]: failure["reason"] for failure in report["failures"]}
        self.assertIn("is intact on 0 of the 1 disks", failures.pop("rotten"))
        self.assertEqual(set(failures), set(known))
        for name, reason in known.items():
            self.assertIn(reason, failures[name])
            self.assertIn(failures[name], report["errors"])
        self.assertEqual(self.failures(self.convert("disk", "--dry-run", "--skip-damaged", status=1)).keys(),
                         self.failures(report).keys() - {"rotten"})
        self.assertEqual([bucket["Name"] for bucket in self.new.list_buckets()["Buckets"]], ["data", "suspended"])
        self.assertEqual((self.keys("data"), self.keys("suspended")), (["plain"], ["key"]))
        notes = json.dumps(report["notes"])
        for text in ("lost record/", "no xl.meta refers to", "'loop' and 1 more", "chunkserver"):
            self.assertIn(text, notes)

    def test_intact_shards_of_another_object_never_become_a_version(self):
        self.start_minio("disk")
        self.old.create_bucket(Bucket="data")
        for key in ("whole", "other"):
            self.old.put_object(Bucket="data", Key=key, Body=os.urandom(200_000))
        put_in_parts(self.old, "data", "parts", [os.urandom(200_000)])
        self.stop_minio()
        for part in self.paths("disk/data/[wp]*/*/part.1"):
            shutil.copy(self.paths("disk/data/other/*/part.1")[0], part)
        self.start_destination()
        self.assertEqual(set(self.failures(self.convert("disk", status=1))), {"whole", "parts"})
        self.assertEqual(self.keys("data"), ["other"])
        self.new = self.start_ballastd("disk", "--skip-unconvertible")
        self.assertEqual(self.keys("data"), ["other"])

    def test_an_unconvertible_version_holds_back_the_newer_ones(self):
        self.start_minio("disk")
        self.old.create_bucket(Bucket="data")
        set_versioning(self.old, "data", "Enabled")
        self.old.put_object(Bucket="data", Key="key", Body=b"older", CacheControl="x" * 7000)
        self.old.put_object(Bucket="data", Key="key", Body=b"newer")
        self.stop_minio()
        self.start_destination()
        self.assertRegex(self.failures(self.convert("disk", status=1))["key"], "larger than.*held back: 1")
        self.assertEqual(self.keys("data"), [])

    def test_refuses_other_directories_and_flags(self):
        self.start_destination()
        system = self.scratch / "old/.minio.sys"
        system.mkdir(parents=True)
        self.assert_not_started("no disk of MinIO was found; old is not used", "old")
        (system / "format.json").write_text('{"version":"1","format":"fs","id":"a","fs":{"version":"2"}}')
        self.assert_not_started("format `fs`", "old")
        for reason, *arguments in (("--prune cannot", "--from-disks", "old", "--prune"),
                                   ("not a URL", "--from-disks", self.url),
                                   ("needs --from-disks", self.url, "--consume")):
            self.assertIn(reason, self.call("ballast", "import", *arguments, status=2))


if __name__ == "__main__":
    unittest.main()
