# SPDX-License-Identifier: Apache-2.0
"""Small objects are bundled, survive what the profile promises, and give their space back."""

import unittest

from content_samples import key_in_shard
from chunk_replicas import replicas
from cluster_case import full_only, poll_until
from disk_case import empty
from erasure_case import BUCKET, ErasureCase


class BundlesTest(ErasureCase):

    def create_with_bundles(self):
        self.create_store(6)
        for size in 16_000, 100_000, (1 << 20) - 4:
            for number in range(4):
                self.write(key_in_shard(BUCKET, f"{size}/{number}"), size + number)
        self.await_pieces(18)

    def await_pieces(self, count, healthy=True):
        """Until the disks hold so many replicas, and nothing is being converted."""
        def settled():
            self.assertFalse(healthy and self.redundancy()["degraded"])
            return (sum(len(replicas(disk / "chunkserver")) for disk in self.disks) == count and
                    not self.query("protection")["converting"])
        poll_until(settled, 60, f"the disks hold {count} pieces", 0.25)

    def delete(self, keys):
        for key in keys:
            self.client.delete_object(Bucket=BUCKET, Key=key)
            del self.objects[key]
        self.ballast("free")

    def test_two_lost_disks_are_rebuilt_and_then_two_others_may_fail(self):
        self.create_with_bundles()
        self.kill()
        for disk in self.disks[4:]:
            empty(disk)
        self.run_on(*self.disks)
        self.assert_objects()
        self.await_pieces(18, healthy=False)
        self.await_status(lambda status: not status["degraded"] and status["directory_losses"] == 2)
        self.take_away(*self.disks[2:4])
        self.assert_objects()
        for key, data in self.objects.items():
            self.assert_read(key, data[9000:9100], Range="bytes=9000-9099")

    def test_deletes_and_changes_of_protection_regroup_the_members(self):
        self.create_with_bundles()
        self.assertEqual(self.query("protection")["layouts"],
                         {"4+2": {"chunks": 12, "bytes": sum(map(len, self.objects.values()))}})
        explanation = self.ballast("explain", f"{BUCKET}/{next(iter(self.objects))}")
        self.assertIn("in 1 chunk, bundled", explanation)
        self.assertEqual((explanation.count("now: member "), explanation.count("now: parity ")), (3, 2))
        self.delete(list(self.objects)[:6])
        self.await_pieces(4 + 6)
        self.assertEqual(self.stored_layouts(), {"4+2"})
        self.assertRegex(self.ballast("protection"), r"(?s)stored as 2\+2: [^\n]* in 2 chunks.*at least 1\.52 ")
        self.ballast("protection", "--erasure", "off")
        self.await_pieces(6 * 3)
        self.ballast("protection", BUCKET, "--erasure", "2+1")
        self.await_pieces(3 * 3, healthy=False)
        self.assert_objects()
        self.await_clean_fsck()
        self.delete(list(self.objects))
        self.await_pieces(0)

    @full_only
    def test_one_of_six_disks_can_be_drained(self):
        self.create_with_bundles()
        self.ballast("disk", "drain", str(self.disks[5]))
        poll_until(lambda: not replicas(self.disks[5] / "chunkserver"), 60, "the disk is empty")
        self.await_clean_fsck()
        self.assertNotIn("this group has no such chunk", self.ballast("status", "-v"))
        self.take_away(*self.disks[3:5])
        self.assert_objects()


if __name__ == "__main__":
    unittest.main()
