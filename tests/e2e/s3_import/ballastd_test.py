# SPDX-License-Identifier: Apache-2.0
"""`ballast import` from one ballastd to another."""

import base64
import json
import os
import re
import signal
import ssl
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster_case import CALL_SECONDS, full_only
from s3_errors import error_code
from store_case import http_status
from faulty_proxy import FaultyProxy
from import_case import (ODD_KEYS, SOURCE_KEY, SOURCE_SECRET, ImportCase, contents, entries, future_day,
                         put_in_parts, set_versioning)

LIFECYCLE = {"Rules": [{"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "tmp/"}, "Expiration": {"Days": 3}}]}


class BallastdImportTest(ImportCase):

    def setUp(self):
        super().setUp()
        self.start_ballastd("old")
        self.call("ballast", "key", "create", "--id", SOURCE_KEY, "--secret", SOURCE_SECRET)
        self.old = self.s3()
        self.source_url = self.url
        self.source_cluster = self.environment["BALLAST_CLUSTER"]
        self.start_destination()
        self.proxy = FaultyProxy(self, self.source_url)
        self.old.create_bucket(Bucket="data")

    def put(self, key, body, **arguments):
        return self.old.put_object(Bucket="data", Key=key, Body=body, **arguments)

    def read(self, key):
        return self.new.get_object(Bucket="data", Key=key)["Body"].read()

    def temporary_keys(self):
        return re.findall(r"^import-\S+", self.call("ballast", "key", "list"), re.M)

    def test_copies_objects_versions_locks_and_settings_once(self):
        old, new = self.old, self.new
        for key in ODD_KEYS + ("x/../y", "//z", "\x01\n"):
            self.put(key, key.encode(), Metadata={"empty": "", "spaces": "a  b"}, Tagging="a+b=c%26d")
        self.put("large", os.urandom(5_000_000), ContentEncoding="gzip", CacheControl="no-store",
                 ChecksumAlgorithm="SHA256")
        put_in_parts(old, "data", "parts", [os.urandom(2_000_001), b"uneven", os.urandom(70_000), b""], Tagging="p=1")
        old.put_bucket_lifecycle_configuration(Bucket="data", LifecycleConfiguration=LIFECYCLE)
        old.put_bucket_tagging(Bucket="data", Tagging={"TagSet": [{"Key": "team", "Value": "a"}]})
        old.put_bucket_cors(Bucket="data", CORSConfiguration={
            "CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]})
        self.fill_history("history")
        self.fill_locked("locked")

        planned = self.run_import("--dry-run", "--no-identities")
        self.assertEqual(new.list_buckets()["Buckets"], [])
        report = self.run_import("--no-identities", source=self.proxy.url)
        self.assertEqual(planned, {**report, "dry_run": True})
        self.assertEqual(self.proxy.methods, {"GET", "HEAD"})
        self.assertEqual(set(self.notes(report)), {"version ids"})
        self.assert_same("data", "history", "locked")
        for call, bucket in (("get_bucket_lifecycle_configuration", "data"), ("get_bucket_tagging", "data"),
                             ("get_bucket_cors", "data"), ("get_bucket_versioning", "history"),
                             ("get_object_lock_configuration", "locked")):
            found, wanted = ({**getattr(s3, call)(Bucket=bucket), "ResponseMetadata": None} for s3 in (new, old))
            self.assertEqual(found, wanted)
        self.assertIn("ChecksumSHA256", new.head_object(Bucket="data", Key="large", ChecksumMode="ENABLED"))
        self.assertEqual(self.assert_nothing_left()["already_present"],
                         report["versions_copied"] + report["delete_markers_copied"])
        self.assertEqual(self.temporary_keys(), [])

        # The destination now has a default retention, and suspended versioning.
        old.put_object(Bucket="locked", Key="unlocked", Body=b"u")
        old.put_object_retention(Bucket="locked", Key="unlocked", Retention={}, BypassGovernanceRetention=True)
        old.put_object(Bucket="locked", Key="short", Body=b"s", ObjectLockMode="GOVERNANCE",
                       ObjectLockRetainUntilDate=future_day(1))
        self.assert_locks_catch_up("locked")
        set_versioning(old, "history", "Enabled")
        old.put_object(Bucket="history", Key="gone", Body=b"back")
        set_versioning(old, "history", "Suspended")
        old.put_object(Bucket="history", Key="last", Body=b"replaced")
        self.assertEqual(self.run_import("history")["versions_copied"], 2)
        self.assert_same("history")

    def test_catches_up_without_destroying_what_others_wrote(self):
        for key in ("changed", "contested", "removed", "tagged", "same/key"):
            self.put(key, b"first")
        self.assertEqual(self.run_import("data/same/")["versions_copied"], 1)
        self.run_import()
        for key in ("contested", "own"):
            self.new.put_object(Bucket="data", Key=key, Body=b"written here")
        for key in ("changed", "contested"):
            self.put(key, b"again")
        self.old.delete_object(Bucket="data", Key="removed")
        self.old.put_object_tagging(Bucket="data", Key="tagged", Tagging={"TagSet": [{"Key": "k", "Value": "v"}]})
        self.old.put_bucket_lifecycle_configuration(Bucket="data", LifecycleConfiguration=LIFECYCLE)

        report = self.run_import(status=1)
        self.assertEqual(list(self.failures(report)), ["contested"])
        self.assertIn("--force-settings", self.notes(report)["lifecycle"])
        self.assertEqual((self.read("changed"), self.read("removed")), (b"again", b"first"))
        report = self.run_import("--prune", "--refresh-tags", "--force-settings", status=1)
        self.assertEqual((report["pruned"], report["updated"], report["settings_copied"]), (1, 1, 1))
        self.assertEqual((self.read("contested"), self.read("own")), (b"written here", b"written here"))
        self.assertEqual(error_code(self.new.get_object, Bucket="data", Key="removed"), "NoSuchKey")

        # A write that arrives after the listing is safe too.
        self.put("raced", b"source")
        self.proxy.fault = lambda exchange: exchange.reads("raced") and self.new.put_object(
            Bucket="data", Key="raced", Body=b"written here")
        self.assertIn("not imported", self.failures(self.run_import(source=self.proxy.url, status=1))["raced"])
        self.assertEqual(self.read("raced"), b"written here")

    def test_the_same_bytes_with_other_metadata_are_copied_again(self):
        def modified():
            return self.old.head_object(Bucket="data", Key="k")["LastModified"]

        self.put("k", b"same")
        self.run_import()
        first = modified()
        while modified() == first:
            self.put("k", b"same", Metadata={"new": "1"}, ContentType="a/b")
        self.assertEqual(self.run_import()["versions_copied"], 1)
        self.assert_same("data")
        self.assertIn("prefix typo", self.notes(self.run_import("data/typo")))

    def test_resumes_after_kill_and_interrupt(self):
        set_versioning(self.old, "data", "Enabled")
        for number in range(6):
            self.put("key", b"same")
            put_in_parts(self.old, "data", "key", [b"%d" % number, b"end"])
            self.old.delete_object(Bucket="data", Key="key")
        for stop in (signal.SIGKILL, signal.SIGINT):
            reached, released = threading.Event(), threading.Event()
            self.addCleanup(released.set)
            reads = []

            def hold(exchange):
                reads.extend([exchange] * exchange.reads("key"))
                if len(reads) == 6:
                    reached.set()
                    released.wait()

            self.proxy.fault = hold
            uploads = self.new.list_multipart_uploads(Bucket="data")["Uploads"] if stop == signal.SIGINT else None
            process = self.start_import(source=self.proxy.url)
            self.assertTrue(reached.wait(CALL_SECONDS))
            process.send_signal(stop)
            if stop == signal.SIGKILL:
                process.wait()
                self.assertEqual(len(self.temporary_keys()), 1)
            else:
                self.finish_import(process, status=130)
                self.assertEqual(self.temporary_keys(), [])
                self.assertEqual(self.new.list_multipart_uploads(Bucket="data")["Uploads"], uploads)
            self.assertIn(len(entries(self.new, "data")), range(1, 18))
        self.run_import()
        self.assert_same("data")

    def test_lost_responses_and_overload_duplicate_nothing(self):
        set_versioning(self.old, "data", "Enabled")
        for body in (b"", b"", b"x", b"x"):
            self.put("key", body)
        for _ in range(2):
            self.old.delete_object(Bucket="data", Key="key")
        put_in_parts(self.old, "data", "parts", [b"a", b"b"])
        seen = set()

        def overload(exchange):
            if exchange.path not in seen and (exchange.reads("parts") or "versions" in exchange.path):
                seen.add(exchange.path)
                exchange.status, exchange.body = 503, b""

        def drop(exchange):
            written = "x-amz-version-id" in exchange.headers and exchange.method in ("PUT", "POST", "DELETE")
            exchange.dropped = written and exchange.headers["x-amz-version-id"] not in seen
            seen.add(exchange.headers.get("x-amz-version-id"))

        self.proxy.fault = overload
        lossy = FaultyProxy(self, self.url)
        lossy.fault = drop
        self.run_import("--destination", lossy.url, "--retries", "2", source=self.proxy.url)
        self.assert_same("data")

    def test_wrong_bytes_never_become_a_version(self):
        set_versioning(self.old, "data", "Enabled")
        for key in ("good", "flipped", "short", "long"):
            self.put(key, os.urandom(100_000))
        self.put("flipped", b"")
        put_in_parts(self.old, "data", "parts", [b"first", b"second"])

        def damage(exchange):
            if exchange.body and (exchange.reads("flipped") or exchange.reads("parts")):
                exchange.body = bytes([exchange.body[0] ^ 1]) + exchange.body[1:]
            elif exchange.reads("short"):
                exchange.body = exchange.body[:-1]
            elif exchange.reads("long"):
                exchange.body += b"!"

        self.proxy.fault = damage
        failures = self.failures(self.run_import(source=self.proxy.url, status=1))
        self.assertEqual(set(failures), {"flipped", "short", "long", "parts"})
        for reason in failures.values():
            self.assertIn("do not match", reason)
        self.assertIn("held back: 1", failures["flipped"])
        self.assertEqual([entry["Key"] for entry in entries(self.new, "data")], ["good"])
        self.assertNotIn("Uploads", self.new.list_multipart_uploads(Bucket="data"))
        self.run_import()
        self.assert_same("data")

    def test_objects_without_a_digest_are_counted_and_copied_once(self):
        (self.scratch / "file").write_bytes(os.urandom(200_000))
        self.call("ballast", "put", "file", "data/native", BALLAST_CLUSTER=self.source_cluster)
        put_in_parts(self.old, "data", "parts", [b"first", b"second"])

        def hide_parts(exchange):
            if "partNumber" in exchange.path:
                exchange.status = 501

        self.proxy.fault = hide_parts
        report = self.run_import(source=self.proxy.url)
        self.assertEqual((report["verified_by_size_only"], report["etags_changed"]), (2, 2))
        self.assertEqual(self.read("native"), (self.scratch / "file").read_bytes())
        self.assertEqual(self.read("parts"), b"firstsecond")
        self.assert_nothing_left()

    @full_only
    def test_a_history_may_span_pages(self):
        set_versioning(self.old, "data", "Enabled")
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda number: self.put(f"key{number % 30}", b"%d" % number), range(1020)))
        self.assertEqual(self.run_import()["versions_copied"], 1020)
        self.assertEqual(self.assert_nothing_left()["already_present"], 1020)
        found, wanted = ([(version["Key"], version["ETag"]) for page in
                          s3.get_paginator("list_object_versions").paginate(Bucket="data")
                          for version in page["Versions"]] for s3 in (self.new, self.old))
        self.assertEqual(found, wanted)

    def test_access_and_encryption_carry_over(self):
        old = self.old
        old.create_bucket(Bucket="site", ACL="public-read")
        old.put_object(Bucket="site", Key="page", Body=b"page", ACL="public-read")
        old.put_object(Bucket="site", Key="hidden", Body=b"hidden", ACL="private")
        old.put_bucket_policy(Bucket="data", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::data/open"}]}))
        self.put("open", b"plain")
        default = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]}
        old.put_bucket_encryption(Bucket="data", ServerSideEncryptionConfiguration=default)
        put_in_parts(old, "data", "secret", [os.urandom(100_000), b"end"])
        report = self.run_import()
        self.assertEqual((report["settings_copied"], report["verified_by_size_only"]), (3, 0), report)
        statuses = {"/site/page": 200, "/site/hidden": 403, "/data/open": 200, "/data/secret": 403}
        self.assertEqual({path: http_status(self.url, path) for path in statuses}, statuses)
        self.assertEqual(contents(self.new, "data")[1], contents(old, "data")[1])
        self.assert_nothing_left()

        old.create_bucket(Bucket="blocked", ACL="public-read")
        old.put_public_access_block(Bucket="blocked", PublicAccessBlockConfiguration={"IgnorePublicAcls": True})
        self.assertIn("ACL", self.notes(self.run_import("blocked")))
        self.assertEqual(len(self.new.get_bucket_acl(Bucket="blocked")["Grants"]), 1)

        def unknown_operator(exchange):
            if "policy" in exchange.path:
                exchange.body = exchange.body.replace(b'"Effect"', b'"Condition": {"Odd": {"a": "b"}}, "Effect"')

        self.proxy.fault = unknown_operator
        report = self.run_import("data", "--force-settings", source=self.proxy.url)
        self.assertIn("MalformedPolicy", self.notes(report)["policy"])

    def test_verifies_certificates_and_keeps_secrets(self):
        self.put("key", b"bytes")
        self.call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                  "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "key.pem", "-out", "ca.pem")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.scratch / "ca.pem", self.scratch / "key.pem")
        url = FaultyProxy(self, self.source_url, tls).url
        self.assertIn("--source-ca", self.call("ballast", "import", url, status=1))
        self.assertIn("certificate", self.call("ballast", "import", url.replace("127.0.0.1", "localhost"),
                                               "--source-ca", "ca.pem", status=1))
        wrong = base64.b32encode(os.urandom(10)).decode()
        output = self.call("ballast", "import", self.source_url, status=1, BALLAST_SOURCE_SECRET=wrong)
        self.assertIn("SignatureDoesNotMatch", output)
        output += self.call("ballast", "import", self.source_url.replace("//", f"//id:{wrong}@"), status=2)
        self.assertNotIn(wrong, output)
        self.assertIn("BALLAST_SOURCE_SECRET", self.call("ballast", "import", url, status=2, BALLAST_SOURCE_SECRET=""))
        self.assertIn("SOURCE", self.call("ballast", "import", status=2))
        self.assertIn("NoSuchBucket", self.call("ballast", "import", self.source_url, "missing", status=1))
        self.assertIn("not an S3 endpoint of this cluster",
                      self.call("ballast", "import", self.source_url, "--destination", self.source_url, status=1))
        self.assertEqual(self.new.list_buckets()["Buckets"], [])

        # With a key of its own the command needs no cluster connection.
        (self.scratch / "secret").write_text(SOURCE_SECRET + "\n")
        output = self.call("ballast", "import", url, "--source-ca", "ca.pem", "--source-secret-file", "secret",
                           "--credentials", "missing", BALLAST_SOURCE_SECRET="",
                           BALLAST_DESTINATION_KEY=self.exported["ACCESS_KEY_ID"],
                           BALLAST_DESTINATION_SECRET=self.exported["SECRET_ACCESS_KEY"])
        self.assertRegex(output, r"versions copied +1 \(5 B\)")
        self.assert_same("data")


if __name__ == "__main__":
    unittest.main()
