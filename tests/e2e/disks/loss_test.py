# SPDX-License-Identifier: Apache-2.0
"""No disk of ballastd is special."""

import os
import shutil
import unittest

from botocore.exceptions import BotoCoreError, ClientError

from cluster_case import full_only
from disk_case import DiskCase, empty, flip_bit, metadata_files


class LossTest(DiskCase):

    @full_only
    def test_both_disks_are_replaced_in_turn(self):
        disks = self.create(self.paths(2))
        for disk in disks:
            self.kill()
            empty(disk)
            self.run_on(*disks)
            self.assert_files(self.client)
            self.await_healthy()

    def test_a_service_that_no_disk_has_is_restored_as_the_error_says(self):
        disks = self.create(self.paths(2))
        self.call("ballast", "backup", "backup")
        for service in ("master", "shardctl"):
            self.stop()
            for disk in disks:
                shutil.rmtree(disk / service)
            self.assertRegex(self.refusal(*disks),
                             "no disk has an intact copy of the metadata .*'ballast restore --force'")
            self.call("ballast", "restore", "--force", "backup", *disks)
            self.run_on(*disks)
            self.assert_files(self.client)
            self.await_healthy()

    @full_only
    def test_four_disks_survive_two_losses_after_the_first_was_replaced(self):
        disks = self.create(self.paths(4))
        self.stop()
        self.assertIn(f"{disks[3]} was a disk of this store", self.refusal(*disks[:3]))
        empty(disks[0])
        self.run_on(*disks)
        self.assert_files(self.client)
        self.await_healthy()
        self.assertEqual(self.redundancy()["directory_losses"], 2)
        self.assert_suffice(disks[0], disks[3])

    def test_writes_after_the_first_disk_vanished_are_kept(self):
        first, second = self.create(self.paths(2))
        first.rename(self.scratch / "away")
        large = os.urandom(100_000)
        self.put("late-small")
        self.put("late-large", large)
        self.await_failed(first)
        self.call("ballast", "status", "--check", status=1)
        self.assert_suffice(second)
        self.assertEqual((self.get("late-small"), self.get("late-large")), (b"value", large))
        self.assertIn(f"ballastd.disk_failed disk={first}", self.log.read_text())

    def test_a_disk_that_returns_is_used_again_without_a_restart(self):
        first, _ = self.create(self.paths(2))
        away = first.rename(self.scratch / "away")
        self.put("meanwhile")
        self.await_failed(first)
        away.rename(first)
        self.await_healthy()
        self.assert_suffice(first)
        self.assertEqual(self.get("meanwhile"), b"value")

    def test_nothing_is_acknowledged_after_the_only_disk_vanished(self):
        self.create(self.paths(1))[0].rename(self.scratch / "away")
        with self.assertRaises((BotoCoreError, ClientError)):
            self.put("late")
        self.assertEqual(self.process.wait(), 1)

    def test_a_drained_disk_can_be_taken_away(self):
        first, *others = self.create(self.paths(3), "--replicas", "2")
        self.call("ballast", "disk", "drain", first)
        self.await_status(lambda _: "can be taken away" in self.ask("status", "-v"))
        self.assertEqual(self.redundancy()["metadata_disks"], list(map(str, others)))
        self.stop()
        shutil.rmtree(first)
        self.run_on(*others)
        self.await_healthy()
        self.assert_suffice(others[1])

    def test_an_old_image_of_the_first_disk_does_not_win(self):
        disks = self.create(self.paths(2))
        self.stop()
        self.call("cp", "-a", disks[0], "image")
        for key in ("newer", "newest"):
            self.run_on(*disks)
            self.put(key)
            self.stop()
        shutil.rmtree(disks[0])
        (self.scratch / "image").rename(disks[0])
        self.run_on(*disks)
        self.await_healthy()
        self.assert_suffice(disks[0])
        self.assertEqual(self.get("newest"), b"value")

    def test_disks_that_each_took_writes_are_reported_and_stay_readable(self):
        disks = self.create(self.paths(2))
        for disk in disks:
            self.assert_suffice(disk)
            self.put(disk.name)
        self.stop()
        self.assertIn(f"{disks[0]} and on {disks[1]} has diverged", self.refusal("--degraded", *disks))
        for disk in disks:
            self.run_on("--degraded", disk)
            self.assertEqual(self.get(disk.name), b"value")
            self.stop()

    @full_only
    def test_a_flipped_bit_in_every_metadata_file_is_repaired_and_logged(self):
        disks = self.create(self.paths(2))
        self.stop()
        names = [path.relative_to(disks[0]) for path in metadata_files(disks[0])]
        damaged = [disks[number % 2] / name for number, name in enumerate(names)]
        self.assertGreaterEqual(len(damaged), 8)
        for path in damaged:
            flip_bit(path, 100)
        self.run_on(*disks)
        for path in damaged:
            self.assertIn(f"mirror.repaired file={path}\n", self.log.read_text())
        self.assert_suffice(disks[0])

    def test_a_disk_with_a_damaged_chunk_server_file_is_failed_and_named(self):
        disks = self.create(self.paths(2))
        for name in ("identity", "boot_epoch", "fences"):
            self.stop()
            path = disks[0] / "chunkserver" / name
            flip_bit(path, 9)
            self.assertIn(f"{disks[0]} has failed", self.run_on(*disks))
            self.assertIn(str(path), self.ask("status", "-v"))
            self.assert_files(self.client)
            self.put(name, os.urandom(100_000))
            flip_bit(path, 9)

    def test_an_unreadable_disk_needs_consent_only_while_it_may_be_the_newer_one(self):
        disks = self.create(self.paths(2))
        self.stop()
        shutil.rmtree(disks[0])
        disks[0].touch()
        shutil.rmtree(self.scratch / ".local/state")
        self.assertIn(f"{disks[0]} cannot be read", self.refusal(*disks))
        for flags in (["--degraded"], []):
            self.assertIn(f"{disks[0]} has failed", self.run_on(*flags, *disks))
            self.assert_files(self.client)
            self.stop()

    def test_a_lost_disk_behind_a_link_is_recognised(self):
        target = self.scratch / "mount/data"
        target.mkdir(parents=True)
        (self.scratch / "link").symlink_to("mount/data")
        self.create(["link", "other"])
        self.stop()
        shutil.rmtree(target.parent)
        self.assertIn(f"; {target} has failed", self.run_on("--degraded", "link", "other"))
        self.assert_files(self.client)

    def test_the_copies_on_a_disk_that_refuses_writes_are_rebuilt(self):
        first, _, third = self.create(self.paths(3), "--replicas", "2")
        staging = first / "chunkserver/staging"
        staging.rmdir()
        staging.touch()
        for number in range(40):
            self.put(str(number), os.urandom(70_000))  # too large to be packed
        self.await_failed(first)
        self.await_status(lambda status: status["directory_losses"] == 1)
        self.assert_suffice(third)

    def test_relative_paths_are_tracked_and_a_refused_start_has_no_effect(self):
        self.create(["r1", "r2"])
        self.stop()
        for named, missing in (("r1", "r2"), ("r2", "r1")):
            self.assertIn(f"{self.scratch / missing} was a disk of this store", self.refusal(named))
        self.assertIn("are on one device", self.run_on("r2", "./r1/"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
