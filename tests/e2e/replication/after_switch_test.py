# SPDX-License-Identifier: Apache-2.0
"""Recovery in stores that have been through a switch and a return (docs/recover/failover.md)."""

import unittest

from cluster_case import full_only, poll_until
from mock_clouds import R2
from restore_case import RestoreCase
from s3_errors import error_code


class AfterSwitchTest(RestoreCase):

    def setUp(self):
        home, away = self.home, self.away = self.new_ballast("home"), self.new_ballast("away")
        home.create_bucket("site", versioned=False)
        self.connect(home, away)
        home.wait()
        (home.directory / "administrator").write_text(away.keys[1])
        flags = ("--key", away.keys[0], "--secret-file", "administrator", "--url", home.url)
        home.run("replicate", "switch", *flags)
        away.s3.put_object(Bucket="site", Key="key", Body=b"old")
        home.run("replicate", "return", *flags)

    def add_cloud(self):
        cloud = self.new_store(R2, "cloud")
        self.replicate(self.home, cloud)
        return cloud

    @full_only
    def test_a_restored_store_keeps_later_writes_of_the_lost_one(self):
        home, cloud, new = self.home, self.add_cloud(), self.new_ballast("new")
        notes = str(self.restore(new, cloud)["notes"])
        with self.subTest("advice"):
            self.assertIn("ballast replicate add --all away", notes)
            self.assertNotIn("add their replication", notes)
        home.s3.put_object(Bucket="site", Key="key", Body=b"later")
        home.wait()
        home.kill()
        new.run("confirm-copy")
        for destination in ("offsite", self.away.directory.name):
            new.run("replicate", "add", "--all", destination)

        def bodies():
            return {copy.bodies("site")["key"] for copy in (cloud, self.away)}

        def reported():
            self.assertEqual(bodies(), {b"later"})
            return new.run("replicate", "status", status=None).count("key: the destination has a later version") >= 2
        poll_until(reported, 30, "the key fails for both copies")
        new.s3.put_object(Bucket="site", Key="key", Body=b"newest")
        new.wait()
        self.assertEqual(bodies(), {b"newest"})

    @full_only
    def test_a_deleted_bucket_comes_back_through_the_read_only_copy(self):
        home, away = self.home, self.away
        home.s3.put_object(Bucket="site", Key="unwanted", Body=b"old")
        home.wait()
        for key in ("key", "unwanted"):
            home.s3.delete_object(Bucket="site", Key=key)
        home.s3.delete_bucket(Bucket="site")
        poll_until(lambda: not away.s3.list_buckets()["Buckets"], 30, "the deletion arrives")
        away.run("undelete", "site", "--since", "1h")
        home.wait()
        self.assertEqual(away.bodies("site"), {"key": b"old", "unwanted": b"old"})
        self.assertEqual(error_code(away.s3.put_object, Bucket="site", Key="key"), "StoreMoved")
        home.create_bucket("site", versioned=False)
        home.s3.put_object(Bucket="site", Key="key", Body=b"uploaded")
        home.run("replicate", "add", "site", away.directory.name)
        home.wait()
        home.run("replicate", "prune", "site")
        self.assertEqual(away.bodies("site"), {"key": b"uploaded"})

    @full_only
    def test_status_shows_refused_writes_and_a_copy_that_cannot_be_restored(self):
        home, cloud = self.home, self.add_cloud()
        with self.subTest("fence"):
            self.assertRegex(self.away.run("status", "-v"), f"refuses writes.*write to {home.url}")
            self.assertNotIn("refuses writes", home.run("status", "-v"))
        cloud.s3.put_object(Bucket="site", Key="key", Body=b"somebody else's")
        home.run("destination", "set", "offsite", "--check-interval", "1s")
        poll_until(lambda: "differs  key" in home.run("replicate", "status", status=None), 30, "the check finds it")
        status = home.run("replicate", "status", status=None)
        self.assertRegex(status, "-> away.*restorable up to")
        self.assertNotRegex(status, "-> offsite.*restorable up to")
        cloud.s3.delete_object(Bucket="site", Key="key")
        home.run("replicate", "verify", "--repair", status=None)
        home.wait()
        self.assertRegex(home.run("replicate", "status"), "-> offsite.*restorable up to")


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
