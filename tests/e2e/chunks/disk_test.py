# SPDX-License-Identifier: Apache-2.0
"""Disks that give nothing any more while their servers live, and copies of folders; on real processes."""

import json
import os
import shutil
import subprocess
import unittest

from chunk_replicas import CHUNK_FILES
from cluster_case import CALL_SECONDS, ClusterCase, poll_until

os.environ.update(CHUNK_FILES)

MIB = 1 << 20
SECONDS = 60


class DiskTest(ClusterCase):
    SERVERS = 4
    SETTINGS = {"heartbeat-interval": "1s", "default-replicas": "2"}

    def servers(self):
        return json.loads(self.cluster.ballast("disk", "list", "--json").stdout)

    def server(self, name):
        address = self.cluster.address(name)
        return next(s for s in self.servers() if s["address"] == address)

    def handle_of(self, key):
        explained = json.loads(self.cluster.ballast("explain", key, "--json").stdout)
        return explained["chunks"][0]["handle"]

    def holders(self, handle):
        """Server -> file of each that has the chunk on its disk."""
        return {name: path for name in self.cluster.names("chunkserver")
                for path in (self.cluster.path(name) / "chunks").rglob(handle)}

    def wait_clean(self, what):
        poll_until(lambda: self.cluster.ballast("fsck", check=False).returncode == 0, SECONDS, what)

    def store(self, prefix, count=8):
        objects = {f"{prefix}/{i}": os.urandom(MIB + i) for i in range(count)}
        self.put_all(objects)
        self.wait_clean("reports of what was written")
        return objects

    def wait_copies(self, objects):
        """Until two disks hold each, whatever servers say."""
        handles = [self.handle_of(key) for key in objects]
        poll_until(lambda: all(len(self.holders(handle)) >= 2 for handle in handles), SECONDS,
                   "the copies")

    def test_files_removed_by_hand_are_copied_again_while_the_server_lives(self):
        objects = self.store("removed")
        shutil.rmtree(self.cluster.path("chunkserver1") / "chunks")
        (self.cluster.path("chunkserver1") / "chunks").mkdir()
        self.wait_copies(objects)
        self.wait_clean("nothing left to do")
        self.assert_stored(objects)
        self.assertEqual(self.server("chunkserver1")["liveness"], "alive")

    def test_a_folder_that_vanishes_and_returns(self):
        objects = self.store("vanished")
        folder = self.cluster.path("chunkserver2")
        away = folder.with_name("away")
        folder.rename(away)
        try:
            self.wait_health("chunkserver2", "the directory")
            self.wait_copies(objects)
        finally:
            away.rename(folder)
        self.wait_scan("chunkserver2")
        self.assert_stored(objects)

    def wait_health(self, name, words):
        poll_until(lambda: any("disk_watch.changed" in line and words in line
                               for line in self.cluster.log(name).splitlines()),
                   SECONDS, f"{name} does not say what is wrong")

    def wait_scan(self, name):
        poll_until(lambda: "recovery.done" in self.cluster.log(name).split(
            "disk_watch.changed", 1)[1], SECONDS, f"{name} does not notice the return of its disk")

    @unittest.skipUnless(os.geteuid() == 0, "mounting needs root")
    def test_a_disk_that_is_unmounted_and_mounted_again(self):
        name = "chunkserver3"
        folder = self.cluster.path(name)
        disk = folder.with_name("disk")

        def mount():
            return subprocess.run(["mount", "--bind", disk, folder], capture_output=True, text=True)

        self.cluster.stop_process(name)
        folder.rename(disk)
        folder.mkdir()
        mounted = mount()
        try:
            if mounted.returncode != 0:
                self.skipTest(f"no mount here: {mounted.stderr.strip()}")
            self.cluster.start_process(name)
            self.cluster.wait_ready()
            objects = self.store("unmounted")
            subprocess.run(["umount", "-l", folder], check=True)
            self.wait_health(name, "unmounted")
            self.wait_copies(objects)
            self.assertEqual(list(folder.iterdir()), [], "nothing is written to the mount point")
            self.assertEqual(mount().returncode, 0)
            self.wait_scan(name)
            self.assert_stored(objects)
        finally:
            self.cluster.stop_process(name)
            subprocess.run(["umount", "-l", folder], capture_output=True)
            folder.rmdir()
            disk.rename(folder)

    def test_a_copy_of_a_folder_that_is_started_once_does_not_end_the_original(self):
        name = "chunkserver4"
        server_id = self.server(name)["server_id"]

        def original():
            return next(s for s in self.servers() if s["server_id"] == server_id)
        copy = self.scratch / "copy"
        shutil.copytree(self.cluster.path(name), copy)
        arguments = list(self.cluster.processes[name]["arguments"])
        arguments[arguments.index("--listen") + 1] = "127.0.0.1:0"
        arguments[arguments.index("--folder") + 1] = str(copy)
        done = subprocess.run([self.cluster.binaries / arguments[0], *arguments[1:]],
                              capture_output=True, text=True, timeout=CALL_SECONDS)
        self.assertEqual(done.returncode, 1, done.stderr)
        poll_until(lambda: original()["address"] == self.cluster.address(name), SECONDS,
                   "the original's registration")
        self.cluster.restart_process("master1", kill=True)
        poll_until(lambda: original()["liveness"] == "alive", SECONDS,
                   "the original at the next leader")
        self.assertIsNotNone(self.cluster.pid(name), "the original goes on")


if __name__ == "__main__":
    unittest.main()
