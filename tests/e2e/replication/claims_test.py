# SPDX-License-Identifier: Apache-2.0
"""A copy is called complete only if it has all that its rules select."""

import os
import random
import unittest

from cluster_case import poll_until
from replication_case import ReplicationCase

OBJECTS = {f"{prefix}{color}": color for prefix in ("a/", "b/") for color in ("red", "blue", "")}


class ClaimsTest(ReplicationCase):

    def set_filter(self, bucket, prefix, color):
        selection = {"Prefix": prefix, "Tags": [{"Key": "color", "Value": color}]}
        self.s3.put_bucket_replication(Bucket=bucket, ReplicationConfiguration={"Role": "", "Rules": [{
            "Status": "Enabled", "Filter": {"And": selection} if color else {"Prefix": prefix},
            "DeleteMarkerReplication": {"Status": "Disabled"}, "Destination": {"Bucket": f"arn:aws:s3:::{bucket}"}}]})
        return {key for key, own in OBJECTS.items() if key.startswith(prefix) and color in ("", own)}

    def test_a_changed_filter_sends_what_the_earlier_one_left_out(self):
        seed = int(os.environ.get("BALLAST_SEED", "1"))
        rng = random.Random(seed)
        wanted = {f"{self.bucket}-{number}": set() for number in range(6)}
        for bucket in wanted:
            self.source.create_bucket(bucket)
            self.source.run("replicate", "add", bucket, self.bucket, "--bind-only")
            self.addCleanup(self.source.run, "replicate", "remove", bucket)
            for key, color in OBJECTS.items():
                self.s3.put_object(Bucket=bucket, Key=key, Tagging=f"color={color or 'none'}")
        for _ in range(2):
            for bucket in wanted:
                wanted[bucket] |= self.set_filter(bucket, rng.choice(["", "a/", "b/"]), rng.choice(["", "red", "blue"]))
            self.source.wait()
            self.assertEqual({bucket: set(self.copy.listing(bucket)) for bucket in wanted}, wanted, f"seed {seed}")

    def findings(self):
        return {one["code"]: one["text"] for one in self.source.query("status", status=None)["findings"]}

    def test_a_bucket_that_the_destination_has_lost_is_not_complete_and_is_copied_again(self):
        self.begin(versioned=False)
        for number in range(5):
            self.put(f"old{number}")
        self.wait()
        for key in self.copy.listing(self.bucket):
            self.copy.s3.delete_object(**self.at(key))
        self.copy.s3.delete_bucket(Bucket=self.bucket)
        self.copy.s3.create_bucket(Bucket=self.bucket)
        self.put("new")
        poll_until(lambda: self.copy.listing(self.bucket), 30, "the new object arrives")
        self.source.run("replicate", "wait", self.bucket, "--limit", "1s", status=1)
        self.source.run("destination", "set", self.bucket, "--check-requests", "1000")  # starts a round at once
        self.assert_copied()

    def test_a_destination_that_does_not_respond_is_reported_without_pending_keys(self):
        self.begin()
        self.put("key")
        self.wait()
        self.copy.kill()
        self.assertTrue(self.progress()["destination_error"])
        self.assertIn(self.bucket, self.findings()["CODE_REPLICATION_FAILING"])
        self.copy.start()
        self.assertEqual(self.progress()["state"], "complete")
        self.assertNotIn("CODE_REPLICATION_FAILING", self.findings())


if __name__ == "__main__":
    unittest.main(verbosity=2)
