# SPDX-License-Identifier: Apache-2.0
"""What the tests of `ballast replicate restore` share."""

import json

from raw_client import RawClient
from replication_case import future_day, put_in_parts
from whole_store import SECRET, WholeStoreCase, policy

EXPIRY = {"Rules": [{"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "tmp/"}, "Expiration": {"Days": 9}}]}
ANONYMOUS = {"open": 200, "private": 403, "closed-later": 403, "tagged": 403, "tagged-later": 403}


class RestoreCase(WholeStoreCase):

    def replicate(self, source, copy, *flags):
        source.add_destination("offsite", copy.url, copy.keys, "--allow-plaintext")
        source.run("replicate", "add", "--all", "offsite", *flags)
        source.wait()
        self.sealing_key = self.key_of(source)

    @staticmethod
    def key_of(store):
        return store.call("ballast", "sealing-key", "export", "-").stdout

    def restore(self, new, copy, *flags, key=None, status=0):
        """Returns the report, or the error's text."""
        (new.directory / "lost.key").write_text(key or self.sealing_key)
        done = new.call("ballast", "--json", "replicate", "restore", copy.url, "--sealing-key", "lost.key",
                        "--source-key", copy.keys[0], "--destination", new.url, *flags, status=status,
                        BALLAST_SOURCE_SECRET=copy.keys[1])
        return done.stdout + done.stderr if status else json.loads(done.stdout)

    def fill(self, source, copy, *flags):
        """Some changes reach the inventory, and the others only the journal."""
        s3 = source.s3
        self.add_user(source, "alice", "readwrite")
        for bucket in ("site", "history", "dropped"):
            source.create_bucket(bucket, versioned=False)
        s3.put_bucket_acl(Bucket="site", ACL="public-read")
        s3.put_bucket_lifecycle_configuration(Bucket="site", LifecycleConfiguration=EXPIRY)
        s3.put_bucket_policy(Bucket="site", Policy=policy({
            "Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::site/*",
            "Condition": {"StringEquals": {"s3:ExistingObjectTag/class": "secret", "aws:PrincipalType": "Anonymous"}}}))
        for key, arguments in {"open": {"ContentType": "text/plain", "Metadata": {"a": "b"}}, "closed-later": {},
                               "private": {"ACL": "private"}, "tagged": {"Tagging": "class=secret"}, "tagged-later": {},
                               "encrypted": {"ServerSideEncryption": "AES256"}, "deleted": {"ACL": "private"}}.items():
            s3.put_object(Bucket="site", Key=key, Body=key.encode(), **arguments)
        s3.put_object(Bucket="dropped", Key="key", Body=b"dropped")
        s3.put_object(Bucket="history", Key="key", Body=b"null")
        s3.put_bucket_versioning(Bucket="history", VersioningConfiguration={"Status": "Enabled"})
        removed = s3.put_object(Bucket="history", Key="key", Body=b"removed")["VersionId"]
        (source.directory / "loose").write_text("without a bucket")
        source.run("put", "loose", "loose")
        source.run("webhook", "add", "hook", source.url + "/hook")
        self.replicate(source, copy, *flags)

        s3.put_object_acl(Bucket="site", Key="closed-later", ACL="private")
        s3.put_object_tagging(Bucket="site", Key="tagged-later",
                              Tagging={"TagSet": [{"Key": "class", "Value": "secret"}]})
        source.client("alice", SECRET).put_object(Bucket="site", Key="hers", Body=b"", ACL="authenticated-read")
        put_in_parts(s3, "site", "parts", [b"one part"])
        s3.delete_object(Bucket="site", Key="deleted")
        s3.delete_object(Bucket="dropped", Key="key")
        s3.delete_object(Bucket="history", Key="key", VersionId=removed)
        for _ in range(2):
            s3.delete_object(Bucket="history", Key="key")
        s3.put_object(Bucket="history", Key="key", Body=b"newest")
        if "locks" in copy.features:
            source.create_bucket("locked", locks=True)
            s3.put_object(Bucket="locked", Key="key", Body=b"locked", ObjectLockMode="COMPLIANCE",
                          ObjectLockRetainUntilDate=future_day(1), ObjectLockLegalHoldStatus="ON")
        s3.put_object(Bucket="history", Key="undeleted", Body=b"undeleted")
        marker = s3.delete_object(Bucket="history", Key="undeleted")["VersionId"]
        source.wait("history")
        s3.delete_object(Bucket="history", Key="undeleted", VersionId=marker)
        source.wait("dropped")
        s3.delete_bucket(Bucket="dropped")
        source.wait()

    @staticmethod
    def contents(store):
        found = {}
        for bucket in store.s3.list_buckets()["Buckets"]:
            name = bucket["Name"]
            listed = store.s3.list_object_versions(Bucket=name)
            times = [(one["Key"], one["LastModified"], one["VersionId"] == "null")
                     for one in listed.get("Versions", []) + listed.get("DeleteMarkers", [])]
            acls = {key: {**store.s3.get_object_acl(Bucket=name, Key=key), "ResponseMetadata": None}
                    for key in store.listing(name)}
            found[name] = (bucket["CreationDate"], store.history(name, store.features), times, acls)
        return found

    @staticmethod
    def anonymous(store, keys=ANONYMOUS):
        return {key: RawClient(store.url).send("GET", f"/site/{key}").status for key in keys}

    def assert_filled(self, new):
        self.assertEqual(self.anonymous(new), ANONYMOUS)
        self.assertEqual(self.rights(new, "alice", "site"), "write")
        self.assertEqual(new.bodies("history"), {"key": b"newest", "undeleted": b"undeleted"})
        self.assertEqual(new.s3.head_object(Bucket="site", Key="encrypted")["ServerSideEncryption"], "AES256")
        self.assertEqual(new.s3.get_bucket_lifecycle_configuration(Bucket="site")["Rules"], EXPIRY["Rules"])
        self.assertEqual(new.call("ballast", "get", "loose", "-").stdout, "without a bucket")
        self.assertEqual([one["name"] for one in new.query("webhook", "list")["webhooks"]], ["hook"])
