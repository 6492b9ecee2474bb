# SPDX-License-Identifier: Apache-2.0
"""Identities and bucket settings at the copy of a whole store (docs/recover/replication.md#standby)."""

import json
import re
import unittest

from cluster_case import poll_until, scaled
from faulty_proxy import FaultyProxy
from manual_blocks import marked
from raw_client import RawClient
from s3_errors import error_code
from s3_stores import Ballast
from whole_store import SECRET, WholeStoreCase, policy

EXPIRE_ALL = {"Rules": [{"Status": "Enabled", "Filter": {}, "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}]}
EVERYTHING = policy({"Action": ["s3:*", "admin:*"]})


class StandbyTest(WholeStoreCase):
    """The copy has a user and a policy of its own, and gives the source the key that the manual recommends."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.source = cls.copy = None

    def setUp(self):
        if self.source:
            return
        from_manual = marked("docs/recover/replication.md", "standby-policy")
        cls = type(self)
        cls.source, cls.copy = self.new_store(Ballast, "source"), self.new_store(Ballast, "copy")
        self.admin(self.copy, "CreateKey", id="replication", secret="the-copys-secret", policy=from_manual)
        self.admin(self.copy, "PutNamedPolicy", name="theirs", policy=policy({"Action": "s3:*"}))
        self.add_user(self.copy, "local", "theirs", "readonly")
        self.source.create_bucket("data")
        self.source.s3.put_object(Bucket="data", Key="object", Body=b"data")
        self.connect(self.source, self.copy, ("replication", "the-copys-secret"))

    def to_be_enabled(self, *keys):
        self.source.wait()
        changes = self.admin(self.copy, "PromoteCopy", dry_run=True)["changes"]
        return [key in {change["name"] for change in changes} for key in keys]

    def test_a_stolen_administrators_key_cannot_empty_the_copy(self):
        source = self.source
        source.create_bucket("target")
        first, _ = (source.s3.put_object(Bucket="target", Key="object", Body=b"data") for _ in range(2))
        self.admin(source, "PutNamedPolicy", name="everything", policy=EVERYTHING)
        self.add_user(source, "thief", "everything")
        source.s3.put_bucket_lifecycle_configuration(Bucket="target", LifecycleConfiguration=EXPIRE_ALL)
        source.s3.put_bucket_acl(Bucket="target", ACL="public-read-write")
        source.s3.put_bucket_policy(Bucket="target", Policy=policy(
            {"Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::target/*"}))
        source.s3.put_bucket_tagging(Bucket="target", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
        self.assertEqual(self.to_be_enabled("thief"), [True])
        self.assertEqual(self.rights(self.copy, "thief", "data"), "none")
        self.assertEqual(self.copy.s3.get_bucket_tagging(Bucket="target")["TagSet"], [{"Key": "a", "Value": "b"}])
        self.assertEqual(error_code(self.copy.s3.get_bucket_lifecycle_configuration, Bucket="target"),
                         "NoSuchLifecycleConfiguration")
        before = self.copy.entries("target")
        for keys in (source.keys, ("thief", SECRET), ()):
            reply = RawClient(self.copy.url, *keys).send("DELETE", "/target/object",
                                                         {"versionId": before["object"][0][0]})
            self.assertEqual(reply.status, 403)
        for method in ("PromoteCopy", "DemoteCopy", "ExportIdentities", "CreateKey"):
            self.admin(self.copy, method, ("thief", SECRET), "UNAUTHENTICATED")
            self.admin(self.copy, method, ("replication", "the-copys-secret"), "PERMISSION_DENIED")
        # The copy's key keeps even a rule with this flag from deleting.
        source.run("replicate", "add", "--all", self.copy.directory.name, "--permanent-deletes")
        source.s3.delete_object(Bucket="target", Key="object", VersionId=first["VersionId"])
        poll_until(lambda: source.query("replicate", "status", status=None)["failing_keys"], 30, "the deletion fails")
        self.assertEqual(self.copy.entries("target"), before)
        source.run("replicate", "remove", "target")

    def test_the_copys_own_identities_never_change(self):
        source = self.source
        self.source.wait()
        own = self.admin(self.copy, "ExportIdentities")
        self.admin(source, "CreateKey", id="replication", secret=SECRET)
        self.admin(source, "CreateKey", id=self.copy.keys[0], secret=SECRET, read_only=True)
        self.admin(source, "PutNamedPolicy", name="theirs", policy=EVERYTHING)
        self.add_user(source, "local", "readwrite")
        self.add_user(source, "holder", "theirs")
        self.source.wait()
        self.assertEqual(self.admin(self.copy, "ExportIdentities"), own)
        warnings = "\n".join(self.settings(source)["warnings"])
        self.assertIn("key 'local' is also the destination's own", warnings)
        left_out = set(re.findall(r"^\w+ '(.*?)' is left out", warnings, re.M))
        self.assertEqual(left_out, {"replication", self.copy.keys[0], "theirs", "local", "holder"})
        self.assertIn("'holder' is left out", source.run("replicate", "status", status=None))

    def test_another_source_and_bad_requests_change_nothing(self):
        self.add_user(self.source, "kept", "readwrite")
        self.assertEqual(self.to_be_enabled("kept"), [True])
        before = self.admin(self.copy, "ExportIdentities")
        self.admin(self.copy, "ReceiveSettings", source="an empty store")
        self.admin(self.copy, "ReceiveSettings", code="INVALID_ARGUMENT", source="x", after={"kind": "colour"})
        refused = self.admin(self.copy, "ReceiveSettings", source="another", identities={
            "users": [{"name": "kept", "disabled": True}], "keys": [{"id": "x", "user": "nobody"}]}, buckets=[
            {"name": "data"}, {"name": "../x"}, {"name": "new", "cors": "<"}, {"name": "other", "policy": "{"}])
        self.assertEqual({entry["name"] for entry in refused["left_out"]},
                         {"kept", "x", "data", "../x", "new", "other"})
        self.assertEqual(self.admin(self.copy, "ExportIdentities"), before)

    def test_identities_that_need_several_requests_arrive(self):
        large = json.dumps({"Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": [
            f"arn:aws:s3:::{'b' * 60}/{number}" for number in range(200)]}]})
        names = [f"large{number}" for number in range(40)]
        self.admin(self.source, "ImportIdentities", identities={
            "policies": [{"name": name, "policy": large} for name in names],
            "users": [{"name": f"many{number}", "secret": SECRET} for number in range(scaled(1, 600))]})
        self.add_user(self.source, "last", "readwrite", names[0], names[-1])
        self.assertEqual(self.to_be_enabled("last"), [True])
        arrived = {one["name"] for one in self.admin(self.copy, "ListNamedPolicies")["policies"]}
        self.assertLessEqual(set(names), arrived)
        self.admin(self.source, "RemoveUser", name="last")
        self.assertEqual(self.to_be_enabled("last"), [False])


class TransferTest(WholeStoreCase):

    def test_keys_work_only_after_a_promotion_and_only_as_at_the_source(self):
        source, copy = self.new_ballast("source"), self.new_ballast("copy")
        source.create_bucket("data")
        self.connect(source, copy)
        names = ("disabled", "removed", "moved", "rotated", "key-removed", "denied", "member", "returned")
        self.admin(source, "PutNamedPolicy", name="all", policy=policy({"Action": "s3:*"}))
        self.admin(source, "ImportIdentities", identities={"groups": [{"name": "g", "policies": {"names": ["all"]}}]})
        for name in names:
            self.add_user(source, name, groups={"names": ["g"]}, minio_rules=name != "denied")
        self.assertEqual(self.rights(source, "denied", "data"), "write")
        source.s3.put_bucket_policy(Bucket="data", Policy=policy({
            "Effect": "Deny", "Principal": {"AWS": "arn:aws:iam:::user/denied"}, "Action": "s3:*",
            "Resource": ["arn:aws:s3:::data", "arn:aws:s3:::data/*"]}))
        source.wait()
        self.assertEqual({self.rights(copy, name, "data") for name in names}, {"none"})
        self.admin(source, "UpdateUser", name="disabled", disabled=True)
        self.admin(source, "PutUserGroup", name="g", remove_members=["moved"])
        self.admin(source, "UpdateKey", id="rotated", secret="another-secret")
        self.admin(source, "RemoveKey", id="key-removed")
        for name in ("removed", "returned"):
            self.admin(source, "RemoveUser", name=name)
        source.wait()
        self.add_user(source, "returned", "all")
        source.wait()
        copy.run("replicate", "promote")
        self.assertEqual([self.rights(copy, name, "data") for name in names], ["none"] * 6 + ["write"] * 2)
        self.assertEqual(self.rights(copy, "rotated", "data", "another-secret"), "write")
        self.assertTrue(self.admin(copy, "GetUser", name="removed")["disabled"])
        self.assertTrue(self.admin(copy, "GetKey", id="key-removed")["disabled"])
        self.assertNotIn(SECRET, source.log() + copy.log())

    def test_the_copys_own_users_get_nothing_that_was_meant_for_their_names(self):
        source, copy = self.new_ballast("source"), self.new_ballast("copy")
        names = ("different", "equal", "removed", "same")
        secrets = {name: SECRET if name == "same" else "the-copys-secret" for name in (*names, "member")}
        for name in names:
            self.add_user(source, name, minio_rules=False, create_buckets=name == "different")
        for name, secret in secrets.items():
            self.add_user(copy, name, minio_rules=False, secret=secret)
        self.admin(source, "CreateKey", id="second", secret=SECRET, user="equal")
        self.admin(source, "PutUserGroup", name="staff", create=True)
        self.admin(copy, "PutUserGroup", name="staff", create=True, add_members=["member"])
        everybody = ",".join(f"id={name}" for name in names)
        source.client("different", SECRET).create_bucket(Bucket="data", GrantRead=everybody, GrantWrite=everybody)
        source.s3.put_object(Bucket="data", Key="granted", GrantRead=everybody)
        for key in ("named", "group", "open", "denied", *(f"home/{name}" for name in names)):
            source.s3.put_object(Bucket="data", Key=key)
        for name in names:
            source.client(name, SECRET).put_object(Bucket="data", Key=f"own/{name}")

        def reading(key, **more):
            return {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
                    "Resource": f"arn:aws:s3:::data/{key}", **more}
        source.s3.put_bucket_policy(Bucket="data", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
            reading("open"), reading("denied"), reading("home/${aws:username}"),
            reading("named", Principal={"AWS": names}),
            reading("group", Condition={"ForAnyValue:StringEquals": {"aws:groups": "staff"}}),
            reading("denied", Effect="Deny", Condition={"StringNotEquals": {"aws:username": [*names, "ballast"]}})]}))
        self.admin(source, "RemoveUser", name="removed")
        self.connect(source, copy)
        source.wait()
        warnings = self.settings(source)["warnings"]
        copy.run("replicate", "promote")

        def readable(name):
            client = RawClient(copy.url, name, secrets[name])
            keys = ("", "granted", "named", "group", "open", "denied", f"home/{name}", f"own/{name}")
            return [key for key in keys if client.send("GET", f"/data/{key}").status == 200]
        self.assertEqual({name: readable(name) for name in secrets}, {
            **dict.fromkeys(secrets, ["open"]),
            "same": ["", "granted", "named", "open", "denied", "home/same", "own/same"]})
        self.assertIn("its own user 'equal'", "".join(warnings))
        self.assertTrue(self.admin(copy, "GetKey", id="second")["disabled"])
        self.assertEqual(self.admin(copy, "GetUser", name="different")["buckets"], [])
        # What is granted here means this store's users.
        copy.s3.put_object_acl(Bucket="data", Key="granted", GrantRead="id=equal")
        copy.s3.put_bucket_policy(Bucket="data", Policy=policy(
            reading("named", Condition={"StringEquals": {"aws:username": "equal"}})))
        self.assertEqual(readable("equal"), ["granted", "named"])

    def test_the_name_of_a_bucket_gives_a_user_nothing_at_the_copy(self):
        source, copy = self.new_ballast("source"), self.new_ballast("copy")
        copy.create_bucket("theirs")
        self.connect(source, copy)
        for name in ("alice", "bob"):
            self.add_user(source, name, minio_rules=False, create_buckets=True)
        alice, bob = (source.client(name, SECRET) for name in ("alice", "bob"))
        alice.create_bucket(Bucket="reused")
        source.wait()
        alice.delete_bucket(Bucket="reused")
        alice.create_bucket(Bucket="reused")  # the same owner keeps a remote bucket that is empty
        alice.put_object(Bucket="reused", Key="key", Body=b"alice's")
        source.wait()
        alice.delete_object(Bucket="reused", Key="key")
        source.wait()
        copy.run("undelete", "reused/key")  # so the copy keeps the bucket
        alice.delete_bucket(Bucket="reused")
        for bucket in ("reused", "theirs"):
            bob.create_bucket(Bucket=bucket)
            bob.put_bucket_tagging(Bucket=bucket, Tagging={"TagSet": [{"Key": "owner", "Value": "bob"}]})
            bob.put_object(Bucket=bucket, Key="key", Body=b"bob's")
        bob.create_bucket(Bucket="unused")
        bob.put_object(Bucket="unused", Key="key", Body=b"bob's")
        source.wait("unused")
        poll_until(lambda: self.settings(source)["state"] == "complete", 30, "the settings arrive")
        self.assertEqual(len(self.settings(source)["warnings"]), 2)
        self.assertIn("another owner's bucket", source.run("replicate", "status", "reused"))
        self.assertIn("replication did not create", source.run("replicate", "status", "theirs"))
        copy.run("replicate", "promote")
        self.assertEqual(self.admin(copy, "GetUser", name="bob")["buckets"], ["unused"])
        self.assertEqual(error_code(copy.s3.get_bucket_tagging, Bucket="theirs"), "NoSuchTagSet")
        self.assertEqual([copy.bodies(bucket) for bucket in ("reused", "theirs")], [{"key": b"alice's"}, {}])
        copy.run("replicate", "demote")
        source.run("replicate", "add", "theirs", copy.directory.name)
        source.wait("theirs")
        self.assertEqual(copy.bodies("theirs"), {"key": b"bob's"})

    def test_a_bucket_that_is_created_again_does_not_publish_the_old_copy(self):
        source, copy = self.new_ballast("source"), self.new_ballast("copy")
        source.create_bucket("reused", versioned=False)
        source.s3.put_object(Bucket="reused", Key="private", Body=b"old")
        self.connect(source, copy)
        source.wait()
        source.s3.delete_object(Bucket="reused", Key="private")
        source.wait()
        copy.run("undelete", "reused/private")  # so the copy keeps the bucket
        source.s3.delete_bucket(Bucket="reused")
        source.s3.create_bucket(Bucket="reused", ACL="public-read")
        source.s3.put_object(Bucket="reused", Key="page", Body=b"new")
        poll_until(lambda: self.settings(source)["state"] == "complete", 30, "the settings arrive")
        copy.run("replicate", "promote")
        self.assertFalse(self.admin(copy, "GetBucket", bucket="reused")["public"])
        self.assertIn("an earlier bucket", source.run("replicate", "status", "reused"))
        self.assertEqual(copy.bodies("reused"), {"private": b"old"})

    def test_a_remote_bucket_that_is_created_again_gets_everything(self):
        source, copy = self.new_ballast("source"), self.new_ballast("copy")
        source.create_bucket("lost", versioned=False)
        source.s3.put_object(Bucket="lost", Key="first", Body=b"1")
        self.connect(source, copy)
        source.wait("lost")
        copy.s3.delete_object(Bucket="lost", Key="first")
        copy.s3.delete_bucket(Bucket="lost")
        source.s3.put_object(Bucket="lost", Key="second", Body=b"2")
        source.wait("lost")
        self.assertEqual(copy.bodies("lost"), {"first": b"1", "second": b"2"})

    def test_status_and_wait_cover_the_settings(self):
        source, copy = self.new_ballast("source"), self.new_ballast("copy", host="127.0.0.2")
        name = copy.directory.name
        self.connect(source, copy)
        poll_until(lambda: "plain HTTP" in self.settings(source)["error"], 30, "the transfer fails")
        self.assertIn("plain HTTP", source.run("replicate", "wait", "--limit", "100ms", status=1))
        self.assertIn("plain HTTP", source.run("status", "-v", status=None))
        self.admin(copy, "GetKey", code="NOT_FOUND", id=source.keys[0])
        source.run("destination", "set", name, "--allow-plaintext")
        source.wait()

        proxy = FaultyProxy(self, copy.url)
        source.run("destination", "set", name, "--url", proxy.url)
        proxy.fault = lambda exchange: setattr(exchange, "dropped", b"alice" in exchange.request_body)
        self.add_user(source, "alice")
        poll_until(lambda: self.settings(source)["state"] == "failing", 30, "the transfer fails")
        proxy.fault = lambda exchange: None
        source.wait()
        settings = self.settings(source)
        self.assertGreater(settings.pop("description_unix_ms"), 0)
        self.assertEqual(settings, {"destination": name, "state": "complete", "error": "", "warnings": [],
                                    "description_state": "complete", "description_error": ""})


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
