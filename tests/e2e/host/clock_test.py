# SPDX-License-Identifier: Apache-2.0
"""ballastd under a wall clock that is years off, and after its correction."""

import glob
import unittest

from cluster_case import poll_until
from disk_case import KEY, SECRET, DiskCase
from store_case import BALLASTD

LIBRARIES = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
SWEEPS = ("--lifecycle-interval", "200ms")
RECORD = ".ballast/s3/lifecycle_clock"


def shifted(offset):
    # The system's allocator comes before jemalloc, whose start deadlocks with that of libfaketime.
    preload = f"{LIBRARIES[0]} libc.so.6 libstdc++.so.6"
    return {"LD_PRELOAD": preload, "FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0", "ASAN_OPTIONS": "verify_asan_link_order=0"}


@unittest.skipUnless(LIBRARIES, "needs libfaketime")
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

    def test_a_store_secured_in_the_past_serves_after_the_correction(self):
        self.check_secured_at("-20y")

    def test_a_clock_that_is_ahead_expires_nothing_until_it_is_confirmed(self):
        self.create(["disk"], *SWEEPS)
        self.client.put_bucket_lifecycle_configuration(Bucket="files", LifecycleConfiguration={
            "Rules": [{"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 30}}]})
        poll_until(lambda: self.ask("stat", RECORD), 30, "the record of the time")
        self.stop()
        self.start(BALLASTD, "disk", *SWEEPS, **shifted("+2y"))
        poll_until(lambda: self.log.read_text().count("s3.lifecycle_delayed") > 1, 30, "a whole round")
        self.assertIn("files/large", self.ask("ls", "files/"))
        self.call("ballast", "rm", RECORD)
        poll_until(lambda: self.call("ballast", "ls", "files/") == "", 30, "the expiry")


if __name__ == "__main__":
    unittest.main(verbosity=2)
