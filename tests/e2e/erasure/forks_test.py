# SPDX-License-Identifier: Apache-2.0
"""What forks store on the disks, and what they survive."""

import itertools
import json
import subprocess
import unittest

from admin_case import HttpCaller
from chunk_replicas import replicas
from cluster_case import CALL_SECONDS, full_only, poll_until
from disk_case import KEY, SECRET
from erasure_case import BUCKET, MIB, ErasureCase, content
from s3_errors import error_code
from versioned_buckets import VERSIONING, assert_holds, parent_of, remove_with_versions, versions

FORK = "trial"
MANY = 2500  # objects, which are several pages of a detach or a removal


class ForksTest(ErasureCase):

    def create_parent(self, disk_count):
        self.create_store(disk_count)
        self.client.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration=VERSIONING)

    def assert_holds(self, bucket, objects):
        assert_holds(self, self.client, bucket, objects)

    def stored(self):
        return [replica for disk in self.disks for replica in replicas(disk / "chunkserver").values()]

    def inodes(self):
        return {replica.inode for replica in self.stored() if not replica.packed}

    def free_all_but(self, count):
        self.ballast("free")
        self.wait_until(lambda: len(self.stored()) == count, f"{count} chunks are stored")

    def await_space(self, **wanted):
        """Within a hundredth, because encryption adds bytes."""
        def holds():
            space = json.loads(self.ask("space", "--json") or "{}")
            return space and all(abs(space[name] - value) <= value // 100 for name, value in wanted.items())
        self.wait_until(holds, f"the space is {wanted}")

    def test_coded_and_encrypted_objects_are_stored_once_and_freed_with_their_last_bucket(self):
        self.create_parent(6)
        self.write("large", 16 * MIB)
        self.write("secret", 6 * MIB, ServerSideEncryption="AES256")
        self.assertEqual(self.layouts("large") | self.layouts("secret"), {"4+2"})
        names, inodes = len(self.stored()), self.inodes()
        for fork in (FORK, "removed"):
            self.ballast("bucket", "fork", BUCKET, fork)
        self.await_space(objects=2, object_bytes=22 * MIB, noncurrent_bytes=0)
        for key in self.objects:
            self.client.delete_object(Bucket=BUCKET, Key=key)
        self.client.put_object(Bucket="removed", Key="large", Body=content(5 * MIB))
        self.await_space(objects=1, object_bytes=5 * MIB, noncurrent_versions=2)
        self.ballast("bucket", "remove", "removed", "--force")
        self.free_all_but(names)

        def check_fork():
            self.assert_holds(FORK, self.objects)
            self.assertEqual(self.client.head_object(Bucket=FORK, Key="secret")["ServerSideEncryption"], "AES256")
            for key, first in (("large", 8 * MIB - 3), ("secret", 3 * MIB - 3)):
                self.assert_read(key, self.objects[key][first:first + 9], Bucket=FORK,
                                 Range=f"bytes={first}-{first + 8}")
        check_fork()
        self.ballast("bucket", "detach", FORK)
        self.assertEqual((len(self.stored()), self.inodes()), (2 * names, inodes))
        remove_with_versions(self.client, BUCKET)
        self.free_all_but(names)
        check_fork()
        self.await_space(objects=2, object_bytes=22 * MIB, noncurrent_bytes=0)
        remove_with_versions(self.client, FORK)
        self.free_all_but(0)
        self.await_space(objects=0, object_bytes=0, noncurrent_bytes=0, undo_bytes=0)

    @full_only
    def test_removing_a_fork_releases_what_it_held_in_its_parent(self):
        self.create_parent(3)
        self.write("held", 2 * MIB)
        self.write("tagged", 2 * MIB)
        self.ballast("bucket", "fork", BUCKET, FORK)
        self.client.put_object_tagging(Bucket=FORK, Key="tagged", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
        upload = {"Bucket": FORK, "Key": "open"}
        self.client.upload_part(**upload, UploadId=self.client.create_multipart_upload(**upload)["UploadId"],
                                PartNumber=1, Body=content(2 * MIB))
        self.ballast("bucket", "remove", FORK, "--force")
        self.assert_objects()
        remove_with_versions(self.client, BUCKET)
        self.free_all_but(0)
        self.await_space(objects=0, object_bytes=0, noncurrent_bytes=0, undo_bytes=0, upload_bytes=0)
        self.await_clean_fsck()

    @full_only
    def test_a_fork_is_read_and_detached_without_two_disks(self):
        self.create_parent(6)
        self.write("large", 17 * MIB)
        self.write("secret", 6 * MIB, ServerSideEncryption="AES256")
        self.ballast("bucket", "fork", BUCKET, FORK)
        lost = self.disks_of("large", 0, 1)
        for key in self.objects:
            self.client.delete_object(Bucket=BUCKET, Key=key)
        self.take_away(*lost)
        self.assert_holds(FORK, self.objects)
        self.ballast("bucket", "detach", FORK)
        remove_with_versions(self.client, BUCKET)
        self.ballast("free")
        self.assert_holds(FORK, self.objects)

    @full_only
    def test_a_restore_brings_back_a_fork_that_was_detached_since(self):
        self.create_parent(3)
        ids = {key: self.write(key, size)["VersionId"]
               for key, size in (("inherited", 2 * MIB), ("inline", 100), ("hidden", 100), ("removed", 50_000))}
        self.ballast("bucket", "fork", BUCKET, FORK)
        in_fork = {"inherited": self.objects["inherited"], "inline": self.objects["inline"], "own": content(50_000)}
        self.client.put_object(Bucket=FORK, Key="own", Body=in_fork["own"])
        self.client.delete_object(Bucket=FORK, Key="hidden")
        self.client.delete_object(Bucket=FORK, Key="removed", VersionId="null")
        self.write("inherited", 100)
        entries = versions(self.client, FORK)
        self.ballast("backup", "before.backup")
        self.ballast("bucket", "detach", FORK)
        self.stop()
        self.ballast("restore", "--force", "before.backup", *self.disks)
        self.run_on(*self.disks)
        self.wait_until(lambda: "quarantined" in self.ask("fsck"), "the links of the detach are found")
        self.ballast("fsck", "--purge", "all")

        self.assertEqual((parent_of(self.client, FORK), versions(self.client, FORK)), (BUCKET, entries))
        self.assert_holds(FORK, in_fork)
        self.assert_holds(BUCKET, self.objects)
        self.assertEqual({error_code(self.client.delete_object, Bucket=BUCKET, Key=key, VersionId=version)
                          for key, version in ids.items()}, {"AccessDenied"})
        self.ballast("bucket", "detach", FORK)
        remove_with_versions(self.client, BUCKET)
        self.assert_holds(FORK, in_fork)
        self.await_clean_fsck()

    def put_many(self, bucket, seed):
        """Every 50th is stored in a chunk."""
        objects = {f"many/{number:04}": content(20 if number % 50 else 20_000, (seed, number))
                   for number in range(MANY)}
        (self.scratch / "many").mkdir(exist_ok=True)
        for key, data in objects.items():
            (self.scratch / key).write_bytes(data)
        self.ballast("put", "-r", "many", f"{bucket}/many", "--parallel", "16")
        return objects

    def own_objects(self, fork):
        """None if the bucket is gone or no fork."""
        found = HttpCaller(self.url, KEY, SECRET).admin("GetBucket", {"bucket": fork})
        return found.responses[0]["objects"] if found.code == "OK" and found.responses[0].get("fork") else None

    def kill_during(self, prepare, verb, *flags):
        """Returns a fork for which `ballast bucket VERB` has done only a part. Tries again if it was too late."""
        forks = (f"{FORK}{number}" for number in itertools.count())
        interrupted = []

        def interrupt():
            fork = next(forks)
            self.ballast("bucket", "fork", BUCKET, fork)
            prepare(fork)
            before = self.own_objects(fork)
            with subprocess.Popen(["ballast", "--quiet", "bucket", verb, fork, *flags], env=self.environment,
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as command:
                poll_until(lambda: command.poll() is not None or self.own_objects(fork) != before, CALL_SECONDS,
                           "the command has begun", 0.005)
                self.assertIn(command.poll(), (None, 0))
                self.kill()
                command.kill()
            self.run_on(*self.disks)
            if self.own_objects(fork) not in (None, 0, before, MANY):
                interrupted.append(fork)
            elif self.own_objects(fork) is not None:
                self.ballast("bucket", "remove", fork, "--force")
            return interrupted
        poll_until(interrupt, 20, "the command is interrupted")
        return interrupted[0]

    @full_only
    def test_a_detach_continues_after_a_crash(self):
        self.create_parent(2)
        objects = self.put_many(BUCKET, "parent")
        first, last = min(objects), max(objects)
        del objects[first], objects[last]

        def prepare(fork):
            for key in (first, last):
                self.client.delete_object(Bucket=fork, Key=key, VersionId="null")
        fork = self.kill_during(prepare, "detach")
        entries = [(key, "null") for key in objects]
        self.assertEqual(versions(self.client, fork), entries)
        self.assertEqual(error_code(self.client.delete_bucket, Bucket=BUCKET), "InvalidBucketState")
        missing = len(objects) - self.own_objects(fork)
        self.assertIn(f"copied {missing} object(s)", self.ballast("bucket", "detach", fork))
        remove_with_versions(self.client, BUCKET)
        self.ballast("free")
        self.assertEqual(versions(self.client, fork), entries)
        self.assert_holds(fork, objects)

    @full_only
    def test_a_forced_removal_continues_after_a_crash(self):
        self.create_parent(2)
        objects = self.put_many(BUCKET, "parent")
        fork = self.kill_during(lambda fork: self.put_many(fork, "fork"), "remove", "--force")
        self.ballast("bucket", "remove", fork, "--force")
        self.client.create_bucket(Bucket=fork)
        self.assertEqual((parent_of(self.client, fork), versions(self.client, fork)), (None, []))
        self.ballast("free")
        self.assert_holds(BUCKET, objects)
        remove_with_versions(self.client, BUCKET)
        self.free_all_but(0)


if __name__ == "__main__":
    unittest.main()
