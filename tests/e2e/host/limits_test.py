# SPDX-License-Identifier: Apache-2.0
"""ballastd when it may have no more descriptors or threads."""

import os
import re
import resource
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster_case import poll_until, without_sanitizers
from console_case import Page, console_url
from disk_case import KEY, SECRET, DiskCase
from machines_case import NOBODY, can_change_user
from store_case import BALLASTD

SEVERAL_CHUNKS = os.urandom(1_000_003) * 20
AS_USER = ("setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups") if os.geteuid() == 0 else ()
LIMITS_THREADS = unittest.skipIf(AS_USER and not can_change_user(), "root's threads have no limit")


class LimitsTest(DiskCase):

    def assert_reads_and_deletes_after_a_restart(self, disks):
        self.kill()
        self.run_on(*disks)
        self.assert_files(self.client)
        self.client.delete_object(Bucket="files", Key="large")

    def test_less_memory_than_the_minimum_is_reported(self):
        self.start(BALLASTD, "disk", "--memory-bytes", "100MiB")
        self.assertIn("may use 100 MiB of memory, less than the minimum of 256 MiB", self.log.read_text())
        self.store_files(self.s3())

    @without_sanitizers  # UBSan needs a pipe to check a virtual call
    def test_without_descriptors_requests_wait_and_no_disk_fails(self):
        disks = self.create(self.paths(2))
        self.kill()
        self.start("prlimit", "--nofile=64:1024", BALLASTD, *disks)
        self.assertEqual(resource.prlimit(self.process.pid, resource.RLIMIT_NOFILE), (1024, 1024))
        self.client = self.s3(KEY, SECRET)
        self.put("connects")
        resource.prlimit(self.process.pid, resource.RLIMIT_NOFILE, (3, 1024))
        with ThreadPoolExecutor() as pool:
            upload = pool.submit(self.put, "late", SEVERAL_CHUNKS)
            try:
                poll_until(lambda: re.search("ballastd.waits.*Too many open files", self.log.read_text()), 60,
                           "the cause")
            finally:
                resource.prlimit(self.process.pid, resource.RLIMIT_NOFILE, (1024, 1024))
            upload.result()
        self.assertTrue(self.get("late") == SEVERAL_CHUNKS)
        self.await_healthy()
        self.assertNotIn("disk_failed", self.log.read_text())
        self.assert_reads_and_deletes_after_a_restart(disks)

    def user_disks(self, count):
        """Empty directories of a user whose threads are limited, and who can run ./ballastd."""
        self.scratch.chmod(0o755)
        self.call("cp", BALLASTD, "ballastd")
        for disk in self.paths(count):
            disk.mkdir()
            if AS_USER:
                os.chown(disk, NOBODY, NOBODY)
        return self.paths(count)

    @LIMITS_THREADS
    def test_without_more_threads_requests_share_those_that_exist(self):
        disks = self.user_disks(3)
        page = Page(console_url(self.start(*AS_USER, "./ballastd", *disks, "--erasure", "2+1", "--replicas", "2",
                                           "--access-key", KEY, "--secret-key", SECRET)))
        self.call(*AS_USER, "prlimit", f"--pid={self.process.pid}", "--nproc=1")
        self.client = self.s3(KEY, SECRET)
        self.store_files(self.client)
        self.put("chunks", SEVERAL_CHUNKS)
        self.assertTrue(self.get("chunks") == SEVERAL_CHUNKS)
        self.client.delete_object(Bucket="files", Key="chunks")
        page.log_in(KEY, SECRET)
        self.assertFalse(page.result("GetStatus")["redundancy"]["degraded"])
        self.assert_reads_and_deletes_after_a_restart(disks)

    @LIMITS_THREADS
    def test_a_start_without_threads_names_the_limit(self):
        refusal = self.call(*AS_USER, "prlimit", "--nproc=1", "./ballastd", *self.user_disks(1), status=1)
        self.assertIn("cannot start a thread", refusal)


if __name__ == "__main__":
    unittest.main(verbosity=2)
