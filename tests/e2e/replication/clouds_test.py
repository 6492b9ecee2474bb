# SPDX-License-Identifier: Apache-2.0
"""Replication to the mocks of Amazon S3, R2, B2 and Wasabi, and through a proxy."""

import base64
import os
import select
import socket
import ssl
import unittest

from any_destination import Changes, Faults
from cluster_case import full_only, poll_until
from faulty_proxy import FaultyProxy, Handler
from mock_clouds import B2, KMS_KEY, R2, Amazon, Wasabi
from mock_store import SSE, error
from replication_case import PART, ReplicationCase, StoresCase, put_in_parts
from s3_stores import Ballast

DENIED = error(403, "AccessDenied")
LOGIN = "user:p@ss:w%41rd/ #"
LACKS = {Amazon: {"acls", "large_metadata"}, R2: {"versions", "locks", "tags", "acls", "encryption", "redirects"},
         B2: {"tags", "checksums", "conditions"}, Wasabi: {"encryption"}}


class Tunnel(Handler):
    """Connects to its server's store, whatever address is requested."""

    def do_CONNECT(self):
        self.close_connection = True
        if self.headers["Proxy-Authorization"] != "Basic " + base64.b64encode(LOGIN.encode()).decode():
            self.send_error(407)
            return
        with socket.create_connection(("127.0.0.1", int(self.server.store.rpartition(":")[2]))) as store:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            peers = {store: self.connection, self.connection: store}
            while data := (ready := select.select(peers, [], [])[0][0]).recv(1 << 16):
                peers[ready].sendall(data)


class CloudsTest(StoresCase):
    at, put, wait = ReplicationCase.at, ReplicationCase.put, ReplicationCase.wait
    progress, failures = ReplicationCase.progress, ReplicationCase.failures

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        keys = cls.scratch / "keys"
        keys.write_text("".join(f"{name}:{base64.b64encode(os.urandom(32)).decode()}\n" for name in ("both", "ours")))
        keys.chmod(0o600)
        cls.source = cls.new_store(Ballast, "source", "--encryption-key-file", keys)
        cls.s3 = cls.source.s3

    def create(self, kind, locks=False):
        """The buckets and the destination are called `self.bucket`."""
        self.cloud = self.new_store(kind, "cloud")
        self.bucket = self.cloud.directory.name
        self.source.create_bucket(self.bucket, locks=locks)
        self.cloud.s3.create_bucket(Bucket=self.bucket)
        self.remote = self.cloud.buckets[self.bucket]

    def add(self, *flags):
        self.source.add_destination(self.bucket, self.cloud.url, self.cloud.keys, *flags)

    def change(self, *flags, status=0):
        return self.source.run("destination", "set", self.bucket, *flags, status=status)

    def bind(self, status=0):
        self.addCleanup(self.source.run, "replicate", "remove", self.bucket, status=None)
        return self.source.run("replicate", "add", self.bucket, self.bucket, status=status)

    def lacks(self):
        [own] = (one for one in self.source.query("destination", "list")["destinations"] if one["name"] == self.bucket)
        return {one["name"] for one in own["limitations"]}

    def omitted(self):
        return {one["name"] for one in self.progress()["limitations"] if one["affects_objects"]}

    def test_a_new_destination_is_probed_without_a_trace(self):
        for kind, lacks in LACKS.items():
            self.create(kind)
            self.add()
            self.assertEqual(self.lacks(), lacks, kind)
            self.assertEqual((self.remote.keys, self.remote.uploads, self.cloud.calls["PutObject"]), ({}, {}, 0))
        self.assertRegex(self.source.run("destination", "list"), "lacks +tags: objects arrive without them")

    def test_everything_arrives_and_the_status_says_what_was_left_out(self):
        for kind, omitted in ((R2, {"versions", "tags", "acls", "redirects", "unequal_parts"}), (Wasabi, set()),
                              (B2, {"tags", "checksums"}), (Amazon, {"acls", "large_metadata"})):
            with self.subTest(kind.__name__):
                self.create(kind)
                self.s3.put_bucket_acl(Bucket=self.bucket, ACL="public-read")
                self.put("all", Tagging="a=b", ACL="private", ChecksumAlgorithm="CRC32", WebsiteRedirectLocation="/",
                         Metadata={"large": "a" * 2001, "small": "b"})
                put_in_parts(self.s3, self.bucket, "parts", [bytes(PART), bytes(PART + 1)] if kind is R2 else [b"a"])
                self.add()
                warnings = self.bind()
                self.wait()
                self.assertEqual(self.cloud.bodies(self.bucket), self.source.bodies(self.bucket))
                self.assertEqual(self.remote.keys["all"][0].headers["x-amz-meta-small"], "b")
                self.assertEqual((self.omitted(), self.remote.uploads), (omitted, {}))
                self.assertEqual("lacks tags" in warnings, "tags" in omitted)
                self.assertEqual(self.lacks(), LACKS[kind] | omitted)
                self.source.run("replicate", "verify", self.bucket)
        self.assertRegex(self.source.run("replicate", "status"), "without +unequal parts")
        self.assertIn("CODE_COPY_LIMITED", [one["code"] for one in self.source.query("status")["findings"]])

    def test_what_deliveries_show_is_remembered_until_the_next_probe(self):
        self.create(B2)
        self.cloud.apply_rules = lambda request, bucket: None
        self.add()
        self.bind()
        del self.cloud.apply_rules
        self.put("first", Tagging="a=b")
        self.wait()
        self.assertEqual(self.lacks(), {"tags", "conditions"})
        self.source.run("replicate", "remove", self.bucket)
        self.cloud.before = lambda request: DENIED if request.query.get("uploadId") == "none" else None
        self.cloud.received_bytes = 0
        self.put("second", b"once", Tagging="a=b")
        self.assertIn("cannot probe", self.bind())
        self.wait()
        self.assertEqual(self.cloud.received_bytes, 4)
        self.cloud.before = self.cloud.apply_rules = lambda *arguments: None
        self.change("--probe")
        self.assertEqual((self.lacks(), self.omitted()), (set(), {"tags"}))

    @full_only
    def test_a_destination_that_was_never_probed_is_probed_by_its_first_delivery(self):
        self.create(B2)
        self.cloud.before = lambda request: DENIED if request.query.get("uploadId") == "none" else None
        self.add()
        self.bind()
        self.assertEqual(self.lacks(), set())
        self.cloud.before = lambda request: None
        self.put("key")
        self.wait()
        self.assertEqual(self.lacks(), LACKS[B2])

    @full_only
    def test_a_denial_or_a_transient_error_is_not_a_missing_feature(self):
        self.create(Wasabi)
        self.add()
        for refusal, status in ((Wasabi.THROTTLED, 1), (Wasabi.DISCONNECTED, 1), (error(501, ""), 0), (DENIED, 0)):
            self.cloud.before = lambda request, refusal=refusal: refusal if "x-amz-tagging" in request.headers else None
            self.assertIn(f"HTTP {refusal.status}", self.change("--probe", status=status))
        self.put("key", Tagging="a=b")
        self.bind()
        self.assertIn("AccessDenied", self.failures()["key"])
        self.assertEqual((self.lacks(), self.remote.keys), (LACKS[Wasabi], {}))

    @full_only
    def test_a_key_for_the_objects_of_one_bucket_suffices_but_nothing_loses_its_lock(self):
        self.create(R2, locks=True)
        self.cloud.before = lambda request: None if request.key or "ListObject" in request.operation else DENIED
        self.put("tagged", Tagging="a=b")
        self.put("locked", ObjectLockLegalHoldStatus="ON")
        self.add()
        self.assertIn("lacks older versions", self.bind())
        self.assertEqual((list(self.failures()), list(self.remote.keys)), (["locked"], ["tagged"]))

    @full_only
    def test_unequal_parts_resume_at_r2_after_throttling_and_a_kill(self):
        self.create(R2)
        self.add()
        self.bind()
        put_in_parts(self.s3, self.bucket, "teaches", [bytes(PART), bytes(PART + 1)])
        self.wait()
        stored, throttled = [], []

        def throttle(request):
            if request.operation != "UploadPart":
                return None
            number = int(request.query["partNumber"])
            if len(stored) == 2 and self.source.process is doomed:
                throttled.append(number)
                return error(429, "TooManyRequests", headers={"Retry-After": "1"})
            return stored.append(number)
        doomed, self.cloud.before = self.source.process, throttle
        put_in_parts(self.s3, self.bucket, "key", [os.urandom(size << 20) for size in (9, 13, 11)])
        poll_until(lambda: len(throttled) > 1, 60, "the last part is retried")
        self.source.kill()
        self.source.start()
        self.wait()
        self.assertTrue(self.cloud.bodies(self.bucket) == self.source.bodies(self.bucket))
        self.assertEqual((stored, self.remote.uploads), ([1, 2, 3], {}))

    def test_a_private_object_is_not_sent_to_a_public_bucket_without_object_acls(self):
        self.create(B2)
        self.remote.public = True
        self.s3.put_bucket_acl(Bucket=self.bucket, ACL="public-read")
        self.put("private", ACL="private")
        self.add()
        self.bind()
        self.assertIn("public", self.failures()["private"])
        self.assertEqual(self.remote.keys, {})

    def test_encryption_takes_the_default_key_and_a_missing_key_name_is_reported(self):
        self.create(Amazon)
        self.cloud.kms_keys, self.remote.kms_key = ("both", "arn:aws:kms:both", "theirs"), "theirs"
        faults = [error(400, "KMS.ThrottlingException")]
        self.cloud.before = lambda request: faults and "both" in request.headers.get(KMS_KEY, "") and faults.pop()
        self.put("unnamed", ServerSideEncryption="AES256")
        self.put("both", ServerSideEncryption="aws:kms", SSEKMSKeyId="both")
        self.add("--allow-plaintext")
        self.bind()
        self.wait()
        self.assertEqual([self.remote.keys[key][0].headers.get(KMS_KEY, "").split(":")[-1]
                          for key in ("unnamed", "both")], ["theirs", "both"])
        self.assertEqual(self.omitted(), set())
        self.put("ours", ServerSideEncryption="aws:kms", SSEKMSKeyId="ours")
        self.wait()
        self.assertEqual((self.omitted(), self.remote.keys["ours"][0].headers[SSE]), ({"named_keys"}, "aws:kms"))

    def test_sse_kms_does_not_become_sse_s3_and_sse_c_is_not_sent(self):
        self.create(Amazon)
        self.put("ours", ServerSideEncryption="aws:kms", SSEKMSKeyId="ours")
        self.put("sealed", SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
        self.add("--allow-plaintext")
        self.bind()
        failures = self.failures(2)
        self.assertIn("lacks the KMS key 'ours'", failures["ours"])
        self.assertIn("SSE-C", failures["sealed"])
        self.assertEqual(self.remote.keys, {})

    def test_errors_name_the_region_and_the_denied_request(self):
        self.create(Amazon)
        self.add()
        self.cloud.before = lambda request: DENIED if request.operation == "GetBucketVersioning" else None
        self.assertIn("GetBucketVersioning", self.bind(status=1))
        self.remote.region = "eu-west-1"
        self.assertIn("endpoint s3.eu-west-1.example.invalid, region eu-west-1", self.bind(status=1))

    def test_a_proxy_carries_every_request_and_its_password_is_never_shown(self):
        self.create(Amazon)
        source = self.source
        source.call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", "/CN=cloud", "-addext", "subjectAltName=IP:127.0.0.1",
                    "-keyout", "tls.key", "-out", "tls.pem")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(source.directory / "tls.pem", source.directory / "tls.key")
        proxy = FaultyProxy(self, FaultyProxy(self, self.cloud.url, tls).url)
        proxy.RequestHandlerClass = Tunnel
        self.cloud.url = f"https://{self.cloud.address}"  # which has no TLS, so only the tunnel works
        self.add("--ca-file", "tls.pem", "--proxy", proxy.url)
        self.assertIn("407", self.bind(status=1))
        (source.directory / "login").write_text(LOGIN)
        shown = self.change("--proxy", proxy.url.replace("//", f"//{LOGIN}@"), status=1)
        shown += self.change("--proxy-credentials-file", "login") + self.change("--secret-file", "secret")
        self.put("key", b"data")
        self.bind()
        self.wait()
        self.assertEqual(self.cloud.bodies(self.bucket), {"key": b"data"})
        self.assertIn(proxy.url, shown)
        self.assertNotIn("p@ss", shown + source.run("--json", "destination", "list") + source.log())
        self.assertIn("do not work now", self.change("--proxy", "none"))
        self.assertIn("407", self.change("--proxy", proxy.url))


@full_only
class AmazonTest(Changes, Faults, ReplicationCase):
    COPY = Amazon


class R2Test(AmazonTest):
    COPY = R2


class B2Test(AmazonTest):
    COPY = B2

    def create(self, versioned=True, locks=False):
        if not versioned:
            self.skipTest("its buckets always have versions")
        super().create(versioned, locks)


class WasabiTest(AmazonTest):
    COPY = Wasabi


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
