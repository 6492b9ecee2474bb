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

    def test_many_gateways_do_not_lock_their_role(self):
        vault = self.start_vault()
        role, secret = vault.approle()
        self.serve("disk")
        self.connect(vault, token="", approle_id=role, approle_secret=secret, cache_ttl="1s")
        gateways = [self.start_gateway(f"gateway{number}") for number in range(6)]

        def codes():
            return {error_code(one.get_object, Bucket=BUCKET, Key="k") for one in gateways}

        self.put("k", DATA, **KMS)
        poll_until(lambda: codes() == {"ok"}, CALL_SECONDS, "all gateways read")
        vault.call("POST", "auth/approle/role/ballast/secret-id/destroy", {"secret_id": secret})
        vault.call("POST", "sys/leases/revoke-prefix/auth/approle", {"sync": True})
        poll_until(lambda: "ok" not in codes(), CALL_SECONDS, "no gateway reads")
        self.assertEqual(vault.call("GET", "sys/locked-users")["data"]["total"], 0)
        self.add("kms_vault", approle_secret=vault.approle()[1])
        poll_until(lambda: codes() == {"ok"}, CALL_SECONDS, "all gateways read again")

    def test_status_warns_of_a_token_that_ends(self):
        vault = self.start_vault()
        self.serve("disk")
        self.connect(vault, token=vault.token(ttl="1h", no_default_policy=False), cache_ttl="1s")
        self.put("k", DATA, **KMS)
        poll_until(lambda: "not periodic" in self.call("sh", "-c", "ballast status; true"), CALL_SECONDS,
                   "the finding appears")


if __name__ == "__main__":
    unittest.main(verbosity=2)
