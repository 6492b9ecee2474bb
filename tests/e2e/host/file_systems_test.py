# SPDX-License-Identifier: Apache-2.0
"""ballastd on file systems that lack features, and on one that runs out of inodes or quota."""

import contextlib
import itertools
import os
import shutil
import subprocess
import unittest

from botocore.exceptions import ClientError

from cluster_case import full_only, poll_until
from disk_case import DiskCase
from hosts import enter_namespaces, run
from preload import preloaded

NO_NAMESPACES = enter_namespaces()
NO_DIRECTORY_SYNC = """
#include <errno.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
int fsync(int fd) {
  struct stat info;
  if (fstat(fd, &info) != 0 || !S_ISDIR(info.st_mode)) return syscall(SYS_fsync, fd);
  mkdir("sync_refused", 0700);
  errno = EINVAL;
  return -1;
}
"""
# As on ZFS.
NO_ALLOCATION = """
#include <sys/stat.h>
#include <unistd.h>
int posix_fallocate(int fd, off_t offset, off_t length) {
  struct stat info;
  return fstat(fd, &info) == 0 && info.st_size < offset + length ? ftruncate(fd, offset + length) : 0;
}
"""


@unittest.skipIf(NO_NAMESPACES, f"needs a mount namespace: {NO_NAMESPACES}")
class FileSystemsTest(DiskCase):

    def setUp(self):
        super().setUp()
        run("ip", "link", "set", "lo", "up")
        self.disk, self.below = self.paths(2)
        self.disk.mkdir()
        self.below.mkdir()

    def prepare(self, *command):
        if not shutil.which(command[0]):
            self.skipTest(f"{command[0]} is not installed")
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            self.skipTest(f"{command[0]} failed: {done.stderr.strip()}")

    def mount(self, *command):
        self.prepare(*command, self.disk)
        self.addCleanup(run, "umount", "--lazy", self.disk)

    def chunk_files(self):
        return list(self.disk.glob("**/chunks/*/*"))

    def assert_reads_and_deletes_after_a_restart(self):
        self.call("ballast", "settings", "--grace", "1s")
        self.kill()
        self.run_on(self.disk)
        self.assert_files(self.client)
        self.assertTrue(self.chunk_files())
        self.client.delete_object(Bucket="files", Key="large")
        poll_until(lambda: not self.chunk_files(), 60, "the deletion of the chunks")

    def check(self, *mount):
        self.mount(*mount)
        self.create([self.disk])
        self.assert_reads_and_deletes_after_a_restart()

    def make_image(self, kind, size=1 << 30):
        image = self.below / "image"
        with open(image, "wb") as file:
            file.truncate(size)
        self.prepare(f"mkfs.{kind}", "-q", image)
        return image

    def check_image(self, kind):
        self.check("mount", "-o", "loop", self.make_image(kind))

    def test_fuse_without_exclusive_rename_fallocate_or_chmod(self):
        self.check("bindfs", "--chmod-deny", self.below)

    def test_ramfs_which_reports_no_size(self):
        self.check("mount", "-t", "ramfs", "none")

    def test_directories_that_cannot_be_synced(self):
        self.environment.update(preloaded(self.below / "no_sync.so", NO_DIRECTORY_SYNC))
        self.create([self.disk])
        self.assertTrue((self.scratch / "sync_refused").exists())
        self.assert_reads_and_deletes_after_a_restart()

    @full_only
    def test_ext4(self):
        self.check_image("ext4")

    @full_only
    def test_xfs(self):
        self.check_image("xfs")

    @full_only
    def test_btrfs(self):
        self.check_image("btrfs")

    @full_only
    def test_overlayfs(self):
        for name in ("lower", "upper", "work"):
            (self.below / name).mkdir()
        self.check("mount", "-t", "overlay", "none", "-o",
                   f"lowerdir={self.below}/lower,upperdir={self.below}/upper,workdir={self.below}/work")

    def test_the_only_disk_runs_out_of_inodes(self):
        self.mount("mount", "-t", "tmpfs", "-o", "size=300m,nr_inodes=500", "none")
        self.disk /= "store"
        self.create([self.disk])
        with contextlib.suppress(OSError):
            for number in itertools.count():
                (self.disk.parent / f"filler{number}").touch()
        poll_until(lambda: "out of inodes" in self.ask("disk", "list", "--json"), 30, "the cause")
        self.assert_reads_and_deletes_after_a_restart()
        for filler in self.disk.parent.glob("filler*"):
            filler.unlink()
        self.await_healthy()
        self.put("late", os.urandom(100_000))

    def assert_deletes_on_a_disk_that_another_program_has_filled(self):
        self.disk /= "store"
        self.create([self.disk])
        keys = [f"small{number}" for number in range(100)]
        for key in keys:
            self.client.put_object(Bucket="files", Key=key, Body=b"x")

        def fill():
            with open(self.disk.parent / "filler", "ab", buffering=0) as filler:
                for size in (1 << 20, 4096):
                    with contextlib.suppress(OSError):
                        while filler.write(bytes(size)):
                            pass
                    os.sync()
        fill()
        for key in keys:
            self.client.delete_object(Bucket="files", Key=key)
        self.kill()
        fill()
        self.run_on(self.disk)
        self.assert_reads_and_deletes_after_a_restart()

    @full_only
    def test_a_full_btrfs_which_needs_space_to_overwrite(self):
        self.mount("mount", "-o", "loop", self.make_image("btrfs", 400 << 20))
        self.assert_deletes_on_a_disk_that_another_program_has_filled()

    def test_a_full_file_system_that_allocates_nothing_in_advance(self):
        self.mount("mount", "-t", "tmpfs", "-o", "size=200m", "none")
        self.environment.update(preloaded(self.below / "no_allocation.so", NO_ALLOCATION))
        self.assert_deletes_on_a_disk_that_another_program_has_filled()

    def test_a_quota_that_the_free_space_does_not_show(self):
        self.mount("mount", "-o", "loop", self.make_image("btrfs"))
        self.prepare("btrfs", "quota", "enable", self.disk)
        self.create([self.disk])
        used = sum(path.stat().st_blocks * 512 for path in self.disk.rglob("*"))
        run("btrfs", "qgroup", "limit", used + (16 << 20), self.disk)
        with self.assertRaises(ClientError) as refused:
            self.put("late", os.urandom(40 << 20))
        self.assertEqual(refused.exception.response["ResponseMetadata"]["HTTPStatusCode"], 507)
        self.assertIn("Disk quota exceeded", self.log.read_text())
        self.assert_reads_and_deletes_after_a_restart()


if __name__ == "__main__":
    unittest.main(verbosity=2)
