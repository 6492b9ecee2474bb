# SPDX-License-Identifier: Apache-2.0
"""`ballast import` from a real MinIO, over HTTPS and in a region of its own."""

import base64
import os
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

import boto3
from botocore.config import Config
from botocore.handlers import add_expect_header

from s3_errors import error_code
from store_case import http_status
from local_cluster import free_ports
from import_case import (ODD_KEYS, SOURCE_KEY, SOURCE_SECRET, ImportCase, entries, put_in_parts,
                         set_versioning)
from conda_tools import OFFLINE, find, needs

PART = 5 << 20  # MinIO's smallest


@needs("minio")
class MinioImportTest(ImportCase):

    def setUp(self):
        super().setUp()
        certificate = self.scratch / "certs/public.crt"
        certificate.parent.mkdir()
        self.call("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=minio", "-addext",
                  "subjectAltName=IP:127.0.0.1", "-keyout", "certs/private.key", "-out", certificate)
        address = f"127.0.0.1:{free_ports(1)[0]}"
        self.source_url = f"https://{address}"
        minio = subprocess.Popen(
            [find("minio"), "server", "--address", address, "--certs-dir", "certs", "minio"], cwd=self.scratch,
            env={**self.environment, **OFFLINE, "MINIO_ROOT_USER": SOURCE_KEY, "MINIO_ROOT_PASSWORD": SOURCE_SECRET,
                 "MINIO_BROWSER": "off", "MINIO_SITE_REGION": "eu-home-1",
                 "MINIO_KMS_SECRET_KEY": "key:" + base64.b64encode(os.urandom(32)).decode()},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(minio.communicate)
        self.addCleanup(minio.kill)
        self.assertTrue(any(line.startswith("API:") for line in minio.stdout), "MinIO did not start")
        self.old = boto3.client("s3", endpoint_url=self.source_url, region_name="eu-home-1", verify=str(certificate),
                                aws_access_key_id=SOURCE_KEY, aws_secret_access_key=SOURCE_SECRET,
                                config=Config(signature_version="s3v4", proxies={}))
        self.addCleanup(self.old.close)
        # After an empty upload with "Expect: 100-continue", boto3's next request to MinIO stalls.
        self.old.meta.events.unregister("before-call.s3", add_expect_header)
        self.environment["MINIO_KMS_SECRET_KEY"] = "key:" + base64.b64encode(os.urandom(32)).decode()
        self.start_destination()
        self.environment["BALLAST_SOURCE_CA"] = str(certificate)
        self.old.create_bucket(Bucket="data")

    def mc(self, *arguments):
        self.call(find("mc"), "--config-dir", "mc", "--insecure", *arguments, **OFFLINE,
                  MC_HOST_m=self.source_url.replace("//", f"//{SOURCE_KEY}:{SOURCE_SECRET}@"))

    def test_copies_objects_versions_and_locks_and_catches_up(self):
        old = self.old
        for key in ODD_KEYS:
            old.put_object(Bucket="data", Key=key, Body=b"" if key.endswith("/") else key.encode(),
                           Metadata={"spaces": "a  b"}, Tagging="a+b=c", ContentDisposition="inline")
        put_in_parts(old, "data", "parts", [os.urandom(PART + 1), os.urandom(PART), b"end"], Tagging="p=1")
        self.fill_history("history")
        self.fill_locked("locked")
        report = self.run_import()
        self.assertEqual((report["verified_by_size_only"], report["etags_changed"]), (0, 0))
        self.assertEqual(set(self.notes(report)), set())
        self.assert_same("data", "history", "locked")
        self.assert_nothing_left()
        self.assert_locks_catch_up("locked")
        old.put_object(Bucket="data", Key="a0", Body=b"changed")
        old.delete_object(Bucket="data", Key="a.b")
        old.put_object(Bucket="history", Key="gone", Body=b"back")
        old.put_object(Bucket="locked", Key="free", Body=b"under the default", ChecksumAlgorithm="CRC32")
        report = self.run_import("--prune")
        self.assertEqual((report["versions_copied"], report["pruned"]), (3, 1))
        self.assert_same("data", "history", "locked")

    def test_copies_settings_and_names_what_it_cannot(self):
        self.old.put_object(Bucket="data", Key="public/page", Body=b"page")
        self.old.put_object(Bucket="data", Key="private", Body=b"private")
        self.mc("anonymous", "set", "download", "m/data/public")
        self.mc("version", "enable", "m/data", "--excluded-prefixes", "tmp/")
        self.mc("ilm", "rule", "add", "m/data", "--prefix", "tmp/", "--expire-days", "3",
                "--noncurrent-expire-days", "1")
        self.mc("tag", "set", "m/data", "team=a&cost=b")
        self.mc("encrypt", "set", "sse-kms", "key", "m/data")
        report = self.run_import()
        self.assertEqual(set(self.notes(report)), {"exclusions from versioning"}, report)
        self.assertEqual([http_status(self.url, f"/data/{key}") for key in ("public/page", "private")], [200, 403])
        self.assertEqual(self.new.get_bucket_lifecycle_configuration(Bucket="data")["Rules"],
                         self.old.get_bucket_lifecycle_configuration(Bucket="data")["Rules"])
        self.assertEqual(len(self.new.get_bucket_tagging(Bucket="data")["TagSet"]), 2)
        self.assertEqual(self.new.head_object(Bucket="data", Key="private")["ServerSideEncryption"], "aws:kms")
        self.assertEqual(self.notes(self.assert_nothing_left()), self.notes(report))

    def test_a_repeated_import_follows_what_minio_has_revoked(self):
        self.mc("anonymous", "set", "download", "m/data")
        self.mc("ilm", "rule", "add", "--expire-days", "1", "m/data")
        self.mc("mb", "m/dropped")
        self.mc("anonymous", "set", "download", "m/dropped")
        users = ("removed", "disabled", "stays")
        for user in users:
            self.mc("admin", "user", "add", "m", user, f"{user}-secret")
            self.mc("admin", "policy", "attach", "m", "readwrite", "--user", user)
        self.run_import()
        self.assertEqual(http_status(self.url, "/data"), 200)

        self.mc("anonymous", "set", "none", "m/data")
        self.old.delete_bucket_lifecycle(Bucket="data")
        self.mc("rb", "m/dropped")
        self.mc("admin", "user", "remove", "m", "removed")
        self.mc("admin", "user", "disable", "m", "disabled")
        self.old.put_object(Bucket="data", Key="new", Body=b"private")
        # Under another name it is another source, and the settings are the destination's own.
        self.assertIn("policy allows", str(self.run_import("data", source=self.source_url.replace(
            "https://127.0.0.1:", "https://127.0.0.1:0"), status=1)["failures"]))
        self.assertEqual(error_code(self.new.get_object, Bucket="data", Key="new"), "NoSuchKey")

        self.run_import("--prune", "--refresh-tags")
        self.assertEqual([http_status(self.url, path) for path in ("/data/new", "/dropped")], [403, 403])
        self.assertEqual(error_code(self.new.get_bucket_lifecycle_configuration, Bucket="data"),
                         "NoSuchLifecycleConfiguration")
        self.s3("stays", "stays-secret").head_object(Bucket="data", Key="new")
        for user in users[:2]:
            self.assertEqual(error_code(self.s3(user, f"{user}-secret").list_buckets), "InvalidAccessKeyId")
        self.assertEqual(self.assert_nothing_left()["identities_copied"], 0)

    def test_copies_encrypted_objects_except_those_of_customer_keys(self):
        old = self.old
        set_versioning(old, "data", "Enabled")
        parts = [os.urandom(PART), b"end"]
        for kind in ("AES256", "aws:kms"):
            old.put_object(Bucket="data", Key=f"{kind}/whole", Body=b"".join(parts), ServerSideEncryption=kind)
            put_in_parts(old, "data", f"{kind}/parts", parts, ServerSideEncryption=kind)
        old.put_object(Bucket="data", Key="customer", Body=b"c", SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
        old.put_object(Bucket="data", Key="customer", Body=b"newer")
        for copied, size_only in ((5, 2), (0, 0)):
            report = self.run_import(status=1)
            self.assertEqual(list(self.failures(report)), ["customer"], report)
            self.assertIn("SSE-C", self.failures(report)["customer"])
            self.assertEqual((report["versions_copied"], report["verified_by_size_only"]), (copied, size_only))
        found = {entry["Key"]: self.new.get_object(Bucket="data", Key=entry["Key"])
                 for entry in entries(self.new, "data")}
        self.assertEqual(found.pop("customer")["Body"].read(), b"newer")
        self.assertEqual([(read["ServerSideEncryption"], read["Body"].read() == b"".join(parts))
                          for read in found.values()], [("AES256", True)] * 2 + [("aws:kms", True)] * 2)

    def test_an_import_that_may_not_search_for_hidden_keys_fails(self):
        for key in ("a", "a/hidden"):
            self.old.put_object(Bucket="data", Key=key)
        self.mc("admin", "user", "add", "m", "reader", "reader-secret")
        self.mc("admin", "policy", "attach", "m", "readwrite", "--user", "reader")
        self.assertIn("admin:InspectData", self.call("ballast", "import", self.source_url, "data", status=1,
                                                     BALLAST_SOURCE_KEY="reader",
                                                     BALLAST_SOURCE_SECRET="reader-secret"))

    def test_copies_and_never_prunes_the_keys_that_the_listing_hides(self):
        old = self.old
        keys = ["a", "a-b/c", "a/1", "a/1/x", "a/d/[e", "b/é*", "b/é*/f"]
        for key in keys:
            old.put_object(Bucket="data", Key=key, Body=key.encode())
        set_versioning(old, "data", "Enabled")
        old.delete_object(Bucket="data", Key="a/1")
        newest = old.put_object(Bucket="data", Key="a/1", Body=b"a/1", ServerSideEncryption="AES256")["VersionId"]
        self.assertEqual(len(entries(old, "data")), 3)
        self.assertIn("--from-disks", self.notes(self.run_import("data", "--no-hidden-keys"))["hidden keys"])
        self.assertEqual(self.run_import("data/b/é*/")["versions_copied"], 1)
        report = self.run_import("data", "--prune")
        self.assertEqual((report["versions_copied"], report["delete_markers_copied"]), (4, 1))
        self.assertIn("hiding of keys below an object", self.notes(report))
        self.assertEqual(len(self.failures(self.run_import("data", "--prune", "--no-hidden-keys", status=1))), 3)
        self.assertEqual([self.new.get_object(Bucket="data", Key=key)["Body"].read().decode() for key in keys], keys)
        self.assertEqual(self.new.head_object(Bucket="data", Key="a/1")["VersionId"], newest)
        old.delete_object(Bucket="data", Key="a/1")
        self.run_import("data", "--prune", "--no-hidden-keys", status=1)
        self.assertEqual(self.new.head_object(Bucket="data", Key="a/1", VersionId=newest)["ContentLength"], 3)

    def test_follows_a_source_that_is_being_written(self):
        set_versioning(self.old, "data", "Enabled")

        def write(writer):
            for number in range(300):
                self.old.put_object(Bucket="data", Key=f"{writer} {number % 7}", Body=b"%d" % number)

        with ThreadPoolExecutor(4) as pool:
            writers = [pool.submit(write, writer) for writer in range(4)]
            while not all(writer.done() for writer in writers):
                self.run_import()
        self.run_import()
        found, wanted = ([(version["Key"], version["ETag"], version["LastModified"]) for page in
                          s3.get_paginator("list_object_versions").paginate(Bucket="data")
                          for version in page["Versions"]] for s3 in (self.new, self.old))
        self.assertEqual(len(found), 1200)
        self.assertEqual(found, wanted)


if __name__ == "__main__":
    unittest.main()
