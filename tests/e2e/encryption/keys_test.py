# SPDX-License-Identifier: Apache-2.0
"""The master keys of SSE-S3: rotation, missing key files, lost disks and restores."""

import concurrent.futures
import datetime
import json
import os
import unittest

from cluster_case import poll_until
from encryption_case import BUCKET, DEFAULT, SSE_C, SSE_S3, EncryptionCase, content, refusal
from store_case import BALLASTD

OLD, NEW = os.urandom(32).hex(), os.urandom(32).hex()
FLAG = ("--encryption-key-file", "master.key")
DATA = content(100_000)


class KeysTest(EncryptionCase):
    HAS_MASTER_KEY = False

    def write_keys(self, *lines):
        (self.scratch / "master.key").write_text("".join(line + "\n" for line in lines))

    def ring_key_of_new_object(self):
        self.put("probe", b"", **SSE_S3)
        return self.ballast("stat", f"{BUCKET}/probe")

    def test_a_new_store_refuses_with_the_command_that_gives_it_a_key(self):
        self.serve("disk")
        status, message = refusal(self.put, "k", DATA, **SSE_S3)
        self.assertEqual((status, self.ring()), (501, {"master_key": None, "ring_keys": []}))
        self.stop()
        create, start = message.split(": ", 1)[1].replace("FILE", "master.key").split(" && ")
        self.call("sh", "-c", create)
        self.serve(*start.replace("DISK...", "disk").split()[1:])
        self.put("k", DATA, **SSE_S3)
        self.ballast("status", "--check")
        self.stop()
        self.serve("disk")
        self.assertIn("--encryption-key-file", refusal(self.get, "k")[1])
        self.assertIn("--encryption-key-file", self.ballast("encryption", "status", status=1))

    def test_a_key_file_on_a_disk_stops_a_new_store_and_fails_the_check_of_another(self):
        self.write_keys(NEW)
        (self.scratch / "disk").mkdir()
        self.assertIn("move it off", self.call(BALLASTD, FLAG[0], "disk/master.key", "disk", status=2))
        self.serve(*FLAG, "disk")
        self.put("k", DATA, **SSE_S3)
        self.stop()
        (self.scratch / "master.key").rename(self.scratch / "disk/master.key")
        (self.scratch / "master.key").symlink_to("disk/master.key")
        self.serve(*FLAG, "disk")
        self.assert_reads("k", DATA)
        self.assertIn("move it off", self.ballast("status", "--check", status=1))

    def test_rotation_needs_no_restart_and_touches_no_version(self):
        self.write_keys(OLD)
        self.serve(*FLAG, "disk")
        self.client.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
        self.put("k", DATA, **SSE_S3)
        stored, before = self.ballast("--json", "stat", f"{BUCKET}/k"), self.ring()
        self.write_keys(NEW)
        self.assertIn("not in master.key", self.ballast("encryption", "rotate", *FLAG, status=1))
        self.assertIn("--encryption-key-file", self.ballast("encryption", "rotate", status=1))
        self.write_keys(NEW, OLD)
        self.assertEqual(self.ring(), before)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda _: self.ballast("encryption", "rotate", *FLAG), range(4)))
        self.write_keys(NEW)
        keys = self.ring(*FLAG)["ring_keys"]
        self.assertEqual([key["current"] for key in keys], [False] * 4 + [True])
        poll_until(lambda: keys[-1]["id"] in self.ring_key_of_new_object(), 30, "the new ring key is not used")
        self.assertEqual(self.ballast("--json", "stat", f"{BUCKET}/k"), stored)

        moment = datetime.datetime.fromtimestamp(json.loads(stored)["modified_unix_ms"] / 1000 + 0.002,
                                                 datetime.timezone.utc)
        self.put("k", b"newer")
        self.ballast("rewind", f"{BUCKET}/k", "--to", moment.isoformat())
        self.stop()
        self.serve(*FLAG, "disk")
        self.assert_reads("k", DATA)
        self.write_keys(OLD)
        self.assertIn("not verified", self.ballast("encryption", "status", *FLAG, status=1))
        self.assertEqual([path.name for path in self.files_with(OLD.encode())], ["master.key"])

    def test_a_missing_key_file_names_itself_and_harms_nothing(self):
        self.serve(*FLAG, "disk")
        self.assertIn("master.key", refusal(self.put, "k", DATA, **SSE_S3)[1])
        self.assertIsNone(self.ring()["master_key"])
        self.write_keys(OLD)
        self.put("k", DATA, **SSE_S3)
        ring = self.ring()
        self.stop()
        (self.scratch / "master.key").unlink()
        self.serve(*FLAG, "disk")
        poll_until(lambda: "MASTER_KEY_MISSING" in self.ballast("status", "--json"), 30, "a finding")
        self.ballast("status", "--check", status=1)
        for lines in (None, [NEW], [OLD[:-1]]):
            if lines:
                self.write_keys(*lines)
            for status, message in (
                    refusal(self.get, "k"), refusal(self.put, "k", b"new", **SSE_S3),
                    refusal(self.client.put_bucket_encryption, Bucket=BUCKET,
                            ServerSideEncryptionConfiguration=DEFAULT)):
                self.assertEqual(status, 503)
                self.assertIn("master.key", message)
                self.assertNotIn(OLD[:16], message)
            self.assertIn("master.key", self.ballast("encryption", "status", status=1))
        self.assertEqual(self.head("k")["ContentLength"], len(DATA))
        for mode in ({}, SSE_C):
            self.put("other", DATA, **mode)
            self.assert_reads("other", DATA, **mode)
        self.write_keys(OLD)
        self.assertEqual(self.ring(), ring)
        self.assertTrue(ring["master_key"]["verified"])
        self.assert_reads("k", DATA)

    def test_a_backup_holds_a_full_ring_but_needs_the_key_file(self):
        self.write_keys(OLD)
        self.serve(*FLAG, "disk")
        self.put("k", DATA, **SSE_S3)
        for _ in range(63):
            self.ballast("encryption", "rotate")
        self.ballast("backup", "backup")
        self.assertIn("full", self.ballast("encryption", "rotate"))
        self.assertEqual(len(self.ring()["ring_keys"]), 64)
        self.stop()
        self.ballast("restore", "--force", "backup", "disk")
        self.serve("disk")
        self.assertIn("--encryption-key-file", refusal(self.get, "k")[1])
        self.stop()
        self.serve(*FLAG, "disk")
        self.assert_reads("k", DATA)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
