# SPDX-License-Identifier: Apache-2.0
"""A volume of a MinIO that used Vault without KES. No such release is at hand, so the test has Vault wrap the data
key of an object that a later one wrote."""

import base64
import ctypes
import hmac
import re
import shutil
import unittest

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from cluster_case import full_only
from store_case import BALLASTD
from wrapping_case import WrappingCase

CONTEXT = b'{"files":"files/encrypted"}'


def replace_data_key(path, rewrap):
    """In an xl.meta with one version (importer/minio/FORMATS.md)."""
    file = path.read_bytes()
    end = 13 + int.from_bytes(file[9:13])
    version_at = 18 + file[17]  # after three numbers and the version's header
    version = file[version_at + 3:end]
    old = re.search(rb"S3-Kms-Sealed-Key\xc4(.)", version, re.S)
    old_end = old.end() + old[1][0]
    new = base64.b64encode(rewrap(base64.b64decode(version[old.end():old_end])))
    version = version[:old.start(1)] + bytes([len(new)]) + new + version[old_end:]
    body = file[13:version_at] + b"\xc5" + len(version).to_bytes(2) + version
    xxh64 = ctypes.CDLL("libxxhash.so.0").XXH64
    checksum = xxh64(body, ctypes.c_size_t(len(body)), ctypes.c_uint64(0)) & 0xffffffff
    path.write_bytes(file[:9] + len(body).to_bytes(4) + body + b"\xce" + checksum.to_bytes(4) + file[end + 5:])


class MinioVaultTest(WrappingCase):

    def setUp(self):
        super().setUp()
        self.disks = ["sealed"]
        self.unpack("sealed")

    def move_to_vault(self):
        def rewrap(sealed):
            key = AESGCM(hmac.digest(bytes(32), sealed[48:64], "sha256")).decrypt(sealed[64:], sealed[:48], CONTEXT)
            body = {"plaintext": base64.b64encode(key).decode(), "context": base64.b64encode(CONTEXT).decode()}
            return self.vault.call("POST", "transit/encrypt/key", body)["data"]["ciphertext"].encode()

        self.vault.create_key("key", derived=True)
        for directory in (".minio.sys/config", "files/plain"):
            shutil.rmtree(self.scratch / "sealed" / directory)
        replace_data_key(self.scratch / "sealed/files/encrypted/xl.meta", rewrap)
        role, secret = self.vault.approle()
        return self.vault.variables(token=None, key_name="key", auth_type="approle", approle_id=role,
                                    approle_secret=secret)

    def test_it_is_converted_and_stays_as_safe(self):
        variables = self.move_to_vault()
        self.assertIn("MINIO_KMS_VAULT_* are not set", self.refusal(""))
        self.assertIn("--sealing-key-wrap vault", self.refusal("", status=2, **variables))
        self.assertIn("refuses the token",
                      self.refusal("none", "--skip-unconvertible", **self.vault.variables(token="wrong")))
        self.run_with("vault", "--minio-data", "consume", **variables, MINIO_KMS_AUTO_ENCRYPTION="on")
        self.assert_readable()
        key = self.sealing_key()
        self.stop()
        self.assertEqual(self.leaks("sealed", key, variables["MINIO_KMS_VAULT_APPROLE_SECRET"].encode()), set())

    @full_only
    def test_an_outage_skips_nothing(self):
        variables = self.move_to_vault()
        self.crash_at("conversion_begun", *self.command("none"), **variables)
        self.vault.seal()
        self.addCleanup(self.vault.unseal)
        self.launch(BALLASTD, *self.command("none", "--skip-unconvertible"), **variables)
        self.wait_until(lambda: "Vault is sealed" in self.output.read_text(), "it says why it waits")
        self.vault.unseal()
        self.wait_until(lambda: self.status("/minio/health/cluster") == 200, "it continues")
        self.assert_readable()

    @full_only
    def test_a_conversion_waits_for_the_vault_of_its_copies(self):
        self.vault.seal()
        self.addCleanup(self.vault.unseal)
        self.launch(BALLASTD, *self.command("", "--skip-unconvertible", "--minio-data", "consume"), **self.login,
                    MINIO_KMS_SECRET_KEY=f"key:{'A' * 43}=", MINIO_KMS_AUTO_ENCRYPTION="on")
        self.wait_until(lambda: re.search("waits.*destination.*kms_vault", self.output.read_text()), "it waits")
        self.assertTrue((self.scratch / "sealed/files/encrypted/xl.meta").exists())
        self.vault.unseal()
        self.wait_until(lambda: "converted MinIO's data" in self.output.read_text(), "it continues")
        self.assert_readable()
        self.assertNotIn("NOT converted", self.output.read_text())
        self.stop()
        self.assertEqual(self.leaks("sealed/.ballast"), set())

    @full_only
    def test_an_import_needs_vault_and_a_destination_that_is_as_safe(self):
        variables = self.move_to_vault()
        self.disks = ["new"]
        command = ("ballast", "import", "--from-disks", "sealed", "--destination", self.url, "--skip-damaged")
        self.run_with("")
        self.assertIn("--allow-key-on-disks", self.call(*command, status=1, **variables))
        self.stop()
        self.run_with("vault", **self.login)
        self.vault.seal()
        self.addCleanup(self.vault.unseal)
        self.assertIn("Vault is sealed", self.call(*command, status=1, **variables))
        self.vault.unseal()
        self.call(*command, **variables)
        self.assert_readable()

    def test_the_refusal_under_kes_says_what_to_do(self):
        self.assertRegex(self.refusal("", MINIO_KMS_KES_ENDPOINT=self.vault.url, MINIO_KMS_KES_KEY_NAME="key"),
                         "KES.*ballast import URL")


if __name__ == "__main__":
    unittest.main()
