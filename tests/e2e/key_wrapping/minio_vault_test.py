# SPDX-License-Identifier: Apache-2.0
"""A volume whose keys MinIO had from Vault or KES."""

import unittest

from wrapping_case import WrappingCase


class MinioVaultTest(WrappingCase):

    def test_the_refusal_says_what_to_do(self):
        self.disks = ["sealed"]
        self.unpack("sealed")
        self.assertRegex(self.refusal("", MINIO_KMS_KES_ENDPOINT=self.vault.url, MINIO_KMS_KES_KEY_NAME="key"),
                         "KES.*ballast import URL")
        self.assertIn("ballast import URL", self.refusal("", **self.login))


if __name__ == "__main__":
    unittest.main()
