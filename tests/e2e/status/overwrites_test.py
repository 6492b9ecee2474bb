# SPDX-License-Identifier: Apache-2.0
"""Replaced objects never fill a store."""

import contextlib
import http.client
import os
import random
import re
import shutil
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster_case import full_only, poll_until
from local_cluster import free_ports
from status_case import BALLASTD, MIB, SECONDS, StatusCase

DATA = os.urandom(5 * MIB)
WRITERS = 8
SMALL_KIB = [16, 16, 100, 100, 100, 500, 900]


def available_in_metrics(address):
    with contextlib.closing(http.client.HTTPConnection(address, timeout=SECONDS)) as connection:
        connection.request("GET", "/metrics")
        text = connection.getresponse().read().decode()
    return float(re.search(r"^ballast_disk_available_bytes.* (\S+)$", text, re.M).group(1))


class OverwritesTest(StatusCase):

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
        s3 = self.s3()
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
            self.call("fallocate", "-l", str(shutil.disk_usage(disk).free - 32 * MIB), disk / "filler")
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
        while not self.objects or self.settled_fullness() < 0.85:
            self.fill(s3, 0.88, SMALL_KIB)
        print(f"{self.fullness():.1%} full with {sum(size for _, size in self.objects) // MIB} MiB of objects")
        self.assert_takes_overwrites(s3, per_second=float(os.environ.get("BALLAST_OVERWRITES_PER_SECOND", 10)))

    def assert_takes_overwrites(self, s3, per_second):
        seed, objects = self.seed, self.objects
        end = time.monotonic() + float(os.environ.get("BALLAST_OVERWRITE_SECONDS", 60))

        def overwrite(writer):
            own, durations = random.Random(seed + writer), []
            while (began := time.monotonic()) < end:
                key = own.randrange(writer, len(objects), WRITERS)
                offset, size = objects[key] = own.randrange(MIB), objects[key][1]
                self.put(s3, key, DATA[offset:offset + size])
                durations.append(time.monotonic() - began)
                time.sleep(max(0, WRITERS / per_second - durations[-1]))
            return durations
        with ThreadPoolExecutor(WRITERS) as pool:
            durations = sum(pool.map(overwrite, range(WRITERS)), [])
        print(f"{len(durations)} overwrites of {len(objects)} objects; the slowest took {max(durations):.1f} s")
        self.assert_contents(s3)


if __name__ == "__main__":
    unittest.main()
