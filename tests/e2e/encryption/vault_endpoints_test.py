# SPDX-License-Identifier: Apache-2.0
"""Separate S3 gateways follow the stored settings of Vault."""

import re
import subprocess
import unittest

import boto3

from cluster_case import BINARIES, CALL_SECONDS, full_only, poll_until
from encryption_case import BUCKET
from s3_errors import error_code
from vault_case import DATA, KMS, VaultCase


@full_only
class VaultEndpointsTest(VaultCase):

    def start_gateway(self, name):
        """A client of it."""
        log = self.scratch / f"{name}.log"
        with open(log, "wb") as output:
            gateway = self.enterContext(subprocess.Popen(
                [BINARIES / "s3gateway", "--cluster", self.addresses["BALLAST_CLUSTER"], "--listen", "127.0.0.1:0",
                 "--console-address", "off"], env=self.environment, stderr=output))
        self.addCleanup(gateway.kill)
        poll_until(lambda: "s3gateway.serving" in log.read_text(), CALL_SECONDS, "the gateway serves")
        client = boto3.client("s3", endpoint_url=re.search(r"serving url=(\S+)", log.read_text())[1],
                              aws_access_key_id="tester", aws_secret_access_key="secret-of-the-tester",
                              config=self.client.meta.config)
        self.addCleanup(client.close)
        return client

    def test_every_gateway_uses_vault_and_obeys_a_revocation(self):
        vault = self.start_vault()
        self.serve("disk")
        earlier = self.start_gateway("earlier")
        self.connect(vault, cache_ttl="5s")
        later = self.start_gateway("later")
        at = {"Bucket": BUCKET, "Key": "k"}

        def await_reads(code):
            poll_until(lambda: all(error_code(s3.get_object, **at) == code for s3 in (earlier, later, self.client)),
                       CALL_SECONDS, f"all respond with {code}")

        poll_until(lambda: error_code(earlier.put_object, **at, Body=DATA, **KMS) == "ok", CALL_SECONDS, "a write")
        await_reads("ok")
        self.ballast("encryption", "rotate", "--to-vault")
        self.assertTrue(later.get_object(**at)["Body"].read() == DATA)
        vault.allow("other")
        await_reads("ServiceUnavailable")
        poll_until(lambda: "transit/decrypt/ballast" in self.finding(), CALL_SECONDS, "a finding")
        vault.allow("ballast")
        await_reads("ok")
        poll_until(lambda: not self.finding(), CALL_SECONDS, "no finding")


if __name__ == "__main__":
    unittest.main(verbosity=2)
