# SPDX-License-Identifier: Apache-2.0
"""The commands for forks, and how the other commands and protocols treat a fork."""

import json
import unittest

from cluster_case import full_only, poll_until
from object_caller import ObjectCaller
from s3_errors import error_code
from versioned_buckets import assert_holds, parent_of, remove_with_versions, versions
from views_case import CHUNKED, ViewsCase, moment, refusal, time_text

OBJECTS = {"d/chunked": CHUNKED, "d/small": b"small", "top": b"top"}


class ForksCase(ViewsCase):

    def setUp(self):
        super().setUp()
        self.fork = f"fork-of-{self.bucket}"
        self.ids = {key: self.write(data, key) for key, data in OBJECTS.items()}

    def command(self, *arguments, status=0):
        return self.ballast(*arguments, status=status)

    def create_fork(self, *flags):
        return self.command("bucket", "fork", self.bucket, self.fork, *flags)

    def assert_holds(self, bucket, objects):
        assert_holds(self, self.s3, bucket, objects)

    def await_parent(self, parent):
        """The endpoint may have cached the record that a command has changed."""
        poll_until(lambda: parent_of(self.s3, self.fork) == parent, 10, f"the parent is {parent}")


class Commands:
    """Through the cluster port and through the S3 endpoint, with the same results."""

    def apply(self, fields, *flags, status=0):
        (self.store.scratch / "store.yaml").write_text(f"buckets: [{{name: {self.fork}, {fields}}}]")
        return self.command("apply", "store.yaml", *flags, status=status)

    def test_a_detached_fork_outlives_its_parent(self):
        self.assertEqual(self.create_fork(), f"bucket {self.fork} is a fork of {self.bucket}\n")
        self.assertEqual(parent_of(self.s3, self.fork), self.bucket)
        self.assertRegex(self.command("bucket", "show", self.fork), rf"fork of +{self.bucket}\n(.*\n)*own objects +0\n")
        self.assertRegex(self.command("bucket", "show", self.bucket), rf"forks +{self.fork}\n")
        self.assertIn(f"{self.fork} is a fork of {self.bucket};", self.command("bucket", "list"))
        self.assertRegex(self.command("snapshot", "list", self.bucket), f"{self.bucket} +fork-.* fork {self.fork}\n")
        self.s3.delete_object(Bucket=self.fork, Key="top", VersionId="null")
        self.write(b"later", "d/small")

        self.assertRegex(self.command("bucket", "detach", self.fork),
                         rf"{self.fork} is an ordinary bucket; copied 2 object\(s\), 200 KiB\n$")
        self.await_parent(None)
        self.assertIn("is no fork", self.command("bucket", "detach", self.fork, status=1))
        remove_with_versions(self.s3, self.bucket)
        self.assert_holds(self.fork, {"d/chunked": CHUNKED, "d/small": b"small"})
        self.assertEqual(versions(self.s3, self.fork), [("d/chunked", "null"), ("d/small", "null")])
        self.command("bucket", "fork", self.fork, f"second-{self.fork}")

    def test_only_a_fork_is_removed_by_force(self):
        self.create_fork()
        self.s3.put_object(Bucket=self.fork, Key="own", Body=CHUNKED)
        self.s3.delete_object(Bucket=self.fork, Key="top")
        self.s3.delete_object(Bucket=self.fork, Key="d/small", VersionId="null")
        self.assertIn(f"'ballast bucket remove {self.fork} --force'",
                      self.command("bucket", "remove", self.fork, status=1))
        self.assertIn(f"has the fork '{self.fork}'", self.command("bucket", "remove", self.bucket, "--force", status=1))
        self.assertIn(f"bucket {self.fork} is removed", self.command("bucket", "remove", self.fork, "--force"))
        self.assertNotIn(self.fork, self.buckets())
        self.assertIn("is no fork", self.command("bucket", "remove", self.bucket, "--force", status=1))
        self.assertEqual(self.admin("ListSnapshots", bucket=self.bucket)["snapshots"], [])
        self.create_fork()
        self.assert_holds(self.fork, OBJECTS)

    def test_a_fork_shows_a_time_or_a_snapshot(self):
        then = time_text(moment())
        self.write(b"second", "top")
        self.snapshot("good")
        self.write(b"third", "top")
        self.assertIn(f"is a fork of {self.bucket} at {then[:19]}", self.create_fork("--at", then))
        other = f"other-{self.fork}"
        self.assertEqual(json.loads(self.command("bucket", "fork", self.bucket, other, "--snapshot", "good", "--json")),
                         {"name": other, "parent": self.bucket, "snapshot": "good"})
        self.command("snapshot", "remove", self.bucket, "good")
        self.assert_holds(self.fork, OBJECTS)
        self.assert_holds(other, {**OBJECTS, "top": b"second"})
        self.assertIn(self.fork, self.ballast("rm", f"{self.bucket}/top", "--version-id", self.ids["top"], status=1))

    def test_versioning_is_offered_and_enabled_only_for_a_fork_that_is_created(self):
        taken, self.bucket = self.bucket, self.new_bucket(versioned=False)
        self.write(b"unversioned")
        self.assertIn("add --enable-versioning", self.command("bucket", "fork", self.bucket, self.fork, status=1))
        self.assertIn("is taken", self.command("bucket", "fork", self.bucket, taken, "--enable-versioning", status=1))
        self.assertNotIn("Status", self.s3.get_bucket_versioning(Bucket=self.bucket))
        self.create_fork("--enable-versioning")
        self.write(b"replaced")
        self.assert_holds(self.fork, {"k": b"unversioned"})

    def test_apply_creates_a_fork_once(self):
        self.snapshot("good")
        self.write(b"later", "top")
        fields = f"fork_of: {self.bucket}, fork_snapshot: good, quota: 1GiB"
        self.assertIn(f"would create bucket {self.fork}", self.apply(fields, "--dry-run"))
        self.assertNotIn(self.fork, self.buckets())
        self.apply(fields)
        self.assert_holds(self.fork, OBJECTS)
        self.assertEqual(self.admin("GetBucket", bucket=self.fork)["quota_bytes"], 1 << 30)
        self.assertNotIn("would", self.apply(fields, "--dry-run"))
        self.assertIn("is not this fork", self.apply(f"fork_of: {self.bucket}", status=1))
        self.command("bucket", "detach", self.fork)
        self.assertIn("remove 'fork_of'", self.apply(fields, status=1))


@full_only
class EndpointTest(Commands, ForksCase):

    def command(self, *arguments, status=0):
        key = {f"AWS_{name}": value for name, value in self.store.exported.items()}
        return self.store.call("ballast", *arguments, "--endpoint", self.store.url, status=status, BALLAST_CLUSTER="",
                               **key)


class ClusterPortTest(Commands, ForksCase):

    @full_only
    def test_apply_forks_a_time_and_a_parent_of_the_same_file(self):
        then = moment()
        self.write(b"later", "top")
        for fields, text in (("fork_snapshot: good", "needs 'fork_of'"),
                             (f"fork_of: {self.bucket}, fork_time: 1h", "must have the form"),
                             (f"fork_of: {self.bucket}, fork_time: 2020-01-01, fork_snapshot: good", "fork_snapshot")):
            self.assertIn(text, self.apply(fields, status=1))
        self.assertNotIn(self.fork, self.buckets())
        fields = f"fork_of: {self.bucket}, fork_time: '{time_text(then)}'"
        self.apply(fields)
        self.assertNotIn("would", self.apply(fields, "--dry-run"))
        self.assert_holds(self.fork, OBJECTS)
        (self.store.scratch / "both.yaml").write_text(
            "buckets: [{name: first, versioning: true}, {name: second, fork_of: first}]")
        self.ballast("apply", "both.yaml")
        self.assertEqual(parent_of(self.s3, "second"), "first")

    def test_bad_input_changes_nothing(self):
        self.create_fork()
        hidden, = self.admin("ListSnapshots", bucket=self.bucket)["snapshots"]
        before = self.buckets(), self.admin("ListSnapshots")
        fork, detach = ("bucket", "fork", self.bucket), f"'ballast bucket detach {self.fork}'"
        for arguments, status, text in (
            (("bucket", "fork", "missing", "new"), 1, "does not exist"),
            ((*fork, self.bucket), 1, "is taken"),
            ((*fork, self.fork), 1, "is taken"),
            ((*fork, "new", "--at", "2020-01-01"), 1, "was created"),
            ((*fork, "a/b"), 1, "a bucket name has"),
            ((*fork, "new--snap-s"), 1, "reserved"),
            ((*fork, "new", "--snapshot", "missing"), 1, "has no snapshot"),
            ((*fork, "new", "--at", "2999-01-01"), 2, "future"),
            ((*fork, "new", "--at", "soon"), 2, "is not a time"),
            ((*fork, "new", "--at", "1h", "--snapshot", "s"), 2, "either --at or --snapshot"),
            (("bucket", "fork", self.fork, "new"), 1, detach),
            (("snapshot", "create", self.fork), 1, detach),
            (("view", "add", "new", "--of", self.fork, "--at", "1s"), 1, detach),
            (("bucket", "versioning", self.fork, "suspended"), 1, detach),
            (("bucket", "versioning", self.bucket, "suspended"), 1, f"has the fork '{self.fork}'"),
            (("snapshot", "remove", self.bucket, hidden["name"]), 1, f"the fork '{self.fork}' needs this snapshot"),
            (("bucket", "detach", self.bucket), 1, "is no fork"),
            (("bucket", "detach", "missing"), 1, "does not exist"),
        ):
            with self.subTest(arguments):
                self.assertIn(text, self.ballast(*arguments, status=status))
        self.assertEqual((self.buckets(), self.admin("ListSnapshots")), before)

    def test_the_commands_for_objects_see_what_a_fork_inherits(self):
        self.create_fork()
        self.write(b"later", "top")
        self.write(b"later", "new")
        fork, scratch = self.fork, self.store.scratch
        self.assertEqual(self.ballast("ls", f"{fork}/").split(), [f"{fork}/{key}" for key in OBJECTS])
        self.assertEqual(self.ballast("ls", f"{fork}/", "--delimiter", "/").split(), [f"{fork}/d/", f"{fork}/top"])
        self.assertIn("null", self.ballast("ls", f"{fork}/top", "--versions"))
        self.assertEqual(self.ballast("ls", fork).split(), [f"{fork}/{key}" for key in OBJECTS])
        self.assertEqual(self.ballast("ls", "--delimiter", "/").split().count(f"{fork}/"), 1)
        self.assertEqual(self.ballast("ls").split().count(f"{fork}/top"), 1)
        self.assertEqual(self.ballast("ls", fork, "--limit", "1").split(), [f"{fork}/{next(iter(OBJECTS))}"])
        self.assertIn(f"{fork}/top", self.ballast("ls", "--versions"))
        self.assertEqual(self.ballast("get", f"{fork}/top", "-"), "top")
        self.assertEqual(self.json("stat", f"{fork}/d/chunked")["size_bytes"], len(CHUNKED))
        self.ballast("get", "-r", f"{fork}/d", fork)
        self.assertTrue((scratch / fork / "chunked").read_bytes() == CHUNKED)

        self.ballast("cp", f"{fork}/d/chunked", f"{fork}/copy")
        self.ballast("cp", f"{fork}/top", f"{self.bucket}/back")
        self.ballast("put", f"{fork}/small", f"{fork}/top", "--if-generation-match", "0", status=1)
        self.ballast("put", f"{fork}/small", f"{fork}/top", "--if-generation-match",
                     str(self.json("stat", f"{fork}/top")["generation"]))
        self.ballast("rm", f"{fork}/d/small")
        self.ballast("rm", f"{fork}/d/chunked", "--version-id", "null")
        self.assert_holds(fork, {"copy": CHUNKED, "top": b"small"})
        self.assert_holds(self.bucket, {**OBJECTS, "top": b"later", "new": b"later", "back": b"top"})

    def test_explain_shows_the_chunks_that_a_fork_inherits(self):
        def handles(bucket):
            return [chunk["handle"] for chunk in self.json("explain", f"{bucket}/d/chunked")["chunks"]]
        inherited = handles(self.bucket)
        self.create_fork()
        self.write(CHUNKED, "d/chunked")
        self.assertEqual(handles(self.fork), inherited)

    def test_the_object_service_sees_what_a_fork_inherits(self):
        self.create_fork()
        self.write(b"later", "d/chunked")
        for key in (None, self.store.new_key()):
            objects = ObjectCaller(self.store.grpc().channel, key)
            self.assertTrue(objects.get(f"{self.fork}/d/chunked") == CHUNKED)
            page, = objects.ok("List", prefix=f"{self.fork}/", delimiter="/")
            self.assertEqual(([one.key for one in page.objects], page.prefixes),
                             ([f"{self.fork}/top"], [f"{self.fork}/d/"]))
            self.assertNotEqual(objects.put(f"{self.fork}/top", if_generation_match=0).code, "OK")
        top, = objects.ok("Stat", key=f"{self.fork}/top")
        objects.ok("Delete", key=top.key, if_generation_match=top.generation)
        self.assertEqual(self.keys(self.fork), ["d/chunked", "d/small"])

    def test_the_json_gateway_sees_what_a_fork_inherits(self):
        self.write(b'"first"', "top")
        self.create_fork()
        self.write(b"later", "top")

        def ask(kind, **fields):
            (self.store.scratch / "request").write_text(json.dumps({"src": "c1", "dest": "n1", "body": {
                "type": kind, "msg_id": 1, "key": f"{self.fork}/top", **fields}}) + "\n")
            return json.loads(self.store.call("sh", "-c", 'gateway --cluster "$BALLAST_CLUSTER" <request'))["body"]
        self.assertEqual(ask("read").get("value"), "first")
        self.assertEqual(ask("cas", **{"from": "first", "to": "swapped"}).get("text"), None)
        self.assertEqual((ask("read")["value"], self.read(self.bucket, "top")), ("swapped", b"later"))

    def damage_record(self, bucket):
        (self.store.scratch / "record").write_text("damaged")
        self.ballast("put", "record", f".ballast/s3/buckets/{bucket}")
        poll_until(lambda: error_code(self.s3.head_bucket, Bucket=bucket) != "ok", 10, "the record is unreadable")

    def reset_record(self, bucket):
        self.assertIn("keeps its objects", self.ballast("record", "reset", f".ballast/s3/buckets/{bucket}"))
        self.ballast("bucket", "unset", bucket, "policy")
        poll_until(lambda: error_code(self.keys, bucket=bucket) == "ok", 10, "the bucket is readable")

    @full_only
    def test_a_fork_survives_a_reset_of_its_parents_record(self):
        self.create_fork()
        self.write(b"later", "d/chunked")
        self.damage_record(self.bucket)
        self.assert_holds(self.fork, OBJECTS)
        self.reset_record(self.bucket)
        self.snapshot("s")  # sends the rules of the new record to the shards
        self.admin("RemoveSnapshot", bucket=self.bucket, name="s")
        self.assertRegex(refusal(self.delete, key="d/chunked", VersionId=self.ids["d/chunked"]),
                         f"^AccessDenied.*{self.fork}")
        self.assert_holds(self.fork, OBJECTS)
        self.ballast("bucket", "remove", self.fork, "--force")
        remove_with_versions(self.s3, self.bucket)

    @full_only
    def test_a_fork_survives_a_reset_of_its_own_record_or_of_both(self):
        self.create_fork()
        self.s3.delete_object(Bucket=self.fork, Key="top", VersionId="null")
        self.write(b"later", "d/chunked")
        wanted = {"d/chunked": CHUNKED, "d/small": b"small"}
        for buckets in ([self.fork], [self.fork, self.bucket], [self.bucket, self.fork]):
            for bucket in buckets:
                self.damage_record(bucket)
            for bucket in buckets:
                self.reset_record(bucket)
            self.await_parent(self.bucket)
            self.assert_holds(self.fork, wanted)
            self.assertEqual(self.admin("GetBucket", bucket=self.bucket)["forks"], [self.fork], buckets)
            self.assertIn(self.fork, refusal(self.delete, key="d/chunked", VersionId=self.ids["d/chunked"]))
        self.ballast("bucket", "detach", self.fork)
        remove_with_versions(self.s3, self.bucket)
        self.assert_holds(self.fork, wanted)


if __name__ == "__main__":
    unittest.main()
