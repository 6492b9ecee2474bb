# SPDX-License-Identifier: Apache-2.0
"""Separate S3 gateways follow the stored settings of Vault."""

import os
import tempfile
import unittest

from cluster_case import CALL_SECONDS, full_only, poll_until
from endpoints_case import ENDPOINTS, EndpointsCase, error_code
from vault_case import DATA, KMS
from vault_server import VaultServer


@full_only
class VaultEndpointsTest(EndpointsCase):

    def test_every_gateway_uses_vault_and_obeys_a_revocation(self):
        vault = VaultServer(self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get("BALLAST_SCRATCH"))))
        self.addCleanup(vault.close)
        self.cluster.ballast("integration", "add", "vault", f"endpoint={vault.url}", "key_name=ballast", "cache_ttl=5s",
                             f"token={vault.token()}")
        first, second = map(self.connect, ENDPOINTS)
        first.create_bucket(Bucket="files")
        at = {"Bucket": "files", "Key": "k"}
        poll_until(lambda: error_code(first.put_object, **at, Body=DATA, **KMS) == "ok", CALL_SECONDS, "a write")
        poll_until(lambda: error_code(second.get_object, **at) == "ok", CALL_SECONDS, "a read")
        self.cluster.ballast("encryption", "rotate", "--to-vault")
        self.assertTrue(second.get_object(**at)["Body"].read() == DATA)
        vault.allow("other")
        poll_until(lambda: {error_code(s3.get_object, **at) for s3 in (first, second)} == {"ServiceUnavailable"},
                   CALL_SECONDS, "both refuse")
        poll_until(lambda: "transit/decrypt/ballast" in str(self.cluster.ballast("status", check=False).stdout),
                   CALL_SECONDS, "a finding")


if __name__ == "__main__":
    unittest.main(verbosity=2)
