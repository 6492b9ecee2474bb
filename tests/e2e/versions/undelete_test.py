# SPDX-License-Identifier: Apache-2.0
"""`ballast undelete`, `deleted` and `bucket undo`, and `rewind` without versioning."""

import functools
import os
import subprocess
import unittest

from cluster_case import CALL_SECONDS, full_only, poll_until
from disk_case import DiskCase
from endpoints_case import ENDPOINTS
from s3_errors import error_code
from store_case import BALLASTD
from undo_case import SECONDS, UndoCase, time_text
from versions_case import CHUNKED
from wrong_clock import needs_wrong_clock, shifted

MIB = 1 << 20


class UndeleteTest(UndoCase):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        key_file = cls.scratch / "master.key"
        key_file.touch(0o600)
        key_file.write_text(os.urandom(32).hex())
        for name in ENDPOINTS:
            cls.cluster.add_arguments(name, "--encryption-key-file", str(key_file), "--lifecycle-interval", "1s")
            cls.cluster.restart_process(name)

    def describe(self, key):
        head = self.s3.head_object(Bucket=self.bucket, Key=key)
        names = ("ETag", "ContentType", "Metadata", "ServerSideEncryption")
        return [head.get(name) for name in names], self.s3.get_object_tagging(Bucket=self.bucket, Key=key)["TagSet"]

    # --- objects ---

    def test_every_kind_of_object_returns_after_a_recursive_removal_and_a_crash(self):
        contents = {"empty": b"", "directory/": b"", "inline": b"small", "packed": CHUNKED, "new\nline ü": b"odd",
                    "large": os.urandom(3 * MIB)}
        for key, data in contents.items():
            self.write(data, key, Metadata={"by": "me"}, Tagging="a=b", ContentType="text/x-test")
        for key, size in ("encrypted/inline", 100), ("encrypted/large", 2 * MIB):
            contents[key] = os.urandom(size)
            self.write(contents[key], key, ServerSideEncryption="AES256")
        parts = [os.urandom(5 * MIB), b"tail"]
        upload = {**self.at, "UploadId": self.s3.create_multipart_upload(**self.at)["UploadId"]}
        self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [
            {"PartNumber": number, "ETag": self.s3.upload_part(**upload, PartNumber=number, Body=data)["ETag"]}
            for number, data in enumerate(parts, 1)]})
        contents["k"] = b"".join(parts)
        attributes = {key: self.describe(key) for key in contents}

        self.delete(*self.keys())  # as `aws s3 rm --recursive` does
        self.assertEqual(self.keys(), [])
        for name in "master1", "chunkserver1":
            self.cluster.restart_process(name, kill=True)
        self.cluster.wait_ready()
        self.assertEqual({one["key"].split("/", 1)[1]: one["size_bytes"] for one in self.json("deleted", self.bucket)},
                         {key: len(data) for key, data in contents.items()})
        self.assertEqual(self.window()["deleted_objects"], len(contents))
        self.assertEqual(self.undelete("", "--dry-run")["restored"], len(contents))
        self.assertEqual(self.keys(), [])

        totals = self.undelete()
        self.assertEqual((totals["restored"], totals["restored_bytes"]),
                         (len(contents), sum(map(len, contents.values()))))
        self.assertIn("0 restored (0 B), 0 skipped", self.ballast("undelete", self.bucket))
        self.window("0")  # the restored objects must not depend on their deleted entries
        self.ballast("fsck", "--deep")
        self.assertTrue(self.contents() == contents)
        self.assertEqual({key: self.describe(key) for key in contents}, attributes)
        self.assertEqual(self.read("k", PartNumber=2), b"tail")

    def test_a_key_a_prefix_and_a_time_select_what_returns(self):
        self.write_all({key: key.encode() for key in ("a", "a.bak", "ab/1", "d/1", "d/2", "early")})
        self.delete("early")
        since = self.moment()
        self.delete("a", "a.bak", "ab/1", "d/1", "d/2")
        self.assertEqual(len(self.deleted("--since", since)), 5)
        self.assertIn("final /", self.ballast("undelete", f"{self.bucket}/d", status=1))
        for arguments, added in ((["a"], ["a"]), (["a"], []), (["d/"], ["d/1", "d/2"]), (["ab", "-r"], ["ab/1"]),
                                 (["", "--since", since], ["a.bak"]), ([""], ["early"])):
            before = self.keys()
            self.undelete(*arguments)
            self.assertEqual(self.keys(), sorted(before + added), arguments)

    def test_an_existing_object_is_replaced_only_on_request(self):
        self.write(b"first")
        self.write(b"second")
        self.assertIn("--id picks one", self.ballast("undelete", f"{self.bucket}/k", "--overwrite", status=1))
        self.delete("k")
        self.write(b"third")
        self.assertEqual(self.deleted(), [("k", "deleted"), ("k", "replaced")])
        first = self.json("deleted", self.bucket)[1]["id"]
        self.assertEqual(self.undelete()["skipped"], 1)
        for flags in [], ["--id", first]:
            self.assertIn("--overwrite", self.ballast("undelete", f"{self.bucket}/k", *flags, status=1))
        self.assertEqual(self.read(), b"third")
        for _ in range(2):
            self.undelete("", "--overwrite")
            self.assertEqual(self.read(), b"second")
        self.undelete("k", "--id", first, "--overwrite")
        self.assertEqual(self.read(), b"first")
        third = next(one["id"] for one in self.json("deleted", self.bucket)[1:] if not one["restored"])
        self.undelete("k", "--id", third, "--overwrite")
        self.assertEqual(self.read(), b"third")

    def test_an_erased_object_does_not_bring_back_its_predecessor(self):
        self.write(b"old")
        self.write(b"secret")
        then = self.moment()
        self.ballast("rm", "--now", f"{self.bucket}/k")
        self.assertEqual(self.deleted(), [("k", "replaced")])
        self.assertIn("nothing to restore", self.ballast("undelete", self.bucket, status=1))
        self.assertIn("reaches back only", self.ballast("rewind", self.bucket, "--to", then, status=1))

    def test_a_mistyped_folder_fails_also_in_a_restored_bucket(self):
        self.s3.delete_bucket(Bucket=self.bucket)
        self.ballast("undelete", self.bucket)
        self.assertIn("nothing to restore", self.ballast("undelete", f"{self.bucket}/typo/", status=1))

    def test_quotas_and_blocked_acls_are_respected(self):
        self.write(b"public", "public", ACL="public-read")
        self.write(CHUNKED)
        self.delete("public", "k")
        self.s3.put_public_access_block(Bucket=self.bucket, PublicAccessBlockConfiguration={"BlockPublicAcls": True})
        self.ballast("bucket", "quota", self.bucket, 1000)
        self.assertRegex(self.ballast("undelete", self.bucket, status=1), r"(?s)2 failed.*quota.*public ACL")
        self.assertEqual(self.keys(), [])
        self.ballast("bucket", "quota", self.bucket, "none")
        self.s3.delete_public_access_block(Bucket=self.bucket)
        self.assertEqual(self.undelete()["restored"], 2)

    def test_what_a_lifecycle_rule_removed_returns_only_on_request(self):
        self.write(b"old")
        self.s3.put_bucket_lifecycle_configuration(Bucket=self.bucket, LifecycleConfiguration={"Rules": [
            {"Status": "Enabled", "Filter": {}, "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]})
        poll_until(lambda: not self.keys(), SECONDS, "the expiration")
        self.s3.delete_bucket_lifecycle(Bucket=self.bucket)
        self.assertEqual(self.deleted(), [("k", "expired")])
        self.assertIn("nothing to restore", self.ballast("undelete", self.bucket, status=1))
        self.undelete("", "--expired")
        self.assertEqual(self.read(), b"old")

    def test_a_versioned_bucket_gets_back_hidden_and_purged_keys(self):
        self.versioning("Enabled")
        ids = {key: [self.write(data, key) for data in (b"1", b"2")] for key in ("hidden", "purged", "whole", "live")}
        self.delete("hidden")
        self.delete("hidden", "purged")
        self.purge("purged")
        self.purge("whole")
        self.s3.delete_object(Bucket=self.bucket, Key="live", VersionId=ids["live"][0])
        self.undelete("whole", "--all-versions")
        totals = self.undelete()
        self.assertEqual((totals["restored"], totals["skipped"]), (2, 0))
        self.assertEqual(self.contents(), dict.fromkeys(ids, b"2"))
        self.assertEqual([version for _, version, _ in self.entries(Prefix="hidden")], ids["hidden"][::-1])
        self.assertEqual([self.read(key, VersionId=version) for key, version, _ in self.entries(Prefix="whole")],
                         [b"2", b"1"])

    def test_bad_input_is_refused(self):
        for window in "", "soon", "-1s", "367d", "1.5ms", "5":
            self.ballast("bucket", "undo", self.bucket, "--", window, status=2)
        self.assertIn("--since", self.ballast("undelete", self.bucket, "--since", "", status=2))
        self.assertIn("one key", self.ballast("undelete", self.bucket, "--id", "0000000000000001", status=1))
        self.assertIn("this id", self.ballast("undelete", f"{self.bucket}/k", "--id", "0000000000000001", status=1))
        self.assertIn("does not exist", self.ballast("undelete", "nowhere", status=1))
        self.assertIn("bucket name", self.ballast("deleted", ".ballast/", status=1))

    # --- windows ---

    def test_a_window_of_zero_keeps_nothing(self):
        self.write(CHUNKED, "before")
        self.delete("before")
        self.assertEqual(self.window("0")["window_ms"], 0)
        self.write(b"1")
        then = self.moment()
        self.write(b"2")
        self.assertNotIn(("k", "replaced"), self.deleted())
        poll_until(lambda: not self.deleted(), SECONDS, "the erasure of what was kept")
        self.assertIn("destroy", self.ballast("rewind", self.bucket, "--to", then, status=1))
        self.assertIn("window is 0", self.ballast("undelete", f"{self.bucket}/before", status=1))

        raised = self.window("7d")
        self.assertEqual((raised["window_ms"], raised["is_default"]), (7 * 86_400_000, False))
        self.assertEqual(self.deleted(), [])
        self.assertIn("reaches back only", self.ballast("rewind", self.bucket, "--to", then, status=1))
        self.assertEqual(self.contents(), {"k": b"2"})
        self.assertIn("7d, back to", self.ballast("bucket", "list"))
        self.assertRegex(self.ballast("bucket", "undo", self.bucket), r"7d; reaches back to \S+; holds 0 objects")
        reset = self.window("default")
        self.assertEqual((reset["window_ms"], reset["is_default"]), (3_600_000, True))

    def test_a_changed_window_applies_to_what_is_kept(self):
        self.addCleanup(self.ballast, "settings", "--grace", "1h")
        self.write_all({"k": CHUNKED, "other": CHUNKED})
        self.delete("k", "other")
        self.window("7d")
        self.s3.create_bucket(Bucket="default-window")
        self.s3.put_object(Bucket="default-window", Key="k", Body=CHUNKED)
        self.s3.delete_object(Bucket="default-window", Key="k")
        self.ballast("settings", "--grace", "1ms")
        poll_until(lambda: not self.json("deleted", "default-window"), SECONDS, "the end of the default window")
        self.undelete("k")
        self.window("1ms")
        poll_until(lambda: not self.deleted() and self.window()["deleted_bytes"] == 0, SECONDS, "the shorter window")
        self.assertEqual(self.contents(), {"k": CHUNKED})

    def test_a_file_sets_the_window(self):
        def apply(window):
            text = f"buckets: [{{name: {self.bucket}, undo: {window}}}]"
            return self.cluster.ballast("apply", "-", input=text).stdout
        for window, wanted in ("2d", (172_800_000, False)), ("0", (0, False)), ("default", (3_600_000, True)):
            self.assertIn("undo", apply(window))
            self.assertEqual(tuple(self.window()[name] for name in ("window_ms", "is_default")), wanted)
            self.assertNotIn("undo", apply(window))

    # --- rewind ---

    @full_only
    def test_many_keys_return_and_a_rewind_stops_when_its_reach_moves(self):
        keys = [f"{number:04}-" + "x" * 300 for number in range(1200)]
        self.write_all({**dict.fromkeys(keys, b"old"), "z": b"old"})
        self.delete(*keys[::2], *keys[1:1000:2])
        self.assertEqual(len(self.deleted()), 1100)
        self.assertEqual(self.undelete()["restored"], 1100)
        then = self.moment()
        self.delete(*keys)
        self.write(b"new", "z")
        # The report of its first thousand keys fills the pipe, so it waits before it plans the rest.
        with subprocess.Popen([self.cluster.binaries / "ballast", "rewind", self.bucket, "--to", then], text=True,
                              env=self.cluster.environment(), stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT) as rewind:
            while not (line := rewind.stdout.readline()).startswith("restore"):
                self.assertIn("keys examined", line)
            self.window("0")
            self.window("1h")
            self.assertIn("stopped after 1000 restored", rewind.communicate(timeout=CALL_SECONDS)[0])
        self.assertEqual((rewind.returncode, self.keys(), self.read("z")), (1, keys[:1000] + ["z"], b"new"))

    def test_a_versioned_bucket_is_rewound_to_a_snapshot(self):
        self.versioning("Enabled")
        self.write_all({"deleted": CHUNKED, "replaced": b"1", "same": b"same", "hidden": b"x"})
        self.delete("hidden")
        good = self.contents()
        self.ballast("snapshot", "create", self.bucket, "good")
        self.undelete("hidden")  # the snapshot holds its marker
        self.delete("deleted")
        self.write_all({"replaced": b"2", "a-new": b"new"})
        totals = self.json("rewind", self.bucket, "--snapshot", "good")[-1]
        self.assertEqual([totals[name] for name in ("snapshot", "restored", "deleted", "unchanged")], ["good", 2, 2, 1])
        self.assertEqual(self.contents(), good)
        self.ballast("rewind", self.bucket, "--snapshot", "missing", status=1)
        self.ballast("rewind", self.bucket, "--snapshot", "good", "--to", "1h", status=2)

    # --- buckets ---

    def test_a_deleted_bucket_returns_with_its_settings_and_objects(self):
        def settings():
            summary = self.json("bucket", "usage", self.bucket)[0]["buckets"][0]
            return ([summary[name] for name in ("created_unix_ms", "versioning", "quota_bytes")],
                    summary["undo"]["window_ms"], self.s3.get_bucket_acl(Bucket=self.bucket)["Owner"],
                    self.s3.get_bucket_tagging(Bucket=self.bucket)["TagSet"])
        self.addCleanup(self.ballast, "settings", "--grace", "1h")
        self.ballast("user", "create", "keeper")
        self.ballast("user", "assign", "keeper", self.bucket)
        self.ballast("bucket", "quota", self.bucket, "1GiB")
        self.window("7d")
        self.versioning("Enabled")
        self.s3.put_bucket_tagging(Bucket=self.bucket, Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
        contents = {"k": CHUNKED, "d/small": b"small"}
        self.write_all(contents)
        before = settings()
        for key in contents:
            self.purge(key)
        self.s3.delete_bucket(Bucket=self.bucket)
        self.ballast("settings", "--grace", "0s")  # its own window still holds
        self.assertEqual([(one["owner"], one["expires_unix_ms"] - one["deleted_unix_ms"])
                          for one in self.deleted_buckets()], [("keeper", 7 * 86_400_000)])
        self.assertRegex(self.ballast("deleted"), rf"{self.bucket} +[0-9a-f]{{16}}  keeper ")
        self.assertRegex(self.ballast("deleted", f"{self.bucket}/d"),
                         r"^removed +cause +id \(per key\) +size  key\n"
                         rf"\S+Z  deleted +[0-9a-f]{{16}} +5 B  {self.bucket}/d/small\n$")
        self.assertRegex(self.ballast("undelete", self.bucket, "--dry-run"), r"(?s)restore  bucket.* 2 restored")
        self.assertEqual(error_code(self.s3.get_bucket_tagging, Bucket=self.bucket), "NoSuchBucket")

        self.assertEqual(self.undelete("d/")["restored"], 1)
        self.assertEqual(self.undelete()["restored"], 1)
        self.assertEqual((self.contents(), settings(), self.deleted_buckets()), (contents, before, []))
        self.assertIsNotNone(self.write(b"versioned"))

    def test_later_buckets_of_the_name_take_nothing_from_a_deleted_one(self):
        self.addCleanup(self.ballast, "settings", "--grace", "1h")
        self.ballast("user", "create", "earlier")
        self.ballast("user", "assign", "earlier", self.bucket)
        self.window("7d")
        contents = {f"{number}": CHUNKED for number in range(8)}
        self.write_all(contents)
        self.delete(*contents)
        for _ in range(10):  # more than are kept of one owner
            self.s3.delete_bucket(Bucket=self.bucket)
            self.s3.create_bucket(Bucket=self.bucket)
        first = self.deleted_buckets()[-1]
        self.assertEqual((first["owner"], len(self.deleted_buckets())), ("earlier", 9))
        self.assertEqual(self.window()["deleted_objects"], 0)
        self.write_all(contents)
        self.delete(*contents)
        self.ballast("settings", "--grace", "1ms")
        self.window("0")
        poll_until(lambda: not self.deleted(), SECONDS, "the erasure of the new bucket's objects")
        self.assertEqual(self.deleted_buckets(), [first])
        self.s3.delete_bucket(Bucket=self.bucket)

        self.assertNotIn("no longer be kept", self.ballast("undelete", self.bucket, "--bucket-id", first["id"]))
        self.assertTrue(self.contents() == contents)
        self.window("0")  # its window applies to its earlier entries again
        poll_until(lambda: not self.deleted(), SECONDS, "the erasure of the restored bucket's entries")

    def test_a_bucket_is_forgotten_after_its_window(self):
        self.window("0")
        self.s3.delete_bucket(Bucket=self.bucket)
        self.assertEqual(self.deleted_buckets(), [])
        self.assertIn("does not exist", self.ballast("undelete", self.bucket, status=1))
        record = f".ballast/s3/deleted_buckets/{self.bucket}"
        poll_until(lambda: self.cluster.ballast("stat", record, check=False).returncode == 1, SECONDS, "the sweep")
        self.s3.create_bucket(Bucket=self.bucket)
        self.assertEqual(self.window()["window_ms"], 3_600_000)


class SmallDiskCase(UndoCase):
    CAPACITY = "64MiB"

    @classmethod
    def make_cluster(cls, folder):
        cluster = super().make_cluster(folder)
        cluster.start = functools.partial(cluster.start, capacity=cls.CAPACITY)
        return cluster


class NoSpaceTest(SmallDiskCase):
    CAPACITY = "4KiB"  # no chunk fits, so only inline values can be stored

    def test_a_deleted_bucket_needs_no_chunk_and_leaves_nothing_to_a_later_one(self):
        def delete_and_create():
            """The settings of two such buckets exceed inline-bytes."""
            tags = [{"Key": f"{number}", "Value": "v" * 250} for number in range(8)]
            self.s3.put_bucket_tagging(Bucket=self.bucket, Tagging={"TagSet": tags})
            self.s3.delete_bucket(Bucket=self.bucket)
            self.assertEqual(self.s3.list_buckets()["Buckets"], [])
            self.s3.create_bucket(Bucket=self.bucket)

        self.assertEqual(error_code(self.write, body=CHUNKED), "InsufficientStorage")
        delete_and_create()
        self.assertEqual(len(self.deleted_buckets()), 1)
        self.write(b"private")
        self.delete("k")
        self.assertEqual((self.deleted(), self.window()["deleted_objects"]), ([("k", "deleted")], 1))

        delete_and_create()
        self.assertEqual(len(self.deleted_buckets()), 2)
        self.assertEqual((self.deleted(), self.window()["deleted_objects"]), ([], 0))
        self.ballast("undelete", f"{self.bucket}/k", status=1)
        self.assertEqual(self.keys(), [])


class FullDiskTest(SmallDiskCase):

    def test_deleted_objects_give_way_and_the_reach_says_so(self):
        self.write(b"kept", "small")
        self.write(os.urandom(4 * MIB))
        then, reach = self.moment(), self.window()["complete_from_unix_ms"]
        for _ in range(24):  # more than the disk holds; the client does not retry
            data = os.urandom(4 * MIB)
            self.write(data)
        state = self.window()
        self.assertGreater(state["complete_from_unix_ms"], reach)
        self.assertLess(state["deleted_bytes"], 64 * MIB)
        self.assertIn("reaches back only", self.ballast("rewind", self.bucket, "--to", then, status=1))
        self.assertIn("may no longer be kept", self.ballast("undelete", self.bucket, status=1))
        self.assertTrue(self.contents() == {"small": b"kept", "k": data})
        self.ballast("rewind", self.bucket, "--to", time_text(state["complete_from_unix_ms"]))
        self.assertEqual(len(self.read()), 4 * MIB)


@full_only
class KeptWindowTest(SmallDiskCase):

    def test_an_upload_that_cannot_fit_ends_no_window_and_a_full_disk_only_the_default(self):
        self.window("7d")
        self.s3.create_bucket(Bucket="default")
        data = os.urandom(4 * MIB)
        for bucket in self.bucket, "default":
            self.s3.put_object(Bucket=bucket, Key="k", Body=data)
            self.s3.delete_object(Bucket=bucket, Key="k")
        (self.scratch / "large").write_bytes(data * 18)
        self.assertIn("the object needs 72", self.ballast("put", self.scratch / "large", "default/large", status=1))
        self.assertEqual(len(self.json("deleted", "default")), 1)

        for number in range(16):
            if (code := error_code(self.s3.put_object, Bucket="default", Key=str(number), Body=data)) != "ok":
                break
        self.assertEqual((code, self.json("deleted", "default")), ("InsufficientStorage", []))
        self.assertEqual(self.undelete()["restored"], 1)
        self.assertTrue(self.read() == data)


@needs_wrong_clock
class DowntimeTest(DiskCase):

    def test_a_deleted_bucket_lasts_as_long_as_its_objects(self):
        self.create(["disk"])
        for bucket in "photos", "vacant":
            self.client.create_bucket(Bucket=bucket)
        self.client.put_object(Bucket="photos", Key="k", Body=CHUNKED)
        self.client.delete_object(Bucket="photos", Key="k")
        for bucket in "photos", "vacant":
            self.client.delete_bucket(Bucket=bucket)
        self.stop()
        later = shifted("+2h")
        self.start(BALLASTD, "disk", "--lifecycle-interval", "200ms", **later)
        poll_until(lambda: "vacant" not in self.call("ballast", "ls", ".ballast/s3/deleted_buckets/"), SECONDS,
                   "the sweep")
        self.assertIn("1 restored", self.call("ballast", "undelete", "photos", **later))
        self.assertIn("photos/k", self.call("ballast", "ls", "photos/"))

    def test_a_clock_that_is_set_back_gives_no_object_to_a_later_bucket(self):
        self.create(["disk"])
        self.client.create_bucket(Bucket="photos")
        self.client.put_object(Bucket="photos", Key="k", Body=b"private")
        self.stop()
        self.start(BALLASTD, "disk", **shifted("+2h"))
        self.call("ballast", "rm", "photos/k", **shifted("+2h"))
        self.stop()
        self.run_on("disk")
        self.client.delete_bucket(Bucket="photos")
        self.assertIn("photos/k", self.call("ballast", "deleted", "photos"))
        self.client.create_bucket(Bucket="photos")
        self.assertNotIn("photos/k", self.call("ballast", "deleted", "photos"))


if __name__ == "__main__":
    unittest.main()
