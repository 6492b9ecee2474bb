# SPDX-License-Identifier: Apache-2.0
"""Races between S3 calls: DeleteBucket against writes, metadata updates against each other and
against writes, and the lifecycle sweep against changes of its rules."""

import concurrent.futures
import datetime
import hashlib
import itertools
import json
import threading
import unittest

import paused_writes
from cluster_case import FULL, full_only, poll_until, scaled
from endpoints_case import ENDPOINTS, EndpointsCase
from paused_writes import KEY, LARGE_BYTES, SMALL_BYTES
from s3_errors import error_code

CHUNKED_BYTES = 200_000
PROMPTLY = 0.005  # seconds between polls for a state that soon passes
NUMBERS = itertools.count(1)


def new_bucket(s3, name):
    bucket = f"{name}-{next(NUMBERS)}"
    s3.create_bucket(Bucket=bucket)
    return bucket


def keys(s3, bucket):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket)
    return [entry["Key"] for page in pages for entry in page.get("Contents", [])]


def uploads(s3, bucket):
    return [upload["Key"] for upload in s3.list_multipart_uploads(Bucket=bucket).get("Uploads", [])]


def together(*functions):
    """Runs them in threads that start at the same moment; returns their results."""
    barrier = threading.Barrier(len(functions))

    def run(function):
        barrier.wait()
        return function()
    with concurrent.futures.ThreadPoolExecutor(len(functions)) as pool:
        return list(pool.map(run, functions))


class BucketLifetimeTest(EndpointsCase):
    WRITES = ((paused_writes.put, SMALL_BYTES), (paused_writes.put, LARGE_BYTES),
              (paused_writes.form, SMALL_BYTES), (paused_writes.form, LARGE_BYTES),
              (paused_writes.part, SMALL_BYTES), (paused_writes.part, LARGE_BYTES),
              (paused_writes.complete, SMALL_BYTES))

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.groups = {1: [cls.cluster.address("master1")], 2: cls.cluster.add_group(2)}
        cls.owner = 1

    def migrate(self):
        """Moves every shard to the other group."""
        source, target = self.owner, 3 - self.owner
        self.cluster.ballast("group", "join", target, *self.groups[target], "--timeout=200s")
        self.cluster.ballast("group", "leave", source, "--timeout=200s")
        type(self).owner = target

        def served():
            status = json.loads(self.cluster.ballast("status", "--json", check=False).stdout or "{}")
            return {member["group_id"]: member["shard_count"] for member in status.get("members", [])
                    if member.get("is_leader")}
        poll_until(lambda: served() == {target: self.SHARDS}, 20, f"group {target} does not serve all shards")

    def restart_masters(self):
        for name in self.cluster.names("master"):
            self.cluster.restart_process(name, kill=True)
        self.cluster.wait_ready()

    def assert_empty(self, bucket):
        for s3 in self.clients:
            self.assertEqual((keys(s3, bucket), uploads(s3, bucket)), ([], []))
            self.assertEqual(error_code(s3.get_object, Bucket=bucket, Key=KEY), "NoSuchKey")

    def race(self, before_delete=lambda: None, after_delete=lambda: None, same_endpoint=FULL):
        """Pauses each kind of write in a bucket of its own, and deletes the bucket through the other endpoint, and with
        `same_endpoint` also through the writer's. The name is created again before or after the write finishes."""
        writer = self.clients[0]
        deleters = self.clients if same_endpoint else self.clients[1:]
        races = []
        for (begin, size), deleter, early in itertools.product(self.WRITES, deleters, (False, True)):
            if early and (begin, size) == (paused_writes.form, SMALL_BYTES):
                continue  # nothing shows that the endpoint has seen the fields, so it may use the new bucket
            bucket = new_bucket(writer, "race")
            request = begin(writer, bucket, size)
            self.addCleanup(request.close)
            label = {"write": begin.__name__, "size": size, "same_endpoint": deleter is writer, "created_early": early}
            races.append((label, bucket, request, deleter))
        before_delete()
        deletions = [error_code(deleter.delete_bucket, Bucket=bucket) for _, bucket, _, deleter in races]
        for label, bucket, _, deleter in races:
            if label["created_early"]:
                deleter.create_bucket(Bucket=bucket)
        after_delete()
        for (label, bucket, request, deleter), deletion in zip(races, deletions):
            with self.subTest(**label):
                write = request.finish()
                if deletion != "ok":
                    self.assertIn(deletion, ("BucketNotEmpty", "OperationAborted"))
                    self.assertEqual(write, "ok")
                    deleter.delete_object(Bucket=bucket, Key=KEY)
                    deleter.delete_bucket(Bucket=bucket)
                else:
                    self.assertIn(write, ("NoSuchBucket", "NoSuchUpload", "OperationAborted"))
                deleter.create_bucket(Bucket=bucket)
                self.assert_empty(bucket)
                writer.put_object(Bucket=bucket, Key=KEY, Body=b"new")
                self.assertEqual(deleter.get_object(Bucket=bucket, Key=KEY)["Body"].read(), b"new")

    def test_delete_bucket_during_writes(self):
        self.race(same_endpoint=True)

    @full_only
    def test_shards_migrate_before_delete_bucket(self):
        self.race(before_delete=self.migrate)

    def test_shards_migrate_after_delete_bucket(self):
        self.race(after_delete=self.migrate)

    @full_only
    def test_masters_restart_before_delete_bucket(self):
        self.race(before_delete=self.restart_masters)

    def test_masters_restart_after_delete_bucket(self):
        self.race(after_delete=self.restart_masters)

    def check_cached_bucket(self):
        """The first endpoint uses a bucket just before the second one deletes it."""
        cached, other = self.clients
        source = new_bucket(other, "source")
        other.put_object(Bucket=source, Key=KEY, Body=b"source")
        writes = {"small put": (cached.put_object, {"Body": b"small"}),
                  "chunked put": (cached.put_object, {"Body": bytes(CHUNKED_BYTES)}),
                  "large put": (cached.put_object, {"Body": bytes(LARGE_BYTES)}),
                  "copy": (cached.copy_object, {"CopySource": f"{source}/{KEY}"}),
                  "create upload": (cached.create_multipart_upload, {})}
        for (name, (write, arguments)), missing in itertools.product(writes.items(), (True, False)):
            with self.subTest(name, written_while_missing=missing):
                bucket = new_bucket(other, "cached")
                cached.put_object(Bucket=bucket, Key="first", Body=b"")
                cached.delete_object(Bucket=bucket, Key="first")
                other.delete_bucket(Bucket=bucket)
                if missing:
                    self.assertEqual(error_code(write, Bucket=bucket, Key=KEY, **arguments), "NoSuchBucket")
                other.create_bucket(Bucket=bucket)
                self.assertEqual((keys(other, bucket), uploads(other, bucket)), ([], []))
                write(Bucket=bucket, Key=KEY, **arguments)
                self.assertEqual(keys(other, bucket) + uploads(other, bucket), [KEY])

    def test_cached_bucket(self):
        self.check_cached_bucket()

    def test_cached_bucket_after_shards_migrated(self):
        self.migrate()
        self.check_cached_bucket()

    def test_cached_bucket_after_masters_restarted(self):
        self.restart_masters()
        self.check_cached_bucket()

    def test_upload_is_gone_as_soon_as_its_bucket_is(self):
        """Many uploads keep DeleteBucket busy after the bucket has disappeared."""
        cached, other = self.clients
        for call, arguments in ((cached.upload_part, {"PartNumber": 1, "Body": b"part"}), (cached.list_parts, {})):
            bucket = new_bucket(other, "uploads")
            for number in range(100):
                upload = {"Bucket": bucket, "Key": f"{number:03}"}
                upload["UploadId"] = cached.create_multipart_upload(**upload)["UploadId"]
            cached.head_bucket(Bucket=bucket)
            with concurrent.futures.ThreadPoolExecutor(1) as pool, self.subTest(call.__name__):
                deletion = pool.submit(other.delete_bucket, Bucket=bucket)
                poll_until(lambda: error_code(other.head_bucket, Bucket=bucket) == "404", 5, "the bucket stays",
                           PROMPTLY)
                self.assertIn(error_code(call, **upload, **arguments), ("NoSuchBucket", "NoSuchUpload"))
                deletion.result()

    def test_refused_delete_bucket_changes_nothing(self):
        writer, deleter = self.clients
        bucket = new_bucket(writer, "kept")
        writer.put_object(Bucket=bucket, Key="object", Body=b"")
        requests = [begin(writer, bucket, size) for begin, size in self.WRITES]
        for request in requests:
            self.addCleanup(request.close)
        self.assertEqual(error_code(deleter.delete_bucket, Bucket=bucket), "BucketNotEmpty")
        self.assertEqual([request.finish() for request in requests], ["ok"] * len(requests))
        self.assertEqual((keys(deleter, bucket), uploads(deleter, bucket)), ([KEY, "object"], [KEY, KEY]))


class MetadataUpdateTest(EndpointsCase):
    """A metadata update cannot be paused from outside, so each race is repeated, and its result must be
    that of one of the serial orders."""

    REPEATS = scaled(8, 30)

    def setUp(self):
        super().setUp()
        self.object = {"Bucket": new_bucket(self.clients[0], "updates"), "Key": KEY}

    def write(self, s3, body, label):
        return error_code(s3.put_object, **self.object, Body=body, Metadata={"label": label}, Tagging=f"label={label}")

    def tag(self, s3, label):
        return error_code(s3.put_object_tagging, **self.object, Tagging={"TagSet": [{"Key": "label", "Value": label}]})

    def untag(self, s3):
        return error_code(s3.delete_object_tagging, **self.object)

    def copy_onto_itself(self, s3, label):
        return error_code(s3.copy_object, **self.object, CopySource=self.object, MetadataDirective="REPLACE",
                          Metadata={"label": label})

    def read(self):
        """The MD5 of the bytes, the metadata and the tags."""
        s3 = self.clients[0]
        response = s3.get_object(**self.object)
        md5 = hashlib.md5(response["Body"].read()).hexdigest()
        self.assertEqual(response["ETag"], f'"{md5}"')
        tags = s3.get_object_tagging(**self.object)["TagSet"]
        return md5, response["Metadata"].get("label"), ",".join(tag["Value"] for tag in tags)

    def repeats(self):
        """Before each repetition, writes an inline or chunked object with the label "old". Yields its MD5,
        and the two endpoints in either order."""
        for number in range(self.REPEATS):
            body = self.random_bytes(CHUNKED_BYTES if number % 2 else SMALL_BYTES, number)
            self.assertEqual(self.write(self.clients[0], body, "old"), "ok")
            yield hashlib.md5(body).hexdigest(), *(self.clients if number % 4 < 2 else reversed(self.clients))

    def test_concurrent_tagging_succeeds_and_changes_only_tags(self):
        s3 = self.clients[0]
        for size in (SMALL_BYTES, CHUNKED_BYTES):
            body = self.random_bytes(size, 1)
            self.write(s3, body, "old")
            before = s3.head_object(**self.object)

            def date_is_later():  # dates have whole seconds
                s3.put_object(Bucket=self.object["Bucket"], Key="clock", Body=b"")
                clock = s3.head_object(Bucket=self.object["Bucket"], Key="clock")
                return clock["LastModified"] > before["LastModified"]
            poll_until(date_is_later, 5, "the date does not advance")
            for repeat in range(scaled(2, 5)):
                labels = [f"{repeat}-{number}" for number in range(8)]
                results = together(*(lambda client=client, label=label: self.tag(client, label)
                                     for client, label in zip(itertools.cycle(self.clients), labels)))
                self.assertEqual(results, ["ok"] * len(labels))
                self.assertIn(self.read(), [(hashlib.md5(body).hexdigest(), "old", label) for label in labels])
            self.assertEqual(self.untag(s3), "ok")
            after = s3.head_object(**self.object)
            self.assertEqual((after["LastModified"], after["ETag"]), (before["LastModified"], before["ETag"]))

    def check_against_put(self, update, updated):
        """`updated` is the metadata and tags that result if the update comes second."""
        md5 = hashlib.md5(b"new").hexdigest()
        for _, first, second in self.repeats():
            self.assertEqual(together(lambda: update(first), lambda: self.write(second, b"new", "new")), ["ok", "ok"])
            self.assertIn(self.read(), [(md5, "new", "new"), (md5, *updated)])

    def test_tagging_does_not_undo_put(self):
        self.check_against_put(lambda s3: self.tag(s3, "tagged"), ("new", "tagged"))

    def test_untagging_does_not_undo_put(self):
        self.check_against_put(self.untag, ("new", ""))

    def test_self_copy_does_not_undo_put(self):
        self.check_against_put(lambda s3: self.copy_onto_itself(s3, "copied"), ("copied", "new"))

    def check_against_delete(self, update):
        for _, first, second in self.repeats():
            updated, _ = together(lambda: update(first, "updated"), lambda: second.delete_object(**self.object))
            self.assertIn(updated, ("ok", "NoSuchKey"))
            self.assertEqual(error_code(first.get_object, **self.object), "NoSuchKey")

    def test_tagging_does_not_undo_delete(self):
        self.check_against_delete(self.tag)

    def test_self_copy_does_not_undo_delete(self):
        self.check_against_delete(self.copy_onto_itself)

    def test_tagging_and_self_copy_do_not_undo_each_other(self):
        for md5, first, second in self.repeats():
            results = together(lambda: self.tag(first, "tagged"), lambda: self.copy_onto_itself(second, "copied"))
            self.assertEqual(results, ["ok", "ok"])
            self.assertEqual(self.read(), (md5, "copied", "tagged"))


class LifecycleTest(EndpointsCase):
    """Only the second endpoint sweeps: the first one has had its sweep before there are any rules."""

    SWEEPER = ENDPOINTS[1]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.s3 = cls.clients[0]
        cls.cluster.add_arguments(cls.SWEEPER, "--lifecycle-interval", "100ms")

    def setUp(self):
        super().setUp()
        self.cluster.stop_process(self.SWEEPER)

    def set_rule(self, s3, bucket, prefix=""):
        past = datetime.datetime(2020, 1, 1, tzinfo=datetime.timezone.utc)
        rule = {"Status": "Enabled", "Filter": {"Prefix": prefix}, "Expiration": {"Date": past}}
        s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})

    def fill(self, bucket, count):
        """The first object comes through S3, and the others from one command, which is much faster."""
        self.s3.put_object(Bucket=bucket, Key="00000", Body=b"")
        self.put_all({f"{bucket}/{number:05}": b"" for number in range(1, count)}, "--parallel", 16)

    def count(self, bucket):
        return len(self.cluster.ballast("ls", f"{bucket}/").stdout.splitlines())

    def await_end_of_sweep(self):
        """An object that expires in a bucket created after another one was swept shows that a new sweep
        has begun."""
        for _ in range(2):
            bucket = new_bucket(self.s3, "z-marker")
            self.fill(bucket, 1)
            self.set_rule(self.s3, bucket)
            poll_until(lambda: not keys(self.s3, bucket), 5, "the sweep does not reach a later bucket")

    def check_change_during_sweep(self, change, pause):
        """If the sweep ends before the change, the attempt shows nothing and is repeated with more objects."""
        for count in (2500, 10_000, 30_000):
            self.cluster.stop_process(self.SWEEPER)
            bucket = new_bucket(self.s3, "swept")
            self.fill(bucket, count)
            self.set_rule(self.s3, bucket)
            self.cluster.start_process(self.SWEEPER)
            poll_until(lambda: error_code(self.s3.head_object, Bucket=bucket, Key="00000") == "404", 5,
                       "the sweep does not begin", PROMPTLY)
            self.cluster.start_s3(self.SWEEPER)  # waits until it listens
            if pause:
                self.cluster.pause_process(self.SWEEPER)
            change(bucket)
            left = self.count(bucket)
            self.cluster.resume_process(self.SWEEPER)
            if left:
                self.await_end_of_sweep()
                self.assertEqual(self.count(bucket), left, "objects expired by a rule that is gone")
                return
        self.fail("every sweep ended before the rule was changed")

    def test_rule_removed_through_the_sweeping_endpoint(self):
        self.check_change_during_sweep(lambda bucket: self.clients[1].delete_bucket_lifecycle(Bucket=bucket), False)

    def test_rule_removed_through_another_endpoint(self):
        self.check_change_during_sweep(lambda bucket: self.s3.delete_bucket_lifecycle(Bucket=bucket), False)

    def test_rule_removed_while_the_sweeping_endpoint_is_stopped(self):
        self.check_change_during_sweep(lambda bucket: self.s3.delete_bucket_lifecycle(Bucket=bucket), True)

    @full_only
    def test_rule_replaced_while_the_sweeping_endpoint_is_stopped(self):
        self.check_change_during_sweep(lambda bucket: self.set_rule(self.s3, bucket, "other/"), True)

    def test_long_prefix_does_not_stop_later_buckets(self):
        first, later = new_bucket(self.s3, "a-long"), new_bucket(self.s3, "b-later")
        for bucket, prefix in ((first, "0" * 1200), (later, "")):
            self.fill(bucket, 1)
            self.set_rule(self.s3, bucket, prefix)
            self.addCleanup(self.s3.delete_bucket_lifecycle, Bucket=bucket)
        self.cluster.start_s3(self.SWEEPER)
        poll_until(lambda: not keys(self.s3, later), 5, "the sweep does not reach the later bucket")
        self.await_end_of_sweep()
        self.assertEqual(keys(self.s3, first), ["00000"])


if __name__ == "__main__":
    unittest.main()
