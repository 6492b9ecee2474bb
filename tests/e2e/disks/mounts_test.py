# SPDX-License-Identifier: Apache-2.0
"""ballastd on file systems of their own, which are unmounted, read-only or full."""

import contextlib
import os
import unittest

from disk_case import DiskCase
from hosts import enter_namespaces, run

NO_NAMESPACES = enter_namespaces()


@unittest.skipIf(NO_NAMESPACES, f"needs a mount namespace: {NO_NAMESPACES}")
class MountsTest(DiskCase):

    def setUp(self):
        super().setUp()
        run("ip", "link", "set", "lo", "up")
        self.disks = self.paths(2)
        for disk in self.disks:
            disk.mkdir()
            self.mount(disk)
            self.addCleanup(run, "umount", "--lazy", disk)
        self.first, self.second = self.create(self.disks)

    @staticmethod
    def mount(disk):
        run("mount", "-t", "tmpfs", "-o", "size=200m", "none", disk)

    @staticmethod
    def remount(disk, option):
        """Without a source, mount would repeat the present options, whose uid is invalid in a user namespace."""
        run("mount", "-t", "tmpfs", "-o", f"remount,{option}", "none", disk)

    def test_an_empty_mount_point_is_not_taken_for_a_new_disk(self):
        self.assertEqual(self.redundancy()["summary"], "survives the loss of any 1 disk")
        run("umount", "--lazy", self.first)
        self.put("late")
        self.await_failed(self.first)
        self.stop()
        self.assertIn(f"{self.first} has failed", self.run_on(*self.disks))
        self.call("ballast", "disk", "remove", self.first)
        self.await_status(lambda status: "has failed" not in status["summary"])
        self.stop()
        self.assertIn(f"{self.first} is not used", self.run_on("--degraded", *self.disks))
        self.stop()
        self.assertEqual(os.listdir(self.first), [])
        self.mount(self.first)
        self.run_on(*self.disks)
        self.call("ballast", "disk", "add", self.first)
        self.await_healthy()
        self.assert_suffice(self.first)
        self.assertEqual(self.get("late"), b"value")

    def test_a_directory_without_a_disk_of_its_own_is_added_only_with_force(self):
        inner = self.first / "inner"
        self.assertIn(f"same device as {self.first}", self.call("ballast", "disk", "add", inner, status=1))
        if self.scratch.stat().st_dev == os.stat("/").st_dev:
            self.assertIn("root file system", self.call("ballast", "disk", "add", "unmounted", status=1))
        self.assertFalse(inner.exists())
        (self.scratch / "file").touch()
        self.assertIn("not a directory", self.call("ballast", "disk", "add", self.scratch / "file", status=1).lower())
        run("umount", "--lazy", self.second)
        self.assertIn("nothing is mounted", self.call("ballast", "disk", "add", self.second, status=1))
        self.mount(self.second)
        self.assertIn("replaces", self.call("ballast", "disk", "add", self.second))
        self.assertIn("added", self.call("ballast", "disk", "add", "--force", inner))
        self.assert_files(self.client)

    def test_a_stopped_store_moves_off_its_mounts_and_onto_new_ones(self):
        for change in (lambda disk: run("umount", disk), self.mount):
            self.stop()
            for disk in self.disks:
                self.call("tar", "cSf", "archive", "-C", disk, ".")
                change(disk)
                self.call("tar", "xf", "archive", "-C", disk)
            self.assertNotIn("ballast hold", self.run_on(*self.disks))
            self.assert_files(self.client)
            self.await_healthy()

    def test_a_read_only_disk_is_failed_and_named(self):
        self.stop()
        self.remount(self.first, "ro")
        self.assertIn(f"{self.first} has failed", self.run_on(*self.disks))
        self.assertIn("Read-only file system", self.ask("status", "-v"))
        self.assert_files(self.client)
        self.put("late", os.urandom(100_000))

    def test_the_only_current_copy_is_rescued_from_a_read_only_disk(self):
        self.assert_suffice(self.first)
        self.put("late")
        self.stop()
        self.remount(self.first, "ro")
        self.run_on(*self.disks)
        self.assert_suffice(self.second)
        self.assertEqual(self.get("late"), b"value")

    def test_a_read_only_metadata_directory_can_be_given_up(self) -> None:
        failed, other = self.scratch / "ssd1", self.scratch / "ssd2"
        failed.mkdir()
        self.mount(failed)
        self.addCleanup(run, "umount", "--lazy", failed)
        self.stop()
        self.run_on(*self.disks, "--metadata", failed, other)
        self.stop()
        self.remount(failed, "ro")
        self.assertIn(f"{failed} has failed", self.run_on(*self.disks))
        self.stop()
        self.run_on(*self.disks, "--degraded", "--metadata", other)
        self.await_healthy()
        self.stop()
        self.assertNotIn(str(failed), self.run_on(*self.disks))
        self.assert_files(self.client)

    def test_a_disk_without_free_inodes_does_not_prevent_the_start(self):
        self.stop()
        space = os.statvfs(self.first)
        self.remount(self.first, f"nr_inodes={space.f_files - space.f_ffree}")
        self.assertIn("DEGRADED", self.run_on(*self.disks))
        self.assert_files(self.client)
        self.put("late")

    def test_the_metadata_leaves_a_full_disk_and_returns(self):
        with contextlib.suppress(OSError), open(self.first / "filler", "wb", buffering=0) as filler:
            while True:
                filler.write(bytes(1 << 20))
        self.await_status(lambda status: "the metadata has 1 of 2 copies" in status["summary"])
        self.put("late")
        self.await_status(lambda _: f"{self.first} has no space for a new copy" in self.ask("status", "-v"))
        self.assertTrue((self.first / "master/identity").exists())
        (self.first / "filler").unlink()
        self.await_healthy()
        self.assertEqual(self.log.read_text().count("mirror.copy_discarded"), 1)
        self.assert_suffice(self.first)
        self.assertEqual(self.get("late"), b"value")


if __name__ == "__main__":
    unittest.main(verbosity=2)
