# SPDX-License-Identifier: Apache-2.0
"""A store with one disk, and a damaged block in its database."""

import json
import os
import re
import shutil
import tempfile
import unittest
import urllib.parse
from pathlib import Path

from cluster_case import full_only, poll_until
from disk_case import DiskCase, destroy, flip_bit, garble
from preload import preloaded
from store_case import BALLASTD, http_status

VALUES = {f"key{number}": os.urandom(1000) for number in range(100)}
# Storage that acknowledges a backup and loses its content.
LOSES_BACKUPS = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
int rename(const char* from, const char* to) {
  if (strstr(to, "/backups/ballast-") && truncate(from, 0) != 0) return -1;
  return ((__typeof__(rename)*)dlsym(RTLD_NEXT, "rename"))(from, to);
}
"""


class DamageTest(DiskCase):
    image = None  # of a disk whose objects are all in one table, with its addresses

    def setUp(self):
        super().setUp()
        (self.disk,) = self.paths(1)
        if self.image is None:
            self.load()
            directory = self.enterClassContext(tempfile.TemporaryDirectory(dir=self.scratch.parent))
            self.call("cp", "-a", self.disk, "saved", directory)
            type(self).image = Path(directory), self.addresses
        else:
            self.call("cp", "-a", *self.image[0].iterdir(), ".")
            self.environment.update(self.image[1])
        (self.table,) = self.disk.glob("master/log/snapshot/table-*")
        self.values = dict(VALUES)

    def load(self):
        self.create([self.disk])
        (self.scratch / "in").mkdir()
        for name, value in VALUES.items():
            (self.scratch / "in" / name).write_bytes(value)
        self.call("ballast", "put", "-r", "in", "files/many/")
        self.call("ballast", "backup", "saved")
        self.restore("saved")
        self.put("first")  # after a restore, this starts a checkpoint
        (first,) = self.restored
        poll_until(lambda: not first.exists(), 10, "a checkpoint")
        self.stop()

    def restore(self, backup, *flags):
        self.stop()
        output = self.call("ballast", "restore", "--force", backup, self.disk)
        self.restored = list(self.disk.glob("master/log/snapshot/manifest-*"))
        self.run_on(self.disk, *flags)
        return output

    def damage(self, name):
        garble(self.table, self.table.read_bytes().index(VALUES[name]))

    def assert_lost(self, *lost):
        """And that all others are intact."""
        listed = self.client.list_objects_v2(Bucket="files", Prefix="many/")["Contents"]
        self.assertEqual([entry["Key"] for entry in listed], [f"many/{name}" for name in sorted(self.values)])
        for name, value in self.values.items():
            if name in lost:
                url = urllib.parse.urlsplit(self.client.generate_presigned_url(
                    "get_object", {"Bucket": "files", "Key": f"many/{name}"}))
                self.assertEqual(http_status(self.url, f"{url.path}?{url.query}"), 500)
            else:
                self.assertTrue(self.get(f"many/{name}") == value, name)
        self.assert_files(self.client)
        status = self.ask("status", "-v")
        self.assertEqual(set(re.findall(r"files/many/(key\d+)", status)), set(lost), status)

    def test_the_store_starts_and_replays_changes_of_the_damaged_block(self):
        self.run_on(self.disk)
        self.values["key1"] = b"newer"
        self.put("many/key1", b"newer")
        self.kill()
        self.damage("key1")
        self.damage("key2")
        flip_bit(self.table, self.table.stat().st_size - 1)  # the footer
        self.run_on(self.disk)
        poll_until(lambda: not self.table.exists(), 10, "a checkpoint without the damaged table")
        self.kill()
        self.run_on(self.disk)
        self.assert_lost("key2")
        self.assertIn("write these objects again", self.call("ballast", "status", "-v", "--check", status=1))
        self.put("many/key2", VALUES["key2"])
        self.assert_lost()
        self.await_healthy()

    def test_blocks_with_both_entries_cost_only_their_keys(self):
        self.run_on(self.disk)
        self.values["key50"] = b"newer"
        self.put("many/key50", b"newer")
        self.kill()
        garble(self.table, 100)  # the listing entries come first
        self.damage("key50")
        self.run_on(self.disk)
        self.assertIn("of unknown name in files/", self.call("ballast", "backup", "saved"))
        self.restore("saved")
        listed = self.client.list_objects_v2(Bucket="files", Prefix="many/")["Contents"]
        self.assertGreater(len(listed), len(VALUES) - 10)
        self.assertEqual(self.get("many/key50"), b"newer")
        self.assertIn("of unknown name in files/", self.call("ballast", "status", "-v", "--check", status=1))
        self.call("ballast", "rm", *self.ask("ls", ".ballast/lost/").split())
        self.values = {name: self.values[name] for name in (Path(entry["Key"]).name for entry in listed)}
        self.assert_lost()
        self.await_healthy()

    def test_a_backup_says_what_it_lacks_and_restores(self):
        complete = (self.scratch / "saved").read_bytes()
        self.damage("key3")
        self.run_on(self.disk)
        self.assertIn("files/many/key3", self.call("ballast", "backup", "saved"))
        self.assertEqual(json.loads(self.ask("backup", "--json", self.scratch / "saved"))["lost_objects"],
                         ["files/many/key3"])
        self.assertTrue((self.scratch / "saved.complete").read_bytes() == complete)
        self.assertIn("files/many/key3", self.restore("saved"))
        self.assert_lost("key3")

        # The documented way to get the object back.
        self.disk = self.scratch / "earlier"
        self.disk.mkdir()
        self.restore("saved.complete", "--degraded")
        self.call("ballast", "get", "files/many/key3", "found")
        self.assertTrue((self.scratch / "found").read_bytes() == VALUES["key3"])

    def test_a_damaged_survivor_of_two_disks_starts_if_the_other_is_given_up(self):
        other = self.scratch / "other"
        self.run_on(self.disk, other)
        self.call("ballast", "settings", "--default-replicas", "2")
        poll_until((other / self.table.relative_to(self.disk)).exists, 18, "a second copy")
        self.await_healthy()
        self.stop()
        destroy(other)
        self.damage("key5")
        self.assertIn("--degraded", self.refusal(self.disk, other))
        self.run_on("--degraded", self.disk)
        self.assert_lost("key5")

    def test_automatic_backups_keep_all_complete_ones(self):
        backups = self.scratch / "backups"
        backups.mkdir()
        complete = {backups / f"ballast-00000{number}.backup" for number in (1, 2, 3)}
        for path in complete:
            shutil.copy2(self.scratch / "saved", path)
        self.damage("key4")
        self.run_on(self.disk, "--backup-dir", backups, "--backup-interval", "1s", "--backup-keep", "1")
        poll_until(lambda: self.log.read_text().count("ballastd.backup_incomplete") >= 2, 10, "two backups")
        poll_until(lambda: not (backups / "ballast-000004.backup").exists(), 10, "the pruning of an incomplete one")
        self.assertLessEqual(complete, set(backups.iterdir()))
        self.client.delete_object(Bucket="files", Key="many/key4")
        poll_until(lambda: complete.isdisjoint(backups.iterdir()), 10, "a complete backup")

    @full_only
    def test_an_automatic_backup_that_cannot_be_read_displaces_none(self):
        backups = self.scratch / "backups"
        backups.mkdir()
        incomplete = backups / "ballast-000001.backup"
        self.damage("key4")
        self.run_on(self.disk)
        self.assertIn("files/many/key4", self.call("ballast", "backup", incomplete))
        self.stop()
        self.start(BALLASTD, self.disk, "--backup-dir", backups, "--backup-interval", "1s", "--backup-keep", "1",
                   **preloaded(self.scratch / "faults.so", LOSES_BACKUPS))
        poll_until((backups / "ballast-000003.backup").exists, 20, "two backups")
        self.assertTrue(incomplete.exists())
        self.assertIn("ballastd.backup_failed", self.log.read_text())


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
