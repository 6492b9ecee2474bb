# SPDX-License-Identifier: Apache-2.0
"""A disk counts only when it has everything that a survivor needs, and gets that by itself."""

import contextlib
import errno
import json
import os
import shutil
import unittest

import cluster_keys
from cluster_case import full_only, poll_until
from disk_case import DiskCase, flip_bit
from hosts import enter_namespaces, run
from preload import preloaded

NO_NAMESPACES = enter_namespaces()
SECONDS = 60
BACKUPS, KEY_COPY = "CODE_BACKUPS_ON_DATA_DISKS", "CODE_SEALING_KEY_NOT_COPIED"
FAILING_SYNC = r"""
#include <errno.h>
#include <stdlib.h>
int fdatasync(int fd) { return errno = atoi(getenv("SYNC_ERROR")), -1; }
"""


def security_files(disk):
    """None while they are being replaced."""
    with contextlib.suppress(FileNotFoundError):
        return {path.name: path.read_bytes() for path in (disk / "security").iterdir()}
    return None


@unittest.skipIf(NO_NAMESPACES, f"needs a mount namespace: {NO_NAMESPACES}")
class SurvivorTest(DiskCase):

    def setUp(self):
        super().setUp()
        run("ip", "link", "set", "lo", "up")
        self.first, self.second = self.disks = [self.new_disk(path) for path in self.paths(2)]
        self.create(self.disks)
        self.client.put_object(Bucket="files", Key="encrypted", Body=b"secret", ServerSideEncryption="AES256")

    def new_disk(self, disk):
        device = disk.with_suffix(".device")
        for path in (device, disk):
            path.mkdir()
            self.addCleanup(self.unplug, path)
        run("mount", "-t", "tmpfs", "-o", "size=200m", "none", device)
        self.plug(disk)
        return disk

    @staticmethod
    def plug(disk):
        run("mount", "--bind", disk.with_suffix(".device"), disk)

    @staticmethod
    def unplug(disk):
        if disk.is_mount():
            run("umount", "--lazy", disk)

    def codes(self):
        return {finding["code"] for finding in json.loads(self.ask("status", "--json"))["findings"]}

    def assert_second_survives(self):
        poll_until(lambda: self.redundancy()["summary"] == "survives the loss of any 1 disk", SECONDS, "the claim")
        self.assert_suffice(self.second)
        self.assertEqual(self.get("encrypted"), b"secret")

    def test_a_removed_disk_loses_its_keys_and_backups_until_it_returns(self):
        self.call("ballast", "secure")
        (self.second / "metadata-backups").mkdir(exist_ok=True)
        self.call("ballast", "backup", self.second / "metadata-backups/ballast-000001.backup")
        os.link(self.second / "security/sealing.key", self.second / "kept.key")
        (self.second / "security/elsewhere").symlink_to(self.first / "security")
        kept = (self.second / "kept.key").read_bytes()
        files = [self.enterContext(open(self.second / name, "rb"))
                 for name in ("security/key.pem", "security/administrator.pem",
                              "metadata-backups/ballast-000001.backup")]
        server_id = json.loads(self.ask("explain", self.second, "--json"))["server"]["server_id"]
        self.call("ballast", "disk", "remove", "--force", self.second)
        self.assertFalse({"security", "metadata-backups"} & set(os.listdir(self.second)))
        self.assertEqual([set(file.read()) for file in files], [{0}] * 3)
        self.assertEqual([(self.second / "kept.key").read_bytes(), security_files(self.first)["sealing.key"]],
                         [kept] * 2)
        self.call("ballast", "disk", "undrain", server_id)
        self.assert_second_survives()

    def rotate_without_second(self):
        self.unplug(self.second)
        report = self.call("ballast", "secure", "--rotate")
        below_mount_point = os.listdir(self.second)
        self.plug(self.second)
        self.assert_second_survives()
        self.assertEqual(below_mount_point, [])
        self.assertIn(f"{self.second} lacks the sealing keys", report)

    def test_a_disk_that_was_away_during_the_first_rotation_returns_with_the_keys(self):
        self.rotate_without_second()

    @full_only
    def test_a_disk_that_was_away_during_a_later_rotation_returns_with_the_keys(self):
        self.call("ballast", "secure", "--rotate")
        self.rotate_without_second()

    @full_only
    def test_a_disk_that_was_full_during_a_rotation_gets_the_keys(self):
        self.call("ballast", "secure")

        def fill():
            with contextlib.suppress(OSError), open(self.second / "filler", "ab", buffering=0) as filler:
                while True:
                    filler.write(bytes(1 << 20))
        fill()
        self.await_status(lambda status: status["metadata_disks"] == [str(self.first)])
        fill()  # the space that the metadata has left
        self.call("ballast", "secure", "--rotate")
        (self.second / "filler").unlink()
        self.assert_second_survives()

    @full_only
    def test_a_rotation_waits_for_a_disk_that_has_the_metadata_and_cannot_store_keys(self):
        self.call("ballast", "secure")
        key = cluster_keys.sealing_key(self.first / "security")
        run("mount", "--bind", "-o", "ro", self.second / "security", self.second / "security")
        poll_until(lambda: f"{self.second} lacks" in self.call(
            "ballast", "--timeout=2s", "secure", "--rotate", status=1), SECONDS, "the command names the disk")
        self.assertEqual(cluster_keys.sealing_key(self.first / "security"), key)
        self.assertIn("CODE_DISK_INCOMPLETE", self.codes())
        self.assertIn("does not survive the loss of a disk", self.call("ballast", "status", "-v", "--check", status=1))
        self.assertIn("METADATA_SYNCING", self.ask("status", "--json"), "for older clients")
        self.assertIn("last copy", self.call("ballast", "disk", "remove", "--force", self.first, status=1))
        run("umount", "--lazy", self.second / "security")
        self.call("ballast", "secure", "--rotate")
        self.assert_second_survives()

    def test_deleted_and_damaged_copies_are_rewritten(self):
        self.call("ballast", "secure")
        self.call("ballast", "disk", "add", self.new_disk(self.scratch / "third"))
        added = (self.first / "added-disks").read_text()
        (self.second / "added-disks").unlink()
        shutil.rmtree(self.second / "security", ignore_errors=True)
        flip_bit(self.first / "security/sealing.key", 40)
        poll_until(lambda: security_files(self.first) == security_files(self.second) is not None
                   and (self.second / "added-disks").exists(), SECONDS, "the repair")
        self.assertEqual((self.second / "added-disks").read_text(), added)
        self.assert_second_survives()

    @full_only
    def test_disks_that_were_absent_or_failed_at_the_start_return_by_themselves(self):
        added, ssd = self.new_disk(self.scratch / "added"), self.new_disk(self.scratch / "ssd")
        failed = self.new_disk(self.scratch / "failed")
        self.stop()
        self.run_on(*self.disks, failed, "--metadata", ssd, self.scratch / "ssd2")
        self.call("ballast", "disk", "add", added)
        self.await_healthy()
        self.stop()
        absent = (self.second, added, ssd)
        for disk in absent:
            self.unplug(disk)
        flip_bit(failed / "chunkserver/fences", 9)
        self.assertIn("4 directories have failed", self.run_on("--degraded", *self.disks, failed))
        flip_bit(failed / "chunkserver/fences", 9)
        for disk in absent:
            self.assertEqual(os.listdir(disk), [])
            self.plug(disk)
        self.await_status(lambda status: not status["degraded"] and str(ssd) in status["metadata_disks"])
        self.assert_files(self.client)

    def test_the_advice_about_backups_and_the_key_ends_when_it_is_followed(self):
        self.assertRegex(self.call("ballast", "status", "-v", "--check"),
                         "advice .*--backup-dir.*\nadvice .*ballast sealing-key export FILE")
        export = ("ballast", "sealing-key", "export")
        self.assertIn("on the store's disk", self.call(*export, self.first, status=1))
        self.assertIn("missing", self.call(*export, "missing/key", status=1))
        self.assertIn("same device", self.call("sh", "-c", '"$@" 2>&1', "sh", *export, f"{self.first}.device/key"))
        self.assertIn(KEY_COPY, self.codes())
        self.stop()
        self.run_on(*self.disks, "--backup-dir", self.first / "backups")
        self.await_status(lambda _: self.codes() == {BACKUPS, KEY_COPY})
        for _ in range(2):
            self.call(*export, "copy")
        old = (self.first / "security/sealing.key").read_text()
        self.assertEqual((self.scratch / "copy").stat().st_mode & 0o777, 0o600)
        self.stop()
        self.run_on(*self.disks, "--backup-dir", "backups")
        self.await_status(lambda _: not self.codes())

        self.call("ballast", "secure", "--rotate")
        self.await_status(lambda _: self.codes() == {KEY_COPY})
        self.assertIn("exists", self.call(*export, "copy", status=1))
        self.assertEqual((self.scratch / "copy").read_text(), old)
        self.assertEqual(self.call(*export, "-"), (self.first / "security/sealing.key").read_text())
        self.assertNotIn(KEY_COPY, self.codes())

    def test_an_existing_copy_of_the_key_counts_only_once_it_is_durable(self):
        preload = preloaded(self.scratch / "sync.so", FAILING_SYNC)
        export = ("ballast", "sealing-key", "export", "copy")
        shutil.copy(self.first / "security/sealing.key", self.scratch / "copy")
        for error in (errno.EIO, errno.EROFS, errno.ENOMEM, errno.ESTALE):
            self.assertIn(os.strerror(error), self.call(*export, status=1, SYNC_ERROR=str(error), **preload))
        self.assertIn(KEY_COPY, self.codes())
        self.call(*export, SYNC_ERROR=str(errno.EINVAL), **preload)  # as on a CD
        self.await_status(lambda _: KEY_COPY not in self.codes())

    def test_an_unusable_backup_directory_is_reported_before_the_first_backup(self):
        self.stop()
        (self.scratch / "file").touch()
        self.run_on(*self.disks, "--backup-dir", "file/backups")
        self.await_status(lambda _: "CODE_BACKUP_FAILED" in self.codes())

    def test_a_hold_does_not_offer_empty_mount_points_to_a_backup_program(self):
        self.call("ballast", "hold", "--accept-status", "127", "--", "true", status=2)
        for disk in self.disks:
            self.unplug(disk)
        self.call("ballast", "hold", "--", "touch", "ran", status=125)
        self.assertFalse((self.scratch / "ran").exists())
        self.assertEqual([list(disk.iterdir()) for disk in self.disks], [[], []])


if __name__ == "__main__":
    unittest.main(verbosity=2)
