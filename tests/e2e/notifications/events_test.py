# SPDX-License-Identifier: Apache-2.0
"""What webhooks receive from a cluster with two endpoints, also while they fail and shards migrate."""

import hashlib
import itertools
import json
import ssl
import subprocess
import threading
import unittest
import urllib.request

from cluster_case import poll_until
from receiver import Receiver, rule, subscribe
from endpoints_case import ENDPOINTS, EndpointsCase
from s3_errors import error_code

NUMBERS = itertools.count(1)
PUT, DELETE = "s3:ObjectCreated:Put", "s3:ObjectRemoved:Delete"


class EventsTest(EndpointsCase):

    def setUp(self):
        super().setUp()
        self.s3, self.other = self.clients
        self.bucket = f"bucket-{next(NUMBERS)}"
        self.s3.create_bucket(Bucket=self.bucket)

    def webhook(self, *flags, path="", **options):
        receiver = self.enterContext(Receiver(**options))
        receiver.name = f"hook-{next(NUMBERS)}"
        added = self.cluster.ballast("webhook", "add", receiver.name, receiver.url + path, *flags, "--json")
        self.assertEqual(json.loads(added.stdout)["arn"], rule(receiver.name)["QueueArn"])
        self.addCleanup(self.cluster.ballast, "webhook", "remove", receiver.name, "--force", check=False)
        return receiver

    def subscribed(self, *flags, **options):
        receiver = self.webhook(*flags, **options)
        subscribe(self.s3, self.bucket, rule(receiver.name))
        return receiver

    def listed(self, receiver):
        webhooks = json.loads(self.cluster.ballast("webhook", "list", "--json").stdout)["webhooks"]
        return next(one for one in webhooks if one["name"] == receiver.name)

    def drain(self, receiver):
        poll_until(lambda: self.listed(receiver)["backlog_events"] == 0, 10, "events stay queued")

    def write(self, key, body=b"", **more):
        return self.other.put_object(Bucket=self.bucket, Key=key, Body=body, **more)

    def test_a_record_describes_the_committed_version_and_carries_no_other_header(self):
        token = self.scratch / "token"
        token.write_text("the-token\n")
        receiver = self.webhook("--token-file", token, path="/secret-path?a=b")
        subscribe(self.s3, self.bucket, {**rule(receiver.name), "Id": "all"})
        # This endpoint has just stored the configuration, so it knows to send the caller's details.
        put = self.s3.put_object(Bucket=self.bucket, Key="a b/c+d", Body=b"12345", ContentType="text/plain",
                                 Metadata={"camera": "x100"}, Tagging="hidden=tag", CacheControl="no-store")
        record, = receiver.wait(1)
        self.assertRegex(record["s3"]["object"].pop("sequencer"), "^[0-9A-F]{16}$")
        self.assertRegex(record.pop("eventTime"), r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$")
        self.assertEqual(receiver.bodies[0], {"EventName": PUT, "Key": f"{self.bucket}/a b/c+d", "Records": [{
            "eventVersion": "2.0", "eventSource": "minio:s3", "awsRegion": "us-east-1", "eventName": PUT,
            "userIdentity": {"principalId": self.cluster.start_s3()["access_key"]},
            "requestParameters": {"sourceIPAddress": "127.0.0.1", "region": "us-east-1",
                                  "principalId": self.cluster.start_s3()["access_key"]},
            "responseElements": {"x-amz-request-id": put["ResponseMetadata"]["RequestId"],
                                 "x-amz-id-2": put["ResponseMetadata"]["HostId"]},
            "source": {"host": "127.0.0.1", "port": "", "userAgent": ""},
            "s3": {"s3SchemaVersion": "1.0", "configurationId": "all",
                   "bucket": {"name": self.bucket, "arn": f"arn:aws:s3:::{self.bucket}",
                              "ownerIdentity": {"principalId": ""}},
                   "object": {"key": "a+b%2Fc%2Bd", "size": 5, "eTag": hashlib.md5(b"12345").hexdigest(),
                              "contentType": "text/plain",
                              "userMetadata": {"content-type": "text/plain", "X-Amz-Meta-Camera": "x100"}}}}]})
        path, headers = receiver.attempts[0]
        self.assertEqual((path, headers["Authorization"]), ("/secret-path?a=b", "Bearer the-token"))
        self.assertCountEqual(headers, ["Host", "User-Agent", "Accept", "Content-Type", "Content-Length",
                                        "Authorization"])
        self.assertEqual(self.listed(receiver)["buckets"], [self.bucket])
        for flags in ([], ["--json"]):
            self.assertNotRegex(self.cluster.ballast("webhook", "list", *flags).stdout, "secret-path|the-token")

    def test_each_kind_of_change_has_its_event(self):
        receiver, at = self.subscribed("--format", "aws"), {"Bucket": self.bucket, "Key": "d/k"}
        self.write("d/k", bytes(100_000))
        self.other.put_object_tagging(**at, Tagging={"TagSet": []})
        self.other.copy_object(**at, CopySource=at, MetadataDirective="REPLACE")
        self.other.delete_objects(Bucket=self.bucket, Delete={"Objects": [{"Key": "d/k"}, {"Key": "missing"}]})
        self.s3.put_bucket_versioning(Bucket=self.bucket, VersioningConfiguration={"Status": "Enabled"})
        upload = {**at, "UploadId": self.other.create_multipart_upload(**at)["UploadId"]}
        parts = [{"PartNumber": 1, "ETag": self.other.upload_part(**upload, PartNumber=1, Body=bytes(7))["ETag"]}]
        completed = self.other.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
        self.other.copy_object(**at, CopySource=at)
        self.assertEqual(error_code(self.other.put_object, Bucket=self.bucket, Key="d/k", ContentMD5="A" * 22 + "=="),
                         "BadDigest")
        form = self.other.generate_presigned_post(self.bucket, "d/k")
        body = "".join(f'--B\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                       for name, value in {**form["fields"], 'file"; filename="f': "abc"}.items()) + "--B--\r\n"
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(urllib.request.Request(
            form["url"], body.encode(), {"Content-Type": "multipart/form-data; boundary=B"})).close()
        self.put(f"{self.bucket}/d/k", b"by gRPC!")
        marker = self.other.delete_object(**at)["VersionId"]
        self.other.delete_object(**at, VersionId=marker)
        self.drain(receiver)
        objects = [record["s3"]["object"] for record in receiver.records()]
        self.assertEqual([(record["eventName"], record["s3"]["object"].get("size")) for record in receiver.records()], [
            ("ObjectCreated:Put", 100_000), ("ObjectCreated:Copy", 100_000), ("ObjectRemoved:Delete", None),
            ("ObjectCreated:CompleteMultipartUpload", 7), ("ObjectCreated:Copy", 7), ("ObjectCreated:Post", 3),
            ("ObjectCreated:Put", 8), ("ObjectRemoved:DeleteMarkerCreated", None), ("ObjectRemoved:Delete", None)])
        self.assertEqual((objects[3]["versionId"], f'"{objects[3]["eTag"]}"'),
                         (completed["VersionId"], completed["ETag"]))
        self.assertEqual(f'"{objects[6]["eTag"]}"', self.other.head_object(**at)["ETag"])
        self.assertEqual([one["versionId"] for one in objects[7:]], [marker, marker])
        self.assertEqual({one["key"] for one in objects}, {"d/k"})
        sequencers = [one["sequencer"] for one in objects]
        self.assertEqual(sequencers, sorted(set(sequencers)))
        self.assertEqual({name for body in receiver.bodies for name in body}, {"Records"})

    def test_lifecycle_expiration_is_no_removal(self):
        receiver = self.subscribed()
        self.write("old")
        self.drain(receiver)
        self.s3.put_bucket_lifecycle_configuration(Bucket=self.bucket, LifecycleConfiguration={"Rules": [
            {"Status": "Enabled", "Filter": {}, "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]})
        self.cluster.restart_process(ENDPOINTS[1])
        self.assertEqual(receiver.summary(2), [(PUT, "old"), ("s3:LifecycleExpiration:Delete", "old")])

    def test_filters_select_and_odd_keys_arrive_unchanged(self):
        images, removals = self.webhook(), self.webhook()
        subscribe(self.s3, self.bucket, rule(images.name, [PUT], prefix="in ü/", suffix=".jpg"),
                  rule(removals.name, ["s3:ObjectRemoved:*"]))
        odd = [f"in ü/{name}.jpg" for name in ("", "%20+ &=?#", '"\\<a>', "\r\n\t\x01", "日本語🙂", "/../", "k" * 1000)]
        for key in [*odd, "in ü/a.png", "out/in ü/a.jpg"]:
            self.write(key)
        self.other.delete_object(Bucket=self.bucket, Key=odd[1])
        subscribe(self.s3, self.bucket)
        self.assertNotIn("QueueConfigurations", self.other.get_bucket_notification_configuration(Bucket=self.bucket))
        self.write(odd[0])
        self.drain(images)
        self.assertCountEqual(images.summary(len(odd)), [(PUT, key) for key in odd])
        self.assertCountEqual([body["Key"] for body in images.bodies], [f"{self.bucket}/{key}" for key in odd])
        self.assertEqual(removals.summary(1), [(DELETE, odd[1])])

    def test_a_new_bucket_of_the_same_name_has_no_rules(self):
        receiver = self.subscribed(status=503)
        self.s3.delete_bucket(Bucket=self.bucket)
        self.s3.create_bucket(Bucket=self.bucket)
        self.write("k")
        self.assertEqual(self.listed(receiver)["backlog_events"], 0)

    def test_bad_configurations_leave_the_earlier_one(self):
        name = self.subscribed().name
        before = self.s3.get_bucket_notification_configuration(Bucket=self.bucket)["QueueConfigurations"]
        for rules in ([rule("missing")], [{**rule(name), "QueueArn": name}], [rule(name, [])],
                      [{**rule(name), "QueueArn": f"arn:minio:sqs::{name}:kafka"}], [rule(name, ["s3:*"])],
                      [rule(name, ["s3:ObjectRestore:*"])], [rule(name, infix="a")], [rule(name, suffix="*.jpg")],
                      [rule(name, prefix="a", Prefix="b")], [rule(name, prefix="a" * 1025)], [rule(name)] * 2,
                      [{**rule(name, prefix=prefix), "Id": "same"} for prefix in "ab"]):
            with self.subTest(rules):
                self.assertEqual(error_code(lambda: subscribe(self.s3, self.bucket, *rules)), "InvalidArgument")
        self.assertEqual(self.other.get_bucket_notification_configuration(Bucket=self.bucket)["QueueConfigurations"],
                         before)

    def test_bad_webhooks_are_refused(self):
        receiver, lines = self.subscribed(), self.scratch / "lines"
        lines.write_text("one\ntwo\n")
        for message, *arguments in (("already exists", "add", receiver.name, receiver.url),
                                    ("name has", "add", "a/b", receiver.url), ("URL must", "add", "a", "no-scheme"),
                                    ("one line", "add", "a", receiver.url, "--token-file", lines),
                                    ("--token-file", "add", "a", receiver.url, "--token-file", self.scratch / "none"),
                                    ("PEM", "add", "a", receiver.url, "--ca-file", lines),
                                    ("minio or aws", "add", "a", receiver.url, "--format", "xml"),
                                    ("no such webhook", "remove", "a"), (self.bucket, "remove", receiver.name)):
            done = self.cluster.ballast("webhook", *arguments, check=False)
            self.assertNotEqual(done.returncode, 0, arguments)
            self.assertIn(message, done.stderr)

    def test_failing_receivers_hold_back_only_their_own_events(self):
        hanging, moved, picky, released = self.webhook(), self.webhook(status=307), self.webhook(), threading.Event()
        self.addCleanup(released.set)
        hanging.respond = lambda body: released.wait() and 200
        picky.respond = lambda body: 400 if body["Key"].endswith("/0") else 200
        subscribe(self.s3, self.bucket, *(rule(one.name) for one in (hanging, moved, picky)))
        events = [(PUT, str(number)) for number in range(20)]
        for _, key in events:
            self.write(key)
        self.assertCountEqual(picky.summary(19), events[1:])
        poll_until(lambda: len(moved.attempts) > 20, 10, "nothing is sent again")
        self.assertEqual({path for path, _ in moved.attempts}, {"/"})
        self.assertEqual([self.listed(one)["backlog_events"] for one in (hanging, moved)], [20, 20])
        released.set()
        for receiver in (hanging, moved, picky):
            receiver.respond_with(200)
        for receiver in (hanging, moved, picky):
            self.assertCountEqual(receiver.summary(20), events)

    def test_events_that_make_the_receiver_fail_hold_back_only_their_own_keys(self):
        def respond(body):
            if "/crash" in body["Key"]:
                raise ConnectionError
            return 503 if "/busy" in body["Key"] else 200
        receiver = self.subscribed()
        receiver.respond = respond
        for number in range(10):
            self.write(f"crash{number}")
            self.write(f"busy{number}")
        self.other.delete_object(Bucket=self.bucket, Key="busy0")
        self.write("good")
        self.assertEqual(receiver.summary(1), [(PUT, "good")])
        poll_until(lambda: self.listed(receiver)["failing_keys"] == 20, 10, "the failures are not recorded")
        receiver.respond_with(200)
        self.assertEqual([event for event, key in receiver.summary(22) if key == "busy0"], [PUT, DELETE])

    def test_a_dead_webhook_refuses_no_write_and_fails_the_check_until_it_is_removed(self):
        receiver, stored = self.subscribed(status=503), 1050
        self.s3.put_bucket_versioning(Bucket=self.bucket, VersioningConfiguration={"Status": "Enabled"})
        for _ in range(50):
            self.write("k", Metadata={"a": "x" * 6000})
        self.s3.delete_objects(Bucket=self.bucket, Delete={"Objects": [{"Key": "k"}] * 1000, "Quiet": True})
        poll_until(lambda: self.listed(receiver)["failing_keys"] == 1, 10, "the failure is not recorded")
        status = self.cluster.ballast("status", "-v", "--check", check=False)
        self.assertEqual(status.returncode, 1)
        self.assertRegex(status.stdout, f"'{receiver.name}' has {stored} undelivered .*HTTP status 503.*webhook list")
        removed = self.cluster.ballast("webhook", "remove", receiver.name, "--force", "--json")
        self.assertEqual(json.loads(removed.stdout)["discarded_events"], stored)
        self.assertNotIn(receiver.name, self.cluster.ballast("status", "-v").stdout)
        self.assertEqual(error_code(self.write, key="k"), "ok")
        poll_until(lambda: "s3.events_discarded" in "".join(map(self.cluster.log, ENDPOINTS)), 60,
                   "the later event is not discarded")

    def test_https_needs_a_trusted_certificate(self):
        certificate, key = self.scratch / "certificate", self.scratch / "key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-keyout", key, "-out", certificate, "-days", "2", "-subj", "/CN=receiver",
                        "-addext", "subjectAltName=IP:127.0.0.1"], check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        receiver = self.subscribed(tls=tls)
        self.write("k")
        poll_until(lambda: f'webhook={receiver.name} error="SSL' in "".join(map(self.cluster.log, ENDPOINTS)), 10,
                   "the failure is not logged")
        self.assertEqual(receiver.attempts, [])
        self.cluster.ballast("webhook", "add", receiver.name, receiver.url, "--ca-file", certificate, "--replace")
        self.assertEqual(receiver.summary(1), [(PUT, "k")])

    def test_the_backlog_migrates_and_survives_a_crash_of_everything(self):
        receiver, keys = self.subscribed(status=503), [str(number) for number in range(24)]
        for key in keys:
            self.write(key)
        self.cluster.ballast("group", "join", 2, *self.cluster.add_group(2), "--no-wait")

        def counted_until_migrated():
            self.assertEqual(self.listed(receiver)["backlog_events"], len(keys))
            return "from_group" not in self.cluster.ballast("shards", "--json").stdout
        poll_until(counted_until_migrated, 120, "shards still migrate")
        for key in keys:
            self.other.delete_object(Bucket=self.bucket, Key=key)
        for name in (*ENDPOINTS, *self.cluster.names("master")):
            self.cluster.kill_process(name)
        receiver.respond_with(200)
        self.cluster.start_all()
        events = receiver.summary(2 * len(keys))
        sequencers = dict(zip(events, (record["s3"]["object"]["sequencer"] for record in receiver.records())))
        self.assertCountEqual(events, itertools.product([PUT, DELETE], keys))
        for key in keys:
            self.assertLess(sequencers[PUT, key], sequencers[DELETE, key])
        self.drain(receiver)


if __name__ == "__main__":
    unittest.main()
