# SPDX-License-Identifier: Apache-2.0
"""A running node knows whether it would start again (docs/operations/security.md#protect-stolen-disks)."""

import base64
import unittest

from admin_case import HttpCaller
from cluster_case import full_only
from wrapping_case import ROOT, WrappingCase

WARNING = "would not start again"


class NextStartTest(WrappingCase):

    def assert_no_restart(self, cause):
        outcome = HttpCaller(self.url, *ROOT).admin("RestartNodes", {})
        self.assertEqual(outcome.code, "FAILED_PRECONDITION")
        self.assertRegex(outcome.text, f"{WARNING}.*{cause}")
        self.client().list_buckets()

    def restart(self):
        outcome = HttpCaller(self.url, *ROOT).admin("RestartNodes", {})
        self.assertEqual(outcome.code, "OK", outcome.text)
        self.wait_until(lambda: self.output.read_text().count("shows the store's health") == 2, "the restart")

    def findings(self):
        return self.call("ballast", "--json", "status")

    @full_only
    def test_a_restart_needs_vault_and_the_token_as_they_are_now(self):
        token, variables = self.scratch / "token", self.scratch / "variables"
        token.write_text(self.vault.token())
        self.run_with("vault", **self.vault.variables(token=None, token_file=token), MINIO_CONFIG_ENV_FILE="variables")
        self.put()
        self.vault.call("POST", "auth/token/revoke", {"token": token.read_text()})
        self.assert_no_restart("refuses the token")
        token.write_text(self.vault.token())
        variables.write_text("MINIO_KMS_VAULT_KEY_NAME=typo\n")
        self.assert_no_restart("typo")
        variables.unlink()
        self.vault.stop()
        try:
            self.assert_no_restart("kms_vault")
        finally:
            self.vault.start()
        self.restart()
        self.assert_readable()

    @full_only
    def test_a_restart_needs_the_secret_key(self):
        right, wrong = (f"MINIO_KMS_SECRET_KEY=key:{base64.b64encode(byte * 32).decode()}\n" for byte in (b"a", b"b"))
        variables = self.scratch / "variables"
        variables.write_text(right)
        self.run_with("secret-key", MINIO_CONFIG_ENV_FILE="variables")
        variables.write_text(wrong)
        self.assert_no_restart("MINIO_KMS_SECRET_KEY")
        variables.write_text(right)
        self.restart()

    @full_only
    def test_refused_restarts_do_not_lock_the_role(self):
        role, secret = self.vault.approle("restarted")
        file = self.scratch / "secret"
        file.write_text(secret)
        self.run_with("vault", **self.vault.variables(token=None, approle_id=role, approle_secret_file=file))
        self.assertEqual(HttpCaller(self.url, *ROOT).admin("RestartNodes", {"dry_run": True}).code, "OK")
        self.vault.call("POST", "auth/approle/role/restarted/secret-id/destroy", {"secret_id": secret})
        for _ in range(7):
            self.assert_no_restart("refuses the login")
        file.write_text(self.vault.approle("restarted")[1])
        self.restart()

    @full_only
    def test_a_retired_key_version_is_reported_without_new_tokens(self):
        def require(version):
            self.vault.call("POST", "transit/keys/aging/config", {"min_decryption_version": version})

        def tokens():
            return set(self.vault.call("LIST", "auth/token/accessors")["data"]["keys"])

        self.vault.create_key("aging")
        role, secret = self.vault.approle()
        login = self.vault.variables(token=None, approle_id=role, approle_secret=secret, cache_ttl="1s")
        self.run_with("vault:aging", **login)
        self.vault.call("POST", "transit/keys/aging/rotate")
        require(2)
        self.wait_until(lambda: WARNING in self.findings(), "the finding")
        self.assertIn("KEY_SERVICE_UNAVAILABLE", self.findings())
        before = tokens()
        require(1)
        self.wait_until(lambda: WARNING not in self.findings(), "its end")
        self.assertEqual(tokens(), before)
        self.stop()
        require(2)
        self.assertIn("lower min_decryption_version to 1", self.refusal("vault:aging", **login))

    @full_only
    def test_a_login_of_variables_replaces_the_stored_one(self):
        role, secret = self.vault.approle()
        self.run_with("")
        self.call("ballast", "integration", "add", "kms_vault", f"endpoint={self.vault.url}", "key_name=ballast",
                  f"approle_id={role}", f"approle_secret={secret}")
        self.put()
        (self.scratch / "token").write_text(self.vault.token())
        for variables in ({"MINIO_KMS_VAULT_TOKEN_FILE": "token"}, {"MINIO_KMS_VAULT_APPROLE_SECRET": secret}, {}):
            self.stop()
            self.assertNotIn("NOT applied", self.run_with("", **variables))
            self.assert_readable()


if __name__ == "__main__":
    unittest.main()
