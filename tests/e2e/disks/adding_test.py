# SPDX-License-Identifier: Apache-2.0
"""Disks are added to a running ballastd, and replaced in it."""

import json
import os
import shutil
import signal
import socket
import unittest

from chunk_replicas import replicas
from disk_case import DiskCase, empty
from machines_case import contents
from store_case import BALLASTD


class AddingTest(DiskCase):

    def add(self, *disks, status=0):
        return self.call("ballast", "disk", "add", *disks, status=status)

    def disks_in_use(self):
        servers = json.loads(self.ask("disk", "list", "--json"))
        return sorted(server["name"] for server in servers if server["liveness"] == "alive")

    def test_an_added_disk_gets_data_and_metadata_and_is_remembered(self):
        first, second = self.paths(2)
        self.create([first])
        self.assertIn("needs 2 disks", self.call("ballast", "protection", "other", "--survive", "1", status=1))
        added = self.add(second.name)
        self.assertIn(f"{second}: added", added)
        self.assertIn("now set to survive the loss of 1 disk", added)
        self.assertIn("already in use", self.add(second))
        self.await_status(lambda status: not status["degraded"] and status["directory_losses"] == 1)
        self.kill()
        self.assertIn(f"'ballast disk add' added {second}", self.run_on(first))
        self.assertEqual(self.disks_in_use(), [str(first), str(second)])
        self.stop()
        self.assertNotIn("'ballast disk add' added", self.run_on(first, second))
        self.assertEqual(list(self.scratch.glob("*/added-disks")), [])
        self.assert_suffice(second)

    def test_a_restore_includes_the_added_disks(self):
        first, second = self.paths(2)
        self.create([first])
        self.call("ballast", "protection", "--survive", "0")
        self.call("ballast", "backup", "saved")
        self.assertIn("still have one copy", self.add(second))
        self.call("ballast", "disk", "drain", first)
        self.await_status(lambda _: not replicas(first / "chunkserver"))
        self.stop()
        self.assertIn(f"including {second}", self.call("ballast", "restore", "--force", "saved", first))
        self.run_on(first)
        self.assert_files(self.client)

    def test_a_failed_disk_is_replaced(self):
        first, second = self.create(self.paths(2))
        second.rename(second.with_suffix(".broken"))
        self.await_failed(second)
        self.put("late")
        self.assertIn("does not exist", self.add(second, status=1))
        second.mkdir()
        self.assertIn("replaces the previous disk", self.add(second))
        self.await_healthy()
        self.assertRegex(self.call("ballast", "disk", "remove", second),
                         "do not erase this path: another disk of the store has it\nerase the removed disk before")
        self.assert_suffice(second)
        self.assertEqual(self.get("late"), b"value")

    def test_the_replacement_of_the_only_named_disk_knows_the_others(self):
        first, second = self.paths(2)
        self.create([first])
        self.add(second)
        self.call("ballast", "protection", "--survive", "1")
        self.await_status(lambda status: not status["degraded"] and status["directory_losses"] == 1)
        first.rename(first.with_suffix(".broken"))
        first.mkdir()
        self.add(first)
        self.kill()
        self.run_on(first)
        self.assert_files(self.client)

    def test_a_start_on_an_empty_replacement_of_the_only_named_disk_finds_the_others(self):
        first, *added = self.paths(3)
        self.create([first])
        self.add(*added)
        self.await_status(lambda status: not status["degraded"] and status["directory_losses"] == 1)
        self.stop()
        empty(first)
        self.run_on(first)
        self.assert_files(self.client)

    def test_no_store_is_created_on_one_of_the_disks_of_another(self):
        first, second = self.create(self.paths(2))
        self.stop()
        empty(first)
        self.assertIn(f"their store is also in {second}", self.refusal(first))
        self.assertEqual(os.listdir(first), [])

    def test_a_start_with_more_disks_raises_the_default_and_a_bucket_raises_the_metadata(self):
        disks = self.paths(4)
        self.create(disks[:1])
        self.stop()
        self.run_on(*disks)
        self.await_status(lambda status: not status["degraded"] and status["directory_losses"] == 2)
        self.call("ballast", "protection", "files", "--survive", "3")
        self.await_status(lambda status: len(status["metadata_disks"]) == 4)

    def test_a_removed_disk_that_is_still_named_returns_only_by_a_command(self):
        *_, removed = disks = self.create(self.paths(3), "--replicas", "2")
        self.call("ballast", "disk", "remove", "--force", removed)
        self.await_status(lambda status: not status["degraded"] and str(removed) not in status["metadata_disks"])
        self.stop()
        empty(removed)
        self.assertIn(f"{removed} is not used: the disk there was removed", self.run_on(*disks))
        self.await_healthy()
        self.assertEqual((self.disks_in_use(), os.listdir(removed)), ([str(disk) for disk in disks[:2]], []))
        self.assertIn(f"{removed}: added", self.add(removed))
        self.stop()
        self.run_on(*disks)
        self.assertEqual(self.disks_in_use(), [str(disk) for disk in disks])

    def test_a_missing_disk_returns_with_its_data(self):
        first, second = self.create(self.paths(2))
        self.assert_suffice(first)
        self.assertIn("in use again, with its data", self.add(second))
        self.await_healthy()
        self.assert_suffice(second)

    def test_a_removed_disk_is_released_and_forgotten(self):
        first, second = self.paths(2)
        self.create([first])
        server_id = json.loads(self.add("--json", second))["server_id"]
        self.assertEqual((first / "added-disks").read_text(), f"{server_id} {second}\n")
        self.await_status(lambda _: len(self.disks_in_use()) == 2)

        def holds_files():
            descriptors = f"/proc/{self.process.pid}/fd"
            return any(os.path.realpath(f"{descriptors}/{name}").startswith(str(second))
                       for name in os.listdir(descriptors))
        self.call("ballast", "disk", "remove", "--force", second)
        self.await_status(lambda _: not holds_files() and not (first / "added-disks").exists())
        self.assertIn("ballast disk undrain", self.add(second, status=1))
        self.call("ballast", "disk", "undrain", server_id)
        self.await_status(lambda _: len(self.disks_in_use()) == 2)
        self.stop()
        self.assertIn(f"added {second}", self.run_on(first))

    def test_a_hangup_adds_the_disks_of_the_config_file(self):
        first, second = self.paths(2)
        config = self.scratch / "ballastd.conf"
        config.write_text(f'disks = ["{first}"]\n')
        self.create([], "--config", config)
        config.write_text("disks = [\n")
        self.process.send_signal(signal.SIGHUP)
        self.await_status(lambda _: "ballastd.reload_failed" in self.log.read_text())
        config.write_text(f'disks = ["{first}", "{second}"]\n')
        self.process.send_signal(signal.SIGHUP)
        self.await_status(lambda _: self.disks_in_use() == [str(first), str(second)])
        self.assertFalse((first / "added-disks").exists())

    def test_what_cannot_be_added_is_left_unchanged(self):
        disk, other, twin, diverged, new = self.paths(5)
        self.start(BALLASTD, other)
        self.stop()
        self.create([disk, diverged])
        self.assert_suffice(diverged)
        self.put("only there", os.urandom(100_000))
        self.stop()
        shutil.copytree(disk, twin, ignore=shutil.ignore_patterns("reserve", "master", "shardctl"))
        self.run_on("--degraded", disk)
        (self.scratch / "file").touch()
        for path, message in ((other, "another store"), (twin, "the same data as"), (diverged, "diverged"),
                              (disk / "master/inner", "inside the data"),
                              (self.scratch / "file", "file"), (self.scratch / "line\nfeed", "control characters")):
            before = contents(path)
            self.assertIn(message, self.add(path, status=1))
            self.assertTrue(contents(path) == before, path)
        self.assertIn("run this on node2", self.add("node2:/srv/disk", status=1))
        self.assertTrue(replicas(diverged / "chunkserver"))

        host, port = self.addresses["BALLAST_CLUSTER"].split(":")
        with socket.create_server((host, int(port) + 3)):
            self.assertIn(str(int(port) + 3), self.add(new, status=1))
            self.stop()
            self.run_on("--degraded", disk)
        self.assertIn("added", self.add(new))
        self.assert_files(self.client)


if __name__ == "__main__":
    unittest.main(verbosity=2)
