# SPDX-License-Identifier: Apache-2.0
"""A disk responds to the probe of a start, and hangs later."""

import os
import shutil
import signal
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster_case import full_only, poll_until
from disk_case import DiskCase, hang
from hosts import enter_namespaces, run

NO_NAMESPACES = enter_namespaces()
START_SECONDS = 50


class HungStartTest(DiskCase):

    def setUp(self):
        super().setUp()
        self.pool = self.enterContext(ThreadPoolExecutor())
        if not NO_NAMESPACES:
            run("ip", "link", "set", "lo", "up")

    def begin(self, *arguments):
        """The future greeting."""
        before = self.process
        greeting = self.pool.submit(self.run_on, *arguments)
        poll_until(lambda: self.process is not before, START_SECONDS, "the process")
        return greeting

    def assert_serves_without(self, disk, greeting):
        self.assertIn(f"{disk} is not used: it does not respond", greeting.result(START_SECONDS))
        self.assert_files(self.client)
        self.put("late", bytes(100_000))

    def test_the_start_continues_without_it_and_takes_it_back(self):
        first, second = self.create(self.paths(2))
        self.kill()
        release = hang(first, "chunkserver/fences")
        self.assert_serves_without(first, self.begin(first, second))
        release()
        self.await_healthy()
        self.assert_suffice(first)
        self.assertEqual(self.get("late"), bytes(100_000))

    @full_only
    def test_an_early_step_hangs_behind_a_link(self):
        first, second = self.create(self.paths(2))
        self.stop()
        (self.scratch / "link").symlink_to(first)
        hang(first, "security/sealing.key")
        self.assert_serves_without(first, self.begin("link", second))
        self.stop()

    @full_only
    def test_the_start_names_a_disk_that_it_needs_and_waits(self):
        first, second = self.create(self.paths(2))
        self.kill()
        shutil.rmtree(self.scratch / ".local/state/ballast")
        release = hang(first, "chunkserver/lock")
        greeting = self.begin(first, second)
        poll_until(lambda: f"no response from {first}, which the start needs" in self.log.read_text(),
                   START_SECONDS, "the report")
        release()
        self.assertNotIn("is not used", greeting.result(START_SECONDS))
        self.assert_files(self.client)

    @full_only
    @unittest.skipIf(NO_NAMESPACES or not os.access("/dev/loop-control", os.W_OK), "needs loop devices")
    def test_a_wait_that_the_kernel_cannot_interrupt(self):
        first, second = self.paths(2)
        first.mkdir()
        self.call("mkfs.ext4", "-q", "image", "400M")
        run("mount", "-o", "loop", self.scratch / "image", first)
        self.addCleanup(run, "umount", "--lazy", first)
        self.create([first, second])
        self.stop()
        release = hang(second, "chunkserver/lock")  # delays the start until the other disk is frozen
        greeting = self.begin(first, second)
        poll_until(lambda: len(os.listdir(f"/proc/{self.process.pid}/task")) > 2, START_SECONDS, "the end of the probe")
        run("fsfreeze", "--freeze", first)
        try:
            release()
            self.assert_serves_without(first, greeting)
        finally:
            run("fsfreeze", "--unfreeze", first)
        self.await_healthy()
        self.process.send_signal(signal.SIGHUP)
        self.stop()
        self.run_on(first, second)
        self.assertEqual(self.get("late"), bytes(100_000))


if __name__ == "__main__":
    unittest.main(verbosity=2)
