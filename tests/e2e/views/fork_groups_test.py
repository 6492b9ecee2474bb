# SPDX-License-Identifier: Apache-2.0
"""Forks with two endpoints. One master group merges a fork with its parent itself; with two, the endpoints do."""

import contextlib
import hashlib
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster_case import CALL_SECONDS, full_only
from cluster_groups import ClusterGroups
from endpoints_case import EndpointsCase
from s3_errors import error_code
from versioned_buckets import (assert_holds, create_fork, create_parent, listed, remove_with_versions, sending_header,
                               versions)

KEYS = [*(f"{folder}/{number}" for folder in ("a", "b", "c", "c/deep", "d") for number in range(4)), "a-top", "top"]
OBJECTS = {key: key.encode() * (1, 3000)[number % 2] for number, key in enumerate(KEYS)}
IF_ABSENT = ("If-None-Match", "*")


def if_match(data):
    return "If-Match", f'"{hashlib.md5(data).hexdigest()}"'


class ForkGroupsTest(EndpointsCase):

    def begin(self, name, *groups):
        """Forks OBJECTS, and then changes each of them in the parent."""
        self.groups = ClusterGroups(self, *groups)
        self.s3, self.other = self.clients
        self.parent, self.fork = f"{name}-parent", f"{name}-fork"
        self.ids = create_parent(self.s3, self.parent, OBJECTS)
        self.s3.put_object_tagging(Bucket=self.parent, Key="top", Tagging={"TagSet": [{"Key": "of", "Value": "then"}]})
        create_fork(self.s3, self.parent, self.fork)
        self.s3.delete_object_tagging(Bucket=self.parent, Key="top")
        self.s3.delete_objects(Bucket=self.parent, Delete={"Objects": [{"Key": key} for key in KEYS[::2]]})
        self.in_parent = dict.fromkeys([*KEYS[1::2], "later/0"], b"later")
        for key, data in self.in_parent.items():
            self.s3.put_object(Bucket=self.parent, Key=key, Body=data)
        self.objects, self.versions = dict(OBJECTS), {(key, "null") for key in KEYS}
        if len(groups) > 1:
            for bucket in (self.parent, self.fork):
                self.groups.assert_spread(bucket, KEYS)

    def put(self, key, data, condition=None):
        with sending_header(self.s3, *condition) if condition else contextlib.nullcontext():
            self.versions.add((key, self.s3.put_object(Bucket=self.fork, Key=key, Body=data)["VersionId"]))
        self.objects[key] = data

    def delete(self, key):
        marker = self.s3.delete_object(Bucket=self.fork, Key=key)["VersionId"]
        self.versions.add((key, marker))
        del self.objects[key]
        return marker

    def delete_version(self, key, version, current):
        """`current` is what the key has afterwards."""
        self.s3.delete_object(Bucket=self.fork, Key=key, VersionId=version)
        self.versions.remove((key, version))
        self.objects[key] = current
        if current is None:
            del self.objects[key]

    def change(self):
        """The folder `a` keeps only markers, `b` nothing at all, and `d` only an inherited object."""
        for number in range(4):
            self.delete(f"a/{number}")
            self.delete_version(f"b/{number}", "null", None)
            marker = self.delete(f"d/{number}")
        self.delete_version("d/3", marker, OBJECTS["d/3"])
        self.put("c/0", b"own")
        self.put("c/1", b"own")
        self.delete_version("c/1", "null", b"own")
        self.put("own/0", b"own" * 3000)
        self.s3.put_object_tagging(Bucket=self.fork, Key="c/3", Tagging={"TagSet": [{"Key": "of", "Value": "fork"}]})

    def check_fork(self):
        s3, fork = self.other, self.fork
        assert_holds(self, s3, fork, self.objects, MaxKeys=3)
        for key in {*KEYS, "later/0"} - set(self.objects):
            self.assertEqual(error_code(s3.head_object, Bucket=fork, Key=key), "404", key)
        for prefix, size in (("", 1), ("", 1000), ("c/", 2), ("a", 1), ("b/", 1)):
            rests = [key.removeprefix(prefix).partition("/") for key in self.objects if key.startswith(prefix)]
            entries = listed(s3, "list_objects_v2", "Contents", "CommonPrefixes", Bucket=fork, Prefix=prefix,
                             Delimiter="/", MaxKeys=size)
            self.assertEqual(sorted(entry.get("Key") or entry["Prefix"] for entry in entries),
                             sorted({prefix + name + slash for name, slash, _ in rests}), (prefix, size))
        self.assertEqual(versions(s3, fork, MaxKeys=3), sorted(self.versions))
        self.assertEqual(s3.get_object(Bucket=fork, Key="c/0", VersionId="null")["Body"].read(), OBJECTS["c/0"])
        self.assertEqual(s3.get_object_tagging(Bucket=fork, Key="top")["TagSet"], [{"Key": "of", "Value": "then"}])

    def check_parent(self):
        assert_holds(self, self.other, self.parent, self.in_parent)
        self.assertEqual({error_code(self.other.delete_object, Bucket=self.parent, Key=key, VersionId=version)
                          for key, version in self.ids.items()}, {"AccessDenied"})

    def check_conditions(self):
        for key in ("c/deep/0", "c/deep/1", "c/deep/2", "c/deep/3"):
            for condition in (IF_ABSENT, if_match(b"later")):
                self.assertEqual(error_code(self.put, key=key, data=b"no", condition=condition), "PreconditionFailed")
            self.put(key, b"matched", if_match(OBJECTS[key]))
        for key in ("a/0", "b/0", "later/0"):
            condition = if_match(OBJECTS.get(key, b"later"))
            self.assertEqual(error_code(self.put, key=key, data=b"no", condition=condition), "NoSuchKey", key)
            self.put(key, b"new", IF_ABSENT)

    def run_until_detached(self):
        self.check_fork()
        self.change()
        self.check_fork()
        self.check_conditions()
        self.check_parent()
        self.cluster.ballast("bucket", "detach", self.fork)
        remove_with_versions(self.s3, self.parent)
        self.check_fork()

    @full_only
    def test_one_group_merges_a_fork_with_its_parent(self):
        self.begin("one", 1)
        self.run_until_detached()

    def test_two_groups_give_the_same_results(self):
        self.begin("two", 1, 2)
        self.run_until_detached()

    @full_only
    def test_a_fork_survives_a_second_group_and_a_crash(self):
        self.begin("grown", 1)
        self.change()
        ClusterGroups(self, 1, 2).assert_spread(self.fork, KEYS)
        for name in self.cluster.names("master"):
            self.cluster.restart_process(name, kill=True)
        self.check_fork()
        self.check_parent()
        ClusterGroups(self, 1)
        self.check_fork()

    @full_only
    def test_a_fork_is_changed_detached_and_removed_while_shards_migrate(self):
        self.begin("moving", 1, 2)
        with self.groups.migrating():
            self.change()
            create_fork(self.s3, self.parent, "moving-second")
            self.check_fork()
        with self.groups.migrating():
            self.cluster.ballast("bucket", "detach", self.fork)
        assert_holds(self, self.other, "moving-second", self.in_parent)
        with self.groups.migrating():
            self.cluster.ballast("bucket", "remove", "moving-second", "--force")
        remove_with_versions(self.s3, self.parent)
        self.check_fork()

    @full_only
    def test_one_of_two_conditional_writes_wins_also_during_a_detach(self):
        self.begin("racing", 1, 2)
        barrier = threading.Barrier(2, timeout=CALL_SECONDS)

        def replace_all(s3, data):
            codes = []
            for key in KEYS:
                barrier.wait()
                with sending_header(s3, *if_match(OBJECTS[key])):
                    codes.append(error_code(s3.put_object, Bucket=self.fork, Key=key, Body=data))
            return codes
        with ThreadPoolExecutor() as pool:
            detach = pool.submit(self.cluster.ballast, "bucket", "detach", self.fork)
            first, second = pool.map(replace_all, self.clients, (b"first", b"second"))
            detach.result()
        for key, *codes in zip(KEYS, first, second):
            self.assertEqual(codes.count("ok"), 1, (key, codes))
        remove_with_versions(self.s3, self.parent)
        assert_holds(self, self.other, self.fork,
                     {key: b"first" if code == "ok" else b"second" for key, code in zip(KEYS, first)})
        for key, data in OBJECTS.items():
            inherited = self.other.get_object(Bucket=self.fork, Key=key, VersionId="null")
            self.assert_same(inherited["Body"].read(), data, key)


if __name__ == "__main__":
    unittest.main()
