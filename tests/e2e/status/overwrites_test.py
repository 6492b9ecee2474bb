# SPDX-License-Identifier: Apache-2.0
"""Replaced objects never fill a store."""

import contextlib
import http.client
import os
import random
import re
import shutil
import threading
import time
import unittest
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait
from pathlib import Path

from cluster_case import full_only, poll_until
from local_cluster import free_ports
from machine_faults import leave_free
from s3_load import s3_client
from status_case import BALLASTD, MIB, SECONDS, StatusCase

DATA = os.urandom(5 * MIB)
WRITERS = 8
REPORT_SECONDS = 60
OVERWRITE_SECONDS = float(os.environ.get("BALLAST_OVERWRITE_SECONDS", 60))
SMALL_KIB = [16, 16, 100, 100, 100, 500, 900]


def available_in_metrics(address):
    with contextlib.closing(http.client.HTTPConnection(address, timeout=SECONDS)) as connection:
        connection.request("GET", "/metrics")
        text = connection.getresponse().read().decode()
    return float(re.search(r"^ballast_disk_available_bytes.* (\S+)$", text, re.M).group(1))


class OverwritesTest(StatusCase):
    TIMEOUT_SECONDS = 1200 + OVERWRITE_SECONDS  # filling the disks with bundles takes minutes

    def put(self, s3, key, body):
        response = s3.put_object(Bucket="files", Key=str(key), Body=body)
        self.assertEqual(response["ResponseMetadata"]["RetryAttempts"], 0)

    def test_space_that_only_undo_holds_is_available(self):
        disk = self.mount("d1", 160)
        metrics = f"127.0.0.1:{free_ports(1)[0]}"
        s3 = self.serve("--metrics-address", metrics, disk)
        s3.create_bucket(Bucket="files")
        self.await_redundancy(degraded=False)
        empty = self.query("status")["capacity"]["usable_bytes"]
        while shutil.disk_usage(disk).free > 44 * MIB:  # of which 32 MiB are kept for metadata
            self.put(s3, "one", DATA[:MIB // 2])
        poll_until(lambda: self.query("status")["capacity"]["used_bytes"] > 114 * MIB, SECONDS, "a heartbeat")
        self.assertNotRegex(self.ballast("status", "--check"), "DEGRADED|full")
        self.assertGreater(self.query("status")["capacity"]["usable_bytes"], 0.8 * empty)
        poll_until(lambda: available_in_metrics(metrics) > 0.8 * empty, SECONDS, "the metric")

    def start_six_disks(self, mib, *flags):
        self.disks = [self.mount(f"d{n}", mib) for n in range(6)]
        self.start(BALLASTD, *flags, *self.disks)
        s3 = s3_client(self, self.exported["ACCESS_KEY_ID"], self.exported["SECRET_ACCESS_KEY"])
        self.addCleanup(s3.close)
        s3.create_bucket(Bucket="files")
        self.seed = random.randrange(1 << 32)
        print("seed", self.seed)
        self.objects = []  # the offset and size of each in DATA
        return s3

    def fullness(self):
        return sum(usage.used / usage.total for usage in map(shutil.disk_usage, self.disks)) / len(self.disks)

    def fill(self, s3, share, sizes_kib):
        rng = random.Random(self.seed + len(self.objects))
        while self.fullness() < share:
            size = rng.choice(sizes_kib) << 10
            self.put(s3, len(self.objects), DATA[:size])
            self.objects.append((0, size))

    def add_small_objects(self, s3, total):
        rng, first = random.Random(self.seed + len(self.objects)), len(self.objects)
        while total > 0:
            self.objects.append((0, rng.choice(SMALL_KIB) << 10))
            total -= self.objects[-1][1]
        # One size after the other, so that few loose bundles are formed and drained again.
        keys = sorted(range(first, len(self.objects)), key=self.objects.__getitem__, reverse=True)

        def add(key):
            poll_until(lambda: self.fullness() < 0.89, 600, "bundling has freed space", 0.2)
            self.put(s3, key, DATA[:self.objects[key][1]])
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(add, keys))

    def settled_fullness(self):
        """After bundling and compaction."""
        history = []

        def settled():
            history.append(self.fullness())
            return len(history) > 5 and history[-6] - history[-1] < 0.001 and not self.query("protection")["converting"]
        poll_until(settled, 600, "disk use has settled", 1)
        return history[-1]

    def assert_contents(self, s3):
        for key, (offset, size) in enumerate(self.objects):
            self.assertTrue(s3.get_object(Bucket="files", Key=str(key))["Body"].read() == DATA[offset:offset + size])
        self.await_redundancy(objects_below_wanted=0)

    @full_only
    def test_full_disks_are_converted_and_free_deleted_members(self):
        s3 = self.start_six_disks(384, "--erasure", "off")
        self.fill(s3, 0.9, [300])
        self.ballast("protection", "--erasure", "4+2")
        self.assertLess(self.settled_fullness(), 0.6)
        for key in range(0, len(self.objects), 4):
            self.put(s3, key, b"")
            self.objects[key] = (0, 0)
        for disk in self.disks:  # up to the 32 MiB that are kept from writers
            leave_free(disk / "filler", 32 * MIB)
        self.ballast("free")
        self.assertLess(self.settled_fullness(), 0.85)
        self.assert_contents(s3)

    @full_only
    def test_a_store_that_is_85_percent_full_takes_overwrites(self):
        s3 = self.start_six_disks(512)
        self.fill(s3, 0.85, [*SMALL_KIB, 4000])
        self.assert_takes_overwrites(s3, per_second=float("inf"))

    @full_only
    def test_bundles_that_fill_85_percent_take_overwrites(self):
        s3 = self.start_six_disks(512)
        self.fill_with_bundles(s3)
        self.assert_takes_overwrites(s3, per_second=float(os.environ.get("BALLAST_OVERWRITES_PER_SECOND", 10)))

    def fill_with_bundles(self, s3):
        began, fullness = time.monotonic(), self.fullness()
        capacity = sum(shutil.disk_usage(disk).total for disk in self.disks)
        while fullness < 0.85:
            disk_per_byte = 2.5 if self.objects else 1.75  # each shard's last bundles are short
            self.add_small_objects(s3, (0.853 - fullness) * capacity / disk_per_byte)
            fullness = self.settled_fullness()
            print(f"{fullness:.1%} full with {sum(size for _, size in self.objects) // MIB} MiB of objects "
                  f"after {time.monotonic() - began:.0f} s")

    def written_bytes(self):
        return int(re.search(r"wchar: (\d+)", Path(f"/proc/{self.process.pid}/io").read_text()).group(1))

    def report(self, seconds, puts, written):
        """Prints a line about the disks and `puts`, each a duration and a size. Returns the store's redundancy."""
        try:
            status = self.query("status")
        except AssertionError as error:  # it times out sooner than the writers
            status = {"redundancy": {"known": False, "summary": f"status failed: {str(error)[-200:]}"}}
        available = [shutil.disk_usage(disk).free // MIB - 32 for disk in self.disks]
        dead = sum(server.get("deleted_bytes", 0) for server in status.get("servers") or [])
        reclaimable = (status.get("capacity") or {}).get("reclaimable_bytes", 0)
        print(f"{time.strftime('%T')} {seconds:.0f} s: {len(puts)} PUTs, slowest {max(puts, default=[0])[0]:.1f} s, "
              f"amplification {written / max(1, sum(size for _, size in puts)):.0f}; "
              f"MiB available {available}, reclaimable {reclaimable // MIB}, of which deleted or dead {dead // MIB}; "
              f"{status['redundancy']['summary']}")
        return status["redundancy"]

    def assert_takes_overwrites(self, s3, per_second):
        seed, objects, stop = self.seed, self.objects, threading.Event()
        start, seconds = time.monotonic(), OVERWRITE_SECONDS
        puts, degraded = [], []

        def overwrite(writer):
            own = random.Random(seed + writer)
            while (began := time.monotonic()) < start + seconds and not stop.is_set():
                key = own.randrange(writer, len(objects), WRITERS)
                offset, size = objects[key] = own.randrange(MIB), objects[key][1]
                try:
                    self.put(s3, key, DATA[offset:offset + size])
                except Exception as error:
                    self.fail(f"{time.strftime('%T')}: the PUT at {began - start:.0f} s failed after "
                              f"{time.monotonic() - began:.1f} s: {error}\n{self.log.read_text()[-4000:]}")
                puts.append((time.monotonic() - began, size))
                stop.wait(began + WRITERS / per_second - time.monotonic())
        written_before = self.written_bytes()
        with ThreadPoolExecutor(WRITERS) as pool, contextlib.ExitStack() as stack:
            stack.callback(stop.set)
            running = [pool.submit(overwrite, writer) for writer in range(WRITERS)]
            while running:
                count, written = len(puts), self.written_bytes()
                ended, running = wait(running, REPORT_SECONDS, FIRST_EXCEPTION)
                redundancy = self.report(time.monotonic() - start, puts[count:], self.written_bytes() - written)
                if redundancy["known"] and redundancy["degraded"]:
                    degraded.append(redundancy["summary"])
                for writer in ended:
                    writer.result()
        print("in total:")
        self.report(seconds, puts, self.written_bytes() - written_before)
        self.assert_contents(s3)
        self.assertEqual(degraded, [])


if __name__ == "__main__":
    unittest.main()
