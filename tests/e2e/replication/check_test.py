# SPDX-License-Identifier: Apache-2.0
"""The background check of a copy, and `replicate verify --read-data`."""

import json
import os
import re
import unittest

from cluster_case import full_only, poll_until
from conda_tools import needs
from manual_blocks import marked
from mock_clouds import Amazon
from mock_store import Response, error
from replication_case import ReplicationCase, now_ms
from s3_stores import Minio

EXPIRATION = (b"<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>expired</Prefix></Filter>"
              b"<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>")


class CheckCase(ReplicationCase):

    def check_every(self, interval, *flags, status=0):
        return self.source.run("destination", "set", self.bucket, "--check-interval", interval, *flags, status=status)

    def await_passes(self, count=1):
        """Each pass begins by reading the bucket's versioning, so the last one has ended when the next begins."""
        seen = []
        self.proxy.fault = lambda exchange: exchange.path == f"/{self.bucket}?versioning=" and seen.append(1)
        poll_until(lambda: len(seen) > count, 60, "the check runs")

    def checked(self, **wanted):
        return self.progress(lambda seen: "check" in seen and seen["check"]["finished_unix_ms"] and
                             wanted.items() <= seen["check"].items())

    def findings(self, code="COPY_DIFFERS"):
        return [one["text"] for one in self.source.query("status", status=None)["findings"] if code in one["code"]]

    def verify(self, *flags, status=0):
        return self.source.run("replicate", "verify", self.bucket, *flags, status=status)

    def fill(self, *keys, size=20, **options):
        self.begin(**options)
        for key in keys:
            self.put(key, os.urandom(size))
        self.wait()


class CloudTest(CheckCase):
    COPY = Amazon

    def setUp(self):
        super().setUp()
        self.copy.before, self.copy.unlisted, self.copy.page_max = lambda request: None, set(), 1000

    @property
    def stored(self):
        return self.copy.buckets[self.bucket].keys

    def damage(self, key, index=-1):
        """Changes the last byte, and keeps the ETag."""
        version = self.stored[key][index]
        version.body = version.body[:-1] + bytes([version.body[-1] ^ 1])

    def await_data(self, bodies):
        def arrived():
            with self.copy.lock:
                return self.bucket in self.copy.buckets and bodies == {
                    key: versions[-1].body for key, versions in self.stored.items()}
        poll_until(arrived, 60, "the copy is repaired")

    def test_lost_and_damaged_objects_and_a_deleted_bucket_come_back(self):
        self.fill("lost", "damaged", "intact", size=10_000)
        bodies = self.source.bodies(self.bucket)
        self.copy.s3.put_object(**self.at("extra"), Body=b"theirs")
        del self.stored["lost"]
        self.damage("damaged")
        self.check_every("1s", "--check-bytes", "24KiB")
        self.await_data({**bodies, "extra": b"theirs"})
        self.assertEqual({key: len(versions) for key, versions in self.stored.items()},
                         {"lost": 1, "damaged": 2, "intact": 1, "extra": 1})
        del self.copy.buckets[self.bucket]
        self.await_data(bodies)
        self.assertEqual(self.copy.buckets[self.bucket].versioning, "Enabled")
        self.wait()

    def test_what_cannot_be_repaired_withdraws_the_time_until_it_is_fixed(self):
        self.fill("archived", "expired", "hidden", "taken", "vanishing", versioned=False)
        self.copy.s3.put_object(**self.at("taken"), Body=b"theirs")
        self.copy.unlisted.add("hidden")
        del self.stored["expired"]
        written = []

        def before(request):
            if request.operation == "ListObjectsV2":
                self.stored.pop("vanishing", None)
            if request.operation == "PutObject":
                written.append(request.key)
            if request.operation == "GetObject" and request.key == "archived":
                return error(403, "InvalidObjectState")
            return Response(200, EXPIRATION) if request.operation == "GetBucketLifecycle" else None
        self.copy.before = before
        self.check_every("1s")
        poll_until(lambda: len(written) >= 3, 60, "it is sent again")
        progress = self.checked(differing_keys=3, expired_keys=1, unread_keys=1, repaired_keys=0)
        self.assertEqual(written, ["vanishing"] * 3)
        self.assertEqual((progress["state"], progress.get("complete_unix_ms")), ("differs", None))
        self.assertRegex(self.source.run("replicate", "wait", self.bucket, "--limit", "1ms", status=1),
                         r"(?s)hidden: .*does not list.*taken: somebody else.*vanishing: .*after 3 repairs")
        self.assertIn("3 keys missing or different", self.findings()[0])

        self.copy.before, self.copy.unlisted = lambda request: None, set()
        del self.stored["taken"]
        self.verify("--repair")
        self.wait()
        poll_until(lambda: not self.findings(), 30, "the finding ends")

    def test_verify_reads_the_data_on_request(self):
        self.fill("key", "key")
        for _ in range(2):
            self.damage("key")
            self.verify()
            self.assertRegex(self.verify("--read-data", "--repair"), r"other content\n.*1 will be sent again")
            self.wait()
            self.assertIn("40 B read", self.verify("--read-data"))
        self.damage("key", 0)
        self.assertIn("cannot be replaced", self.verify("--read-data", "--repair", status=1))
        self.assertEqual(len(self.stored["key"]), 4)

    def test_an_old_version_that_the_destination_expires_is_no_difference(self):
        self.fill("key", "key")
        del self.stored["key"][0]
        self.assertIn("cannot be inserted", self.verify(status=1))
        rules = re.sub(b"<Filter>.*</Expiration>", b"<NoncurrentVersionExpiration><NewerNoncurrentVersions>0"
                       b"</NewerNoncurrentVersions></NoncurrentVersionExpiration>", EXPIRATION)
        self.copy.before = lambda request: request.operation == "GetBucketLifecycle" and Response(200, rules)
        self.assertIn("0 missing", self.verify())

    def test_what_verify_finds_withdraws_the_time_until_it_is_repaired(self):
        self.fill(*map(str, range(34)))
        self.stored.clear()
        self.verify(status=1)
        progress = self.progress()
        self.assertEqual((progress["state"], progress.get("complete_unix_ms")), ("differs", None))
        self.assertEqual(progress["check"]["differing_keys"], 34)
        self.verify("--repair")
        self.wait()

    def test_verify_counts_an_unlisted_key_as_missing(self):
        self.fill("hidden", versioned=False)
        self.copy.unlisted.add("hidden")
        self.assertRegex(self.verify("--repair", status=1), "missing .*hidden: .*does not list")

    def test_a_change_in_flight_is_no_difference_and_wait_says_why_it_waits(self):
        self.fill("key")
        marker = self.delete("key")
        self.wait()
        self.copy.before = lambda request: request.method == "DELETE" and error(403, "AccessDenied")
        self.delete("key", marker)
        self.failures()
        with self.subTest("verify"):
            self.assertIn("1 pending, 0 missing, 0 different", self.verify())
        self.assertRegex(self.source.run("replicate", "wait", self.bucket, "--limit", "1ms", status=1),
                         "failing +key: .*AccessDenied")

    def test_the_documented_record_is_read_and_verify_ends_its_findings(self):
        self.fill()
        self.assertIn("--check-interval must be", self.check_every("1ms", status=None))
        self.assertIn("at least 10", self.check_every("1s", "--check-requests", 1, status=None))
        self.assertIn("up to 2000 requests and 256", self.source.run("destination", "set", self.bucket, "--no-ca-file"))
        uuid = self.source.query("replicate", "list", self.bucket)["targets"][0]["arn"].split(":")[4]
        record = json.loads(marked("replication/FORMATS.md", "check"))
        file = self.scratch / "record"
        file.write_text(json.dumps({**record, "running": False, "started_unix_ms": now_ms()}))
        self.source.run("put", file, f".ballast/s3/checks/targets/{uuid}")
        self.assertIn("checked  2026-12-23T12:01:40Z: 41 keys compared",
                      self.source.run("replicate", "status", self.bucket))
        self.assertIn("1 key lost or damaged, and sent again", self.findings()[0])
        self.verify()
        self.assertEqual(self.findings(), [])

    @full_only
    def test_turning_the_check_off_keeps_the_time_withdrawn_until_the_copy_is_whole(self):
        self.fill("first", "second", versioned=False)
        self.source.create_bucket("intact")
        self.source.run("replicate", "add", "intact", self.bucket)

        def intact_has_record():
            return "check" in self.source.query("replicate", "status", "intact")["targets"][0]
        self.copy.unlisted = {"first"}
        self.check_every("1s")
        self.checked(differing_keys=1)
        poll_until(intact_has_record, 30, "both are checked")
        self.check_every("0s")
        poll_until(lambda: not intact_has_record(), 30, "the check is off")
        self.assertEqual(self.progress()["state"], "differs")
        self.copy.unlisted = {"second"}
        self.verify(status=1)
        self.assertIsNone(self.progress().get("complete_unix_ms"))
        self.copy.unlisted = set()
        self.verify()
        self.wait()

    @full_only
    def test_data_that_cannot_be_read_is_replaced_unless_the_store_throttles(self):
        self.fill("key", versioned=False)
        old = self.stored["key"][0]
        for code, status in (("SlowDown", 1), ("InternalError", 0)):
            self.copy.before = lambda request, code=code: request.operation == "GetObject" and error(503, code)
            self.verify("--read-data", "--repair", status=status)
            self.wait()
            self.assertEqual(self.stored["key"][0] is old, code == "SlowDown")

    @full_only
    def test_the_cursor_and_the_used_budget_survive_a_restart(self):
        self.fill(*(f"{number:02}" for number in range(40)))
        self.copy.page_max = 2
        self.copy.calls.clear()
        self.check_every("1s", "--check-requests", 10, "--check-bytes", 0)
        self.progress(lambda seen: seen.get("check", {}).get("running_keys"))
        self.check_every("1h")
        self.source.kill()
        self.source.start()
        self.assertLess(self.progress()["check"]["running_keys"], 40)
        self.check_every("1h", "--check-requests", 100)
        self.checked(keys=40, read_bytes=0, differing_keys=0)
        self.assertLess(self.copy.calls["ListObjectVersions"], 25)


@full_only
class BallastTest(CheckCase):

    def test_concurrent_changes_raise_no_alarm(self):
        self.fill("a", "b", "c")
        self.check_every("1s")
        passes = set()
        while len(passes) < 8:
            self.put("a")
            self.s3.put_object_acl(**self.at("b"), ACL=("private", "public-read")[len(passes) % 2])
            marker, version = self.delete("c"), self.put("d")
            self.verify("--read-data")
            self.delete("c", marker)
            self.delete("d", version)
            check = self.progress().get("check", {})
            self.assertFalse(check.get("differing_keys") or check.get("repaired_keys") or check.get("error"), check)
            passes.add(check.get("finished_unix_ms"))

    def test_a_standby_is_repaired_until_it_is_promoted(self):
        self.source.create_bucket(self.bucket, versioned=False)
        self.source.run("replicate", "add", "--all", self.bucket)
        self.addCleanup(self.source.run, "replicate", "remove", "--all")
        self.put("key")
        self.source.wait()
        self.copy.s3.delete_object(**self.at("key"))
        self.check_every("1s")
        poll_until(lambda: self.copy.listing(self.bucket), 60, "it is sent again")
        self.source.wait()
        self.copy.run("replicate", "promote")
        self.addCleanup(self.copy.run, "replicate", "demote")
        self.copy.s3.delete_object(**self.at("key"))
        self.progress(lambda seen: "promoted" in seen["check"]["error"])
        self.copy.s3.delete_bucket(Bucket=self.bucket)
        self.await_passes()
        self.assertEqual(self.progress()["pending_keys"], 0)
        self.assertNotIn(self.bucket, [one["Name"] for one in self.copy.s3.list_buckets()["Buckets"]])


@needs("minio")
class MinioTest(CheckCase):
    COPY = Minio

    def check_hidden_keys(self, versioned):
        self.fill("a", "photos", "photos/0.jpg", "photos/1.jpg", "photos/sub/2.jpg", "z/z", versioned=versioned)
        self.assertIn("3 missing, 0 different, 0 extra; 3 cannot be repaired", self.verify("--repair", status=1))
        self.check_every("1s")
        self.checked(keys=6, differing_keys=3, repaired_keys=0)

    def test_keys_behind_an_object_are_missing(self):  # minio#18258
        self.check_hidden_keys(versioned=False)

    def test_versions_behind_an_object_are_missing(self):
        self.check_hidden_keys(versioned=True)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
