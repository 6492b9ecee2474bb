# SPDX-License-Identifier: Apache-2.0
"""Keys under a real Vault: copies, outages, revocation, and changes of the key service."""

import itertools
import json
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster_case import CALL_SECONDS, full_only, poll_until
from conda_tools import OFFLINE, find, needs
from encryption_case import BUCKET, MODES, SSE_S3, key_of, refusal
from vault_case import DATA, KMS, WITH_FILE, VaultCase, kms


class VaultTest(VaultCase):

    def setUp(self):
        super().setUp()
        self.vault = self.start_vault()
        self.write_key_file()

    def second_store(self):
        """Its SSE-S3 is under a key file, so it would work during an outage of Vault."""
        store = VaultCase()
        store.setUp()
        self.addCleanup(store.doCleanups)
        store.write_key_file()
        store.serve("disk", *WITH_FILE)
        store.ballast("encryption", "rotate", *WITH_FILE)
        return store

    def replicate_to(self, copy):
        (self.scratch / "secret").write_text("secret-of-the-tester")
        self.ballast("destination", "add", "copy", copy.url, "--key", "tester", "--secret-file", "secret",
                     "--allow-plaintext")
        self.ballast("replicate", "add", BUCKET, f"copy/{BUCKET}")

    def await_replication_error(self, cause):
        poll_until(lambda: cause in self.call("sh", "-c", "ballast --json replicate status; true"), 120, cause)

    def test_an_outage_affects_only_its_content_and_heals(self):
        variables = self.vault.variables(cache_ttl="1s")
        self.serve("disk", *WITH_FILE, **variables)
        for key, mode in (("kms", KMS), ("s3", SSE_S3), ("file", kms("file"))):
            self.put(key, DATA, **mode)
        self.assertEqual(self.head("kms")["SSEKMSKeyId"], "arn:aws:kms:ballast")

        def stop_both():
            self.vault.stop()
            self.stop()
            self.serve("disk", *WITH_FILE, **variables)

        for begin, end, cause in ((self.vault.seal, self.vault.unseal, "sealed"),
                                  (self.vault.pause, self.vault.resume, "did not respond"),
                                  (stop_both, self.vault.start, "cannot connect")):
            begin()
            for key, mode in (("kms", KMS), ("s3", SSE_S3)):
                self.await_refused(key, cause)
                self.assert_no_write(mode)
            self.head("kms")
            self.assert_reads("file", DATA)
            self.put("plain", b"plain")
            poll_until(lambda: cause in self.finding(), CALL_SECONDS, "a finding")
            end()
            self.await_readable("kms", "s3")
        poll_until(lambda: not self.finding(), CALL_SECONDS, "no finding")
        self.stop()
        self.serve("disk", *WITH_FILE)  # the file's key does not become the default
        self.await_refused("kms", "MINIO_KMS_VAULT_")
        self.assert_no_write(KMS)
        self.assertEqual(self.files_with(DATA[:32]) + self.files_with(variables["MINIO_KMS_VAULT_TOKEN"].encode()), [])

    def test_objects_stay_readable_when_the_key_service_changes(self):
        def restart_and_read(*arguments):
            self.stop()
            self.serve("disk", *arguments)
            for key in modes:
                self.assert_reads(key, DATA)

        self.serve("disk", *WITH_FILE)
        self.ballast("encryption", "create-key", "created")
        self.put("s3", DATA, **SSE_S3)
        self.connect(self.vault)
        modes = {"s3": SSE_S3, **{name: kms(name) for name in ("file", "created", "ballast")}}
        poll_until(lambda: "ballast" in self.put("k", b"", **KMS)["SSEKMSKeyId"], CALL_SECONDS, "a new default key")
        for key, mode in modes.items():
            self.put(key, DATA, **mode)
        self.assertIn("--to-vault", self.ballast("encryption", "status"))
        self.assertIn("--encryption-key-file", self.ballast("encryption", "rotate", "--to-vault", status=1))
        self.ballast("encryption", "rotate", "--to-vault", *WITH_FILE)
        self.ballast("encryption", "rotate", *WITH_FILE)
        self.assertEqual(self.ring()["master_key"]["vault_key"], "ballast")
        self.vault.call("POST", "transit/keys/ballast/rotate")
        self.ballast("encryption", "rotate")
        self.vault.call("POST", "transit/keys/ballast/config", {"min_decryption_version": 2})
        restart_and_read()

        other = self.start_vault("other")
        self.assertIn("unreadable", self.connect(other, "kms_vault", "--skip-test", status=1))
        self.assertIn("unreadable", self.add("kms_vault", enable="off", status=1))
        self.connect(other, "kms_vault:new")
        self.add("kms_vault", decrypt_only="on")
        self.assertIn("unreadable", self.ballast("integration", "remove", "kms_vault", status=1))
        self.ballast("encryption", "rotate", "--to-vault")
        self.vault.stop()
        self.ballast("integration", "remove", "kms_vault")
        self.write_key_file()
        restart_and_read(*WITH_FILE)

        self.ballast("encryption", "rotate", "--from-vault", *WITH_FILE)
        self.ballast("integration", "remove", "kms_vault:new")
        other.stop()
        restart_and_read(*WITH_FILE)

    def test_copies_between_all_modes_and_keys_need_only_the_cache(self):
        self.vault.create_key("derived", derived=True, type="chacha20-poly1305")
        self.serve("disk", *WITH_FILE, **self.vault.variables(extra_keys="derived"))
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda number: self.put(f"first{number}", DATA, **KMS), range(8)))
        self.ballast("encryption", "create-key", "created")
        modes = {**MODES, **{name: kms(name) for name in ("ballast", "derived", "created", "file")}}
        for key, mode in modes.items():
            self.put(key, DATA, **mode)
        self.vault.pause()
        self.await_readable(*(f"first{number}" for number in range(8)))
        at = {"Bucket": BUCKET, "Key": "copy"}

        def source(key, mode):
            return {"CopySource": f"{BUCKET}/{key}",
                    **{"CopySource" + name: value for name, value in key_of(mode).items()}}

        def check(mode, data):
            response = self.get("copy", **key_of(mode))
            self.assertEqual(response.get("SSEKMSKeyId"), mode.get("SSEKMSKeyId"))
            self.assertTrue(response["Body"].read() == data)

        for (key, old), new in itertools.product(modes.items(), modes.values()):
            with self.subTest(old=old, new=new):
                self.client.copy_object(**at, **source(key, old), **new)
                check(new, DATA)
                upload = {**at, "UploadId": self.client.create_multipart_upload(**at, **new)["UploadId"]}
                part = self.client.upload_part_copy(**upload, PartNumber=1, CopySourceRange="bytes=7-70006",
                                                    **source(key, old), **key_of(new))["CopyPartResult"]
                self.client.complete_multipart_upload(
                    **upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
                check(new, DATA[7:70007])
                self.client.copy_object(**at, **source("copy", new), **old, MetadataDirective="REPLACE")
                check(old, DATA[7:70007])
        self.stop()

    @full_only
    def test_a_key_can_be_revoked_and_destroyed_alone(self):
        self.serve("disk", *WITH_FILE)
        self.put("file", DATA, **KMS)
        self.vault.create_key("file")
        self.connect(self.vault, extra_keys="file", cache_ttl="2s")
        self.ballast("encryption", "rotate", "--to-vault", *WITH_FILE)
        self.vault.allow("ballast")
        self.await_refused("file", "transit/decrypt/file")  # although the endpoint had opened it with the file
        self.assert_no_write(kms("file"))
        self.put("other", DATA, **kms("ballast"))
        self.vault.allow("ballast", "file")
        self.await_readable("file")
        self.vault.delete_key("file")
        self.await_refused("file", "does not open")
        poll_until(self.finding, CALL_SECONDS, "a finding")
        self.assertIn("'file' was left as it is", self.ballast("encryption", "rotate", "--to-vault"))
        self.add("kms_vault", extra_keys="")
        poll_until(lambda: not self.finding(), CALL_SECONDS, "no finding")
        self.assert_reads("other", DATA)

    @full_only
    def test_auto_encryption_starts_without_vault_and_creates_no_key(self):
        name = "k" * 64
        variables = self.vault.variables(key_name=name, token=self.vault.root_token, cache_ttl="5s")
        self.vault.stop()
        self.serve("disk", MINIO_KMS_AUTO_ENCRYPTION="on", **variables)
        self.assert_no_write({})
        self.assert_no_write(SSE_S3)
        self.vault.start()
        poll_until(lambda: "does not exist" in refusal(self.put, "k", DATA)[1], CALL_SECONDS, "a missing key")
        self.assertEqual(refusal(self.put, "k", DATA, **kms("unknown"))[0], 404)
        self.assertEqual(self.vault.call("LIST", "transit/keys")["data"]["keys"], ["ballast"])
        self.vault.create_key(name)
        self.assertEqual(self.put("k", DATA)["SSEKMSKeyId"], "arn:aws:kms:" + name)
        for _ in range(64):
            output = self.ballast("encryption", "rotate")
        self.assertIn("the ring is full", output)
        self.assertEqual(self.files_with(DATA[:32]), [])

    @full_only
    def test_a_restored_backup_takes_new_credentials(self):
        self.serve("disk")
        self.connect(self.vault, token=(token := self.vault.token()))
        self.ballast("encryption", "create-key", "created")
        self.put("k", DATA, **kms("created"))
        self.ballast("backup", "backup")
        self.stop()
        self.vault.call("POST", "auth/token/revoke", {"token": token})
        self.ballast("restore", "backup", "--force", "disk")
        self.serve("disk")
        self.await_refused("k", "refuses the token")
        self.assertIn("unreadable", self.ballast("integration", "remove", "kms_vault", status=1))
        self.connect(self.vault)
        self.await_readable("k")

    @full_only
    def test_an_invalid_variable_leads_to_no_other_encryption(self):
        self.serve("disk", *WITH_FILE, MINIO_KMS_AUTO_ENCRYPTION="on", **self.vault.variables(cache_ttl="soon"))
        for mode in ({}, KMS, SSE_S3):
            self.assert_no_write(mode)
        poll_until(lambda: "cache_ttl" in self.finding(), CALL_SECONDS, "a finding")

    @full_only
    def test_replication_waits_for_either_vault(self):
        copy = self.second_store()
        other = copy.start_vault()
        copy.connect(other, cache_ttl="1s")
        other.seal()
        poll_until(copy.finding, CALL_SECONDS, "a finding")
        self.serve("disk", **self.vault.variables(cache_ttl="1s"))
        self.put("kms", DATA, **KMS)
        self.replicate_to(copy)

        def only_plain_arrives(key, cause):
            self.await_replication_error(cause)
            self.put(key, b"plain")
            poll_until(lambda: copy.client.list_objects_v2(Bucket=BUCKET, Prefix=key)["KeyCount"], 120, key)
            self.assertEqual(refusal(copy.head, "kms")[0], 404)

        only_plain_arrives("first", "sealed")
        self.vault.stop()
        self.await_refused("kms", "cannot connect")
        other.unseal()
        only_plain_arrives("second", "cannot connect to Vault")
        self.vault.start()
        self.ballast("replicate", "wait")
        copy.assert_reads("kms", DATA)
        self.assertEqual(copy.head("kms")["SSEKMSKeyId"], "arn:aws:kms:ballast")

    @full_only
    def test_a_replica_or_import_during_an_outage_gets_neither_plaintext_nor_another_key(self):
        copy = self.second_store()
        other = copy.start_vault()
        for vault in (self.vault, other):
            vault.create_key("extra")
        copy.connect(other, extra_keys="extra", cache_ttl="1s")
        copy.ballast("encryption", "create-key", "created")  # unlike "extra", it is stored before the outage
        self.serve("disk", **self.vault.variables(extra_keys="extra"))
        self.ballast("encryption", "create-key", "created")
        imported, names = ("imported", "with-default"), ("ballast", "extra", "created")

        def fill(bucket):
            """The first is plaintext here, and gets its key from the default of the destination's bucket."""
            for name in names:
                self.client.put_object(Bucket=bucket, Key=name, Body=DATA, **({} if name == "ballast" else kms(name)))

        for bucket in imported:
            self.client.create_bucket(Bucket=bucket)
            fill(bucket)
        copy.client.create_bucket(Bucket="imported")
        for store, bucket in ((copy, BUCKET), (copy, "imported"), (self, "with-default")):
            store.client.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": [
                {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "ballast"}}]})
        self.replicate_to(copy)

        def run_import(status):
            return copy.call("ballast", "import", self.url, *imported, "--retries=0", status=status,
                             BALLAST_DESTINATION=copy.url, BALLAST_SOURCE_KEY="tester",
                             BALLAST_SOURCE_SECRET="secret-of-the-tester")

        def assert_nothing_arrives(cause):
            self.await_replication_error(cause)
            self.assertIn(cause, report := run_import(status=1))
            for bucket, name in itertools.product((BUCKET, *imported), names):
                with self.subTest(bucket=bucket, name=name, report=report):
                    self.assertEqual(refusal(copy.client.head_object, Bucket=bucket, Key=name)[0], 404)

        for name in ("ballast", "created"):
            copy.put(f"own-{name}", DATA, **kms(name))
        other.allow("none")
        for name in ("ballast", "created"):
            copy.await_refused(f"own-{name}", "does not allow")
            copy.client.delete_object(Bucket=BUCKET, Key=f"own-{name}")
        fill(BUCKET)
        assert_nothing_arrives("does not allow")
        other.stop()
        assert_nothing_arrives("cannot connect to Vault")

        other.start()
        other.allow("ballast", "extra")
        self.ballast("replicate", "wait")
        run_import(status=0)
        for bucket, name in itertools.product((BUCKET, *imported), names):
            response = copy.client.get_object(Bucket=bucket, Key=name)
            self.assertEqual(response.get("SSEKMSKeyId"), name, bucket)
            self.assertTrue(response["Body"].read() == DATA)
        self.assertEqual(copy.files_with(DATA[:32]), [])

    @full_only
    def test_an_incomplete_entry_affects_only_its_own_keys(self):
        self.vault.create_key("extra")
        self.serve("disk", **self.vault.variables("_new", key_name="extra"))
        self.connect(self.vault)
        self.add("kms_vault:new", endpoint=self.vault.url, key_name="extra")
        for name in ("ballast", "extra"):
            self.put(name, DATA, **kms(name))
        self.stop()
        self.serve("disk")  # only a variable had the token
        self.assert_reads("ballast", DATA)
        self.assertEqual(self.put("k", DATA, **KMS)["SSEKMSKeyId"], "arn:aws:kms:ballast")
        self.await_refused("extra", "a login needs")
        self.assert_no_write(kms("extra"))
        poll_until(lambda: "a login needs" in self.finding(), CALL_SECONDS, "a finding")
        self.connect(self.vault)
        self.assertIn("unreadable", self.ballast("integration", "remove", "kms_vault:new", status=1))
        self.add("kms_vault:new", token=self.vault.token())
        self.await_readable("extra")

    @needs("mc")
    def test_mc_configures_vault_and_manages_keys(self):
        def mc(*words, status=0):
            return self.call(find("mc"), "--config-dir", "mc", "--json", "admin", *words, status=status, **OFFLINE,
                             MC_HOST_s=self.url.replace("//", "//tester:secret-of-the-tester@"))

        self.serve("disk")
        mc("config", "set", "s", "kms_vault", f"endpoint={self.vault.url}", "key_name=ballast",
           f"token={self.vault.token()}")
        mc("kms", "key", "create", "s", "new")
        self.assertEqual(json.loads(mc("kms", "key", "list", "s"))["keys"], ["ballast", "new"])
        self.assertNotIn("Error", mc("kms", "key", "status", "s", "new"))
        self.assertIn("unreadable", mc("config", "reset", "s", "kms_vault", status=1))
        self.vault.seal()
        self.assertIn("sealed", mc("kms", "key", "status", "s", "new"))
        self.assertIn("sealed", mc("kms", "key", "create", "s", "late", status=1))


if __name__ == "__main__":
    unittest.main(verbosity=2)
