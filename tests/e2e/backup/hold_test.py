# SPDX-License-Identifier: Apache-2.0
"""Copies of the files of a running ballastd, with and without `ballast hold`."""

import json
import random
import re
import shutil
import signal
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster_case import CALL_SECONDS, full_only, poll_until
from disk_case import DiskCase
from store_case import FILES

ROLLED_BACK = "has the state of the start of that hold"
SIZES = (100, 20_000, 200_000, 200_000, 1_500_000)


class HoldCase(DiskCase):

    def serve(self, count, *flags):
        self.disks = self.create(self.paths(count), *flags)
        self.call("ballast", "settings", "--grace", "0s")
        self.objects = dict(FILES)
        self.copy = self.scratch / "copy"
        self.copy.mkdir()

    def fill(self, prefix, count=10):
        for number in range(count):
            self.objects[f"{prefix}{number}"] = data = random.randbytes(SIZES[number % len(SIZES)])
            self.put(f"{prefix}{number}", data)

    def delete(self, keys):
        for key in list(keys):
            self.client.delete_object(Bucket="files", Key=key)
            del self.objects[key]
        self.call("ballast", "free")

    def delete_everything(self):
        self.delete(self.objects)
        poll_until(lambda: not any(disk["chunk_count"] for disk in json.loads(self.ask("disk", "list", "--json"))),
                   30, "the deletion of the chunks")

    def hold(self, *flags):
        """A hold that lasts until `release`."""
        holder = subprocess.Popen(["ballast", "hold", *flags, "--", "sh", "-c", "echo held; exec cat"], text=True,
                                  env=self.environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                  stderr=subprocess.PIPE)
        self.enterContext(holder)
        self.addCleanup(holder.kill)
        if not holder.stdout.readline():
            self.fail(holder.stderr.read())
        return holder

    def release(self, holder, status=0):
        errors = holder.communicate(timeout=CALL_SECONDS)[1]
        self.assertEqual(holder.returncode, status, errors)
        return errors

    def rsync(self, *flags):
        done = subprocess.run(["rsync", "-a", *flags, *self.disks, self.copy], capture_output=True, check=False)
        self.assertIn(done.returncode, (0, 24), done.stderr)

    def files(self, pattern):
        return {path for disk in self.disks for path in disk.glob(pattern)}

    def await_no_hold(self):
        poll_until(lambda: "files are held" not in self.ask("status", "-v") and not self.files("file-holds/*/origin"),
                   20, "the end of the hold")

    def start_copy(self, *flags):
        if self.process.poll() is None:
            self.stop()
        return self.run_on(*sorted(self.copy.glob("disk*")), *flags)

    def assert_objects(self, objects):
        pages = self.client.get_paginator("list_objects_v2").paginate(Bucket="files")
        self.assertEqual({entry["Key"] for page in pages for entry in page.get("Contents", [])}, set(objects))
        for key, data in objects.items():
            self.assertTrue(self.get(key) == data, key)


class HeldCopyTest(HoldCase):

    def test_a_slow_copy_has_the_state_of_the_start_of_the_hold(self):
        self.serve(2)
        self.fill("old")
        expected, settings = dict(self.objects), self.ask("settings") + self.ask("key", "list")
        holder = self.hold()
        self.assertIn("files are held for sh", self.call("ballast", "status", "-v", "--check"))
        names, chunks = self.files("chunkserver/*/**/*"), self.files("chunkserver/chunks/*/*")
        self.rsync("--exclude", "/disk1/chunkserver", "--exclude", "/disk2/master")
        self.delete_everything()
        self.fill("new")
        self.call("ballast", "settings", "--grace", "1h")
        self.call("ballast", "key", "create")
        self.assertEqual(names - self.files("chunkserver/*/**/*"), set())
        self.rsync("--exclude", "/disk1/master")
        self.release(holder)
        self.await_no_hold()
        poll_until(lambda: not any(path.exists() for path in chunks), 20, "the removal of the deleted chunks")
        self.assert_objects(self.objects)

        self.assertIn(ROLLED_BACK, self.start_copy())
        self.assert_objects(expected)
        self.assertEqual(self.ask("settings") + self.ask("key", "list"), settings)
        self.await_healthy()
        self.assertNotIn("quarantine", self.ask("status", "-v"))
        self.objects = expected
        self.fill("later", 5)
        self.kill()
        self.assertNotIn("ballast hold", self.start_copy())
        self.assert_objects(self.objects)

    def test_overlapping_holds_exit_statuses_and_a_crash(self):
        self.serve(1)
        self.call("ballast", "hold", "--", "sh", "-c", "exit 7", status=7)
        self.assertIn("not found", self.call("ballast", "hold", "--", "no-such-program", status=127))
        self.call("ballast", "hold", "--lease", "0s", "--", "true", status=2)
        first = self.hold()
        self.fill("between", 5)
        expected = dict(self.objects)
        second = self.hold()
        self.release(first)
        self.delete_everything()
        self.call("sh", "-c", "tar -cf - disk1 | tar -xf - -C copy")
        self.fill("acknowledged", 5)
        self.kill()
        self.assertNotIn("ballast hold", self.run_on(*self.disks))
        self.assertIn("the hold was broken", self.release(second, 125))
        self.assert_objects(self.objects)
        self.await_no_hold()
        self.stop()
        self.call("sh", "-c", "rm -r disk1 && mv copy/disk1 .")
        self.assertIn(ROLLED_BACK, self.run_on(*self.disks))
        self.assert_objects(expected)

    def assert_moves_whole(self):
        self.rsync()
        for disk in self.disks:
            shutil.rmtree(disk)
        self.assertNotIn(ROLLED_BACK, self.start_copy())
        self.assert_objects(self.objects)

    def test_a_store_that_is_moved_after_a_power_cut_has_all_its_writes(self):
        self.serve(2)
        holder = self.hold()
        self.fill("acknowledged", 5)
        holder.kill()
        self.kill()
        self.assert_moves_whole()
        self.assertEqual(list(self.scratch.glob(".local/state/ballast/hold-*")), [])

    @full_only
    def test_a_crashed_store_has_all_its_writes_on_another_machine(self):
        self.serve(1)
        holder = self.hold()
        self.fill("acknowledged", 5)
        self.kill()
        self.release(holder, 125)
        shutil.rmtree(self.scratch / ".local/state")
        self.assert_moves_whole()

    def test_a_refused_start_on_half_of_a_copy_changes_no_later_start(self):
        self.serve(2)
        expected = dict(self.objects)
        holder = self.hold()
        self.fill("later", 5)
        self.rsync()
        self.release(holder)
        self.kill()
        self.assertIn("is missing", self.refusal(self.copy / "disk1"))
        self.call("cp", "-a", self.copy / "disk1", "half")
        for arguments in (sorted(self.copy.iterdir()), ["--degraded", "half"]):
            self.assertIn(ROLLED_BACK, self.run_on(*arguments))
            self.assert_objects(expected)
            self.stop()

    @full_only
    def test_a_disk_returns_after_its_copy_has_run_in_its_place(self):
        self.serve(2)
        self.call("ballast", "hold", "--accept-status", "24", "--", "rsync", "-a", *self.disks, self.copy)
        for number, first in enumerate((self.copy / "disk1", self.disks[0])):
            self.fill(f"run{number}-", 5)
            self.stop()
            self.assertNotIn("failed", self.run_on(first, self.disks[1]))
            self.assert_objects(self.objects)
        self.await_healthy()

    @full_only
    def test_a_hold_ends_with_its_lease_a_signal_or_a_change_of_disks(self):
        self.serve(1)
        holder = self.hold("--lease", "3s")
        holder.send_signal(signal.SIGSTOP)
        self.await_no_hold()
        holder.send_signal(signal.SIGCONT)
        self.assertIn("lease of 3s expired", self.release(holder, 125))
        holder = self.hold("--lease", "3s")
        holder.kill()
        self.assertEqual(holder.stdout.read(), "")
        self.await_no_hold()
        holder = self.hold()
        holder.terminate()
        self.assertEqual(holder.wait(CALL_SECONDS), 128 + signal.SIGTERM)
        holder = self.hold()
        self.call("ballast", "disk", "add", "added")
        holder.wait(CALL_SECONDS)
        self.assertIn("was added", self.release(holder, 125))
        holder = self.hold()
        (self.scratch / "added").rename(self.scratch / "away")
        holder.wait(CALL_SECONDS)
        self.assertIn("are gone", self.release(holder, 125))

    @full_only
    def test_a_later_pass_into_the_same_directory_wins(self):
        self.serve(1)
        for prefix in ("first", "second"):
            self.fill(prefix)
            self.call("ballast", "hold", "--", "rsync", "-a", "--checksum", *self.disks, self.copy)
        expected = dict(self.objects)
        for name in ("held", "cut"):
            self.call("cp", "-a", self.copy / "disk1", name)
        self.fill("last")
        self.stop()
        self.rsync("--checksum")
        self.assertNotIn("ballast hold", self.start_copy())
        self.assert_objects(self.objects)
        self.stop()
        self.assertIn(ROLLED_BACK, self.run_on("held"))
        self.assert_objects(expected)
        self.stop()
        next(self.scratch.glob("cut/chunkserver/chunks/*/*")).unlink()
        self.assertRegex(self.run_on("cut"), "lacks 1 of its data files.*1 object is unreadable")

    @full_only
    def test_a_copy_survives_load_snapshots_conversion_and_a_drain(self):
        self.serve(5, "--metadata", "ssd", "--replicas", "2")
        self.disks.append(self.scratch / "ssd")
        self.call("ballast", "settings", "--inline-bytes", "64KiB")
        self.client.create_bucket(Bucket="load")

        def take_snapshot():
            before = self.files("master/log/snapshot/manifest-*")
            while not self.files("master/log/snapshot/manifest-*") - before:
                self.client.put_object(Bucket="load", Key="inline", Body=random.randbytes(60_000))

        def load(number, stop):
            while not stop.wait(0.05):
                self.client.put_object(Bucket="load", Key=str(number), Body=random.randbytes(SIZES[number]))

        self.fill("sealed", 30)
        self.stop()
        self.run_on(*self.disks[:-1])
        self.fill("old", 30)
        take_snapshot()
        stop = threading.Event()
        with ThreadPoolExecutor() as pool:
            writers = [pool.submit(load, number, stop) for number in range(len(SIZES))]
            try:
                self.delete(list(self.objects)[::3])
                expected = dict(self.objects)
                holder = self.hold()
                self.delete(list(self.objects)[::2])
            finally:
                stop.set()
            for writer in writers:
                writer.result()
        self.call("ballast", "protection", "--erasure", "3+1", "--survive", "1", "--wait")
        self.call("ballast", "disk", "drain", self.disks[0], "--wait")
        take_snapshot()
        self.call("ballast", "free")
        self.rsync("--sparse")
        self.release(holder)
        self.assert_objects(self.objects)
        greeting = self.start_copy("--metadata", self.copy / "ssd")
        self.assertIn(ROLLED_BACK, greeting)
        self.assertNotIn("lacks", greeting)
        self.assert_objects(expected)
        self.assertEqual(self.redundancy()["objects_unavailable"], 0)
        self.assertNotIn("quarantine", self.ask("status", "-v"))


class UnheldCopyTest(HoldCase):

    def test_it_says_what_it_lacks(self):
        self.serve(1)
        self.fill("old")
        self.rsync("--exclude", "chunks/*")
        self.stop()
        self.call("cp", "-a", self.copy / "disk1", "torn")
        self.assertRegex(self.start_copy(), "without a hold: 3 objects are unreadable.*'ballast fsck'.*'ballast hold")
        self.assertEqual(set(re.findall(r"files/(\w+)", self.ask("fsck"))), {"large", "old4", "old9"})
        self.stop()
        shutil.rmtree(self.scratch / "torn/master/log/wal")
        self.assertRegex(self.refusal("torn"), "without a hold, and the metadata is inconsistent.*'ballast hold")


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
