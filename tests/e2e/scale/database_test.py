# SPDX-License-Identifier: Apache-2.0
"""ballastd with more inline data than its cache holds: restarts, damaged tables and new disks."""

import os
import re
import tempfile
import unittest
from pathlib import Path

from cluster_case import full_only, poll_until, scaled
from disk_case import DiskCase, flip_bit, garble
from store_case import BALLASTD

SMALL_CACHE = ("--cache-bytes", "8MiB")
VALUE_BYTES = 60_000
VALUES = 1200  # more than two checkpoints, and more than a start verifies
LISTING_ENTRY = re.compile(rb"\0.{2,3}l(files|\.ballast)/", re.DOTALL)  # three lengths, then the key


class DatabaseTest(DiskCase):
    image = None  # of a loaded disk, with its values and addresses

    def load_one_disk(self):
        """As load(1). Only the first test stores the values; the others start on a copy of its disk."""
        (disk,) = self.paths(1)
        if self.image is None:
            self.load(1)
            self.kill()
            directory = self.enterClassContext(tempfile.TemporaryDirectory(dir=self.scratch.parent))
            self.call("cp", "-a", disk, directory)
            type(self).image = Path(directory, disk.name), self.values, self.addresses
        else:
            self.call("cp", "-a", self.image[0], disk)
        self.values = dict(self.image[1])
        self.environment.update(self.image[2])
        self.run_on(disk, *SMALL_CACHE)
        return disk

    def load(self, disk_count):
        disks = self.create(self.paths(disk_count), *SMALL_CACHE)
        self.call("ballast", "settings", "--inline-bytes", "64KiB")
        (self.scratch / "in").mkdir()
        self.values = {f"{number % 7}-{number}": os.urandom(VALUE_BYTES) for number in range(VALUES)}
        for name, value in self.values.items():
            (self.scratch / "in" / name).write_bytes(value)
        self.call("ballast", "put", "-r", "in", "files/many/", XDG_CACHE_HOME=str(self.scratch / "new-cache"))
        poll_until(lambda: sum(path.stat().st_size for path in self.named_tables(disks[0])) > 50_000_000, 30,
                   "no checkpoint")
        return disks

    @staticmethod
    def named_tables(disk):
        """Those of the newest snapshot, in its order."""
        directory = disk / "master/log/snapshot"
        try:
            manifest = max(directory.glob("manifest-*[0-9a-f]")).read_bytes()
        except (ValueError, FileNotFoundError):
            return []
        return [path for path in sorted(directory.glob("table-*")) if path.name.encode() in manifest]

    def assert_values(self):
        """All of them with one command, and some through S3."""
        with tempfile.TemporaryDirectory(dir=self.scratch) as target:
            self.call("ballast", "get", "-r", "files/many/", target)
            for name, value in self.values.items():
                self.assertTrue(Path(target, name).read_bytes() == value, name)
        for name in list(self.values)[::scaled(50, 1)]:
            self.assertTrue(self.get(f"many/{name}") == self.values[name], name)

    def test_values_and_listings_survive_kills(self):
        disk = self.load_one_disk()
        for name in [name for name in self.values if name.startswith("3-")]:
            self.client.delete_object(Bucket="files", Key=f"many/{name}")
            del self.values[name]
        for _ in range(2):
            self.kill()
            self.run_on(disk, *SMALL_CACHE)
        self.assert_values()
        pages = self.client.get_paginator("list_objects_v2").paginate(Bucket="files", Prefix="many/", MaxKeys=300)
        self.assertEqual([(entry["Key"], entry["Size"]) for page in pages for entry in page["Contents"]],
                         [(f"many/{name}", VALUE_BYTES) for name in sorted(self.values)])
        listed = self.client.list_objects_v2(Bucket="files", Prefix="many/", Delimiter="-")["CommonPrefixes"]
        self.assertEqual([entry["Prefix"] for entry in listed], [f"many/{n}-" for n in (0, 1, 2, 4, 5, 6)])

        self.call("ballast", "backup", "saved")
        self.stop()
        self.call("ballast", "restore", "--force", "saved", disk)
        self.run_on(disk, *SMALL_CACHE)
        self.assert_values()

    def test_damaged_and_missing_tables_are_rebuilt_from_the_other_disk(self):
        first, second = self.load(2)
        self.kill()
        missing, *damaged = self.named_tables(first)
        missing.unlink()
        for table in damaged:
            flip_bit(table, table.stat().st_size // 3)
        self.run_on(first, second, *SMALL_CACHE)
        self.assert_values()
        self.assertIn("mirror.repaired", self.log.read_text())
        self.await_healthy()
        self.assert_suffice(first)
        self.assert_values()

    @full_only
    def test_a_new_disk_gets_the_database(self):
        first = self.load_one_disk()
        self.stop()
        second = self.paths(2)[1]
        self.run_on(first, second, "--replicas", "2", *SMALL_CACHE)
        self.await_status(lambda status: not status["degraded"] and (second / "master/identity").exists())
        self.assert_suffice(second)
        self.assert_values()

    def test_damage_that_a_start_does_not_verify_fails_only_its_key(self):
        disk = self.load_one_disk()
        self.stop()
        # The newest table may have only the store's own records.
        tables = ((table, table.read_bytes()) for table in reversed(self.named_tables(disk)))
        table, name, offset = next((table, name, content.index(value[:32])) for table, content in tables
                                   for name, value in self.values.items() if value[:32] in content)
        garble(table, offset)
        del self.values[name]
        self.run_on(disk, *SMALL_CACHE)
        self.assertIn("damaged block", self.call("ballast", "get", f"files/many/{name}", "out", status=1))
        self.client.delete_object(Bucket="files", Key=f"many/{name}")
        self.assert_values()

    def test_a_listing_that_meets_damage_is_complete(self):
        disk = self.load_one_disk()
        self.stop()
        self.run_on(disk, *SMALL_CACHE)
        # After a compaction, some tables begin with a record. A key needs either that or its listing entry.
        tables = [table for table in self.named_tables(disk) if LISTING_ENTRY.match(table.read_bytes())]
        self.assertTrue(tables)
        for table in tables:
            garble(table, 100)
        for flags in ([], ["--versions"]):
            self.assertEqual(self.call("ballast", "ls", *flags, "files/many/").count("files/many/"), VALUES)

    def test_a_cache_that_is_too_small_is_refused(self):
        self.assertIn("at least 8MiB", self.call(BALLASTD, "disk", "--cache-bytes", "1MiB", status=2))
        self.assertFalse((self.scratch / "disk").exists())


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
