# SPDX-License-Identifier: Apache-2.0
"""--sealing-key-wrap (docs/operations/security.md#protect-stolen-disks)."""

import base64
import shutil
import socket
import unittest

from cluster_case import CALL_SECONDS, full_only
from local_cluster import free_ports
from store_case import BALLASTD
from wrapping_case import WrappingCase

SECRET, OTHER_SECRET = ("key:" + base64.b64encode(bytes([byte] * 32)).decode() for byte in (1, 2))
FINDING = "the sealing key is not wrapped"


class NodeTest(WrappingCase):

    def test_the_disks_open_nothing_and_only_a_start_needs_vault(self):
        self.run_with("vault", **self.login)
        self.put()
        first = self.sealing_key()
        self.vault.seal()
        self.addCleanup(self.vault.unseal)
        self.call("ballast", "disk", "add", "--force", self.scratch / "d3")
        self.assertIn("Vault, LDAP and brokers", self.call("ballast", "secure", "--rotate"))
        self.call("ballast", "backup", "d1/saved")
        second = self.sealing_key()
        self.assertIn("wrapped key of a machine", self.call("ballast", "--credentials", "d1/security", "ls", status=1))
        self.assertNotIn(FINDING, self.call("ballast", "status", "-v"))
        self.stop()
        self.assertNotEqual(first, second)
        self.assertEqual(self.leaks("d?", first, second), set())
        self.assertIn("format 3", (self.scratch / "d3/security/sealing.key").read_text())
        self.assertIn("MINIO_KMS_VAULT_ENDPOINT", self.refusal("", status=2))

        before = self.key_files()
        self.launch(BALLASTD, *self.command(""), **self.login)
        self.wait_until(lambda: "Vault is sealed" in self.output.read_text(), "it says why it waits")
        self.assertEqual([self.status(f"/minio/health/{check}") for check in ("live", "ready")], [200, 503])
        self.vault.unseal()
        self.wait_until(lambda: self.status("/minio/health/cluster") == 200, "it continues")
        self.assert_readable()
        self.assertEqual(self.key_files(), before)

    def test_bad_settings_create_nothing(self):
        for wrap, status, reason, variables in (
                ("yes", 2, "must be vault", {}), ("vault:../a", 2, "must be vault", self.login),
                ("vault", 2, "needs MINIO_KMS_VAULT_ENDPOINT", {}), ("secret-key", 2, "needs MINIO_KMS_SECRET_KEY", {}),
                ("vault:typo", 1, "typo", self.login),
                ("vault", 1, "refuses the token", self.vault.variables(token="wrong")),
                ("vault", 2, "refuses the login", self.vault.variables(token=None, approle_id="a", approle_secret="b")),
                ("vault", 2, "is within", self.vault.variables(token=None, token_file="d2/token"))):
            self.assertIn(reason, self.refusal(wrap, status=status, **variables))

    @full_only
    def test_a_start_beside_a_hung_vault_is_alive_and_can_be_stopped(self):
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(str(self.scratch / "notify"))
        manager.settimeout(CALL_SECONDS)
        self.vault.pause()
        self.addCleanup(self.vault.resume)
        self.launch(BALLASTD, *self.command("vault"), **self.login, NOTIFY_SOCKET=manager.getsockname())
        self.wait_until(lambda: self.status("/minio/health/live") == 200, "it is alive")
        messages = ""
        while "Vault did not respond" not in messages:
            messages += manager.recv(4096).decode()
        self.assertIn("EXTEND_TIMEOUT_USEC", messages)
        self.assertNotIn("READY", messages)
        self.stop()
        self.assertEqual(self.key_files(), {})

    @full_only
    def test_an_existing_store_goes_through_every_wrapping_key(self):
        self.run_with("")
        self.put()
        self.call("ballast", "secure", "--rotate")
        key = self.sealing_key()
        self.stop()
        self.assertLessEqual({"sealing.key", "key.pem"}, self.leaks("d?", key))

        def change(wrap, form, **variables):
            greeting = self.run_with(wrap, **variables)
            self.assert_readable()
            self.assertEqual(self.sealing_key(), key)
            self.assertNotIn(FINDING, self.call("ballast", "status", "-v"))
            self.stop()
            for text in self.key_files().values():
                self.assertRegex(text, form)
            return greeting

        self.assertIn("ballast secure --rotate", change("vault", "vault ballast vault:v1", **self.login))
        self.assertEqual(self.leaks("d?", key), set())
        self.vault.create_key("next", derived=True)
        change("vault:next", "vault next vault:v1", **self.login)
        shutil.copytree(self.scratch / "d2/security", self.scratch / "away")
        self.vault.call("POST", "transit/keys/next/rotate")
        change("vault:next", "vault next vault:v2", **self.login)
        shutil.copy(self.scratch / "away/sealing.key", self.scratch / "d1/security")
        self.assertIn("different wrapping keys", self.refusal("", status=2, **self.login))
        change("vault:next", "vault next vault:v2", **self.login)
        self.vault.call("POST", "transit/keys/next/config", {"min_decryption_version": 2})
        shutil.copytree(self.scratch / "away", self.scratch / "d2/security", dirs_exist_ok=True)
        change("vault:next", "vault next vault:v2", **self.login)
        self.assertIn("wrapped by Vault", self.refusal("none", status=2))
        change("secret-key", "format 2|secret-key", **self.login, MINIO_KMS_SECRET_KEY=SECRET)
        self.assertIn("holds another key", self.refusal("secret-key", MINIO_KMS_SECRET_KEY=OTHER_SECRET))
        change("secret-key", "format 2|secret-key", MINIO_KMS_SECRET_KEY=OTHER_SECRET,
               BALLASTD_PREVIOUS_KMS_SECRET_KEY=SECRET)
        change("vault", "vault ballast", **self.login, MINIO_KMS_SECRET_KEY=OTHER_SECRET)
        other = type(self.vault)(self.scratch / "vault", tls=True)
        self.addCleanup(other.close)
        role, secret = other.approle()
        moved = other.variables(token=None, approle_id=role, approle_secret=secret)
        self.assertIn("does not open", self.refusal("vault", **moved))
        change("vault", "vault ballast", **moved, **self.vault.variables("_OLD", decrypt_only="on"))
        change("none", "sealing key, format 1|PRIVATE KEY", **moved)
        change("", "sealing key, format 1|PRIVATE KEY", MINIO_KMS_SECRET_KEY=OTHER_SECRET)

    @full_only
    def test_a_restore_keeps_the_wrapping_and_an_export_replaces_a_lost_key(self):
        self.vault.create_key("lost")
        self.run_with("vault:lost", **self.login)
        self.put()
        self.call("ballast", "secure", "--rotate")
        key = self.sealing_key()
        self.call("ballast", "sealing-key", "export", "exported")
        shutil.copy(self.scratch / "d1/security/sealing.key", self.scratch / "copied")
        self.assertIn("wrapped by Vault", self.call("ballast", "sealing-key", "export", "copied", status=1))
        self.call("ballast", "sealing-key", "export", "copied", **self.login)
        self.call("ballast", "backup", "saved")
        self.call("ballast", "secure", "--rotate")
        self.stop()
        restore = ("ballast", "restore", "--force", "saved", *self.disks)
        self.assertIn("wrapped by Vault", self.call(*restore, status=1))
        self.call(*restore, **self.login)
        self.assertEqual(self.leaks("d?", key), set())
        self.run_with("", **self.login)
        self.assert_readable()
        self.stop()

        self.vault.delete_key("lost")
        self.assertIn("'lost'", self.refusal("vault", **self.login))
        for directory in self.scratch.glob("d?/security"):
            for path in (*directory.glob("sealing*.key"), *directory.glob("*.pem")):
                path.unlink()
            shutil.copy(self.scratch / "exported", directory / "sealing.key")
        self.assertIn("does NOT protect", self.run_with("", **self.login))
        self.assertIn(FINDING, self.call("ballast", "status", "-v"))
        self.assert_readable()

    @full_only
    def test_a_first_start_may_crash(self):
        for step in ("formatted", "started", "provisioning"):
            self.crash_at(step, *self.command("vault"), **self.login)
        self.run_with("vault", **self.login)
        key = self.sealing_key()
        self.assertIn('"sealing_key_is_wrapped"', self.call("ballast", "--json", "encryption", "status"))
        self.stop()
        self.assertEqual(self.leaks("d?", key), set())

    def test_no_node_stores_the_key_in_clear_unnoticed(self):
        self.run_with("vault", **self.login)
        key = self.sealing_key()
        token = self.call("sh", "-c", "ballast machine add --address 127.0.0.1 2>/dev/null").split()[2]
        self.disks, self.output = ["joined"], self.scratch / "joined.log"
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        self.url = f"http://{self.address}"
        join = ("--join", token, "--node-name", "second", "--cluster-address", f"127.0.0.1:{free_ports(4)[0]}")
        self.assertIn("the cluster wraps its sealing key", self.refusal("", *join, **self.login))
        self.crash_at("credentials", *self.command("vault", *join), **self.login)
        self.assertEqual(self.leaks("joined", key), set())
        self.run_with("vault", *join, **self.login)
        self.assertNotIn(FINDING, self.call("ballast", "status", "-v"))
        self.stop()
        self.assertEqual(self.leaks("joined", key), set())
        self.assertIn("does NOT protect", self.run_with("none", *join, **self.login))
        self.assertIn(FINDING + " on the disks of second", self.call("ballast", "status", "-v"))


if __name__ == "__main__":
    unittest.main()
