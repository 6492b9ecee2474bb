# SPDX-License-Identifier: Apache-2.0
"""A transfer of rights takes effect entirely or not at all. interrupted_transfer_test.cc stops at each write."""

import re
import unittest

from cluster_case import full_only, poll_until
from manual_blocks import marked
from raw_client import RawClient
from whole_store import SECRET, WholeStoreCase, policy

FILES = ("old", "new", "gained", "lost", "old-barred", "new-barred")
PAGES = ".ballast/s3/standby/pages/"


def reading(name, effect="Allow", **others):
    return {"Effect": effect, "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::files/{name}", **others}


def pages_of(state):
    """Either state lets everybody read only the object of its name. Any mixture of them allows more."""
    texts = {"a-old": policy(reading("old"), reading("lost", "Deny")), "z-old": policy(reading("lost")),
             "a-new": policy(reading("gained")), "z-new": policy(reading("new"), reading("gained", "Deny")),
             "barred": policy(reading(f"{state}-barred"))}
    texts |= {name: texts[f"{name}-{state}"] for name in "az"}
    texts[f"m-{state}"] = texts["a"]
    first, second = {"kind": "policy", "name": "z-old"}, {"kind": "key", "name": f"m-{state}"}
    users = ("alice", f"m-{state}")
    return [
        {"through": first, "identities": {"policies": [{"name": one, "policy": texts[one]} for one in sorted(texts)]}},
        {"after": first, "through": second, "identities": {
            "groups": [{"name": name, "policies": {"names": [f"{name[0]}-{state}"]}} for name in ("a", users[1], "z")],
            "users": [{"name": one, "minio_rules": True, "policies": {"names": ["a", "barred", "z"]}} for one in users],
            "keys": [{"id": name, "user": name, "secret": SECRET} for name in users]}},
        {"after": second, "buckets": [
            {"name": "files", "policy": policy(reading(f"{state}-barred", "Deny", Principal="*"))}]}]


class InterruptedTransferTest(WholeStoreCase):

    def begin(self, name="copy", demoted=False):
        self.copy = self.new_ballast(name)
        self.copy.create_bucket("files")
        for key in FILES:
            self.copy.s3.put_object(Bucket="files", Key=key)
        self.send(pages_of("old"))
        self.add_user(self.copy, "own-policies", "a", "z")
        self.add_user(self.copy, "own-groups", groups={"names": ["a", "z"]})
        if demoted:
            self.assert_promoted("old")
            self.admin(self.copy, "DemoteCopy")

    def send(self, pages, **options):
        for page in pages:
            self.admin(self.copy, "ReceiveSettings", **{"source": "home", **page, **options})

    def put_record(self, key, text):
        (self.copy.directory / "record").write_text(text)
        self.copy.run("put", "record", key)

    def fail_at(self, directory):
        """The copy cannot replace a record of a later release, so the new state stops there."""
        obstacle = f".ballast/{directory}/m-new"
        self.put_record(obstacle, "ballast-record 999\n{}")
        with self.assertRaises(AssertionError):
            self.send(pages_of("new"))
        return obstacle

    def crash_at(self, directory):
        self.copy.run("rm", self.fail_at(directory))
        self.copy.kill()
        self.copy.start()
        self.assertLessEqual(self.readable(), {"", "old", "new"})

    def readable(self, users=("alice", "own-policies", "own-groups")):
        clients = [RawClient(self.copy.url, user, SECRET) for user in users]
        return {" ".join(key for key in FILES if one.send("GET", f"/files/{key}").status == 200) for one in clients}

    def assert_promoted(self, state):
        self.copy.run("replicate", "takeover", "--allow-incomplete")
        self.assertEqual(self.readable(), {state})
        self.assertNotIn("pages/", self.copy.run("ls", ".ballast/s3/standby/"))
        self.assertNotIn("in-progress", str(self.admin(self.copy, "ExportIdentities")))

    def test_a_lost_source_leaves_the_old_state(self):
        self.begin()
        self.send(pages_of("new")[:2])
        self.assert_promoted("old")

    def test_a_crashed_copy_completes_the_transfer_without_its_source(self):
        self.begin()
        self.crash_at("s3/groups")
        self.assert_promoted("new")

    @full_only
    def test_a_crash_at_each_kind_of_record(self):
        for demoted in (False, True):
            for number, directory in enumerate(("s3/policies", "s3/groups", "s3/users", "access_keys")):
                with self.subTest(directory, demoted=demoted):
                    self.begin(f"copy-{demoted}-{number}", demoted)
                    self.crash_at(directory)
                    self.assert_promoted("new")
                    self.copy.kill()

    def abandon_at(self, directory):
        obstacle = self.fail_at(directory)
        if directory != "s3/users":  # a name that is taken is a permanent failure, which needs no consent
            for command in ("promote", "takeover"):
                self.assertIn("takeover --allow-incomplete", self.copy.run("replicate", command, status=1))
        for flags in (["--dry-run"], []):
            self.assertIn("pages/", self.copy.run("ls", ".ballast/s3/standby/"))
            self.assertIn("stay disabled", self.copy.run("replicate", "takeover", "--allow-incomplete", *flags))
        self.assertTrue(self.copy.query("replicate", "status")["promoted"])
        self.assertEqual(self.readable(["alice", "m-old"]), {""})
        self.assertLessEqual(self.readable(), {"", "old", "new"})
        return obstacle

    def test_a_takeover_can_abandon_a_transfer_that_keeps_failing(self):
        self.begin()
        self.abandon_at("access_keys")
        for kind in ("user", "key"):
            self.copy.run(kind, "enable", "alice")
        poll_until(lambda: self.readable(["alice"]) == {"new"}, 10, "the user has access")

    @full_only
    def test_abandoning_at_each_kind_of_record(self):
        for demoted in (False, True):
            for number, directory in enumerate(("s3/policies", "s3/groups", "s3/users", "access_keys")):
                with self.subTest(directory, demoted=demoted):
                    self.begin(f"copy-{demoted}-{number}", demoted)
                    self.copy.run("rm", self.abandon_at(directory))
                    self.admin(self.copy, "DemoteCopy")
                    self.send(pages_of("new"))
                    self.assert_promoted("new")
                    self.copy.kill()

    @full_only
    def test_pages_of_different_transfers_do_not_combine(self):
        self.begin()
        pages = pages_of("new")
        self.send(pages[:1])
        self.send(pages[2:], code="ABORTED")
        self.send(pages[:1], position={"transfer": 2, "count": 2})
        self.send(pages[1:2], position={"transfer": 1, "index": 1, "count": 2}, code="ABORTED")
        self.send(pages[1:2], position={"transfer": 2, "index": 2, "count": 2}, code="INVALID_ARGUMENT")
        self.assert_promoted("old")

    @full_only
    def test_a_lost_page_leaves_the_sources_users_disabled_until_the_next_transfer(self):
        self.begin()
        self.crash_at("s3/users")
        page = re.search(re.escape(PAGES) + r"\w+-1", self.copy.run("ls", PAGES))[0]
        self.assertIn("sealed_secrets", self.copy.run("get", page, "-"))
        self.put_record(page, "damaged")
        self.assertIn("stay disabled", str(self.admin(self.copy, "PromoteCopy")["warnings"]))
        self.assertEqual(self.readable(["alice"]), {""})
        self.admin(self.copy, "DemoteCopy")
        self.send(pages_of("new"))
        self.assert_promoted("new")

    @full_only
    def test_a_promotion_ends_the_policy_of_a_second_source(self):
        self.begin()
        self.send([{"buckets": [{"name": "files", "policy": policy(reading("old", "Deny", Principal="*"))}]}],
                  source="second")
        self.assert_promoted("")
        self.admin(self.copy, "DemoteCopy")
        self.send(pages_of("old"))
        self.assert_promoted("old")

    def test_the_documented_records_are_rolled_forward(self):
        self.copy = self.new_ballast("copy")
        self.copy.create_bucket("files")
        state, page = (marked("replication/FORMATS.md", word) for word in ("transfer-state", "transfer-page"))
        self.put_record(PAGES + "0123456789abcdef-0", page)
        self.put_record(".ballast/s3/standby/state", state)
        self.copy.run("replicate", "takeover", "--allow-incomplete")
        self.assertEqual(self.admin(self.copy, "GetBucket", bucket="files")["quota_bytes"], 100)


if __name__ == "__main__":
    unittest.main()
