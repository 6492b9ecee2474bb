# SPDX-License-Identifier: Apache-2.0
"""The commands and S3 operations that configure and report replication.

The store is its own destination "here", with other buckets. The destination "stuck" accepts no object.
"""

import json
import unittest

from admin_case import AdminCase
from cluster_case import CALL_SECONDS
from mock_destination import MockDestination
from polling import poll_until
from s3_errors import error_code

SECRET = "the-secret-of-a-destination"


def rules(remote, **more):
    return {"Role": "", "Rules": [{"Status": "Enabled", "Filter": {}, "Destination": {
        "Bucket": f"arn:aws:s3:::{remote}"}, **more}]}


class ReplicationTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.store = store = AdminCase()
        cls.addClassCleanup(store.doCleanups)
        store.setUp()
        store.start_store()
        cls.s3 = store.s3()
        cls.stuck = MockDestination()
        cls.addClassCleanup(cls.stuck.close)
        (store.scratch / "own").write_text(store.exported["SECRET_ACCESS_KEY"] + "\n")
        (store.scratch / "secret").write_text(SECRET)
        cls.own_key = ("--key", store.exported["ACCESS_KEY_ID"], "--secret-file", "own")
        cls.ballast("destination", "add", "here", store.url, *cls.own_key)
        cls.ballast("destination", "add", "stuck", cls.stuck.url, "--key", "id", "--secret-file", "secret")

    @classmethod
    def ballast(cls, *words, status=0):
        text = cls.store.call("ballast", *words, status=status)
        assert SECRET not in text and cls.store.exported["SECRET_ACCESS_KEY"] not in text, text
        return text

    def query(self, *words, status=0):
        return json.loads(next(line for line in self.ballast("--json", *words, status=status).splitlines()
                               if line.startswith("{")))

    def create(self, name, versioned=True, **options):
        self.s3.create_bucket(Bucket=name, **options)
        if versioned:
            self.s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
        self.addCleanup(self.store.root.admin, "RemoveReplication", {"bucket": name})

    def keys(self, bucket):
        return [one["Key"] for one in self.s3.list_objects_v2(Bucket=bucket).get("Contents", [])]

    def progress(self, bucket):
        return self.query("replicate", "status", bucket)["targets"][0]

    def test_destinations_are_changed_and_never_show_their_secret(self):
        add = ("destination", "add", "far", "http://127.0.0.1:1", "--key", "id", "--secret-file", "secret")
        self.assertIn("do not work now", self.ballast(*add, "--bandwidth", "2MiB", "--allow-plaintext"))
        self.assertIn("already exists", self.ballast(*add, status=1))
        changed = self.query("destination", "set", "far", "--region", "north", "--no-plaintext")["destination"]
        self.assertEqual([changed[name] for name in ("region", "bandwidth_bytes_per_second", "allow_plaintext")],
                         ["north", 2 << 20, False])
        for flags, text in ((("--url", f"http://id:{SECRET}@127.0.0.1:1"), "without credentials"),
                            (("--ca-file", "secret"), "PEM"), (("--region", "a b"), "--region"),
                            (("--key", ""), "--key"), (("--secret-file", "/dev/null"), "--secret-file")):
            self.assertIn(text, self.ballast("destination", "set", "far", *flags, status=1))
        self.assertIn(changed, self.query("destination", "list")["destinations"])
        self.ballast("destination", "remove", "far")
        self.assertIn("no such destination", self.ballast("destination", "remove", "far", status=1))
        self.store.audited("marker")
        self.assertNotIn(SECRET, self.store.audit_log.read_text() + self.store.log.read_text())

    def test_a_rule_creates_the_remote_bucket_and_verify_repairs_it(self):
        self.create("photos", ObjectLockEnabledForBucket=True)
        for key in ("in/old", "out/old"):
            self.s3.put_object(Bucket="photos", Key=key, Body=b"data")
        added = self.query("replicate", "add", "photos", "here/photos-copy", "--prefix", "in/")
        self.assertEqual(added["created_buckets"], ["photos-copy"])
        self.s3.get_object_lock_configuration(Bucket="photos-copy")
        waited = self.query("replicate", "wait", "photos")
        self.assertGreaterEqual(waited["status"]["complete_unix_ms"], waited["unix_ms"])
        self.assertEqual(self.keys("photos-copy"), ["in/old"])
        self.assertEqual([self.s3.head_object(Bucket="photos", Key=key).get("ReplicationStatus")
                          for key in ("in/old", "out/old")], ["COMPLETED", None])
        self.assertRegex(self.ballast("status", "-v"), r"remote +1 target: complete up to 2")
        self.assertIn("is used by photos", self.ballast("destination", "remove", "here", status=1))

        self.ballast("replicate", "add", "photos", "here/photos-copy")
        self.ballast("replicate", "wait", "photos")
        versions = self.s3.list_object_versions(Bucket="photos-copy")["Versions"]
        self.assertEqual([one["Key"] for one in versions], ["in/old", "out/old"])
        self.s3.delete_object(Bucket="photos-copy", Key="in/old", VersionId=versions[0]["VersionId"])
        self.assertRegex(self.ballast("replicate", "verify", "photos", status=1), r"missing +photos/in/old")
        self.assertEqual(self.query("replicate", "verify", "photos", "--repair")["targets"][0]["repaired_keys"], 1)
        self.ballast("replicate", "wait", "photos")
        self.assertIn("2 compared, 0 pending, 0 missing", self.ballast("replicate", "verify", "photos"))

    def test_a_rule_that_cannot_work_is_refused(self):
        self.create("refused")
        self.create("suspended")
        self.s3.put_bucket_versioning(Bucket="suspended", VersioningConfiguration={"Status": "Suspended"})
        self.ballast("destination", "add", "alias", self.store.url.replace("127.0.0.1", "localhost"), *self.own_key)
        self.assertIn("SignatureDoesNotMatch",
                      self.ballast("destination", "add", "wrong", self.store.url, *self.own_key[:3], "secret"))
        self.assertNotIn("warning", self.ballast("destination", "set", "alias", *self.own_key))
        for words, text in ((("refused", "here"), "source bucket itself"), (("refused", "alias"), "itself"),
                            (("--all", "alias"), "itself"), (("refused", "wrong/unmade"), "SignatureDoesNotMatch"),
                            (("refused", "nowhere"), "no such destination"), (("absent", "here/unmade"), "not exist"),
                            (("refused", "here/a/b"), "bucket name"), (("suspended", "here/unmade"), "suspended"),
                            (("--all", "here", "--prefix", "p"), "--all takes no")):
            self.assertIn(text, self.ballast("replicate", "add", *words, status=1), words)
        self.assertEqual(self.query("replicate", "list"), {"targets": [], "store_rules": []})
        self.assertEqual(error_code(self.s3.head_bucket, Bucket="unmade"), "404")
        self.assertNotIn("Uploads", self.s3.list_multipart_uploads(Bucket="refused"))
        self.ballast("replicate", "add", "refused", "stuck")
        self.assertIn("itself", self.ballast("destination", "set", "stuck", "--url", self.store.url, *self.own_key,
                                             status=1))
        self.assertIn("no such replication rule", self.ballast("replicate", "wait", "suspended", status=1))
        self.assertIn("no such replication rule", self.ballast("replicate", "status", "refused", "here", status=1))

    def test_pending_changes_hold_the_time_and_the_bucket(self):
        self.create("held", versioned=False)
        self.ballast("replicate", "add", "held", "stuck")
        begun = self.query("replicate", "wait", "held")["unix_ms"]
        self.s3.put_object(Bucket="held", Key="k", Body=b"data")
        first = self.progress("held")
        self.assertEqual((first["pending_keys"], first["pending_bytes"]), (1, 4))
        self.assertTrue(begun <= first["complete_unix_ms"] < first["oldest_unix_ms"], first)
        self.assertIn(self.s3.get_object(Bucket="held", Key="k")["ReplicationStatus"], ("PENDING", "FAILED"))
        self.assertIn("--limit", self.ballast("replicate", "wait", "held", "--limit", "200ms", status=1))
        self.assertEqual(self.query("status")["replication"]["complete_unix_ms"], first["complete_unix_ms"])
        self.assertEqual(error_code(self.s3.put_bucket_versioning, Bucket="held",
                                    VersioningConfiguration={"Status": "Suspended"}), "InvalidBucketState")
        self.s3.delete_object(Bucket="held", Key="k")
        self.assertEqual(error_code(self.s3.delete_bucket, Bucket="held"), "InvalidBucketState")
        self.assertIn("will not be sent", self.ballast("replicate", "remove", "held"))
        self.s3.delete_bucket(Bucket="held")

    def test_a_failing_key_is_named_and_is_a_finding(self):
        self.create("secret", versioned=False)
        self.ballast("replicate", "add", "secret", "here/secret-copy")
        self.s3.put_object(Bucket="secret", Key="a\x1bb", Body=b"data", ServerSideEncryption="AES256")
        poll_until(lambda: self.progress("secret")["state"] == "failing", CALL_SECONDS, "the key fails")
        self.assertIn("failing  $'a", self.ballast("replicate", "status"))
        self.assertIn("CODE_REPLICATION_FAILING", [one["code"] for one in self.query("status")["findings"]])

    def test_an_owner_sets_rules_but_cannot_allow_permanent_deletes(self):
        self.create("owned")
        self.ballast("user", "create", "owner")
        self.ballast("user", "create", "other")
        self.store.root.admin("AssignBucket", {"user": "owner", "bucket": "owned"})
        key = self.store.new_key("--user", "owner")
        owner, other = self.store.s3(*key), self.store.s3(*self.store.new_key("--user", "other"))
        put = {"Bucket": "owned", "ReplicationConfiguration": rules("owned-copy")}
        self.assertEqual(error_code(owner.put_bucket_replication, **put), "XMinioAdminRemoteTargetNotFoundError")
        bind = {"bucket": "owned", "destination": "here", "remote_bucket": "owned-copy", "bind_only": True}
        self.assertEqual(self.store.http(*key).admin("AddReplication", bind).code, "PERMISSION_DENIED")
        self.assertEqual(self.store.root.admin("AddReplication", bind).code, "OK")
        self.assertEqual(error_code(other.put_bucket_replication, **put), "AccessDenied")

        def set_rule(status):
            reply = self.store.http(*key).client.send("PUT", "/owned", "replication", body=(
                f"<ReplicationConfiguration><Rule><Status>{status}</Status><DeleteReplication><Status>Enabled</Status>"
                "</DeleteReplication><Destination><Bucket>arn:aws:s3:::owned-copy</Bucket></Destination></Rule>"
                "</ReplicationConfiguration>"))
            self.assertEqual(reply.status, 200, reply.body)

        set_rule("Disabled")
        versions = {name: owner.put_object(Bucket="owned", Key=name, Body=b"data")["VersionId"] for name in "ab"}
        self.assertEqual([self.progress("owned")[name] for name in ("state", "pending_keys")], ["paused", 2])
        set_rule("Enabled")
        self.ballast("replicate", "wait", "owned")
        owner.delete_object(Bucket="owned", Key="a", VersionId=versions["a"])
        self.ballast("replicate", "wait", "owned")
        self.assertIn("--bind-only --permanent-deletes", self.ballast("replicate", "list", "owned"))
        self.ballast("replicate", "add", "owned", "here/owned-copy", "--bind-only", "--permanent-deletes")
        owner.delete_object(Bucket="owned", Key="b", VersionId=versions["b"])
        self.ballast("replicate", "wait", "owned")
        self.ballast("free")
        self.ballast("undelete", "owned-copy")
        self.assertEqual(self.keys("owned-copy"), ["a"])

        for call in (other.get_bucket_replication, other.delete_bucket_replication):
            self.assertEqual(error_code(call, Bucket="owned"), "AccessDenied")
        owner.delete_bucket_replication(Bucket="owned")
        self.assertEqual(error_code(owner.get_bucket_replication, Bucket="owned"),
                         "ReplicationConfigurationNotFoundError")
        self.assertEqual(self.query("replicate", "list", "owned")["targets"][0]["rules"], [])

    def test_the_rule_for_all_buckets_covers_later_ones_and_only_the_store_changes_it(self):
        self.create("earlier")
        self.ballast("user", "create", "delegate")
        self.store.root.admin("SetPolicy", {"user": "delegate", "policy": json.dumps(
            {"Statement": [{"Effect": "Allow", "Action": "admin:*"}]})})
        delegate = self.store.http(*self.store.new_key("--user", "delegate"))
        self.ballast("replicate", "add", "--all", "stuck", "--only-new")
        self.addCleanup(self.store.root.admin, "RemoveReplication", {"all": True})
        for method, request in (("AddReplication", {"all": True, "destination": "stuck"}),
                                ("RemoveReplication", {"all": True}),
                                ("SetDestination", {"name": "stuck", "settings": {"allow_plaintext": True}})):
            self.assertEqual(delegate.admin(method, request).code, "PERMISSION_DENIED", method)
        self.assertEqual(delegate.admin("ListDestinations").code, "OK")

        self.create("later")
        self.s3.delete_bucket_replication(Bucket="later")
        self.s3.put_object(Bucket="later", Key="k")
        self.assertEqual(self.progress("later")["pending_keys"], 1)
        self.ballast("replicate", "remove", "earlier", "stuck")
        self.assertIn("earlier -> stuck/earlier: excluded", self.ballast("replicate", "list"))
        self.assertIn("earlier -> stuck/earlier: by --all", self.ballast("replicate", "add", "earlier", "stuck"))
        self.ballast("replicate", "remove", "--all")
        self.assertEqual(self.query("replicate", "list"), {"targets": [], "store_rules": []})
        self.assertFalse(self.query("status").get("replication", {}).get("targets"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
