# SPDX-License-Identifier: Apache-2.0
"""ballastd starts by itself without a dead or hung disk, but never on stale metadata or below a missing mount."""

import os
import shutil
import subprocess
import unittest

from cluster_case import full_only, poll_until
from disk_case import DiskCase, empty, hang
from hosts import enter_namespaces, run
from store_case import BALLASTD

NO_NAMESPACES = enter_namespaces()
needs_mounts = unittest.skipIf(NO_NAMESPACES, f"needs a mount namespace: {NO_NAMESPACES}")


def take_away(disk):
    return disk.rename(disk.with_suffix(".away"))


class RebootTest(DiskCase):

    def setUp(self):
        super().setUp()
        self.state = self.scratch / ".local/state/ballast"
        if not NO_NAMESPACES:
            run("ip", "link", "set", "lo", "up")

    def refusal(self, *arguments):
        """Fails as soon as the store starts instead."""
        self.log.write_text("")
        with self.assertRaises(AssertionError, msg="the store has started"):
            self.start(BALLASTD, *arguments)
        self.assertEqual(self.process.wait(), 1)
        return self.log.read_text()

    def mount(self, *arguments):
        if not os.path.exists(arguments[-1]):
            os.mkdir(arguments[-1])
        run("mount", *arguments)
        self.addCleanup(subprocess.run, ["umount", "--lazy", arguments[-1]], capture_output=True)

    def test_of_two_disks_only_the_newer_one_starts_alone_and_takes_the_other_back(self):
        first, second = disks = self.create(self.paths(2))
        self.kill()
        stale = take_away(first)
        self.assertIn(f"{first} has failed", self.run_on(*disks))
        self.assertFalse(first.exists())
        self.put("late", bytes(100_000))
        self.kill()

        newer = take_away(second)
        stale.rename(first)
        self.assertRegex(self.refusal(*disks), f"{first} is out of date.*--degraded")
        newer.rename(second)
        take_away(first)

        self.run_on(*disks)
        stale.rename(first)
        self.await_healthy()
        self.kill()
        shutil.rmtree(second)
        self.run_on(*disks)
        self.assert_files(self.client)
        self.assertEqual(self.get("late"), bytes(100_000))

    def test_a_stale_disk_beside_an_empty_replacement_needs_consent(self):
        first, second = disks = self.create(self.paths(2))
        stale = take_away(first)
        self.put("late")
        self.await_failed(first)
        self.kill()
        stale.rename(first)
        empty(second)
        self.assertIn(f"{first} is out of date", self.refusal(*disks))
        shutil.rmtree(self.state)
        self.assertIn(f"may be newer than that on {first}", self.refusal(*disks))
        self.assertEqual(os.listdir(second), [])
        self.assertIn("sessions and console logins have ended", self.run_on("--degraded", *disks))
        self.assert_files(self.client)

    def test_three_disks_do_without_an_added_one_and_the_host_record_after_a_clean_stop(self):
        *named, added = self.paths(3)
        self.create(named)
        self.call("ballast", "disk", "add", added)
        self.call("ballast", "protection", "--survive", "2")
        self.await_status(lambda status: len(status["metadata_disks"]) == 3)
        self.stop()
        shutil.rmtree(self.state, ignore_errors=True)
        away = take_away(added)
        self.assertIn("DEGRADED", self.run_on(*named))
        self.assert_files(self.client)
        away.rename(added)
        self.await_healthy()
        self.assertIn(str(added), (named[0] / "added-disks").read_text())

    def check_hung(self, hung, arguments, release):
        """Stops and starts the store while `hung` hangs."""
        self.process.terminate()
        poll_until(lambda: self.process.poll() is not None, 15, "the stop")
        self.assertEqual(self.process.returncode, 0)
        self.assertIn(f"{hung} is not used: it does not respond", self.run_on(*arguments))
        self.assert_files(self.client)
        self.put("late", bytes(100_000))
        release()
        self.await_status(lambda status: not status["degraded"] and str(hung) in status["metadata_disks"])

    def test_a_hung_disk_blocks_neither_the_stop_nor_the_start(self):
        first, second = self.create(self.paths(2))
        (self.scratch / "link").symlink_to(first)
        self.check_hung(first, ["link", second], hang(first))

    @full_only
    def test_a_hung_metadata_directory_blocks_neither(self):
        *disks, first, second = self.paths(8)
        self.create(disks, "--metadata", first, second)
        self.check_hung(first, [*disks, "--metadata", first, second], hang(first))
        self.check_hung(second, disks, hang(second))

    @full_only
    @needs_mounts
    @unittest.skipUnless(os.access("/dev/loop-control", os.W_OK), "needs loop devices")
    def test_a_frozen_file_system_keeps_no_port_or_lock_from_the_next_start(self):
        disks = self.paths(2)
        self.call("mkfs.ext4", "-q", "image", "400M")
        self.mount("-o", "loop", self.scratch / "image", disks[0])
        self.create(disks)
        run("fsfreeze", "--freeze", disks[0])
        try:
            self.put("late")
            self.process.terminate()
            poll_until(lambda: "stopped_without_disk" in self.log.read_text(), 15, "the stop")
            self.assertIn("it does not respond", self.run_on(*disks))
            self.stop()
            self.run_on(*disks)
        finally:
            run("fsfreeze", "--unfreeze", disks[0])
        self.await_healthy()
        self.assert_suffice(disks[0])
        self.assertEqual(self.get("late"), b"value")

    @needs_mounts
    def test_no_store_is_created_or_run_below_a_missing_mount(self):
        disk, = self.paths(1)
        self.run_on(disk)  # as the package does, before the operator mounts a disk there
        self.stop()
        self.mount("-t", "tmpfs", "none", disk)
        self.run_on(disk)
        self.stop()
        run("umount", disk)
        self.assertIn("another store", self.refusal(disk))
        empty(disk)
        peers = ["--peers", self.addresses["BALLAST_CLUSTER"], "--cluster-secret", "x" * 16]
        for flags in ([], ["--degraded"], peers):
            message = self.refusal(disk, *flags)
            self.assertIn(f"not mounted on {disk}", message)
        self.assertEqual(os.listdir(disk), [])
        self.call("sh", "-c", message.split("run: ")[1])
        self.assertIn("created a new, empty store", self.run_on(disk))

    @needs_mounts
    def test_a_container_whose_home_is_its_volume_notices_the_missing_mount_of_its_host(self):
        outside, volume = self.paths(2)
        self.mount("-t", "tmpfs", "none", "/var/lib")
        os.mkdir("/var/lib/ballast-host")
        self.mount("-t", "tmpfs", "none", outside)
        self.mount("--bind", outside, volume)
        self.environment["HOME"] = str(volume)
        self.run_on(volume / "data")
        self.stop()
        run("umount", volume, outside)
        self.mount("--bind", outside, volume)
        self.assertIn("rm /var/lib/ballast-host/store-", self.refusal(volume / "data"))

    @needs_mounts
    @unittest.skipUnless(os.path.exists("/etc/fstab"), "needs /etc/fstab")
    def test_without_a_record_fstab_shows_the_missing_mount(self):
        disk, = self.paths(1)
        (self.scratch / "fstab").write_text(f"LABEL=data {disk} ext4 nofail 0 2\n")
        self.mount("--bind", self.scratch / "fstab", "/etc/fstab")
        self.assertIn(f"not mounted on {disk}", self.refusal(disk / "data"))
        self.assertFalse(disk.exists())

    def test_a_deleted_store_is_created_again_and_leaves_no_record_behind(self):
        for name in ("data", "data", "other"):
            self.assertIn("created a new, empty store", self.run_on(name))
            self.stop()
            shutil.rmtree(self.scratch / name)
        self.assertEqual(len(list(self.state.glob("store-*"))), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
