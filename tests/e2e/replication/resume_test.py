# SPDX-License-Identifier: Apache-2.0
"""Interrupted uploads continue with their next part, in replication and in imports."""

import collections
import contextlib
import os
import unittest
from urllib.parse import parse_qs, urlsplit

from cluster_case import full_only, poll_until
from raw_client import RawClient
from replication_case import ReplicationCase, put_in_parts

SPLIT = os.urandom(1_000_003) * 34  # three parts


def part_of(exchange):
    return int(parse_qs(urlsplit(exchange.path).query).get("partNumber", [0])[0])


def completes(exchange):
    return exchange.method == "POST" and "uploadId=" in exchange.path


class ResumeTest(ReplicationCase):

    def setUp(self):
        super().setUp()
        self.stored = []  # the numbers of the parts that have reached the copy
        self.proxy.fault = lambda exchange: part_of(exchange) and self.stored.append(part_of(exchange))

    def put_parts(self):
        put_in_parts(self.s3, self.bucket, "key", [os.urandom(400_000) for _ in range(3)])

    def refuse(self, selects, status):
        self.proxy.intercept = lambda exchange: selects(exchange) and setattr(exchange, "status", status)

    @contextlib.contextmanager
    def stuck_at_the_third_part(self):
        """That request never reaches the copy."""
        def drop(exchange):
            exchange.dropped = part_of(exchange) == 3
            return exchange.dropped
        with self.held(drop) as await_write:
            self.replicate()
            await_write()
            yield
            self.proxy.intercept = lambda exchange: None

    @contextlib.contextmanager
    def failing_at_the_third_part(self):
        self.refuse(lambda exchange: part_of(exchange) == 3, 403)
        self.replicate()
        self.failures()
        yield
        self.proxy.intercept = lambda exchange: None

    def assert_arrived(self, *parts):
        self.assert_copied()
        self.assertEqual(self.stored, list(parts))
        self.assertEqual(self.copy.uploads(self.bucket, "key"), [])

    def assert_like_one_put(self):
        original, replica = (store.s3.head_object(**self.at("key"), ChecksumMode="ENABLED", PartNumber=1)
                             for store in (self.source, self.copy))
        for name in ("ETag", "ChecksumSHA256", "ChecksumCRC32C", "PartsCount", "ContentLength", "ServerSideEncryption"):
            self.assertEqual(replica.get(name), original.get(name), name)

    def test_a_single_put_resumes_and_keeps_its_digests(self):
        self.create()
        self.put("key", SPLIT, ChecksumAlgorithm="SHA256")
        with self.failing_at_the_third_part():
            self.assertEqual(self.stored, [1, 2])
        self.assert_arrived(1, 2, 3)
        self.assert_like_one_put()

    @full_only
    def test_an_encrypted_single_put_resumes_after_a_kill(self):
        self.create()
        self.source.run("destination", "set", self.bucket, "--allow-plaintext")
        self.put("key", SPLIT, ServerSideEncryption="AES256")
        with self.stuck_at_the_third_part():
            self.source.kill()
        self.source.start()
        self.assert_arrived(1, 2, 3)
        self.assert_like_one_put()

    def test_parts_survive_new_settings(self):
        self.create()
        self.put_parts()
        with self.stuck_at_the_third_part():
            self.proxy.intercept = lambda exchange: None
            self.source.run("destination", "set", self.bucket, "--bandwidth", "1GiB")
            self.assert_arrived(1, 2, 3)

    def test_parts_survive_failed_completions(self):
        statuses = [403, 200]

        def fail(exchange):
            if completes(exchange) and statuses:
                exchange.status, exchange.body = statuses.pop(), b"<Error><Code>InternalError</Code></Error>"
        self.begin()
        self.proxy.intercept = fail
        self.put_parts()
        self.assert_arrived(1, 2, 3)

    def test_a_stored_part_with_other_bytes_is_sent_again(self):
        self.create()
        self.put_parts()
        with self.failing_at_the_third_part():
            upload, = self.copy.uploads(self.bucket, "key")
            self.copy.s3.upload_part(**self.at("key"), UploadId=upload, PartNumber=2, Body=bytes(400_000))
        self.assert_arrived(1, 2, 3, 2)

    def test_an_overwritten_object_uses_no_earlier_part(self):
        self.create(versioned=False)
        self.put_parts()
        with self.failing_at_the_third_part():
            self.put_parts()
        self.assert_arrived(1, 2, 1, 2, 3)

    def test_removing_the_rule_aborts_the_upload(self):
        self.create()
        self.put_parts()
        with self.stuck_at_the_third_part():
            self.source.run("replicate", "remove", self.bucket)
            poll_until(lambda: not self.copy.uploads(self.bucket, "key"), 30, "the upload is aborted")

    def test_retry_after_pauses_other_buckets_until_the_destination_is_changed(self):
        requests = []

        def throttle(exchange):
            requests.append(exchange.path)
            exchange.status, exchange.headers = 503, {"retry-after": "Sun, 01 Jan 2090 00:00:00 GMT"}
        self.begin()
        self.source.create_bucket("other")
        self.source.run("replicate", "add", "other", self.bucket)
        self.proxy.intercept = throttle
        self.put("key")
        poll_until(lambda: requests, 30, "a delivery is attempted")
        self.source.run("replicate", "wait", self.bucket, "--limit", "1s", status=1)
        self.proxy.intercept = lambda exchange: None
        self.s3.put_object(Bucket="other", Key="key")
        self.source.run("replicate", "wait", "other", "--limit", "2s", status=1)
        self.source.run("destination", "set", self.bucket, "--bandwidth", "1GiB")
        for bucket in (self.bucket, "other"):
            self.source.run("replicate", "wait", bucket, "--limit", "1m")

    @full_only
    def test_a_changed_destination_retries_all_failing_keys(self):
        attempts = collections.Counter()
        self.begin()
        self.refuse(lambda exchange: exchange.writes() and not attempts.update([exchange.key]), 403)
        keys = [f"key{number}" for number in range(300)]
        for key in keys:
            self.put(key)
        for change in range(9):  # without them, the delays would reach minutes
            self.progress(lambda seen: seen["failing_keys"] == len(keys))
            before = attempts.copy()
            self.source.run("destination", "set", self.bucket, "--bandwidth", f"{change + 1}GiB")
            poll_until(lambda: all(attempts[key] > before[key] for key in keys), 5, "all keys are retried")

    def run_import(self, status):
        self.copy.call("ballast", "import", self.source.url, self.bucket, "--destination", self.proxy.url,
                       "--retries", "0", status=status, BALLAST_SOURCE_KEY=self.source.keys[0],
                       BALLAST_SOURCE_SECRET=self.source.keys[1])

    def assert_import_resumes(self):
        self.refuse(completes, 503)
        self.run_import(status=1)
        self.proxy.intercept = lambda exchange: None
        self.run_import(status=0)
        self.assert_equal_buckets()
        self.assertEqual(self.stored, [1, 2, 3])

    def test_an_import_continues_the_upload_of_an_earlier_run(self):
        self.create()
        self.put_parts()
        self.assert_import_resumes()

    @full_only
    def test_an_import_resumes_a_single_put(self):
        self.create()
        self.put("key", SPLIT, ChecksumAlgorithm="SHA256")
        self.assert_import_resumes()
        self.assert_like_one_put()

    def test_only_a_peer_sets_digests_and_only_valid_ones(self):
        self.create()
        (self.copy.directory / "policy").write_text(
            '{"Statement": [{"Effect": "Allow", "Action": "s3:PutObject", "Resource": "*"}]}')
        key = self.copy.query("key", "create", "--policy", "policy")
        user, peer = RawClient(self.copy.url, key["id"], key["secret"]), RawClient(self.copy.url, *self.copy.keys)
        upload = self.copy.s3.create_multipart_upload(**self.at("key"))["UploadId"]
        self.copy.s3.upload_part(**self.at("key"), UploadId=upload, PartNumber=1, Body=b"x")
        path, md5 = f"/{self.bucket}/key", "a" * 32
        body = "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber></Part></CompleteMultipartUpload>"
        for client, value, status in ((user, md5, 403), (peer, "a", 400), (peer, md5 + "&x-amz-acl=public", 400),
                                      (peer, md5 + "&x-amz-checksum-crc32=a", 400), (peer, md5, 200), (peer, md5, 200)):
            responses = (client.send("POST", path, {"uploads": ""}, {"x-amz-ballast-fingerprint": value}),
                         client.send("POST", path, {"uploadId": upload}, {"x-amz-ballast-whole": "etag=" + value},
                                     body))
            self.assertEqual([response.status for response in responses], [status, status], value)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
