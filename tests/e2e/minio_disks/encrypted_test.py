# SPDX-License-Identifier: Apache-2.0
"""Encrypted and compressed volumes."""

import base64
import shutil
import unittest

from conda_tools import needs
from disks_case import DisksCase
from encrypted_volume import COMPRESSION, KMS, MODES, content, fill
from import_case import SOURCE_KEY, SOURCE_SECRET, contents, entries
from store_case import BALLASTD

WRONG = {"MINIO_KMS_SECRET_KEY": "main-key:" + base64.b64encode(bytes(32)).decode()}


def everything(s3):
    found = {mode: contents(s3, mode) for mode in MODES}
    for facts in found["sse-kms"]:
        facts.pop("ETag", None)  # MinIO's is no digest
    for mode in MODES:
        head = s3.head_object(Bucket=mode, Key="checksum.log", ChecksumMode="ENABLED")
        found[mode] += [head["ChecksumSHA256"], head.get("SSEKMSKeyId", "")]
    return found


@needs("minio")
class EncryptedVolumeTest(DisksCase):

    def test_only_the_right_key_converts_and_opens_the_store(self):
        self.start_minio("d{1...4}", **KMS, **COMPRESSION)
        for mode in MODES:
            fill(self.old, mode)
        self.mc("admin", "user", "svcacct", "add", "m", SOURCE_KEY, "--access-key", "app", "--secret-key", "app-secret")
        wanted = everything(self.old)
        hidden = [entry["VersionId"] for entry in entries(self.old, "sse-s3") if entry["Key"] == "small.log"][1]
        self.stop_minio()
        before = self.fingerprint("d?")
        consume = ("d{1...4}", "--minio-data", "consume")
        for reason, flags, variables in (("is not set", (), {}), ("holds another", ("--skip-unconvertible",), WRONG)):
            reason = f"the key 'main-key', and MINIO_KMS_SECRET_KEY {reason}"
            self.assertIn(reason, self.call(BALLASTD, *consume, *flags, status=1, **variables))
        self.assertEqual(self.fingerprint("d?"), before)

        self.start(BALLASTD, *consume, **KMS, MINIO_ROOT_USER=SOURCE_KEY, MINIO_ROOT_PASSWORD=SOURCE_SECRET,
                   BALLASTD_COMPRESSION="off")
        self.assertEqual(everything(self.s3("app", "app-secret")), wanted)
        self.assertIn(hidden, self.call("ballast", "ls", "--versions", "sse-s3/small"))
        self.call("ballast", "get", "sse-s3/small.log", "hidden", "--version-id", hidden)
        self.assertEqual((self.scratch / "hidden").read_bytes(), content("sse-s3", 5000))
        self.assertEqual(self.paths("d?/[ps]*/*"), [])
        self.call("ballast", "sealing-key", "export", "exported")
        self.stop()
        sealing_key = (self.scratch / "exported").read_text().splitlines()[1]
        for text, status in (("content under plain", 0), ("content under sse", 1), ("app-secret", 1), (sealing_key, 1)):
            self.call("grep", "-rlF", text, *self.paths("d?"), status=status)

        before = self.fingerprint("d?/.ballast/security")
        for variables in ({}, WRONG):
            self.assertIn("sealing.key is encrypted", self.call(BALLASTD, *consume, status=1, **variables))
        self.assertEqual(self.fingerprint("d?/.ballast/security"), before)
        for path in self.paths("d?/.ballast/security/sealing.key"):  # as for a restore
            shutil.copy(self.scratch / "exported", path)
        self.assertIn("does NOT protect", self.start(BALLASTD, *consume))
        self.stop()
        self.start(BALLASTD, *consume, **KMS)
        self.call("grep", "-rlF", sealing_key, *self.paths("d?/.ballast/security"), status=1)

    def test_an_import_needs_the_key_and_a_destination_that_is_as_safe(self):
        self.start_minio("disk", **KMS)
        self.old.create_bucket(Bucket="data")
        self.old.put_object(Bucket="data", Key="key", Body=b"secret", ServerSideEncryption="AES256")
        self.stop_minio("data")
        shutil.rmtree(self.scratch / "disk/.minio.sys/config")  # only the object shows that a key is wrong
        self.start_destination()
        for reason, variables in (("is not set", {}), ("holds another key", WRONG), ("--allow-key-on-disks", KMS)):
            self.assert_not_started(reason, "disk", "--consume", **variables)
        self.convert("disk", "--allow-key-on-disks", **KMS)
        self.assert_converted()
        self.new = self.start_ballastd("safe", **KMS)
        self.convert("disk", "--destination", self.url, **KMS)
        self.assert_converted()


if __name__ == "__main__":
    unittest.main()
