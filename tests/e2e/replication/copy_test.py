# SPDX-License-Identifier: Apache-2.0
"""What a Ballast knows of its source, and keeps of what was deleted there."""

import os
import time
import unittest

from cluster_case import full_only, poll_until
from faulty_proxy import FaultyProxy
from replication_case import moment_between
from s3_errors import error_code
from whole_store import SECRET, WholeStoreCase, policy

BODY = os.urandom(20_000)
UNBUCKETED = ("loose", "logs/today")


def buckets_of(store):
    return [bucket["Name"] for bucket in store.s3.list_buckets()["Buckets"]]


def state_of(store):
    histories = {bucket: {key: [etag for _, etag in entries] for key, entries in store.entries(bucket).items()}
                 for bucket in buckets_of(store)}
    return histories, store.run("ls")


class CopyTest(WholeStoreCase):

    def setUp(self):
        self.source, self.copy = self.new_ballast("source"), self.new_ballast("copy")
        self.proxy = FaultyProxy(self, self.copy.url)
        self.admin(self.copy, "CreateKey", id="replication", secret=SECRET, policy=policy(
            {"Action": ["s3:*", "s3:Replicate*", "admin:ReceiveSettings"]},
            {"Effect": "Deny", "Action": ["s3:DeleteObjectVersion", "s3:DeleteBucket"]}))
        self.source.add_destination("copy", self.proxy.url, ("replication", SECRET))

    def fill(self):
        source = self.source
        for bucket in ("plain", "versions", "gone"):
            source.create_bucket(bucket, versioned=bucket != "plain")
            for key, body in (("stays", b"stays"), ("key", b"first"), ("key", BODY)):
                source.s3.put_object(Bucket=bucket, Key=key, Body=body)
        source.run("bucket", "undo", "plain", "0")
        for key in UNBUCKETED:
            source.run("put", os.path.abspath(__file__), key, "--no-bucket")
        source.run("replicate", "add", "--all", "copy")
        source.wait()

    @staticmethod
    def delete(store):
        store.s3.delete_object(Bucket="plain", Key="key")
        store.s3.delete_object(Bucket="versions", Key="key", VersionId=store.entries("versions")["key"][-1][0])
        for key in UNBUCKETED:
            store.run("rm", key)
        for key, entries in store.entries("gone").items():
            for version, _ in entries:
                store.s3.delete_object(Bucket="gone", Key=key, VersionId=version)
        store.s3.delete_bucket(Bucket="gone")  # at once, like `mc rb --force`

    def assert_recovers(self, store):
        store.run("free")
        for target in ("plain", "gone", ".unbucketed"):
            store.run("undelete", target)
        store.run("undelete", "versions/key", "--overwrite")
        for bucket in ("plain", "versions", "gone"):
            self.assertTrue(store.bodies(bucket) == {"stays": b"stays", "key": BODY}, bucket)
        self.assertLessEqual(set(UNBUCKETED), set(store.run("ls").split()))

    def test_a_copy_shows_the_state_of_a_lost_source_and_restores_its_deletions(self):
        source, copy = self.source, self.copy
        self.add_user(source, "reader", "readwrite")
        source.create_bucket("gone")
        source.s3.put_bucket_policy(Bucket="gone", Policy=policy({
            "Effect": "Deny", "Principal": {"AWS": "arn:aws:iam:::user/reader"}, "Action": "s3:*",
            "Resource": ["arn:aws:s3:::gone", "arn:aws:s3:::gone/*"]}))
        self.fill()
        source.s3.delete_object(Bucket="gone", Key="key")
        source.wait()
        self.proxy.intercept = lambda exchange: time.sleep(0.1 if exchange.writes() else 0)  # a distant copy
        self.delete(source)
        moment = moment_between()
        source.wait()
        state = state_of(source)
        source.kill()
        lost = moment_between()
        copy.kill()
        copy.start()
        status = copy.query("replicate", "status")
        self.assertTrue(moment <= status["sources"][0]["complete_unix_ms"] < lost, status)
        self.assertEqual(status["retained_objects"], 7)
        self.assertRegex(copy.run("deleted"), "gone .*Z +'ballast free --retained'")
        self.assertRegex(copy.run("status", "-v", status=None), "copy +all buckets <- .*: complete up to 2")
        copy.run("replicate", "promote")
        self.assertEqual(state_of(copy), state)
        self.assertEqual(copy.query("replicate", "status")["sources"], [])
        copy.create_bucket("own", versioned=False)
        copy.s3.put_object(Bucket="own", Key="key", Body=b"only in the undo window")
        copy.s3.delete_object(Bucket="own", Key="key")
        copy.s3.delete_bucket(Bucket="own")
        self.assertEqual({one["name"]: one["retained"] for one in self.admin(copy, "ListDeletedBuckets")["buckets"]},
                         {"gone": True, "own": False})
        self.assert_recovers(copy)
        self.assertEqual([self.rights(copy, "reader", bucket) for bucket in ("plain", "gone")], ["write", "none"])

        self.admin(copy, "ReclaimSpace", ("replication", SECRET), code="PERMISSION_DENIED", retained="0")
        self.assertIn("an age", copy.run("free", "--retained", "soon", status=None))
        copy.run("free", "--retained", "1d")
        self.assertEqual(copy.query("replicate", "status")["retained_objects"], 1)
        copy.run("free", "--retained", "0")
        self.assertEqual(copy.query("replicate", "status")["retained_objects"], 0)

    @full_only
    def test_prune_sends_the_deletions_that_no_rule_has_recorded(self):
        home, copy = self.source, self.copy
        self.fill()
        copy.run("replicate", "promote")
        home.s3.put_object(Bucket="plain", Key="unsent", Body=b"foreign")
        poll_until(lambda: "unsent: " in home.run("replicate", "status", "plain"), 30, "the promoted copy refuses it")
        home.run("replicate", "remove", "--all")
        self.delete(copy)
        home.run("replicate", "demote")
        self.connect(copy, home)
        copy.wait()
        before = state_of(home)
        self.assertIn("prune  plain/key", copy.run("replicate", "prune", "--dry-run"))
        self.assertEqual(state_of(home), before)
        copy.run("replicate", "prune")
        copy.wait()
        self.assertIn("unsent", home.listing("plain"))
        home.s3.delete_object(Bucket="plain", Key="unsent")
        self.assertEqual(state_of(home), state_of(copy))
        copy.s3.delete_object(Bucket="versions", Key="key", VersionId=copy.entries("versions")["key"][0][0])
        copy.wait()
        self.assertNotIn("key", home.entries("versions"))
        self.assert_recovers(home)

    def test_a_single_bucket_reports_until_its_rule_ends(self):
        source, copy = self.source, self.copy
        source.create_bucket("photos", locks=True)
        version = source.s3.put_object(Bucket="photos", Key="key", Body=b"data")["VersionId"]
        source.run("replicate", "add", "photos", "copy/other")
        source.wait("photos")
        self.assertRegex(copy.run("replicate", "status"), "^other <- .*/photos: complete up to [^;]*$")

        copy.s3.delete_object(Bucket="other", Key="key", VersionId=copy.entries("other")["key"][0][0])
        self.proxy.intercept = lambda exchange: setattr(exchange, "dropped", exchange.writes())
        source.run("replicate", "verify", "--repair")
        self.assertIn("not complete", copy.run("replicate", "status"))
        self.proxy.intercept = lambda exchange: None
        source.wait("photos")

        copy.s3.put_object_legal_hold(Bucket="other", Key="key", LegalHold={"Status": "ON"})
        source.s3.delete_object(Bucket="photos", Key="key", VersionId=version)
        source.wait("photos")
        self.assertEqual(error_code(copy.s3.head_object, Bucket="other", Key="key"), "ok")

        source.run("replicate", "remove", "photos")
        [report] = copy.query("replicate", "status")["sources"]
        self.assertEqual(report["state"], "ended")
        copy.run("replicate", "forget", report["name"])
        self.assertEqual(copy.run("replicate", "status"), "no replication rules\n")


if __name__ == "__main__":
    unittest.main()
