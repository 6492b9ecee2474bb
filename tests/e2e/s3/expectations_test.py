# SPDX-License-Identifier: Apache-2.0
"""Responses that particular clients depend on."""

import hashlib
import hmac
import json
import os
import unittest
import unittest.mock

from request_case import RequestCase, lifecycle, parse, texts
from system_records import fields_of

MINIMUM = "x-amz-transition-default-minimum-object-size"
EXPIRES = "<ID>a</ID><Status>Enabled</Status><Filter/><Expiration><Days>9</Days></Expiration>"
TRANSITION = ("<NoncurrentVersionTransition><NoncurrentDays>1</NoncurrentDays><StorageClass>GLACIER</StorageClass>"
              "</NoncurrentVersionTransition>")


class ExpectationsTest(RequestCase):

    def test_opentofu_reads_back_the_minimum_size_of_transitions(self):
        for headers, expected in (({MINIMUM: "varies_by_storage_class"}, "varies_by_storage_class"),
                                  (None, "all_storage_classes_128K")):
            self.assertEqual(self.ok("PUT", None, "lifecycle", headers, lifecycle(EXPIRES)).headers[MINIMUM], expected)
            self.assertEqual(self.ok("GET", None, "lifecycle").headers[MINIMUM], expected)
        self.assert_error(self.send("PUT", None, "lifecycle", {MINIMUM: "small"}, lifecycle(EXPIRES)), 400)

    def test_a_transition_of_versions_is_refused_unless_the_rule_has_it_already(self):
        rules = lifecycle(EXPIRES + TRANSITION)
        self.assert_error(self.send("PUT", None, "lifecycle", body=rules), 501)
        record = f".ballast/s3/buckets/{self.bucket}"
        self.put(record, json.dumps({**fields_of(self.get(record)), "lifecycle": rules}).encode())
        self.ok("PUT", None, "lifecycle", body=rules.replace("<Days>9", "<Days>10"))

    def test_extensions_of_minio_that_are_not_carried_out_are_refused(self):
        extract = {"X-Amz-Meta-Snowball-Auto-Extract": "true"}
        for write in self.writers().values():
            self.assert_error(write("k.tar", extract), 501)
        self.assert_error(self.form("k.tar", fields=extract), 501)
        self.assert_error(self.send("GET", None, headers={"x-minio-extract": "true"}), 501)
        self.assert_error(self.send("POST", None, "delete", {"x-minio-force-delete": "true"},
                                    b"<Delete><Object><Key>source</Key></Object></Delete>"), 501)
        self.assertEqual(self.keys(), ["source"])

    def test_a_storage_class_is_returned_as_given(self):
        for way, write in self.writers().items():
            with self.subTest(way=way):
                self.assert_ok(write(way, {"x-amz-storage-class": "REDUCED_REDUNDANCY"}))
                self.assertEqual(self.ok("HEAD", way).headers["x-amz-storage-class"], "REDUCED_REDUNDANCY")
                for query in ({"prefix": way}, {"prefix": way, "versions": None}):
                    self.assertEqual(texts(parse(self.ok("GET", None, query)), "*/StorageClass"),
                                     ["REDUCED_REDUNDANCY"])
        for target in ("other", "put"):
            self.assert_ok(self.copy("put", target, {"x-amz-metadata-directive": "REPLACE"}))
            self.assertIsNone(self.ok("HEAD", target).headers["x-amz-storage-class"])
        self.assert_ok(self.copy("put", "put", {"x-amz-storage-class": "GLACIER"}))
        self.assertEqual(self.ok("GET", "put").headers["x-amz-restore"], 'ongoing-request="false"')

    def test_a_copy_along_the_parts_has_the_etag_of_its_source(self):
        size = (1 << 20) + 1
        upload = self.begin("source")
        etags = [self.part("source", upload, number, os.urandom(size)) for number in (1, 2)]
        expected = parse(self.complete("source", upload, etags)).findtext("ETag")
        upload = self.begin("copy")
        copied = [parse(self.copy("source", "copy", {"x-amz-copy-source-range": f"bytes={begin}-{begin + size - 1}"},
                                  {**upload, "partNumber": number})).findtext("ETag")
                  for number, begin in ((1, 0), (2, size))]
        self.assertEqual(parse(self.complete("copy", upload, copied)).findtext("ETag"), expected)

    def test_a_part_that_was_uploaded_again_may_be_listed_twice(self):
        upload = self.begin("twice")
        first, second = (self.part("twice", upload, 1, data) for data in (b"first", b"second"))

        def complete(*etags):
            parts = "".join(f"<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>" for etag in etags)
            return self.send("POST", "twice", upload,
                             body=f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>")
        self.assertEqual(parse(complete(second, second)).findtext("Code"), "InvalidPartOrder")
        self.assertEqual(parse(complete(second, first)).findtext("Code"), "InvalidPart")
        self.assertEqual(parse(complete(first, second)).findtext("Key"), "twice")
        self.assertEqual(self.ok("HEAD", "twice").headers["content-length"], "6")

    def test_errors_have_what_clients_recognize_them_by(self):
        self.store("k")
        error = parse(self.send("PUT", "k", headers={"If-None-Match": "*"}))
        self.assertEqual((error.findtext("Message"), error.findtext("Condition")),
                         ("At least one of the pre-conditions you specified did not hold", "If-None-Match"))
        wrong = type(self.raw)(self.raw.endpoint_url, self.s3["access_key"], "wrong")
        self.assertEqual(wrong.send("HEAD", self.path(None)).headers["x-minio-error-code"], "SignatureDoesNotMatch")

    def test_a_new_bucket_needs_a_name_that_fits_into_a_host_name(self):
        for name in ("10.0.0.1", "a..b", "a.-b", "a-.b"):
            self.assert_error(self.raw.send("PUT", f"/{name}"), 400, "InvalidBucketName")
        self.assert_ok(self.raw.send("PUT", "/cafe"))
        self.put(".ballast/s3/buckets/a..b", self.get(f".ballast/s3/buckets/{self.bucket}"))
        self.assert_ok(self.raw.send("PUT", "/a..b"))
        self.assert_ok(self.raw.send("PUT", "/a..b/k"))

    def test_deleting_what_exists_can_be_repeated_in_a_versioned_bucket(self):
        self.client.put_bucket_versioning(Bucket=self.bucket, VersioningConfiguration={"Status": "Enabled"})
        self.assertEqual(self.send("HEAD", "k").headers["x-amz-delete-marker"], "false")
        etag = self.store("k")
        for _ in range(2):
            self.ok("DELETE", "k", headers={"If-Match": "*"})
        self.assertEqual(len(self.client.list_object_versions(Bucket=self.bucket)["DeleteMarkers"]), 1)
        self.assert_error(self.send("DELETE", "k", headers={"If-Match": etag}), 412)

    def test_bun_presigns_uploads_with_a_response_header(self):
        self.ok("PUT", "k", {"response-content-type": "text/plain"}, body=b"new", presigned=True)
        self.assert_holds("k", b"new")

    def test_the_values_of_a_repeated_parameter_may_be_signed_in_their_order(self):
        target, headers = self.raw.sign("GET", self.path(None))
        headers = dict(headers)
        time, payload, query = headers["X-Amz-Date"], headers["x-amz-content-sha256"], "x=2&x=1"
        canonical = (f"GET\n{target}\n{query}\nhost:{self.raw.endpoint_url.split('//')[1]}\n"
                     f"x-amz-content-sha256:{payload}\nx-amz-date:{time}\n\n"
                     f"host;x-amz-content-sha256;x-amz-date\n{payload}")
        scope = f"{time[:8]}/us-east-1/s3/aws4_request"
        digest = f"AWS4{self.s3['secret_key']}".encode()
        for text in (*scope.split("/"),
                     f"AWS4-HMAC-SHA256\n{time}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"):
            digest = hmac.digest(digest, text.encode(), "sha256")
        headers["Authorization"] = headers["Authorization"][:-64] + digest.hex()
        self.assert_ok(self.anonymous.send("GET", target, query, headers))

    def test_the_command_takes_urls_refuses_typos_and_ignores_destructive_variables(self):
        ballast = self.cluster.ballast
        self.assertEqual(ballast("put", "/dev/null", f"s3://{self.bucket}/k").stderr, "")
        self.assertEqual(ballast("ls", f"s3://{self.bucket}").stdout, f"{self.bucket}/k\n")
        for arguments, message in ((("put", "/dev/null", "typo/a", "--quiet"), "there is no bucket typo"),
                                   (("put", "-r", os.path.dirname(__file__), "typo"), "there is no bucket typo"),
                                   (("cp", f"s3://{self.bucket}/k", "typo/b"), "there is no bucket typo"),
                                   (("put", "/dev/null", self.bucket), "is a bucket"),
                                   (("put", "-", f"{self.bucket}/"), "name the object")):
            refused = ballast(*arguments, check=False)
            self.assertIn(message, refused.stderr)
            self.assertNotEqual(refused.returncode, 0)
        self.assertEqual(ballast("ls", "typo").stdout, "")
        ballast("put", "/dev/null", "meant/a", "--no-bucket")
        self.assertIn("warning: there is no bucket meant", ballast("put", "/dev/null", "meant/b").stderr)
        ballast("rm", "meant/a", "meant/b")
        ballast("put", "/dev/null", f"{self.bucket}/")
        ballast("cp", f"{self.bucket}/k", f"s3://{self.bucket}/dir/")
        self.assertEqual(self.keys(), ["dir/k", "k", "null"])
        ballast("rm", f"{self.bucket}/dir/k", f"{self.bucket}/null")
        unaffected = ballast("settings").stdout
        with unittest.mock.patch.dict(os.environ, BALLAST_PURGE="all", BALLAST_GRACE="9h", BALLAST_SURVIVE="nonsense"):
            self.assertEqual(ballast("settings").stdout, unaffected)
            self.assertNotIn("purge", ballast("fsck").stdout)
            ballast("protection")
        with unittest.mock.patch.dict(os.environ, BALLAST_SCRUB_DAYS="123"):
            self.assertIn("123", ballast("settings").stdout)
        ballast("rm", f"s3://{self.bucket}/k")
        self.assertEqual(self.keys(), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
