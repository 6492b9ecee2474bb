# SPDX-License-Identifier: Apache-2.0
"""What `ballast status` and `ballast disk` say as the disks of ballastd come and go."""

import json
import shutil
import unittest

from cluster_case import poll_until
from machine_faults import leave_free
from status_case import BALLASTD, MIB, SECONDS, StatusCase


class DisksTest(StatusCase):

    def test_the_first_line_follows_a_disk_failure(self):
        disks = [self.mount(name) / "data" for name in ("d1", "d2", "d3")]
        self.store_files(self.serve(*disks))
        self.await_redundancy(disk_losses=2, metadata_disks=list(map(str, disks)))
        self.assertEqual(self.ballast("status", "-v", "--check").splitlines()[0], "survives the loss of any 2 disks")
        disks[0].rename(disks[0].with_name("gone"))
        self.await_redundancy(degraded=True, disk_losses=1, objects_below_wanted=2,
                              metadata_disks=list(map(str, disks[1:])))
        self.assertRegex(self.ballast("status", "--check", status=1),
                         f"problem +{disks[0]} has failed .* replace it .*'ballast disk add'")
        self.ballast("status", "--check", "--json", status=1)

    def test_chunk_files_that_are_gone_do_not_count_at_the_next_start(self):
        self.store_files(self.serve("d1", "d2"))
        # Repair waits for two heartbeats before it replaces a copy on the same disk.
        self.ballast("settings", "--heartbeat-interval", "60s")
        for disk, summary in (("d1", "2 objects have one copy"), ("d2", "2 objects have no readable copy")):
            self.stop()
            self.call("find", f"{disk}/chunkserver", "-regex", r".*/\(chunks\|containers\)/.*", "-type", "f", "-delete")
            self.assertRegex(self.start(BALLASTD, "d1", "d2"), f"redundancy +DEGRADED.*{summary}")
            self.assertIn(summary, self.ballast("status", "-v", "--check", status=1))
            self.assertIn(f"{disk}  missing", self.ballast("explain", "files/large"))
            self.assertRegex(self.ballast("fsck", status=1), r"(short|lost)  files/large ")
        handle = self.query("explain", "files/large")["chunks"][0]["handle"]
        self.assertIn("belongs to files/large", self.ballast("explain", handle))
        finding = self.query("status")["findings"][0]
        self.assertEqual((finding["code"], finding["severity"]), ("CODE_OBJECTS_UNREADABLE", "SEVERITY_CRITICAL"))

    def test_directories_on_one_device_are_not_called_disks(self):
        self.store_files(self.serve("d1", "d2"))
        self.await_redundancy(disk_losses=0, directory_losses=1, degraded=False)
        self.assertIn(f"{self.scratch}/d1 and {self.scratch}/d2 are on one device",
                      self.ballast("status", "-v", "--check").splitlines()[0])

    def test_a_path_names_the_right_server_after_a_replacement(self):
        path = str(self.scratch / "d2")
        self.store_files(self.serve("d1", "d2"))
        old = self.query("explain", path)["server"]["server_id"]
        self.stop()
        shutil.rmtree(path)
        (self.scratch / "d2").mkdir()
        s3 = self.serve("--degraded", "d1", "d2")
        self.assertIn(f"{path} ({old[:8]})", self.ballast("disk", "list"))
        new = self.query("explain", path)["server"]["server_id"]
        self.assertNotEqual(new, old)
        _warning, drained = self.ballast("disk", "drain", path + "/", "--json").splitlines()
        self.assertEqual(json.loads(drained)["server_id"], new)
        self.assertEqual(self.query("disk", "undrain", "d2")["server_id"], new)
        self.assertIn(old, self.ballast("disk", "remove", path))
        self.await_redundancy(degraded=False, directory_losses=1, warnings=[])
        self.assertIn("drain", self.ballast("disk", "remove", path, status=1))
        self.assert_files(s3)

    def test_the_last_copy_of_the_metadata_keeps_its_disk(self):
        self.serve("d1")
        self.ballast("disk", "drain", "d1")
        poll_until(lambda: "holds the only copy of the metadata" in self.ballast("status", "-v"), SECONDS, "the reason")
        self.assertFalse(self.query("status")["maintenance"][0]["drains"][0]["done"])
        for flags in ([], ["--force"]):
            self.assertIn("last copy of the metadata", self.ballast("disk", "remove", "d1", *flags, status=1))

    def test_a_drain_warns_if_new_objects_lose_a_copy(self):
        disks = [self.mount(name) / "data" for name in ("d1", "d2", "d3")]
        self.serve("--replicas", "2", *disks)
        self.assertNotIn("new objects", self.call("ballast", "disk", "drain", disks[0]))
        self.ballast("disk", "undrain", disks[0])
        leave_free(disks[2].with_name("filler"), 4 * MIB)
        poll_until(lambda: f"{disks[2]} is full" in self.ballast("status", "-v"), SECONDS, "the full disk")
        self.assertIn("new objects now get 1 of 2 copies", self.call("ballast", "disk", "drain", disks[0]))
        self.assertIn("too few disks can now take new objects", self.call("ballast", "disk", "drain", disks[1]))

    def test_a_drained_disk_can_be_taken_away(self):
        self.store_files(self.serve("--replicas", "1", "d1", "d2"))
        self.ballast("disk", "drain", "d1")
        poll_until(lambda: "can be taken away" in self.ballast("status", "-v"), SECONDS, "the drain")
        self.ballast("disk", "remove", "d1")
        self.stop()
        shutil.rmtree(self.scratch / "d1")
        self.assert_files(self.serve("d2"))
        self.await_redundancy(degraded=False, metadata_disks=[str(self.scratch / "d2")])


if __name__ == "__main__":
    unittest.main()
