# SPDX-License-Identifier: Apache-2.0
"""ballastd under a wall clock that is years off, and after its correction."""

import unittest

from cluster_case import full_only, poll_until
from disk_case import KEY, SECRET, DiskCase
from store_case import BALLASTD
from versioned_buckets import backdated
from wrong_clock import needs_wrong_clock, shifted

SWEEPS = ("--lifecycle-interval", "200ms")
RECORD = ".ballast/s3/lifecycle_clock"


@needs_wrong_clock
class ClockTest(DiskCase):

    def check_secured_at(self, offset):
        self.start(BALLASTD, "disk", "--access-key", KEY, "--secret-key", SECRET, **shifted(offset))
        self.call("ballast", "secure", **shifted(offset))
        self.stop()
        self.run_on("disk")
        self.store_files(self.client)
        poll_until(lambda: "files/large" in self.ask("ls", "files/"), 30, "a usable administrator certificate")

    def test_a_store_secured_in_the_future_serves_after_the_correction(self):
        self.check_secured_at("+10y")

    @full_only
    def test_a_store_secured_in_the_past_serves_after_the_correction(self):
        self.check_secured_at("-20y")

    def test_a_clock_that_is_ahead_in_the_first_run_expires_nothing_until_it_is_confirmed(self):
        self.create(["disk"])
        with backdated(self.client, 1000):
            self.put("~old")  # last in the listing
        self.client.put_bucket_lifecycle_configuration(Bucket="files", LifecycleConfiguration={
            "Rules": [{"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 30}}]})
        self.stop()
        self.start(BALLASTD, "disk", *SWEEPS, **shifted("+2y"))
        poll_until(lambda: "~old" not in self.call("ballast", "ls", "files/"), 30, "a whole round")
        self.assertIn("files/large", self.ask("ls", "files/"))
        self.assertIn("s3.lifecycle_delayed", self.log.read_text())
        self.call("ballast", "rm", RECORD)
        poll_until(lambda: self.call("ballast", "ls", "files/") == "", 30, "the expiry")

    def test_a_copy_onto_itself_replaces_a_time_in_the_future(self):
        self.create(["disk"])
        with backdated(self.client, 4_102_444_800_000):  # the year 2100
            self.put("key")
        self.client.copy_object(Bucket="files", Key="key", CopySource="files/key", MetadataDirective="REPLACE")
        self.assertLess(self.client.head_object(Bucket="files", Key="key")["LastModified"].year, 2100)
        self.assertEqual(self.get("key"), b"value")


if __name__ == "__main__":
    unittest.main(verbosity=2)
