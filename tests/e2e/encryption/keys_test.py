# SPDX-License-Identifier: Apache-2.0
"""The master keys of SSE-S3: rotation, missing key files, lost disks and restores."""

import concurrent.futures
import datetime
import json
import os
import shutil
import unittest

from cluster_case import poll_until
from encryption_case import BUCKET, DEFAULT, SSE_C, SSE_S3, EncryptionCase, content, refusal

OLD, NEW = os.urandom(32).hex(), os.urandom(32).hex()
FLAG = ("--encryption-key-file", "master.key")
DATA = content(100_000)


class KeysTest(EncryptionCase):

    def write_keys(self, *lines):
        (self.scratch / "master.key").write_text("".join(line + "\n" for line in lines))

    def ring_key_of_new_object(self):
        self.put("probe", b"", **SSE_S3)
        return self.ballast("stat", f"{BUCKET}/probe")

    def test_the_sealing_key_outlives_the_first_disk(self):
        self.serve("a", "b", "c")
        self.assertEqual(self.ring(), {"master_key": None, "ring_keys": []})
        self.put("k", DATA, **SSE_S3)
        self.assertEqual(self.ring()["master_key"]["source"], "sealing_key")
        self.assertTrue(self.ring(FLAG[0], "b/security/sealing.key")["master_key"]["verified"])
        self.write_keys(NEW)
        self.assertIn("does not hold", self.ballast("encryption", "status", *FLAG, status=1))
        self.stop()
        shutil.rmtree(self.scratch / "a")
        self.serve("--degraded", "b", "c")
        self.assert_reads("k", DATA)

    def test_rotation_needs_no_restart_and_touches_no_version(self):
        self.write_keys(OLD)
        self.serve(*FLAG, "disk")
        self.client.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
        self.put("k", DATA, **SSE_S3)
        stored, before = self.ballast("--json", "stat", f"{BUCKET}/k"), self.ring()
        self.write_keys(NEW)
        self.assertIn("not in master.key", self.ballast("encryption", "rotate", *FLAG, status=1))
        self.assertIn("--encryption-key-file", self.ballast("encryption", "rotate", status=1))
        self.assertEqual(self.ring(), before)
        self.write_keys(NEW, OLD)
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
        self.assertEqual(self.head("k")["ContentLength"], len(DATA))
        for mode in ({}, SSE_C):
            self.put("other", DATA, **mode)
            self.assert_reads("other", DATA, **mode)
        self.assertEqual(self.ring(), ring)
        self.write_keys(OLD)
        self.assert_reads("k", DATA)

    def test_the_ring_moves_between_the_sealing_key_and_a_file(self):
        self.write_keys(NEW)
        self.serve("disk")
        self.put("k", DATA, **SSE_S3)
        self.ballast("encryption", "rotate", *FLAG)
        self.stop()
        self.serve("disk")
        self.assertIn("--encryption-key-file", refusal(self.get, "k")[1])
        self.ballast("encryption", "rotate", *FLAG, "--to-sealing-key")
        self.assert_reads("k", DATA)

    def test_a_backup_holds_a_full_ring_but_needs_the_sealing_key(self):
        self.serve("disk")
        self.put("k", DATA, **SSE_S3)
        for _ in range(63):
            self.ballast("encryption", "rotate")
        self.ballast("backup", "backup")
        self.assertIn("full", self.ballast("encryption", "rotate"))
        self.assertEqual(len(self.ring()["ring_keys"]), 64)
        self.stop()
        shutil.move(self.scratch / "disk/security/sealing.key", self.scratch / "master.key")
        shutil.rmtree(self.scratch / "disk/security")
        self.assertRegex(self.ballast("restore", "--force", "backup", "disk"),
                         r"no disk has security/sealing.key. The backup needs the key \w+;")
        self.serve("disk")  # with a new sealing key
        self.assertIn("security/sealing.key", refusal(self.get, "k")[1])
        self.assertRegex(self.ballast("status", "-v"), r"SSE-S3 objects cannot be read.* security/sealing-\w{16}\.key")
        self.assertIn("back that file up", self.ballast("encryption", "rotate", *FLAG, "--to-sealing-key"))
        self.assertNotIn("SSE-S3 objects cannot be read", self.ballast("status", "-v"))
        self.assert_reads("k", DATA)

        # The way back to the old sealing key, with the new one kept aside.
        self.stop()
        shutil.move(self.scratch / "disk/security/sealing.key", self.scratch / "new.key")
        shutil.copy(self.scratch / "master.key", self.scratch / "disk/security/sealing.key")
        self.serve("disk")
        self.ballast("encryption", "rotate", "--encryption-key-file", "new.key", "--to-sealing-key")
        self.assert_reads("k", DATA)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
