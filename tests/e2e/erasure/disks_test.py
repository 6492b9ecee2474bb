# SPDX-License-Identifier: Apache-2.0
"""Stripes on disks that are replaced, damaged, missing, added and drained."""

import re
import shutil
import subprocess
import unittest

from cluster_case import CALL_SECONDS, FULL
from disk_case import empty
from erasure_case import MIB, REPLICAS, ErasureCase


class DisksTest(ErasureCase):

    def create_with_objects(self, disk_count):
        self.create_store(disk_count)
        for number in range(3):
            self.write(str(number), (number + 1) * MIB + number)

    def replace(self, *disks):
        self.kill()
        for disk in disks:
            empty(disk)
        self.run_on(*self.disks)

    def damage_and_check(self, fragments):
        """The output of a deep fsck that fails. A scrub or a compaction may find the damage before it, and a
        compaction may have two copies, of which fsck reads the undamaged one."""
        def all_repaired():
            return "nothing wrong" in self.ask("fsck", "--deep") and self.files(*self.disks) == intact
        intact = self.files(*self.disks)
        for _ in range(10):
            for fragment in fragments:
                self.damage(fragment)
            done = subprocess.run(["ballast", "--quiet", "fsck", "--deep"], env=self.environment, text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=CALL_SECONDS)
            if all(re.search(f"{fragment.handle} +corrupt", done.stdout) for fragment in fragments):
                break
            self.wait_until(all_repaired, "the damage that fsck did not report is repaired")
        self.assertEqual(done.returncode, 1, done.stdout)
        return done.stdout

    def test_two_replaced_disks_get_the_same_fragments_again(self):
        self.create_with_objects(6)
        replaced = self.disks_of("0", 1, 4)
        before = self.files(*replaced)
        self.assertEqual(len(before), 6)
        self.replace(*replaced)
        self.assert_objects()
        self.await_status(lambda status: not status["degraded"] and status["directory_losses"] == 2)
        self.assertTrue(self.files(*replaced) == before)
        self.take_away(*[disk for disk in self.disks if disk not in replaced][-2:])
        self.assert_objects()

    def test_a_replaced_disk_neither_counts_for_the_profile_nor_delays_conversions(self):
        self.create_with_objects(5)
        self.replace(self.disks[4])
        self.await_healthy()
        self.assertEqual(self.query("protection")["rules"][0]["layout"], "3+2")
        self.ballast("protection", "--erasure", "2+2")
        self.await_layout("2+2")
        self.assert_objects()

    def test_deep_fsck_finds_damaged_data_and_parity_fragments_and_they_are_rebuilt_in_place(self):
        self.create_with_objects(6)
        before = self.files(*self.disks)
        for key, indexes in (("0", [2]), ("1", [5]), ("2", [0, 4])):
            with self.subTest(indexes=indexes):
                damaged = [self.fragments(key)[index] for index in indexes]
                found = self.damage_and_check(damaged)
                for fragment in damaged:
                    self.assertRegex(found, rf"{fragment.handle} +corrupt +files/\d +on {fragment.disks[0]}")
                self.assertNotIn("lost", found)
                self.await_clean_fsck()
                self.assertTrue(self.files(*self.disks) == before)
                self.assertCountEqual(self.disks_of(key, *range(6)), self.disks)
        self.assert_objects()

    def test_a_read_decodes_around_damage_that_nobody_has_found_yet(self):
        self.create_with_objects(6)
        before = self.files(*self.disks)
        for fragment in self.fragments("2")[1:3]:
            self.damage(fragment)
        self.assert_objects()
        self.wait_until(lambda: all(fragment.disks for fragment in self.fragments("2"))
                        and self.files(*self.disks) == before, "the reader's report leads to a rebuild")

    def test_what_is_written_without_a_disk_is_replicated_and_coded_when_the_disk_returns(self):
        self.create_store(6)
        self.take_away(self.disks[5])
        self.write("meanwhile", 3 * MIB)
        self.assertEqual(self.layouts("meanwhile"), {REPLICAS})
        self.assertEqual(len(self.chunks("meanwhile")[0]["replicas"]), 3)
        self.bring_back(self.disks[5])
        self.await_layout("4+2")
        self.assert_objects()

    def test_the_profile_follows_disks_that_are_added(self):
        self.create_with_objects(3)
        self.assertEqual(self.stored_layouts(), {REPLICAS})
        for count, layout in ((4, "2+2"), (5, "3+2"), (6, "4+2")) if FULL else ((4, "2+2"), (6, "4+2")):
            self.stop()
            self.disks = self.paths(count)
            self.run_on(*self.disks)
            self.await_layout(layout)
            self.assert_objects()
        self.wait_until(lambda: self.disk_bytes() < 1.55 * 6 * MIB, "the earlier layouts are deleted")

    def test_draining_moves_fragments_or_shortens_the_stripes(self):
        self.create_with_objects(7)
        for layout in ("4+2", "3+2"):
            drained = max(self.disks[3:], key=lambda disk: len(self.files(disk)))
            self.ballast("disk", "drain", drained)
            self.wait_until(lambda: "can be taken away" in self.ask("status", "-v"), "the drain is done")
            self.ballast("disk", "remove", drained)
            self.disks.remove(drained)
            self.assertEqual(self.stored_layouts(), {layout})
            self.stop()
            shutil.rmtree(drained)
            self.run_on(*self.disks)
            self.await_status(lambda status: not status["degraded"] and status["directory_losses"] == 2)
            self.assert_objects()

    def test_removing_a_lost_disk_shortens_the_stripes_and_restores_their_redundancy(self):
        self.create_with_objects(6)
        self.take_away(self.disks[5])
        self.await_status(lambda status: status["degraded"] and status["directory_losses"] == 1)
        self.ballast("disk", "remove", self.disks[5])
        self.await_layout("3+2")
        self.await_status(lambda status: status["directory_losses"] == 2)
        self.assert_objects()


if __name__ == "__main__":
    unittest.main(verbosity=2)
