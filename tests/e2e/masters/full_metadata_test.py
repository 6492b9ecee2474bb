# SPDX-License-Identifier: Apache-2.0
"""The metadata disk is full, on real processes: nothing ends, what makes room goes on, and what
needs room is taken again by itself when there is some."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster_case import ClusterCase, poll_until

MIB = 1 << 20
VALUE_BYTES = 60_000


@unittest.skipUnless(os.geteuid() == 0, "mounting a small tmpfs needs root")
class FullMetadataCase(ClusterCase):
    SERVERS = 0
    SETTINGS = {"inline-bytes": 64 << 10, "min-replicas": 1}
    MOUNT_MIB = 100

    def small_disk(self, *names):
        """Moves the folders of these processes to a disk of their own, and starts them there."""
        mount = self.scratch / "small-disk"
        mount.mkdir()
        done = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={self.MOUNT_MIB}m", "ballast",
                               mount], capture_output=True, text=True)
        if done.returncode != 0:
            self.skipTest(f"no mount here: {done.stderr.strip()}")
        self.addCleanup(subprocess.run, ["umount", "-l", mount])
        for name in names:
            if self.cluster.pid(name):
                self.cluster.stop_process(name)
            # What was allocated on the large disk and never written does not come along.
            subprocess.run(["cp", "-a", "--sparse=always", self.cluster.path(name), mount],
                           check=True)
            shutil.rmtree(self.cluster.path(name))
            self.cluster.path(name).symlink_to(mount / name)
            self.cluster.start_process(name)
            self.addCleanup(self.cluster.stop_process, name)
        return mount

    def fill_disk(self, mount):
        """Somebody else's file, to the last byte."""
        with open(mount / "foreign", "wb", buffering=0) as file:
            for size in (MIB, 4096):
                try:
                    while file.write(b"f" * size) == size:
                        pass
                except OSError:
                    pass

    def run_ballast(self, *arguments, **options):
        return self.cluster.ballast(*arguments, check=False, timeout=120, **options)

    def put_value(self, key):
        """None, or why it was refused."""
        done = subprocess.run(
            [self.cluster.binaries / "ballast", "--quiet", "--timeout", "60s", "put", "-", key],
            input=self.value(key), env=self.cluster.environment(), capture_output=True, timeout=120)
        return None if done.returncode == 0 else done.stderr.decode(errors="replace")

    @staticmethod
    def value(key):
        return (key.encode() * VALUE_BYTES)[:VALUE_BYTES]

    def put_in_bulk(self, prefix, most):
        """Stores many values with each command, until one fails. Returns the keys that were taken."""
        for first in range(0, most, 100):
            with tempfile.TemporaryDirectory(dir=self.scratch) as source:
                for number in range(first, first + 100):
                    Path(source, str(number)).write_bytes(self.value(f"{prefix}/{number}"))
                if self.run_ballast("--timeout", "60s", "put", "-r", source, prefix).returncode != 0:
                    break
        return self.cluster.ballast("ls", f"{prefix}/", "--limit", most).stdout.split()

    def put_until_refused(self, prefix, most):
        """Keys that were taken, and the first refusal."""
        taken = self.put_in_bulk(prefix, most)
        with ThreadPoolExecutor(4) as pool:
            for first in range(len(taken), most, 4):
                keys = [f"{prefix}{number}" for number in range(first, first + 4)]
                refusals = list(pool.map(self.put_value, keys))
                taken += [key for key, why in zip(keys, refusals) if why is None]
                if any(refusals):
                    return taken, next(filter(None, refusals))
        self.fail(f"{most} values of {VALUE_BYTES} bytes were taken")

    def remove(self, keys):
        for first in range(0, len(keys), 100):
            self.cluster.ballast("rm", *keys[first:first + 100], timeout=120)

    def assert_runs(self, name, pid):
        self.assertEqual(self.cluster.pid(name), pid, f"{name} has ended")

    def master(self):
        return json.loads(self.cluster.ballast("status", "--json").stdout)["members"][0]


class FullMasterTest(FullMetadataCase):

    def test_a_master_that_fills_its_disk(self):
        self.small_disk("master1")
        self.cluster.wait_ready()
        keys, why = self.put_until_refused("a", 1600)
        self.assertGreater(len(keys) * VALUE_BYTES, self.MOUNT_MIB * MIB // 4)
        self.assertEqual(len(why.strip().splitlines()), 1, why)
        for word in ("disk", "free", "master 1", "delete"):
            self.assertIn(word, why)
        # A compaction that fills the disk frees its output when it fails, and writes resume.
        for prefix in "bcdefghi":
            reports = (self.cluster.ballast("status", "-v").stdout, self.master()["trouble"],
                       self.run_ballast("health", self.cluster.address("master1")).stdout)
            if all("disk is full" in report for report in reports):
                break
            keys += self.put_until_refused(prefix, 1600)[0]
        else:
            self.fail(f"the full disk is not reported: {reports}")
        # It starts on the full disk, has everything, and deletes.
        for kill in (True, False):
            self.cluster.restart_process("master1", kill=kill)
            self.cluster.wait_ready()
        pid = self.cluster.pid("master1")
        for key in (keys[0], keys[-1]):
            self.assert_same(self.get(key), self.value(key), key)
        self.remove(keys[::2])
        poll_until(lambda: self.put_value("again") is None, 60, "values are not taken again")
        self.assert_same(self.get(keys[1]), self.value(keys[1]))
        poll_until(lambda: self.master()["trouble"] == "", 60, "the disk is still reported as full")
        self.assert_runs("master1", pid)


class ForeignFileTest(FullMetadataCase):
    MOUNT_MIB = 200

    def test_somebody_else_fills_the_disk(self):
        names = ("master1", "shardctl", self.cluster.add_chunkserver(1, start=False))
        mount = self.small_disk(*names)
        self.cluster.wait_ready()
        keys = [f"f/{number}" for number in range(64)]
        self.put_all({key: self.value(key) for key in keys})
        self.fill_disk(mount)
        self.assertTrue(self.put_until_refused("more", 1600)[1])
        for name in names:
            self.cluster.restart_process(name, kill=True)
        self.cluster.wait_ready()
        self.assert_same(self.get(keys[0]), self.value(keys[0]))
        self.remove(keys[:32])
        self.cluster.ballast("settings", "--grace", "1m")
        pids = [self.cluster.pid(name) for name in names]
        (mount / "foreign").unlink()
        poll_until(lambda: self.put_value("again") is None, 60, "values are not taken again")
        poll_until(lambda: self.run_ballast("pool", "create", "caches").returncode == 0, 60,
                   "shardctl takes nothing again")
        for name, pid in zip(names, pids):
            self.assert_runs(name, pid)


if __name__ == "__main__":
    unittest.main(verbosity=2)
