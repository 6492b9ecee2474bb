# SPDX-License-Identifier: Apache-2.0
"""`ballast snapshot` and `ballast view`, and how the rest of the store treats what they create."""

import unittest

from cluster_case import poll_until
from store_case import BALLASTD, StoreCase
from versioned_buckets import backdated
from views_case import CHUNKED, ViewsCase, moment, refusal, time_text


class CommandsTest(ViewsCase):
    FLAGS = ("--lifecycle-interval", "300ms")

    def versions(self):
        return [one["VersionId"] for one in self.s3.list_object_versions(Bucket=self.bucket).get("Versions", [])]

    def test_a_snapshot_holds_what_it_shows_until_it_is_removed(self):
        old = self.write(CHUNKED)
        self.write(b"unchanged", "other")
        view = f"{self.bucket}--snap-before"
        self.assertIn(view, self.ballast("snapshot", "create", self.bucket, "before"))
        new = self.write(b"new")
        unnamed = self.json("snapshot", "create", self.bucket)["name"]
        self.assertRegex(unnamed, r"^\d{8}t\d{6}z$")
        held = [(one["name"], one["held_versions"], one["held_bytes"])
                for one in self.json("snapshot", "list", self.bucket)["snapshots"]]
        self.assertEqual(held, [("before", 1, len(CHUNKED)), (unnamed, 0, 0)])
        self.assertRegex(self.ballast("snapshot", "list"), f"{self.bucket} +before .* 1 +200 KiB +{view}")
        self.assertIn(f"snapshots {self.bucket}: 2; the largest, before, holds 200 KiB in 1 noncurrent version\n",
                      self.ballast("status", "-v"))

        self.assertRegex(refusal(self.delete, VersionId=old), "^AccessDenied.*before")
        self.assertIn("before", self.ballast("rm", f"{self.bucket}/k", "--version-id", old, status=1))
        self.assertRegex(refusal(self.versioning, status="Suspended"), "^InvalidBucketState.*'before' and 1 more")
        self.assertRegex(refusal(self.s3.delete_bucket, Bucket=self.bucket), "^InvalidBucketState.*snapshot")

        def force(request, **_):
            request.headers["x-minio-force-delete"] = "true"

        self.s3.meta.events.register("before-sign.s3", force)
        try:
            self.assertRegex(refusal(self.delete), "^InvalidBucketState.*purged")
        finally:
            self.s3.meta.events.unregister("before-sign.s3", force)

        self.ballast("view", "add", "shown", "--of", self.bucket, "--snapshot", "before")
        self.assertTrue(self.read("shown") == self.read(view) == CHUNKED)
        self.assertIn("its views: shown", self.ballast("snapshot", "remove", self.bucket, "before"))
        self.assertRegex(refusal(self.s3.get_object, Bucket=view, Key="k"), "^NoSuchBucket")
        self.assertNotIn("shown", self.buckets())
        self.delete(VersionId=old)
        self.assertIn(new, self.versions())

    def test_a_name_that_is_used_again_shows_the_new_snapshot(self):
        for body in (b"1", b"2", b"3"):
            self.write(body)
            view = self.snapshot("nightly")
            self.assertEqual(self.read(view), body)
            self.admin("RemoveSnapshot", bucket=self.bucket, name="nightly")
        self.versioning("Suspended")

    def test_lifecycle_rules_skip_what_a_snapshot_holds(self):
        with backdated(self.s3, moment() - 10 * 86_400_000):
            held = self.write(b"held")
            view = self.snapshot("s")
            self.write(b"between")
            current = self.write(b"current")
        self.s3.put_bucket_lifecycle_configuration(Bucket=self.bucket, LifecycleConfiguration={"Rules": [
            {"Status": "Enabled", "Filter": {}, "NoncurrentVersionExpiration": {"NoncurrentDays": 3}}]})
        poll_until(lambda: self.versions() == [current, held], 20, "the version between expires")
        self.assertEqual(self.read(view), b"held")
        self.admin("RemoveSnapshot", bucket=self.bucket, name="s")
        poll_until(lambda: self.versions() == [current], 20, "the released version expires")
        self.assertNotIn("s3.lifecycle", self.store.log.read_text())

    def test_a_listed_view_is_a_bucket_only_to_s3_clients(self):
        self.write(b"old")
        added = self.json("view", "add", "earlier", "--of", self.bucket, "--at", time_text(moment()))
        self.write(b"new")
        self.assertEqual(self.json("view", "list", self.bucket)["views"], [added])
        self.assertRegex(self.ballast("view", "list"), rf"earlier +{self.bucket} +\d{{4}}-.*Z +ok")
        self.assertIn("earlier", self.buckets())
        self.assertEqual(self.read("earlier"), b"old")
        self.assertNotIn("earlier", self.ballast("bucket", "list"))
        self.assertRegex(refusal(self.s3.create_bucket, Bucket="earlier"), "^BucketAlreadyExists")
        (self.store.scratch / "store.yaml").write_text("buckets: [{name: earlier, quota: 1GiB}]")
        for arguments in (("bucket", "quota", "earlier", "1GiB"), ("rewind", "earlier", "--to", "1s"),
                          ("snapshot", "create", "earlier"), ("apply", "store.yaml"),
                          ("view", "add", "nested", "--of", "earlier", "--at", "1s")):
            self.assertIn("read-only view", self.ballast(*arguments, status=1), arguments)
        self.assertIn("is a view", self.ballast("protection", "earlier"))
        self.s3.delete_bucket(Bucket="earlier")
        self.assertNotIn("earlier", self.buckets())
        self.assertEqual(len(self.versions()), 2)

    def test_an_import_copies_no_view(self):
        self.write(b"1")
        view = self.listed_view()
        other = StoreCase()
        self.addCleanup(other.doCleanups)
        other.setUp()
        other.start(BALLASTD, "disk")
        report = other.call("ballast", "import", self.store.url, "--dry-run", "--no-identities", "--destination",
                            other.url, BALLAST_SOURCE_KEY=self.store.exported["ACCESS_KEY_ID"],
                            BALLAST_SOURCE_SECRET=self.store.exported["SECRET_ACCESS_KEY"])
        self.assertIn(self.bucket, report)
        self.assertNotIn(view, report)

    def test_a_view_never_shows_a_later_bucket_of_the_same_name(self):
        view = self.listed_view()
        self.s3.delete_bucket(Bucket=self.bucket)
        self.new_bucket(self.bucket)
        with backdated(self.s3, 1000):
            self.write(b"of the new bucket")
        self.assertRegex(refusal(self.keys, bucket=view), "^NoSuchBucket.*has been removed")
        self.assertRegex(refusal(self.read, bucket=view), "^NoSuchBucket.*has been removed")
        self.assertNotIn(view, self.buckets())
        self.assertEqual([one["orphaned"] for one in self.admin("ListViews", bucket=self.bucket)["views"]], [True])
        self.ballast("view", "remove", view)
        self.new_bucket(view)

    def test_a_view_neither_hides_nor_exposes_keys_under_its_name(self):
        self.write(b"of the source")
        (self.store.scratch / "raw").write_text("raw")
        self.ballast("put", "raw", "occupied/k", "--no-bucket")
        self.assertIn("has objects under this name",
                      self.ballast("view", "add", "occupied", "--of", self.bucket, "--at", "1h", status=1))
        listed = self.listed_view()
        for view in (self.view_of_now(), listed):
            self.ballast("put", "raw", f"{view}/raw", "--no-bucket")
            self.assertEqual(self.keys(view), ["k"])
            self.assertRegex(refusal(self.s3.get_object, Bucket=view, Key="raw"), "^NoSuchKey")
            self.assertEqual(self.ballast("ls", f"{view}/"), f"{view}/raw\n")
        self.s3.delete_bucket(Bucket=listed)
        self.assertEqual(self.ballast("get", f"{listed}/raw", "-"), "raw")

    def test_bad_input_changes_nothing(self):
        plain, view = self.new_bucket(versioned=False), self.listed_view()
        self.snapshot("s")
        before = self.admin("ListSnapshots"), self.admin("ListViews")
        for method, fields, text in (
            ("CreateSnapshot", {"bucket": plain}, "requires versioning"),
            ("CreateSnapshot", {"bucket": "missing"}, "does not exist"),
            ("CreateSnapshot", {"bucket": self.bucket, "name": "s"}, "already has"),
            *(("CreateSnapshot", {"bucket": self.bucket, "name": name}, "a snapshot name has")
              for name in ("Upper", "a--b", "a-", "a/b", "n" * 64)),
            ("RemoveSnapshot", {"bucket": self.bucket, "name": "missing"}, "has no snapshot"),
            ("AddView", {"name": "v", "bucket": self.bucket}, "is required"),
            ("AddView", {"name": "v", "bucket": self.bucket, "snapshot": "missing"}, "has no snapshot"),
            ("AddView", {"name": "v", "bucket": self.bucket, "at_unix_ms": moment() + 3_600_000}, "future"),
            ("AddView", {"name": "v", "bucket": plain, "at_unix_ms": 1}, "not versioned"),
            ("AddView", {"name": "v/w", "bucket": self.bucket, "at_unix_ms": 1}, "a bucket name has"),
            ("AddView", {"name": "v--snap-s", "bucket": self.bucket, "at_unix_ms": 1}, "reserved"),
            ("AddView", {"name": plain, "bucket": self.bucket, "at_unix_ms": 1}, "already a bucket"),
            ("AddView", {"name": view, "bucket": self.bucket, "at_unix_ms": 1}, "already a view"),
            ("RemoveView", {"name": plain}, "is a bucket"),
            ("RemoveView", {"name": "missing"}, "no listed view"),
        ):
            self.assertIn(text, self.store.root.admin(method, fields).text, fields)
        for flags, text in (((), "either --at or --snapshot"), (("--at", "soon"), "--at: 'soon' is not a time")):
            self.assertIn(text, self.ballast("view", "add", "v", "--of", self.bucket, *flags, status=2))
        self.assertEqual((self.admin("ListSnapshots"), self.admin("ListViews")), before)
        self.assertIn(plain, self.buckets())


if __name__ == "__main__":
    unittest.main()
