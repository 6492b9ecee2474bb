# SPDX-License-Identifier: Apache-2.0
"""Switching by hand with promote and demote, as in version 1.0, and a restored source."""

import os
import unittest

from cluster_case import full_only, poll_until
from faulty_proxy import FaultyProxy
from raw_client import RawClient
from s3_errors import error_code
from s3_stores import Ballast
from whole_store import SECRET, WholeStoreCase, policy

FEATURES = {"tags", "parts"}
SETTINGS = {
    "lifecycle_configuration": {"LifecycleConfiguration": {"Rules": [
        {"ID": "old", "Status": "Enabled", "Filter": {}, "NoncurrentVersionExpiration": {"NoncurrentDays": 30}}]}},
    "policy": {"Policy": policy({"Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/a/*"})},
    "cors": {"CORSConfiguration": {"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]}},
    "website": {"WebsiteConfiguration": {"IndexDocument": {"Suffix": "index.html"}}},
    "acl": {"ACL": "authenticated-read"},
}


class RecoveryTest(WholeStoreCase):

    def setUp(self):
        """An application that writes to a source with a copy."""
        self.home, self.copy = self.new_ballast("home"), self.new_ballast("copy")
        self.proxy = FaultyProxy(self, self.copy.url)
        self.add_user(self.home, "application", "readwrite")
        self.home.create_bucket("photos")
        self.connect(self.home, self.copy, url=self.proxy.url)
        self.home.create_bucket("plain", versioned=False)
        self.write(self.home, "first")

    def write(self, store, name):
        s3 = store.client("application", SECRET)
        self.addCleanup(s3.close)
        for bucket in ("photos", "plain"):
            s3.put_object(Bucket=bucket, Key=name, Body=os.urandom(10_000), Tagging=f"name={name}")
            s3.put_object(Bucket=bucket, Key="replaced", Body=name.encode())
        s3.put_object(Bucket="photos", Key="deleted", Body=name.encode())
        s3.delete_object(Bucket="photos", Key="deleted")

    @staticmethod
    def contents(store):
        return [store.history(bucket, FEATURES) for bucket in ("photos", "plain")]

    @staticmethod
    def bucket_settings(store):
        return [{**getattr(store.s3, f"get_bucket_{name}")(Bucket="photos"), "ResponseMetadata": None}
                for name in SETTINGS]

    def switch(self, source, copy):
        source.run("replicate", "wait", "--limit", "5m")
        source.run("replicate", "verify")
        source.run("replicate", "remove", "--all")
        copy.run("replicate", "promote")

    def reverse(self, source, copy):
        copy.run("replicate", "demote")
        source.add_destination(copy.directory.name, copy.url, copy.keys)
        source.run("replicate", "add", "--all", copy.directory.name, "--permanent-deletes")

    def await_public(self, only):
        """An endpoint may use a bucket's earlier policy for a second."""
        def is_public(store):
            return RawClient(store.url).send("GET", "/photos/a/public").status == 200

        poll_until(lambda: all(is_public(store) == (store is only) for store in (self.home, self.copy)), 30,
                   "the policy is not in force at that store alone")

    @full_only
    def test_a_description_is_replaced_if_a_key_existed_only_while_it_was_read(self):
        steps = []

        def intercept(exchange):
            if not steps and exchange.method == "GET" and "recovery" in exchange.path:
                steps.append(self.admin(self.home, "CreateKey", id="brief", secret=SECRET))
            elif steps and exchange.method == "PUT" and "/descriptions/" in exchange.key:
                steps.append(len(steps) == 1 and self.admin(self.home, "RemoveKey", id="brief"))
        self.home.wait()
        self.proxy.intercept = intercept
        self.home.s3.put_bucket_cors(Bucket="photos", **SETTINGS["cors"])
        poll_until(lambda: len(steps) >= 3, 15, "a description without the key is written")

    @full_only
    def test_a_copy_without_the_admin_api_says_that_it_lacks_the_users(self):
        lack = "this copy lacks the source's users"
        self.home.wait()
        self.assertNotIn(lack, self.copy.run("status"))
        closed = self.new_store(Ballast, "closed", "--admin-api", "off")
        self.addCleanup(closed.kill)
        self.assertNotIn(lack, closed.run("status"))
        self.connect(self.home, closed)
        poll_until(lambda: lack in closed.run("status"), 20, "the copy reports it", pause_seconds=1)

    @full_only
    def test_switching_over_and_back(self):
        home, copy = self.home, self.copy
        for name, arguments in SETTINGS.items():
            getattr(home.s3, f"put_bucket_{name}")(Bucket="photos", **arguments)
        home.run("bucket", "quota", "photos", "1GiB")
        home.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
        lock = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 9}}}
        home.s3.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration=lock)
        home.run("user", "assign", "application", "locked")
        self.add_user(home, "leaver", "readwrite")
        self.admin(home, "CreateKey", id="reader", secret=SECRET, read_only=True)
        home.s3.put_object(Bucket="photos", Key="a/public", Body=b"public")
        home.s3.put_object(Bucket="plain", Key="early", Body=b"deleted before the reverse rule")
        self.admin(copy, "CreateKey", id="auditor", secret=SECRET, read_only=True)
        own_rules = [{**SETTINGS["lifecycle_configuration"]["LifecycleConfiguration"]["Rules"][0], "ID": "own"}]
        home.wait()
        copy.s3.put_bucket_lifecycle_configuration(Bucket="photos", LifecycleConfiguration={"Rules": own_rules})
        settings = self.bucket_settings(home)
        self.assertIn("bucket photos gets the source's lifecycle, quota, ACL, policy",
                      copy.run("replicate", "promote", "--dry-run"))
        self.assertEqual([self.rights(copy, key, "photos") for key in ("application", "reader")], ["none", "none"])

        self.switch(home, copy)
        self.assertEqual(self.contents(copy), self.contents(home))
        self.assertEqual(self.bucket_settings(copy), self.bucket_settings(home))
        self.assertEqual(self.admin(copy, "GetBucket", home.keys, bucket="photos")["quota_bytes"], 1 << 30)
        self.assertEqual(copy.s3.get_object_lock_configuration(Bucket="locked")["ObjectLockConfiguration"], lock)
        self.assertEqual(self.admin(copy, "GetUser", name="application")["buckets"], ["locked"])
        self.assertEqual([self.rights(copy, key, "photos") for key in ("application", "reader")], ["write", "read"])
        self.write(copy, "second")
        self.admin(copy, "RemoveUser", name="leaver")
        self.add_user(copy, "newcomer", "readwrite")
        self.assertEqual(copy.query("replicate", "promote")["changes"], [])

        copy.s3.delete_object(Bucket="plain", Key="early")
        self.reverse(copy, home)
        self.write(copy, "third")
        copy.s3.delete_object(Bucket="plain", Key="first")
        copy.wait()
        self.await_public(copy)
        self.assertRegex(copy.run("replicate", "verify", "plain"), "extra.*early")
        home.s3.delete_object(Bucket="plain", Key="early")
        users = ("application", "leaver", "newcomer")
        self.assertEqual([self.rights(home, key, "photos") for key in users], ["none"] * 3)
        self.switch(copy, home)
        self.assertEqual(self.contents(home), self.contents(copy))
        self.assertEqual([self.rights(home, key, "photos") for key in users], ["write", "none", "write"])

        copy.run("replicate", "demote")
        home.run("replicate", "add", "--all", copy.directory.name)
        self.write(home, "fourth")
        home.wait()
        self.assertEqual(self.contents(copy), self.contents(home))
        self.assertEqual([self.rights(copy, key, "photos") for key in users], ["none"] * 3)
        self.assertEqual(self.rights(copy, home.keys[0], "photos", home.keys[1]), "none")
        self.assertNotIn("first", {**home.bodies("plain"), **copy.bodies("plain")})
        self.assertEqual(self.settings(home)["warnings"], [])
        for key in (copy.keys[0], "auditor"):
            self.admin(home, "GetKey", code="NOT_FOUND", id=key)
        self.assertEqual(self.rights(copy, "auditor", "photos"), "read")
        self.await_public(home)
        self.assertEqual(self.bucket_settings(home), settings)
        self.assertEqual(copy.s3.get_bucket_lifecycle_configuration(Bucket="photos")["Rules"][0]["ID"], "own")
        self.assertEqual(error_code(copy.s3.get_bucket_policy, Bucket="photos"), "NoSuchBucketPolicy")
        changes = copy.run("replicate", "promote", "--dry-run")
        self.assertIn(f"key {home.keys[0]} is enabled", changes)
        self.assertIn("bucket photos gets the source's lifecycle, quota, ACL, policy", changes)

    def test_losing_the_source(self):
        home, copy = self.home, self.copy
        home.run("bucket", "undo", "plain", "3d")
        home.wait()
        saved = self.contents(home)
        self.proxy.intercept = lambda exchange: setattr(exchange, "dropped", b"never sent" in exchange.request_body)
        for bucket in ("photos", "plain"):
            home.s3.put_object(Bucket=bucket, Key="replaced", Body=b"never sent")
        home.kill()

        copy.run("replicate", "promote")
        self.assertEqual(self.contents(copy), saved)
        self.write(copy, "second")

        new = self.new_ballast("new")
        keys = {"BALLAST_SOURCE_KEY": copy.keys[0], "BALLAST_SOURCE_SECRET": copy.keys[1]}
        command = ("ballast", "import", copy.url, "--destination", new.url)
        self.assertNotIn("warning", new.call(*command, **keys).stderr)
        self.assertEqual(self.admin(new, "GetBucket", bucket="plain")["undo"]["window_ms"], 3 * 86_400_000)
        copy.s3.delete_object(Bucket="plain", Key="second")
        new.call(*command, "--prune", "--refresh-tags", "--force-settings", **keys)
        # The wrong --parallel ends it before it connects to the default address.
        self.assertIn("unless you set --destination", new.call(*command[:3], "--parallel", 0, status=2, **keys).stderr)
        self.assertEqual(self.contents(new), self.contents(copy))
        self.write(new, "third")

        home.start()
        self.admin(home, "RemoveUser", name="application")
        poll_until(lambda: "promoted" in self.settings(home)["error"], 30, "the copy refuses the old source")
        self.assertEqual(self.rights(copy, "application", "photos"), "write")

        home.run("replicate", "remove", "--all")
        self.reverse(copy, home)
        for bucket in ("photos", "plain"):
            poll_until(lambda name=bucket: "somebody else" in copy.run("replicate", "status", name, status=None), 30,
                       "the write that was never sent is reported")
            self.assertEqual(home.bodies(bucket)["replaced"], b"never sent")
            unsent, _ = home.entries(bucket)["replaced"][-1]
            version = {"VersionId": unsent} if bucket == "photos" else {}
            home.s3.delete_object(Bucket=bucket, Key="replaced", **version)
        copy.wait()
        self.assertEqual([home.bodies(bucket)["replaced"] for bucket in ("photos", "plain")], [b"second"] * 2)
        self.switch(copy, home)
        copy.run("replicate", "demote")
        home.run("replicate", "add", "--all", copy.directory.name)
        home.wait()
        home.run("replicate", "verify")
        self.assertEqual(self.contents(copy), self.contents(home))

    def test_a_restored_source_erases_and_doubles_nothing(self):
        home, copy = self.home, self.copy
        home.wait()
        self.proxy.intercept = lambda exchange: setattr(exchange, "dropped", exchange.writes())
        home.s3.put_object(Bucket="photos", Key="replaced", Body=b"pending in the backup")
        home.run("backup", "backup")
        self.proxy.intercept = lambda exchange: None
        home.s3.put_object(Bucket="photos", Key="replaced", Body=b"after the backup")
        home.s3.put_object(Bucket="photos", Key="later", Body=b"after the backup")
        self.add_user(home, "later", "readwrite")
        home.wait()
        saved = self.contents(copy)

        home.kill()
        home.run("restore", "--force", "backup", "disk")
        home.start()
        home.run("confirm-copy")
        home.wait()
        self.assertEqual(self.contents(copy), saved)
        poll_until(lambda: self.admin(copy, "GetUser", name="later")["disabled"], 30, "the copy follows the restore")
        self.assertIn("key application is enabled", copy.run("replicate", "promote", "--dry-run"))
        for key in ("replaced", "later"):
            home.s3.put_object(Bucket="photos", Key=key, Body=b"after the restore")
        home.wait()
        for key in ("replaced", "later"):
            self.assertEqual(self.contents(copy)[0][key], saved[0][key] + self.contents(home)[0][key][-1:])


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
