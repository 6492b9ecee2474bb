# SPDX-License-Identifier: Apache-2.0
"""ballastd's command line, environment and config file, its key, and the permissions of its files."""

import json
import os
import stat
import subprocess
import unittest

from botocore.auth import HmacV1QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.exceptions import ClientError

import cluster_keys
from cluster_case import TOP
from store_case import BALLASTD, FILES, StoreCase, http_status

ENTRY_POINT = TOP / "docker/entrypoint.sh"


class StartupTest(StoreCase):

    def disks(self):
        return sorted(path.parent.name for path in self.scratch.glob("*/chunkserver"))

    def test_a_minio_container_definition_needs_no_setup_script(self):
        greeting = self.start(ENTRY_POINT, "server", "disk{09...10}", "--address", "localhost:0",
                              "--console-address", ":0", MINIO_ROOT_USER="minio-admin",
                              MINIO_ROOT_PASSWORD="p@ss/w0rd+$", MINIO_DEFAULT_BUCKETS="one, two")
        self.assertEqual(self.disks(), ["disk09", "disk10"])
        self.assertIn("http://localhost:", self.url)
        self.assertRegex(greeting, r"\nconsole +http://127.0.0.1:\d+  \(also reachable from the network")
        self.assertEqual(http_status(self.url, "/minio/health/cluster"), 200)
        s3 = self.s3("minio-admin", "p@ss/w0rd+$")
        self.assertEqual([bucket["Name"] for bucket in s3.list_buckets()["Buckets"]], ["one", "two"])
        self.store_files(s3)
        v2 = HmacV1QueryAuth(Credentials("minio-admin", "p@ss/w0rd+$"))
        v2.add_auth(presigned := AWSRequest("GET", f"{self.url}/files/small"))
        self.assertEqual(http_status(self.url, presigned.url.removeprefix(self.url)), 200)
        self.stop()

        (self.scratch / "password").write_bytes(b"from-a-file\r\n")
        self.start(ENTRY_POINT, "minio", "server", MINIO_VOLUMES="disk09 disk10", MINIO_ROOT_USER="minio-admin",
                   MINIO_ROOT_PASSWORD_FILE="password", BALLASTD_BUCKETS="files",
                   BALLASTD_LISTEN="", MINIO_ADDRESS="localhost:0")
        self.assertIn("http://localhost:", self.url)
        self.assert_files(self.s3("minio-admin", "from-a-file"))

    def test_the_printed_address_is_one_that_the_certificate_covers(self):
        for names, host in (("DNS:*.s3.test,IP:127.0.0.2,DNS:localhost", "localhost"),
                            ("DNS:localhost,IP:127.0.0.1", "127.0.0.1")):
            self.call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                      "-keyout", "key", "-out", "chain", "-subj", "/CN=s3", "-addext", f"subjectAltName={names}")
            greeting = self.start(BALLASTD, "disk", "--listen", ":0", "--tls-certificate", "chain", "--tls-key", "key")
            self.assertRegex(self.url, f"^https://{host}:")
            self.assertIn(f"S3 endpoint  {self.url}\n", greeting)
            self.stop()

    def test_the_container_serves_its_volume_by_default(self):
        self.start(ENTRY_POINT, "ballastd", BALLAST_DATA="volume")
        self.assertEqual(self.disks(), ["volume"])
        self.store_files(self.s3())

    def test_existing_disks_keep_their_literal_names(self):
        self.start(BALLASTD, "./server", "other")
        secret = self.exported["SECRET_ACCESS_KEY"]
        self.store_files(self.s3())
        self.stop()
        (self.scratch / "other").rename(self.scratch / "disk{1...4}")
        self.start(BALLASTD, "server", "disk{1...4}")
        self.assertEqual(self.disks(), ["disk{1...4}", "server"])
        self.assertIn("/server", self.call("ballast", "disk", "list"))
        self.assert_files(self.s3(secret=secret))

    def test_a_config_file_with_cr_line_ends_is_applied(self):
        (self.scratch / "conf").write_bytes(b"\xef\xbb\xbf# settings\rdisks = [d{1...2}]\rregion = moon\r")
        self.start(BALLASTD, "--config", "conf", BALLASTD_DISKS="ignored")
        self.assertEqual((self.disks(), self.exported["DEFAULT_REGION"]), (["d1", "d2"], "moon"))

    def test_mistakes_are_named_before_anything_is_formatted(self):
        for cause, arguments in {"DISK is missing": ["server"],
                                 "not a URL": ["server", "d", "http://localhost/d{1...4}"],
                                 "invalid range": ["d{4...1}"],
                                 "expected HOST:PORT": ["d", "--listen", "http://localhost:0"],
                                 "8 to 128": ["d", "--secret-key", "hunter2"],
                                 "--access-key needs a value": ["d", "--access-key", "--secret-key", "hunter2"],
                                 }.items():
            error = self.call(BALLASTD, *arguments, status=2)
            self.assertIn(cause, error)
            self.assertNotIn("hunter2", error)
        self.assertIn("MINIO_ROOT_PASSWORD_FILE: the file cannot be read",
                      self.call(BALLASTD, "d", status=2, MINIO_ROOT_PASSWORD_FILE="missing"))
        self.assertEqual(list(self.scratch.iterdir()), [])

    def test_a_failed_first_start_does_not_lose_the_generated_secret(self):
        self.assertIn("--buckets: 'a/b'", self.call(BALLASTD, "d", "--buckets", "good,a/b", status=2))
        self.assertNotIn("if it is lost", self.start(BALLASTD, "d"))
        self.assertEqual(self.s3().list_buckets()["Buckets"], [])
        self.stop()
        self.assertIn("if it is lost, 'ballast key create' prints a new key", self.start(BALLASTD, "d"))

    def test_a_lost_sealing_key_is_named_and_accepted_under_that_name(self):
        self.start(BALLASTD, "d")
        secret = self.exported["SECRET_ACCESS_KEY"]
        self.call("ballast", "secure", "--rotate")
        needed = cluster_keys.key_id(cluster_keys.sealing_key(self.scratch / "d/security"))
        self.call("ballast", "backup", "saved")
        self.stop()
        self.call("mv", "d/security", "kept")
        self.call("ballast", "restore", "--force", "saved", "d")
        self.assertIn(f" security/sealing-{needed}.key", self.start(BALLASTD, "d"))
        self.assertRegex(self.call("ballast", "status", "-v"),
                         rf"degraded +a sealing key is missing: .*1 access key .* security/sealing-{needed}\.key")
        self.assertIn("CODE_SEALING_KEY_MISSING", self.call("ballast", "--json", "status", "--check", status=1))
        self.stop()
        self.call("install", "-t", "d/security", f"kept/sealing-{needed}.key")
        self.start(BALLASTD, "d")
        self.assertNotIn("CODE_SEALING_KEY_MISSING", self.call("ballast", "--json", "status"))
        self.assertEqual(self.s3(secret=secret).list_buckets()["Buckets"], [])
        self.stop()
        self.call("rm", "-r", "d/security")
        self.call("ballast", "restore", "--force", "saved", "d")
        self.call("install", "-D", "-t", "d/security", *(self.scratch / "kept").glob("sealing-*.key"))
        self.assertIn("several files", self.call(BALLASTD, "d", status=1))
        self.call("rm", "-r", "d/security")
        self.call("install", "-D", "-t", "d/security", f"kept/sealing-{needed}.key")
        self.assertNotIn("cannot be decrypted", self.start(BALLASTD, "d"))
        self.assertEqual(cluster_keys.key_id(cluster_keys.sealing_key(self.scratch / "d/security")), needed)
        self.assertEqual(self.s3(secret=secret).list_buckets()["Buckets"], [])

    def test_a_changed_secret_is_applied_and_never_printed(self):
        printed = self.start(BALLASTD, "d", "--access-key", "admin", "--secret-key", "swordfish0")
        self.store_files(self.s3("admin", "swordfish0"))
        self.stop()
        printed += self.start(BALLASTD, "d", "--verbose", "--access-key", "admin", "--secret-key", "swordfish1")
        self.assert_files(self.s3("admin", "swordfish1"))
        with self.assertRaisesRegex(ClientError, "SignatureDoesNotMatch"):
            self.s3("admin", "swordfish0").list_buckets()
        printed += self.call("ballast", "key", "create", "--id", "second", "--secret", "swordfish5")
        self.assert_files(self.s3("second", "swordfish5"))
        printed += self.call("ballast", "key", "create", "--json", BALLAST_SECRET="swordfish6")
        printed += self.call("ballast", "key", "create", "--secret", "unquoted", "swordfish", status=2)
        printed += self.call(BALLASTD, "--help", BALLASTD_SECRET_KEY="swordfish", MINIO_ROOT_PASSWORD="swordfish")
        self.assertNotIn("swordfish", printed + self.log.read_text())

    def test_the_credentials_of_a_removed_key_change_nothing(self):
        self.start(BALLASTD, "d", "--access-key", "admin", "--secret-key", "swordfish")
        self.call("ballast", "key", "create", "--id", "other", "--secret", "other-secret")
        self.call("ballast", "key", "remove", "admin")
        for note, flags in (("'admin' was removed", ["--access-key", "admin"]), ("add --access-key", [])):
            self.stop()
            greeting = self.start(BALLASTD, "d", *flags, "--secret-key", "swordfish")
            self.assertIn(note, greeting)
            self.assertNotIn("swordfish", greeting)
            self.assertEqual(self.s3("other", "other-secret").list_buckets()["Buckets"], [])
            with self.assertRaisesRegex(ClientError, "InvalidAccessKeyId"):
                self.s3("admin", "swordfish").list_buckets()

        self.call("ballast", "key", "remove", "other")
        self.stop()
        self.start(BALLASTD, "d", "--access-key", "fresh", "--secret-key", "fresh-secret")
        self.assertEqual(self.s3("fresh", "fresh-secret").list_buckets()["Buckets"], [])

    def test_a_new_pair_of_credentials_replaces_the_supplied_one(self):
        self.start(BALLASTD, "d", "--access-key", "leaked", "--secret-key", "leaked-secret")
        self.call("ballast", "key", "create", "--id", "other", "--secret", "other-secret")
        self.stop()
        self.start(BALLASTD, "d", "--access-key", "fresh", "--secret-key", "fresh-secret")
        for key in ("fresh", "other"):
            self.assertEqual(self.s3(key, f"{key}-secret").list_buckets()["Buckets"], [])
        self.assertRaises(ClientError, self.s3("leaked", "leaked-secret").list_buckets)

    def test_a_restart_weakens_no_bucket_until_its_file_changes(self):
        def restart(undo):
            (self.scratch / "store.yaml").write_text(f"buckets: [{{name: files, undo: {undo}, encryption: false}}]")
            self.start(BALLASTD, "d", "--access-key", "admin", "--secret-key", "swordfish", "--provision", "store.yaml")
            return json.loads(self.call("ballast", "--json", "bucket", "undo", "files"))["window_ms"] // 3_600_000

        self.assertEqual(restart("1h"), 1)
        self.call("ballast", "bucket", "undo", "files", "7d")
        self.call("ballast", "bucket", "encryption", "files", "on")
        for undo, hours in (("1h", 168), ("2h", 2)):
            self.stop()
            self.assertEqual(restart(undo), hours)
            self.assertIn("ServerSideEncryption", self.s3("admin", "swordfish").put_object(Bucket="files", Key="k"))

    def test_a_new_store_has_the_parity_of_minios_variable(self):
        self.assertIn("at most 4", self.call(BALLASTD, "server", "e{1...10}", status=2,
                                             MINIO_STORAGE_CLASS_STANDARD="EC:5"))
        self.start(BALLASTD, "server", "d{1...6}", MINIO_STORAGE_CLASS_STANDARD="EC:3")
        self.assertRegex(self.call("ballast", "protection"), r"default\S* +3 .*3\+3")

    def test_a_restart_with_the_same_options_undoes_no_revocation(self):
        (self.scratch / "store.yaml").write_text("users: [{name: app, secret: app-secret, policies: [readwrite]}]")
        command = (BALLASTD, "d", "--access-key", "admin", "--secret-key", "leaked-secret", "--provision", "store.yaml")
        self.start(*command)
        self.call("ballast", "key", "set", "admin", "--secret", "the-new-secret")
        self.call("ballast", "user", "remove", "app")
        self.stop()
        greeting = self.start(*command)
        self.s3("admin", "the-new-secret").list_buckets()
        self.assertRaisesRegex(ClientError, "SignatureDoesNotMatch", self.s3("admin", "leaked-secret").list_buckets)
        self.assertRaisesRegex(ClientError, "InvalidAccessKeyId", self.s3("app", "app-secret").list_buckets)
        self.assertIn("user 'app' was removed", greeting)
        self.call("ballast", "key", "remove", "admin")
        self.stop()
        self.assertIn("all access keys were removed", self.start(*command))
        self.assertRaisesRegex(ClientError, "InvalidAccessKeyId", self.s3("admin", "leaked-secret").list_buckets)

    def mode(self, name):
        return stat.S_IMODE((self.scratch / name).stat().st_mode)

    def assert_private(self, *names):
        self.assertEqual(self.call("find", *names, "-type", "f", "!", "-perm", "600", "-o",
                                   "-type", "d", "!", "-perm", "700"), "")

    def test_a_sticky_directory_becomes_private_unless_it_holds_other_files(self):
        self.call("mkdir", "-m", "1777", "empty", "shared")
        (self.scratch / "shared/notes").touch()
        self.start(BALLASTD, "empty", "shared")
        self.assertEqual([self.mode("empty"), self.mode("shared")], [0o700, 0o1777])

    def test_an_empty_shared_directory_of_the_system_keeps_its_mode(self):
        unshare = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() else [])]
        if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs a mount namespace")
        self.call("mkdir", "-m", "1777", "lock")
        self.start(*unshare, "sh", "-ec", "mount --bind lock /run/lock; exec ballastd /run/lock")
        self.assertEqual([self.mode("lock"), self.mode("lock/chunkserver")], [0o1777, 0o700])

    def test_server_files_are_private_and_other_files_are_left_alone(self):
        self.start(BALLASTD, "d1", "d2")
        self.store_files(self.s3())
        self.stop()
        self.assert_private("d1", "d2")

        (self.scratch / "d2/notes").write_text("someone else's")
        (self.scratch / "d2/chunkserver/quarantine/link").symlink_to("../../notes")
        self.call("chmod", "-R", "go=rX", "d1", "d2")
        self.start(BALLASTD, "d1", "d2")
        self.call("ballast", "get", "files/large", "download")
        self.stop()
        self.assert_private("d1", "d2/chunkserver")
        self.assertEqual([self.mode(name) for name in ("d2", "d2/notes", "download")], [0o755, 0o644, 0o644])
        self.assertTrue((self.scratch / "download").read_bytes() == FILES["large"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
