# SPDX-License-Identifier: Apache-2.0
"""Owners, grants and objects without a bucket at a copy (docs/recover/replication.md#standby)."""

import os
import unittest
import urllib.error
import urllib.request

from cluster_case import full_only, poll_until
from faulty_proxy import FaultyProxy
from manual_blocks import marked
from s3_errors import error_code
from whole_store import SECRET, WholeStoreCase


def is_public(store, path):
    try:
        urllib.request.urlopen(f"{store.url}/{path}", timeout=30).close()
    except urllib.error.HTTPError as error:
        with error:
            assert error.code == 403, (path, error.code)
        return False
    return True


def at(path):
    return dict(zip(("Bucket", "Key"), path.split("/")))


def acl_of(store, path):
    acl = store.s3.get_object_acl(**at(path))
    return acl["Owner"]["ID"], sorted((grant["Grantee"].get("ID", "*"), grant["Permission"]) for grant in acl["Grants"])


class AttributesTest(WholeStoreCase):

    def setUp(self):
        self.source, self.copy = self.new_ballast("source"), self.new_ballast("copy")

    def connect_as_recommended(self, url=None):
        from_manual = marked("docs/recover/replication.md", "standby-policy")
        self.admin(self.copy, "CreateKey", id="replication", secret=SECRET, policy=from_manual)
        self.connect(self.source, self.copy, ("replication", SECRET), url)

    def fill(self):
        s3 = self.source.s3
        for user in ("alice", "bob"):
            self.admin(self.source, "CreateUser", name=user, secret=SECRET, create_buckets=True)
        s3.create_bucket(Bucket="site", ACL="public-read")
        self.source.create_bucket("closed")
        alice, bob = (self.source.client(user, SECRET) for user in ("alice", "bob"))
        alice.create_bucket(Bucket="alices", GrantWrite="id=bob")
        bob.put_object(**at("alices/bobs"))
        alice.close()
        bob.close()
        shared = {"GrantRead": "id=bob", "GrantFullControl": "id=" + s3.get_bucket_acl(Bucket="site")["Owner"]["ID"]}
        objects = {"site/open": {}, "site/later": {}, "site/private": {"ACL": "private"}, "site/shared": shared,
                   "closed/open": {"ACL": "public-read"}, "closed/later": shared}
        for path, acl in objects.items():
            s3.put_object(**at(path), Body=b"data", **acl)
        return ["alices/bobs", *objects]

    def assert_same_access(self, paths):
        self.assertEqual(*({path: acl_of(store, path) for path in paths} for store in (self.copy, self.source)))
        poll_until(lambda: all(is_public(self.copy, path) == is_public(self.source, path) for path in paths), 30,
                   "the same objects are public")

    def test_a_promotion_keeps_owners_grants_and_their_changes(self):
        source, copy, paths = self.source, self.copy, self.fill()
        self.connect_as_recommended()
        source.wait()
        for path in ("site/later", "closed/later"):
            source.s3.put_object_acl(**at(path), ACL="private")
        source.wait()
        source.run("replicate", "verify")
        self.assertEqual([path for path in paths if is_public(copy, path)], [])
        for path in ("site/shared", "closed/open"):
            copy.s3.put_object_acl(**at(path), ACL="authenticated-read")
        self.assertEqual(source.run("replicate", "verify", status=1).count("another owner or ACL"), 2)
        source.run("replicate", "verify", "--repair")
        source.wait()
        source.run("replicate", "remove", "--all")
        copy.run("replicate", "promote")
        self.assert_same_access(paths)
        self.assertEqual([error_code(copy.client(user, SECRET).get_object, **at("alices/bobs"))
                          for user in ("alice", "bob")], ["AccessDenied", "ok"])

        copy.s3.put_object_acl(**at("site/open"), ACL="private")
        source.run("replicate", "demote")
        self.connect(copy, source)
        copy.wait()
        source.run("replicate", "promote")
        self.assert_same_access(paths)

    @full_only
    def test_an_import_keeps_owners_and_grants_and_closes_what_was_closed_since(self):
        paths = self.fill()
        for _ in range(2):
            self.copy.call("ballast", "import", self.source.url, "--object-acls", "--destination", self.copy.url,
                           BALLAST_SOURCE_KEY=self.source.keys[0], BALLAST_SOURCE_SECRET=self.source.keys[1])
            self.assert_same_access(paths)
            self.source.s3.put_object_acl(**at("site/later"), ACL="private")

    def test_objects_without_a_bucket_keep_their_keys(self):
        source, copy, contents = self.source, self.copy, {}

        def put(key, size=10):
            contents[key] = os.urandom(size)
            (source.directory / "file").write_bytes(contents[key])
            source.run("put", source.directory / "file", key, "--no-bucket")

        source.create_bucket("real", versioned=False)
        for key in ("films/film", "plain", "real/object"):
            put(key)
        self.connect_as_recommended()
        put("not a bucket/../é", 1 << 20)
        put("/rooted")
        source.wait()
        copy.run("rm", "plain")
        self.assertIn("plain", source.run("replicate", "verify", status=1))
        source.run("replicate", "verify", "--repair")
        self.assertEqual([bucket["Name"] for bucket in copy.s3.list_buckets()["Buckets"]], ["real"])
        source.create_bucket("films", versioned=False)
        put("films/film")
        source.wait()
        source.run("replicate", "verify")
        source.run("replicate", "remove", "--all")
        copy.run("replicate", "promote")
        for number, (key, content) in enumerate(contents.items()):
            copy.run("get", key, copy.directory / str(number))
            self.assertEqual((copy.directory / str(number)).read_bytes(), content, key)

        source.run("replicate", "demote")
        self.connect(copy, source)
        copy.wait()
        copy.run("replicate", "verify")

    def test_a_bucket_that_a_new_rule_excludes_is_never_sent(self):
        source, copy = self.source, self.copy
        for name in ("private", "shared"):
            source.create_bucket(name, versioned=False)
            source.s3.put_object(Bucket=name, Key="k", Body=b"x")
        source.add_destination("offsite", copy.url, copy.keys)
        source.run("replicate", "add", "--all", "offsite", "--exclude", "privat", status=1)
        self.assertEqual(copy.s3.list_buckets()["Buckets"], [])
        source.run("replicate", "add", "--all", "offsite", "--exclude", "private")
        source.wait()
        self.assertEqual([one["Name"] for one in copy.s3.list_buckets()["Buckets"]], ["shared"])
        source.run("replicate", "add", "private", "offsite")
        source.wait()
        self.assertEqual(copy.run("ls").split(), ["private/k", "shared/k"])

    def test_the_keys_of_a_deleted_bucket_are_without_one_and_those_of_an_excluded_bucket_are_not(self):
        source, copy = self.source, self.copy
        for name in ("excluded", "deleted"):
            source.create_bucket(name, versioned=False)
        self.connect(source, copy)
        source.wait()
        source.run("replicate", "remove", "excluded")
        source.s3.delete_bucket(Bucket="deleted")
        source.wait()
        for key in ("excluded/k", "deleted/k"):
            source.run("put", os.path.abspath(__file__), key, "--no-bucket")
        source.wait()
        self.assertEqual(copy.run("ls").split(), ["deleted/k"])

    @full_only
    def test_another_kind_of_store_gets_closing_acls_and_a_bucket_for_objects_without_one(self):
        def disguise(exchange):
            exchange.headers = {name: value for name, value in exchange.headers.items()
                                if not name.startswith(("server", "x-amz-ballast-"))}

        source, copy, proxy = self.source, self.copy, FaultyProxy(self, self.copy.url)
        proxy.fault = disguise
        paths = [path for path in self.fill() if path.startswith("site/")]
        source.run("put", os.path.abspath(__file__), "films/film", "--no-bucket")
        copy.s3.create_bucket(Bucket="site", ACL="public-read")
        self.connect(source, copy, url=proxy.url)
        source.wait("site")
        source.s3.put_object_acl(**at("site/later"), ACL="private")
        source.wait()
        self.assertEqual([path for path in paths if is_public(copy, path)], ["site/open"])
        [bucket] = (one["Name"] for one in copy.s3.list_buckets()["Buckets"] if "unbucketed" in one["Name"])
        self.assertEqual(list(copy.listing(bucket)), ["films/film"])
        source.run("replicate", "verify")


if __name__ == "__main__":
    unittest.main()
