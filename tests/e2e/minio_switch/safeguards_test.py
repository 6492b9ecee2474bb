# SPDX-License-Identifier: Apache-2.0
"""What MinIO protected stays protected: a disabled root user, encryption, and data that only MinIO has."""

import base64
import json
import shutil
import unittest
from pathlib import Path

import urllib3

from conda_tools import find, needs
from local_cluster import free_ports
from store_case import BALLASTD
from switch_case import ROOT, SwitchCase, foreign_files, root_variables

ALICE, OF_ROOT, RETIRED, OWN = ((name, f"{name}-secret") for name in ("alice", "of-root", "retired", "own"))
ALL = (ROOT, ALICE, OF_ROOT, RETIRED, OWN)
KMS = {"MINIO_KMS_SECRET_KEY": "key:" + base64.b64encode(bytes(32)).decode()}
INVITATION = "Ballast needs only"
# Frozen: later releases must read these.
SKIPPED_RECORD = '{"item 1":"1700000000123 files/a b","item 2":"0 .ballast/s3/users/alice",' \
                 '"origin":"conversion","unlisted":"0"}'
ROOT_RECORD = '{"keys":"of-root storage-admin","reason":"MinIO had root_access=off","state":"disabling"}'
PREPARED_RECORD = '{"last_write_unix_ns":"0","prepared":"true","state":"copying"}'
MACHINES_RECORD = '{"converting":"127.0.0.1:7400,127.0.0.2:7400"}'


class SafeguardCase(SwitchCase):

    def use(self, disk):
        self.unpack(disk)
        self.environment.update(root_variables())
        self.command = self.server(disk)

    def restart(self, *flags, **variables):
        self.stop()
        return self.run_ballastd(*self.command, *flags, **variables)

    def put_record(self, name, text):
        (self.scratch / "record").write_text(text)
        self.call("ballast", "put", "record", f".ballast/start/{name}")


class ConversionRecordTest(SafeguardCase):

    def test_an_unreadable_record_stops_no_start_and_repeats_no_conversion(self):
        record = ".ballast/start/minio_conversion"
        self.use("closed")
        files = foreign_files(self.scratch / "closed")
        self.run_ballastd(*self.command)
        self.client(ALICE).delete_object(Bucket="files", Key="plain")
        self.put_record("minio_conversion", "damaged")
        for is_reset in (False, True):
            self.assertIn("their conversion was lost", self.restart("--minio-data", "consume"))
            self.assertEqual(self.client(ALICE).list_objects_v2(Bucket="files")["KeyCount"], 0)
            self.assertEqual(foreign_files(self.scratch / "closed"), files)
            if not is_reset:
                self.wait_until(lambda: record in self.call("ballast", "status", "-v"), "the record is reported")
                self.call("ballast", "record", "reset", record)

        self.call("ballast", "key", "create", "--id", "ballastd-minio-conversion")  # as an interruption leaves it
        self.put_record("minio_conversion", "damaged")
        self.stop()
        self.assertIn("--minio-data ignore", self.call(BALLASTD, *self.command, status=1))
        self.assertIn("buckets may be incomplete", self.run_ballastd(*self.command, "--minio-data", "ignore"))

        self.put_record("minio_conversion", "damaged")
        self.call("ballast", "put", "record", ".ballast/access_keys/ballastd-minio-conversion")  # damaged too
        self.assertNotIn("their conversion was lost", self.restart("--minio-data", "ignore"))

    def test_the_stored_records_of_an_unfinished_conversion_stop_a_start(self):
        self.use("closed")
        self.run_ballastd(*self.command)
        self.put_record("minio_machines", MACHINES_RECORD)
        self.put_record("minio_conversion", PREPARED_RECORD)
        self.stop()
        self.assertIn("on 127.0.0.1:7400,127.0.0.2:7400 is incomplete", self.call(BALLASTD, *self.command, status=1))
        self.assertIn("only prepared", self.call(BALLASTD, *self.command, "--minio-data", "ignore", status=1))


class RootAccessTest(SafeguardCase):

    def test_a_disabled_root_stays_disabled_until_it_is_enabled(self):
        self.use("closed")
        greeting = self.run_ballastd(*self.command)
        self.assertEqual(self.working(*ALL), [ALICE])
        self.assertNotIn("stored settings have no effect", greeting)
        self.call("ballast", "key", "create", "--id", OWN[0], "--secret", OWN[1])
        shutil.rmtree(self.scratch / "closed/.minio.sys")
        changed = (ROOT[0], "another password")
        self.assertIn("MINIO_API_ROOT_ACCESS=on", self.restart(**root_variables(changed)))
        self.assertEqual(self.working(*ALL, changed), [ALICE, OWN])
        self.restart(MINIO_API_ROOT_ACCESS="on")
        self.assertEqual(self.working(*ALL), [ROOT, ALICE, OF_ROOT, OWN])
        self.put_record("root_access", ROOT_RECORD)
        self.restart()
        self.assertEqual(self.working(*ALL), [ALICE, OWN])

    def test_a_damaged_record_neither_enables_root_nor_prevents_the_start(self):
        self.use("closed")
        self.run_ballastd(*self.command, MINIO_API_ROOT_ACCESS="on")
        shutil.rmtree(self.scratch / "closed/.minio.sys")
        changed = (ROOT[0], "another password")
        for variables in ({"MINIO_API_ROOT_ACCESS": "off"}, root_variables(changed)):
            self.put_record("root_access", "damaged")
            self.restart(**variables)
            self.assertEqual(self.working(*ALL, changed), [ALICE])

    def test_the_variable_and_an_earlier_conversion_count_too(self):
        self.use("closed")
        self.run_ballastd(*self.command, MINIO_API_ROOT_ACCESS="on")
        self.restart(MINIO_API_ROOT_ACCESS="off")
        self.assertEqual(self.working(*ALL), [ALICE])
        self.call("ballast", "key", "enable", ROOT[0])
        self.assertNotIn("are disabled", self.restart())
        self.assertEqual(self.working(*ALL), [ROOT, ALICE])
        self.call("ballast", "key", "create", "--id", OWN[0], "--secret", OWN[1])
        self.call("ballast", "rm", ".ballast/start/root_access")
        self.stop()
        self.assertIn("must be on or off", self.call(BALLASTD, *self.command, status=2, MINIO_API_ROOT_ACCESS="of"))
        self.crash_at("root_disabling", *self.command)
        self.run_ballastd(*self.command)
        self.assertEqual(self.working(*ALL), [ALICE, OWN])

    def test_an_unreadable_configuration_disables_root(self):
        self.use("sealed")
        greeting = self.run_ballastd(*self.command, "--skip-unconvertible")
        self.assertEqual(self.working(ROOT), [])
        self.assertRegex(greeting, "are disabled.*unreadable.*MINIO_KMS_SECRET_KEY")

    def test_an_import_disables_the_service_accounts(self):
        self.use("closed")
        self.run_ballastd(*self.server("other"))
        self.call("ballast", "import", "--from-disks", "closed", "--destination", self.url)
        self.assertEqual(self.working(*ALL), [ROOT, ALICE])


class SkippedDataTest(SafeguardCase):

    def warning(self):
        findings = json.loads(self.call("ballast", "status", "--json"))["findings"]
        return "".join(found["text"] for found in findings if "CONVERSION_INCOMPLETE" in found["code"].upper())

    def assert_warns(self, greeting, pattern):
        self.assertNotIn(INVITATION, greeting)
        self.assertIn("keep MinIO's files", greeting)
        self.wait_until(lambda: pattern in self.warning(), pattern)

    def convert(self):
        self.use("sealed")
        self.run_ballastd(*self.command, "--skip-unconvertible", MINIO_API_ROOT_ACCESS="on")  # without the key

    def test_it_warns_until_the_data_is_imported(self):
        self.convert()
        both = "skipped 2 of its versions and identities, including files/encrypted, users/alice"
        self.assert_warns(self.restart(), both)
        self.call("ballast", "rm", ".ballast/start/minio_skipped")  # as after version 1.0, which could not decrypt
        self.assert_warns(self.restart(**KMS), both)
        compressed = self.scratch / "sealed/files/compressed"  # or decompress
        compressed.mkdir()
        shutil.copy(Path(__file__).parents[2] / "fuzz/corpus/minio_disk/compressed", compressed / "xl.meta")
        self.call("ballast", "rm", ".ballast/start/minio_skipped")
        self.assert_warns(self.restart(), "files/compressed")

        self.put_record("minio_skipped", SKIPPED_RECORD)
        s3 = self.client()
        s3.put_object(Bucket="files", Key="a b", Body=b"not the missing version")
        self.call("ballast", "user", "create", "alice")
        self.assert_warns(self.restart(), "skipped 1 of its versions and identities, including files/a b")
        s3.meta.events.register("before-sign.s3", lambda request, **_: request.headers.add_header(
            "x-amz-ballast-modified-ms", "1700000000123"))
        s3.put_object(Bucket="files", Key="a b", Body=b"imported")
        self.wait_until(lambda: not self.warning(), "the import is noticed")

    def test_an_unfinished_conversion_warns_until_it_is_abandoned(self):
        self.use("closed")
        self.crash_at("conversion_begun", *self.command)
        self.run_ballastd(*self.command, "--minio-data", "ignore")
        self.assert_warns(self.restart(), "was not finished")
        self.put_record("minio_skipped", "damaged")
        self.assert_warns(self.restart(), "not known whether")
        self.restart("--minio-data", "abandon")
        self.assertIn(INVITATION, self.restart())
        self.assertEqual(self.warning(), "")

    @needs("minio")
    def test_an_import_from_the_running_minio_ends_the_warning(self):
        self.convert()
        self.assertTrue(self.warning())
        source = f"127.0.0.1:{free_ports(1)[0]}"
        self.launch(find("minio"), "server", "--address", source, "sealed", **KMS)
        self.wait_until(lambda: "API:" in self.output.read_text(), "MinIO's greeting")
        self.call("ballast", "import", f"http://{source}", "--destination", self.url,
                  BALLAST_SOURCE_KEY=ROOT[0], BALLAST_SOURCE_SECRET=ROOT[1])
        self.wait_until(lambda: not self.warning(), "the import is noticed")

    def remove_alice_after_the_conversion(self):
        self.use("closed")
        self.run_ballastd(*self.command, MINIO_API_ROOT_ACCESS="on")
        self.assertEqual(self.working(ALICE), [ALICE])
        self.call("ballast", "user", "remove", "alice")

    def test_an_import_from_the_converted_disks_undoes_no_revocation(self):
        self.remove_alice_after_the_conversion()
        self.call("ballast", "import", "--from-disks", "closed", "--destination", self.url)
        self.assertEqual(self.working(ALICE), [])

    @needs("minio")
    def test_an_import_from_the_converted_minio_undoes_no_revocation(self):
        self.remove_alice_after_the_conversion()
        source = f"127.0.0.1:{free_ports(1)[0]}"
        self.launch(find("minio"), "server", "--address", source, "closed", MINIO_API_ROOT_ACCESS="on")
        self.wait_until(lambda: "API:" in self.output.read_text(), "MinIO's greeting")
        self.call("ballast", "import", f"http://{source}", "--destination", self.url,
                  BALLAST_SOURCE_KEY=ROOT[0], BALLAST_SOURCE_SECRET=ROOT[1])
        self.assertEqual(self.working(ALICE), [])


class AutoEncryptionTest(SafeguardCase):

    def assert_encrypted(self, bucket, key, body, mode="aws:kms"):
        read = self.client().get_object(Bucket=bucket, Key=key)
        self.assertEqual((read.get("ServerSideEncryption"), read["Body"].read()), (mode, body), key)
        self.call("grep", "-rlF", body[:15], f"{self.command[-1]}/.ballast", status=1)

    def test_converted_and_new_objects_are_encrypted(self):
        self.use("sealed")
        self.run_ballastd(*self.command, "--minio-data", "consume", **KMS,
                          MINIO_KMS_AUTO_ENCRYPTION="on", BALLASTD_COMPRESSION="off")  # it could hide plaintext
        self.assert_encrypted("files", "plain", b"converted plaintext\n" * 1000)
        self.assertEqual([path.name for path in self.scratch.glob("sealed/files/*")], [])
        self.restart(**KMS)  # like a node that joined without MINIO_KMS_AUTO_ENCRYPTION
        s3, body = self.client(), b"uploaded plaintext" * 1000
        s3.create_bucket(Bucket="new")
        s3.delete_bucket_encryption(Bucket="new")
        s3.put_object(Bucket="new", Key="put", Body=body)
        s3.copy_object(Bucket="new", Key="copy", CopySource="new/put")
        form = s3.generate_presigned_post("new", "post")
        with urllib3.PoolManager() as http:
            http.request("POST", form["url"], fields={**form["fields"], "file": ("name", body)})
        upload = {"Bucket": "new", "Key": "parts"}
        upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
        part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=body)["ETag"]}
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})
        for key in ("put", "copy", "post", "parts"):
            self.assert_encrypted("new", key, body)

    def test_it_reaches_existing_buckets_and_needs_a_key(self):
        self.use("closed")
        self.run_ballastd(*self.command, MINIO_API_ROOT_ACCESS="on")
        self.restart(MINIO_KMS_AUTO_ENCRYPTION="on")
        self.client().put_object(Bucket="files", Key="inline", Body=b"short plaintext")
        self.assert_encrypted("files", "inline", b"short plaintext", "AES256")
        self.restart(MINIO_KMS_AUTO_ENCRYPTION="off")
        self.client().create_bucket(Bucket="new")
        self.assertNotIn("ServerSideEncryption", self.client().put_object(Bucket="new", Key="key", Body=b"plain"))
        self.stop()
        self.assertIn("MINIO_KMS_AUTO_ENCRYPTION: cannot use", self.call(
            BALLASTD, *self.server("other", "--encryption-key-file", "lost"), status=1, MINIO_KMS_AUTO_ENCRYPTION="on"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
