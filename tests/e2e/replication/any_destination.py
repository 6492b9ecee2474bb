# SPDX-License-Identifier: Apache-2.0
"""What must hold for every kind of destination. A comment names the bug of another store that a test is about."""

import datetime
import os
import time

from cluster_case import poll_until
from replication_case import PART, future_day, moment_between, now_ms, put_in_parts
from s3_errors import error_code
from s3_stores import Ballast

ODD_KEYS = ("a b+c%20&=?#", "ünï/ço€de", "a.b", "a/b", "a0")
WRITABLE_SECONDS = 5  # for so long an endpoint may go on writing without a master


class Changes:
    """What is sent for each kind of change."""

    def test_versions_arrive_in_order_with_their_attributes(self):  # ceph#12357
        self.begin()
        for key in ODD_KEYS:
            self.put(key, Tagging="a=b&c=d", Metadata={"colour": "dark red"}, ContentType="text/plain",
                     CacheControl="no-store", ContentDisposition="inline", ContentLanguage="de")
        for number in range(9):
            self.put("quick", bytes([number % 3]) * (number * 3000))
            if number % 3 == 1:
                self.delete("quick")
        self.assert_copied()
        self.assertEqual(self.state("quick"), "COMPLETED")
        self.assertEqual(self.source.query("replicate", "verify", self.bucket)["targets"][0]["keys"], 6)

    def test_parts_keep_their_boundaries(self):  # minio#20895
        self.begin()
        put_in_parts(self.s3, self.bucket, "one", [b"the only part"], Tagging="p=1")
        put_in_parts(self.s3, self.bucket, "two", [os.urandom(PART + 1), b"end"], Metadata={"a": "b"})
        self.assert_copied()
        self.assertEqual(self.copy.s3.get_object(**self.at("two"), PartNumber=2)["Body"].read(), b"end")

    def test_removed_tags_stay_removed_when_an_older_update_is_retried(self):  # minio#17989, silo#196
        self.require("tags")
        self.begin()
        old = self.put("key", Tagging="a=1")
        self.put("key", Tagging="current=1")
        self.wait()
        lost = self.lose_first_responses()
        with self.held() as await_write:
            self.s3.put_object_tagging(**self.at("key", old), Tagging={"TagSet": [{"Key": "a", "Value": "2"}]})
            await_write()
            self.s3.delete_object_tagging(**self.at("key", old))
        self.assert_copied()
        self.assertTrue(lost)

    def test_locks_arrive_and_are_never_shortened(self):  # rustfs#7082
        self.require("locks")
        self.begin(locks=True)
        plain = "application/octet-stream"  # SeaweedFS returns no other type once a lock has changed
        self.put("empty", b"", ContentType=plain)
        self.put("kept", ContentType=plain, ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=future_day(3))
        self.put("held", b"", ContentType=plain, ObjectLockLegalHoldStatus="ON")
        self.assert_copied()
        self.s3.put_object_legal_hold(**self.at("empty"), LegalHold={"Status": "ON"})
        self.s3.put_object_retention(**self.at("kept"),
                                     Retention={"Mode": "GOVERNANCE", "RetainUntilDate": future_day(5)})
        self.assert_copied()
        self.s3.put_object_retention(**self.at("kept"), BypassGovernanceRetention=True,
                                     Retention={"Mode": "GOVERNANCE", "RetainUntilDate": future_day(1)})
        self.wait()
        self.assertEqual(self.copy.s3.head_object(**self.at("kept"))["ObjectLockRetainUntilDate"], future_day(5))

    def test_a_retention_that_has_ended_is_left_out(self):  # minio#17095, rustfs#5137
        self.require("locks")
        self.create(locks=True)
        ends = []

        def put_with_a_short_retention():
            ends.append(now_ms() // 1000 + 1 + len(ends))
            until = datetime.datetime.fromtimestamp(ends[-1], datetime.timezone.utc)
            return error_code(self.put, key="key", body=b"x", ObjectLockMode="COMPLIANCE",
                              ObjectLockRetainUntilDate=until) == "ok"
        poll_until(put_with_a_short_retention, 10, "the retention is accepted")
        poll_until(lambda: now_ms() > 1000 * ends[-1], 10, "the retention ends")
        self.replicate()
        self.wait()
        self.assertEqual(self.copy.bodies(self.bucket), {"key": b"x"})

    def test_versions_are_deleted_only_with_permanent_deletes(self):
        self.require("versions")
        self.begin()
        versions = [self.put("key") for _ in range(3)]
        self.wait()
        self.delete("key", versions[0])
        self.wait()
        copied = self.copy.entries(self.bucket)["key"]
        self.assertEqual(len(copied), 2 if self.is_retained("key") else 3)
        self.replicate("--permanent-deletes")
        self.delete("key", versions[2])
        self.wait()
        self.assertEqual(self.copy.entries(self.bucket)["key"], copied[:-1])

    def test_an_unversioned_copy_loses_objects_only_with_permanent_deletes(self):
        self.create(versioned=False)
        self.source.run("replicate", "add", self.bucket, self.bucket)
        for key in ("kept", "deleted", "replaced"):
            self.put(key, b"first")
        self.wait()
        self.delete("kept")
        self.put("replaced", b"second")
        self.wait()
        self.replicate("--permanent-deletes")
        self.delete("deleted")
        self.wait()
        if self.is_retained("kept"):
            self.copy.run("undelete", f"{self.bucket}/kept")
        self.assertEqual(self.copy.bodies(self.bucket), {"kept": b"first", "replaced": b"second"})

    def test_existing_objects_are_copied_before_anything_is_complete(self):  # rustfs#1403, minio#12919, minio#16773
        self.source.create_bucket(self.bucket, versioned=False)
        self.copy.create_bucket(self.bucket)
        self.put("null")
        self.s3.put_bucket_versioning(Bucket=self.bucket, VersioningConfiguration={"Status": "Suspended"})
        if isinstance(self.copy, Ballast):  # MinIO adds no marker to a key without versions
            self.delete("null marker")
        self.s3.put_bucket_versioning(Bucket=self.bucket, VersioningConfiguration={"Status": "Enabled"})
        for key in ("null", "null marker", "deleted", "other"):
            self.put(key)
        with self.held(lambda exchange: exchange.key == "deleted") as await_write:
            self.replicate()
            await_write()
            self.delete("deleted")
            progress = self.progress()
            self.assertEqual((progress["state"], progress.get("complete_unix_ms")), ("first_copy", None))
            self.source.run("replicate", "wait", self.bucket, "--limit", "100ms", status=1)
        self.assert_copied()
        self.assertNotIn("deleted", self.copy.listing(self.bucket))


class Faults:

    def test_everything_arrives_after_an_outage_and_a_restart(self):  # rustfs#2071, seaweedfs#7230, minio#18149
        self.begin()
        self.put("deleted")
        self.wait()
        paths = []

        def drop(exchange):
            paths.append(exchange.path)
            exchange.dropped = True
        self.proxy.intercept = drop
        for key in ("a", "b", "a"):
            self.put(key, os.urandom(10_000))
        self.delete("deleted")
        poll_until(lambda: paths, 30, "a delivery is attempted")
        self.assertEqual(self.state("a"), "PENDING")
        self.source.kill()
        self.source.start()
        self.put("c")
        self.proxy.intercept = lambda exchange: paths.append(exchange.path)
        self.assert_copied()
        self.assertEqual([path for path in paths if path != "/" and not path.startswith(f"/{self.bucket}")], [])

    def test_a_restarted_source_waits_and_then_aborts_only_its_own_uploads(self):
        self.begin()
        theirs = self.copy.s3.create_multipart_upload(**self.at("kept"))["UploadId"]
        keys, sending, writes = ("kept", "removed", "denied"), set(), []

        def refuse_an_abort(exchange):
            if exchange.writes():
                writes.append((time.monotonic(), exchange.path))
            if exchange.method == "DELETE" and exchange.key == "denied":
                exchange.status = 403
        with self.held(lambda exchange: exchange.method == "PUT" and not sending.add(exchange.key)):
            versions = {key: put_in_parts(self.s3, self.bucket, key, [b"part"])["VersionId"] for key in keys}
            poll_until(lambda: len(sending) == 3, 30, "the parts are being sent")
            self.delete("removed", versions["removed"])
            self.source.kill()
        killed = time.monotonic()
        self.assertEqual([len(self.copy.uploads(self.bucket, key)) for key in keys], [2, 1, 1])
        self.proxy.intercept = refuse_an_abort
        self.source.start()
        self.assert_copied()
        self.assertEqual(self.copy.uploads(self.bucket, "removed"), [])
        self.assertEqual([path for _, path in writes if theirs in path], [])
        if "versions" in self.copy.features:  # in Garage, a new object ends the earlier uploads of its key
            self.assertEqual(self.copy.uploads(self.bucket, "kept"), [theirs])
        self.assertIn("replication.upload_left", self.source.log())
        self.assertGreater(writes[0][0] - killed, WRITABLE_SECONDS)

    def test_an_upload_is_aborted_after_the_outage_that_ended_it(self):
        self.begin()
        aborts = []

        def fail_until_the_second_abort(exchange):
            if exchange.method == "DELETE":
                aborts.append(exchange.path)
            if exchange.writes() and exchange.method != "POST" and len(aborts) < 2:
                exchange.status = 503
        self.proxy.intercept = fail_until_the_second_abort
        put_in_parts(self.s3, self.bucket, "key", [b"part"])
        self.assert_copied()
        self.assertEqual(self.copy.uploads(self.bucket, "key"), [])

    def test_lost_responses_double_nothing(self):  # rustfs#1742, rustfs#6824
        self.begin()
        lost = self.lose_first_responses()
        self.put("key")
        self.delete("key")
        self.put("key")
        put_in_parts(self.s3, self.bucket, "parts", [b"part"])
        self.assert_copied()
        self.assertGreaterEqual(len(lost), 4)

    def test_adding_the_rule_again_doubles_nothing(self):  # rustfs#7323, minio#13933
        self.begin()
        for key in ("current", "deleted"):
            self.put(key)
            self.delete(key)
            self.put(key)
        self.delete("deleted")
        self.wait()
        self.source.run("replicate", "remove", self.bucket)
        self.put("current")
        self.replicate()
        self.assert_copied()

    def test_a_removed_marker_does_not_return(self):  # minio#13933, silo#217
        self.require("versions")
        self.begin()
        self.put("key", b"data")
        self.wait()
        self.lose_first_responses()
        with self.held() as await_write:
            marker = self.delete("key")
            await_write()
            self.delete("key", marker)
        self.assert_copied()
        self.source.run("replicate", "verify", self.bucket, "--repair")
        self.assert_copied()
        self.assertEqual(self.copy.bodies(self.bucket), {"key": b"data"})

    def test_a_key_stays_deleted_while_it_has_another_marker(self):
        self.require("versions")
        self.begin()
        self.put("key", b"data")
        markers = [self.delete("key") for _ in range(3)]
        for marker in (markers[2], markers[0], markers[1]):
            self.wait()
            self.assertEqual(self.copy.listing(self.bucket), [])
            self.delete("key", marker)
        self.assert_copied()

    def test_a_destination_that_stores_other_bytes_or_none_is_failing(self):  # rustfs#6853, seaweedfs#3714
        self.begin(versioned=False)
        self.wait()

        def pretend(exchange):
            if exchange.writes() and exchange.key != "good":
                exchange.status = 200
            if exchange.writes() and exchange.key == "other":
                metadata = {name[11:]: value for name, value in exchange.request_headers.items()
                            if name.lower().startswith("x-amz-meta-")}
                stored = self.copy.s3.put_object(**self.at("other"), Body=b"DATA", Metadata=metadata)
                exchange.headers["etag"] = stored["ETag"]
        self.proxy.intercept = pretend
        before = moment_between()
        for key in ("none", "other", "good"):
            self.put(key, b"data")
        self.assertEqual(set(self.failures(2)), {"none", "other"})
        self.assertEqual([self.state(key) for key in ("none", "other", "good")], ["FAILED", "FAILED", "COMPLETED"])
        self.assertGreater(self.progress()["oldest_unix_ms"], before)
        self.heal()
        self.copy.s3.delete_object(**self.at("other"))
        self.assert_copied()

    def test_a_body_that_is_altered_in_transit_is_sent_again(self):
        self.begin()
        altered = set()

        def alter(exchange):
            if exchange.writes() and exchange.method == "PUT" and exchange.key not in altered:
                altered.add(exchange.key)
                exchange.request_body = exchange.request_body.upper()
        self.proxy.intercept = alter
        self.put("small", b"data")
        self.put("large", b"data" * PART)
        put_in_parts(self.s3, self.bucket, "parts", [b"data"])
        self.assert_copied()
        self.assertEqual(len(altered), 3)

    def test_verify_repairs_a_loss_and_keeps_what_others_wrote(self):
        self.begin(versioned=False)
        for key in ("lost", "intact"):
            self.put(key, b"data")
        self.wait()
        self.copy.s3.delete_object(**self.at("lost"))
        self.copy.s3.put_object(**self.at("extra"), Body=b"theirs")
        found = self.source.query("replicate", "verify", self.bucket, status=1)["targets"][0]["differences"]
        self.assertEqual({one["key"]: one["kind"] for one in found}, {"lost": "missing", "extra": "extra"})
        self.source.run("replicate", "verify", self.bucket, "--repair")
        self.wait()
        self.assertEqual(self.copy.bodies(self.bucket), {"lost": b"data", "intact": b"data", "extra": b"theirs"})

    def test_verify_reports_an_overwrite_and_does_not_claim_to_repair_it(self):
        self.begin()
        self.put("key", b"ours")
        self.wait()
        self.copy.s3.put_object(**self.at("key"), Body=b"mine")
        self.assertIn("1 different", self.source.run("replicate", "verify", self.bucket, status=1))
        self.assertRegex(self.source.run("replicate", "verify", self.bucket, "--repair", status=1),
                         r"somebody else wrote.*\n.*0 extra; 1 cannot be repaired")
        self.assertEqual(self.progress()["state"], "differs")

    def test_an_object_that_somebody_else_wrote_is_kept_and_reported(self):
        self.begin(versioned=False)
        self.copy.s3.put_object(**self.at("key"), Body=b"theirs")
        self.put("key", b"ours")
        self.assertEqual(set(self.failures()), {"key"})
        self.assertEqual(self.copy.bodies(self.bucket), {"key": b"theirs"})
