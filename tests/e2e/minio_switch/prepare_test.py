# SPDX-License-Identifier: Apache-2.0
"""The check and the preparation beside a running MinIO, and the switch after them."""

import json
import os
import random
import shutil
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster_case import full_only
from conda_tools import find, needs
from s3_errors import error_code
from store_case import BALLASTD
from switch_case import ROOT, SwitchCase, foreign_files, root_variables

sys.path.append(str(Path(__file__).parent.parent / "s3_import"))
from import_case import contents, entries, future_day, put_in_parts, set_versioning  # noqa: E402

CHECK, PREPARE = ("--minio-data", "check"), ("--minio-data", "prepare")
FOUR = [f"four{number}" for number in range(1, 5)]


def state(s3):
    return {name: (contents(s3, name), [entry["VersionId"] for entry in entries(s3, name)],
                   s3.get_bucket_versioning(Bucket=name).get("Status"), error_code(s3.get_bucket_policy, Bucket=name),
                   error_code(s3.get_bucket_lifecycle_configuration, Bucket=name))
            for name in (bucket["Name"] for bucket in s3.list_buckets()["Buckets"])}


def put(s3, path, body=b"old", **arguments):
    """Returns the arguments that name the version."""
    name = dict(zip(("Bucket", "Key"), path.split("/", 1)))
    response = s3.put_object(**name, Body=body, ChecksumAlgorithm="CRC32", **arguments)
    return {**name, "VersionId": response.get("VersionId", "null")}


class PrepareTest(SwitchCase):

    def setUp(self):
        super().setUp()
        self.environment.update(root_variables(), MINIO_CI_CD="on")

    def mc(self, *arguments):
        self.call(find("mc"), "--config-dir", "mc", *arguments,
                  MC_HOST_m=self.url.replace("//", f"//{ROOT[0]}:{ROOT[1]}@"))

    def kill_minio(self):
        self.process.kill()
        self.process.wait()

    def test_the_check_changes_nothing_and_names_what_is_lost(self):
        self.unpack(*FOUR)
        disks = [self.scratch / disk for disk in FOUR]
        before = foreign_files(*disks), sorted(self.scratch.rglob("*"))
        command = (BALLASTD, *self.server("four{1...4}"), *CHECK)
        report = self.call(*command, MINIO_SCANNER_SPEED="slow")
        self.assertEqual((foreign_files(*disks), sorted(self.scratch.rglob("*"))), before)
        self.assertRegex(report, r"(?s)versions 3 .*users 1,.*MINIO_ROOT_USER.*Not convertible: 0.*Not carried over.*"
                                 r"MINIO_SCANNER_SPEED.*the copy takes \d.*Downtime\s+about \d+ s.*measured here")
        self.assertNotIn(ROOT[1], report)
        for disk in disks[1:]:
            (disk / "files/small/xl.meta").write_bytes(b"damaged")
        self.assertIn("files/small", self.call(*command, "--skip-unconvertible"))
        self.call(*command, status=1)
        for mode in (CHECK, PREPARE):
            self.assertIn("no disk", self.call(BALLASTD, *self.server("missing"), *mode, status=1))
        self.assertFalse((self.scratch / "missing").exists())

    @needs("minio")
    def test_the_switch_gives_the_final_state(self):
        command = self.server("disk")
        self.run_minio(*command)
        s3 = self.client()
        for name in ("plain", "history", "gone", "again"):
            s3.create_bucket(Bucket=name)
        s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
        null = put(s3, "history/key")
        for name in ("history", "again"):
            set_versioning(s3, name, "Enabled")
        put(s3, "plain/same", Tagging="a=1", Metadata={"name": "value"})
        put(s3, "plain/replaced")
        put(s3, "plain/described", ContentType="text/plain")
        tagged, untagged = put(s3, "history/key"), put(s3, "plain/untagged", Tagging="a=1")
        deleted = [null, *(put(s3, path) for path in ("history/key", "plain/deleted", "gone/key", "again/key"))]
        put(s3, "history/key", b"newest")
        deleted.append({**null, "VersionId": s3.delete_object(Bucket="history", Key="key")["VersionId"]})
        held, kept = put(s3, "locked/held", ObjectLockLegalHoldStatus="ON"), put(s3, "locked/kept")
        bypassed = put(s3, "locked/bypassed", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=future_day(1))
        s3.put_bucket_policy(Bucket="plain", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::plain/*"}]}))
        s3.put_bucket_lifecycle_configuration(Bucket="plain", LifecycleConfiguration={"Rules": [
            {"ID": "all", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 1}}]})
        self.mc("admin", "user", "add", "m", "alice", "alice-secret")
        self.assertRegex(self.call(BALLASTD, *command, *PREPARE), r"copied 14 versions .*\ndowntime +about \d")
        self.assertIn("only prepared", self.call(BALLASTD, *command, "--minio-data", "ignore", status=1))

        put(s3, "plain/replaced", b"new")
        put(s3, "plain/described", ContentType="text/html")
        s3.put_object_tagging(**tagged, Tagging={"TagSet": [{"Key": "b", "Value": "2"}]})
        s3.delete_object_tagging(**untagged)
        for version in (*deleted, {**bypassed, "BypassGovernanceRetention": True}):
            s3.delete_object(**version)
        for name in ("gone", "again"):
            s3.delete_bucket(Bucket=name)
        s3.create_bucket(Bucket="again")
        set_versioning(s3, "history", "Suspended")
        put(s3, "history/null")
        set_versioning(s3, "history", "Enabled")
        s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
        s3.put_object_retention(**kept, Retention={"Mode": "COMPLIANCE", "RetainUntilDate": future_day(2)})
        s3.delete_bucket_policy(Bucket="plain")
        s3.delete_bucket_lifecycle(Bucket="plain")
        self.mc("admin", "user", "remove", "m", "alice")
        wanted = state(s3)
        wanted["locked"][0][0]["ObjectLockLegalHoldStatus"] = None  # "OFF"
        self.kill_minio()
        self.assertIn("copied at the switch: 3\n", self.run_ballastd(*command))
        self.assertEqual(state(s3), wanted)
        self.assertEqual(error_code(self.client(("alice", "alice-secret")).list_buckets), "InvalidAccessKeyId")
        s3.delete_object(Bucket="plain", Key="same")
        restorable = self.call("ballast", "deleted", "plain")
        self.assertEqual(["plain/same" in restorable, "plain/deleted" in restorable], [True, False])
        self.stop()
        self.assertIn("is in use", self.call(BALLASTD, *command, *PREPARE, status=1))

    @full_only
    @needs("minio")
    def test_beside_writers_on_an_encrypted_volume_and_with_an_abandoned_switch(self):
        self.environment.update(MINIO_KMS_SECRET_KEY=f"key:{'A' * 43}=", MINIO_KMS_AUTO_ENCRYPTION="on")
        command = self.server("disk{1...4}")
        self.run_minio(*command)
        s3 = self.client()
        for name in ("plain", "history"):
            s3.create_bucket(Bucket=name)
        set_versioning(s3, "history", "Enabled")
        put_in_parts(s3, "plain", "parts", [os.urandom(5 << 20) for _ in range(3)] + [b"end"])
        done = threading.Event()

        def write(bucket):
            chance, written = random.Random(bucket), []
            while not done.wait(0.01):
                written.append(put(s3, f"{bucket}/{chance.randrange(8)}", os.urandom(chance.choice((9, 600_000)))))
                if len(written) > 10:
                    s3.delete_object(**written.pop(chance.randrange(10)))

        with ThreadPoolExecutor() as pool:
            writers = [pool.submit(write, bucket) for bucket in ("plain", "history")]
            try:
                for mode in (CHECK, PREPARE, CHECK, PREPARE):
                    self.call(BALLASTD, *command, *mode)
                self.assertIn("still running", self.call(BALLASTD, *command, status=1))
            finally:
                done.set()
        for writer in writers:
            writer.result()
        self.kill_minio()
        self.crash_at("conversion_compared", *command)
        self.run_minio(*command)
        put(s3, "plain/0", b"last")
        wanted = state(s3)
        self.kill_minio()
        self.assertIn("copied at the switch: 1\n", self.run_ballastd(*command))
        found = state(s3)
        for versions, *_ in (*found.values(), *wanted.values()):
            for version in versions:
                del version["ETag"]  # under SSE-KMS, MinIO's is no digest
        self.assertEqual(found, wanted)

    @full_only
    def test_without_minios_files_the_copy_serves_only_as_incomplete(self):
        self.unpack(*FOUR)
        command = self.server(*FOUR)
        self.call(BALLASTD, *command, *PREPARE)
        for disk in FOUR:
            shutil.rmtree(self.scratch / disk / ".minio.sys")
        self.assertIn("incomplete", self.call(BALLASTD, *command, status=1))
        self.assertIn("may be incomplete", self.run_ballastd(*command, "--minio-data", "ignore"))
        self.client().delete_object(Bucket="files", Key="plain")
        self.assertIn("files/plain", self.call("ballast", "deleted", "files"))

    def test_a_switch_that_consumes_resumes_without_deleting_its_copies(self):
        self.unpack(*FOUR)
        command = self.server(*FOUR)
        self.call(BALLASTD, *command, *PREPARE)
        for disk in FOUR:
            shutil.move(self.scratch / disk / "files", self.scratch / f"{disk}.files")
        self.assertIn("may have the only copy", self.call(BALLASTD, *command, status=1))
        for disk in FOUR:
            shutil.move(self.scratch / f"{disk}.files", self.scratch / disk / "files")
            shutil.move(self.scratch / disk / "files/small", self.scratch / disk / "files/renamed")
        self.crash_at("conversion_copied", *command, "--minio-data", "consume")
        self.assertEqual(list(self.scratch.glob("four?/files/*")), [])
        self.assertIn("has begun", self.call(BALLASTD, *command, *PREPARE, status=1))
        self.run_ballastd(*command)
        self.assertEqual([entry["Key"] for entry in entries(self.client(), "files")], ["large", "plain", "renamed"])


if __name__ == "__main__":
    unittest.main()
