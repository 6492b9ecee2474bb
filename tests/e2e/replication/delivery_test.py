# SPDX-License-Identifier: Apache-2.0
"""The requests between two Ballasts (docs/design/replication.md#delivery), and how an endpoint schedules them."""

import contextlib
import json
import os
import ssl
import unittest
from xml.etree import ElementTree

from cluster_case import CALL_SECONDS, poll_until
from faulty_proxy import FaultyProxy
from paused_writes import PausedRequest
from raw_client import RawClient
from replication_case import PART, ReplicationCase


class DeliveryTest(ReplicationCase):

    def test_a_new_object_takes_one_request_and_checksums_arrive(self):
        self.begin()
        self.wait()
        requests = []
        self.proxy.intercept = lambda exchange: requests.append((exchange.method, exchange.key))
        self.put("small", ChecksumAlgorithm="SHA256")
        for key, algorithm, kind in (("composite", "SHA1", "COMPOSITE"), ("full", "CRC32", "FULL_OBJECT")):
            upload = self.at(key)
            created = RawClient(self.source.url, *self.source.keys).send(
                "POST", f"/{self.bucket}/{key}", query={"uploads": ""},
                headers={"x-amz-checksum-algorithm": algorithm, "x-amz-checksum-type": kind})
            upload["UploadId"] = ElementTree.fromstring(created.body).findtext("{*}UploadId")
            parts = []
            for number, body in enumerate((os.urandom(PART), b"end"), 1):
                part = self.s3.upload_part(**upload, PartNumber=number, Body=body, ChecksumAlgorithm=algorithm)
                parts.append({"PartNumber": number, **{name: part[name] for name in ("ETag", f"Checksum{algorithm}")}})
            self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
        self.assert_copied()
        for key, name in (("small", "ChecksumSHA256"), ("composite", "ChecksumSHA1"), ("full", "ChecksumCRC32")):
            original, replica = (store.s3.head_object(**self.at(key), ChecksumMode="ENABLED")
                                 for store in (self.source, self.copy))
            self.assertEqual(replica[name], original[name])
        self.assertEqual(replica["ReplicationStatus"], "REPLICA")
        self.assertEqual([method for method, key in requests if key == "small"], ["PUT"])

    def test_a_slow_large_object_delays_neither_small_ones_nor_a_shutdown(self):
        self.begin()
        self.source.run("destination", "set", self.bucket, "--bandwidth", "4KiB")
        begun = []
        self.proxy.intercept = lambda exchange: begun.append(exchange.key)
        self.put("large", bytes(PART))  # 20 minutes
        poll_until(lambda: "large" in begun, 30, "its delivery begins")
        self.put("small")
        poll_until(lambda: self.state("small") == "COMPLETED", 30, "the small object arrives")
        self.source.process.terminate()
        self.assertEqual(self.source.process.wait(CALL_SECONDS), 0)
        self.assertEqual(self.copy.listing(self.bucket), ["small"])
        self.source.start()
        self.source.run("destination", "set", self.bucket, "--bandwidth", "1GiB")
        self.assert_copied()

    def test_a_lost_copy_starts_again(self):
        def remove_copy():
            self.copy.s3.delete_object(**self.at("key"))
            self.copy.s3.delete_bucket(Bucket=self.bucket)

        def assert_restarted(*command):
            self.assertIn("starts again", self.source.run(*command))
            self.wait()
            self.assertEqual(self.copy.bodies(self.bucket), {"key": b"data"})
        add = ("replicate", "add", self.bucket, self.bucket)
        self.create(versioned=False)
        self.put("old")
        self.replicate("--only-new")
        self.put("key", b"data")
        self.wait()
        remove_copy()
        assert_restarted(*add, "--only-new")
        self.delete("old")
        self.assertNotIn("starts again", self.source.run(*add))
        self.wait()
        remove_copy()
        assert_restarted(*add)

        move = ("destination", "set", self.bucket, "--url")
        self.assertNotIn("starts again", self.source.run(*move, self.copy.url))
        self.copy.s3.delete_object(**self.at("key"))
        assert_restarted(*move, self.proxy.url)

    def test_the_condition_on_the_newest_entry_tells_markers_and_equal_versions_apart(self):
        self.copy.create_bucket(self.bucket)
        client = RawClient(self.copy.url, *self.copy.keys)
        earlier = ["none"]

        def send(method, newest, **headers):
            return client.send(method, f"/{self.bucket}/key", headers={"x-amz-ballast-if-newest": newest, **headers})
        for method in ("DELETE", "PUT", "PUT", "DELETE", "DELETE", "PUT"):
            for stale in earlier[:-1]:
                self.assertEqual(send(method, stale).status, 412)
            self.assertIn(send(method, earlier[-1]).status, (200, 204))
            earlier.append(self.copy.entries(self.bucket)["key"][-1][0])
        self.assertEqual(send("PUT", "newest").status, 400)
        self.assertEqual(send("PUT", earlier[-1], **{"x-amz-ballast-replica": "a-1-1"}).status, 400)
        self.assertEqual(len(self.copy.entries(self.bucket)["key"]), 6)

    def test_the_condition_on_the_newest_entry_holds_when_the_write_commits(self):
        self.copy.create_bucket(self.bucket)
        client = RawClient(self.copy.url, *self.copy.keys)
        newest = "none"
        for size, more in ((1000, {}), (1000, {"if-none-match": "*"}), (PART, {})):
            target, headers = client.sign("PUT", f"/{self.bucket}/key", body=bytes(size),
                                          headers={"x-amz-ballast-if-newest": newest, **more})
            with contextlib.closing(PausedRequest("PUT", self.copy.url + target, bytes(size),
                                                  [f"{name}: {value}" for name, value in headers])) as late:
                newest = self.copy.s3.delete_object(**self.at("key"))["VersionId"]
                self.assertEqual(late.finish(), "PreconditionFailed")
        self.assertEqual(self.copy.listing(self.bucket), [])

    def test_https_needs_the_right_authority(self):
        for name in ("right", "wrong"):
            self.source.call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                             "-nodes", "-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1",
                             "-keyout", f"{name}.key", "-out", f"{name}.pem")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.source.directory / "right.pem", self.source.directory / "right.key")
        proxy = FaultyProxy(self, self.copy.url, tls)
        self.create()
        self.put("first", ServerSideEncryption="AES256")
        self.source.run("destination", "remove", self.bucket)
        self.source.add_destination(self.bucket, proxy.url, self.copy.keys, "--ca-file", "wrong.pem")
        self.assertRegex(self.source.run("replicate", "add", self.bucket, self.bucket, status=1),
                         "certificate.*--ca-file")
        self.assertEqual(proxy.methods, set())

        self.source.run("destination", "set", self.bucket, "--ca-file", "right.pem")
        self.replicate()
        self.assert_copied()
        self.assertEqual(self.copy.s3.head_object(**self.at("first"))["ServerSideEncryption"], "AES256")

        self.source.run("destination", "set", self.bucket, "--ca-file", "wrong.pem")
        proxy.methods.clear()
        self.put("second")
        poll_until(lambda: "certificate" in self.source.log(), 30, "the failure is logged")
        self.assertRegex(self.source.run("replicate", "status", self.bucket, status=None), "certificate.*--ca-file")
        self.assertEqual((proxy.methods, self.state("second")), (set(), "PENDING"))
        self.source.run("destination", "set", self.bucket, "--ca-file", "right.pem")
        self.assert_copied()

    def test_two_sources_of_one_bucket_leave_each_others_objects_alone(self):
        self.begin("--permanent-deletes", versioned=False)
        other = f"{self.bucket}-other"
        self.source.create_bucket(other, versioned=False)
        for key in ("replaced", "deleted"):
            self.s3.put_object(Bucket=other, Key=key, Body=b"theirs")
        self.source.run("replicate", "add", other, f"{self.bucket}/{self.bucket}")
        self.source.wait(other)
        self.put("replaced", b"ours")
        self.put("deleted", b"theirs")
        self.assertEqual(set(self.failures(2)), {"replaced", "deleted"})
        self.delete("deleted")
        self.assertEqual(set(self.failures()), {"replaced"})
        self.assertEqual(self.copy.bodies(self.bucket), {"replaced": b"theirs", "deleted": b"theirs"})

    def test_a_bucket_that_passes_replicas_on_can_replace_them(self):
        self.begin(versioned=False)
        last = f"{self.bucket}-last"
        self.copy.add_destination(last, self.source.url, self.source.keys)
        self.copy.run("replicate", "add", self.bucket, f"{last}/{last}")
        for store, body in ((self.source, b"first"), (self.source, b"second"), (self.copy, b"third")):
            store.s3.put_object(**self.at("key"), Body=body)
            self.wait()
            self.copy.wait(self.bucket)
            self.assertEqual(self.source.bodies(last), {"key": body})

    def test_only_a_policy_of_the_user_allows_an_origin(self):
        self.copy.create_bucket(self.bucket)
        self.copy.run("user", "create", "writer")
        key = self.copy.query("key", "create", "--user", "writer")
        client = RawClient(self.copy.url, key["id"], key["secret"])
        allow = {"Effect": "Allow", "Action": ["s3:PutObject", "s3:ReplicateObject"],
                 "Resource": f"arn:aws:s3:::{self.bucket}/*"}
        self.copy.s3.put_bucket_policy(Bucket=self.bucket,
                                       Policy=json.dumps({"Statement": [{**allow, "Principal": "*"}]}))
        time = {"x-amz-ballast-modified-ms": "1000"}
        replica = {**time, "x-amz-ballast-replica": f"{'a' * 16}-1-1000"}
        path = f"/{self.bucket}/key"
        poll_until(lambda: client.send("PUT", path, headers=time).status == 200, 30, "the bucket's policy applies")
        self.assertEqual(client.send("PUT", path, headers=replica).status, 403)
        self.assertEqual(client.send("POST", path, query={"uploads": ""}, headers=replica).status, 403)
        (self.copy.directory / "policy").write_text(json.dumps({"Statement": [allow]}))
        self.copy.run("policy", "set", "--user", "writer", "policy")
        poll_until(lambda: client.send("PUT", path, headers=replica).status == 200, 30, "the user's policy applies")


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
