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

    @full_only
    def test_a_store_that_is_85_percent_full_takes_overwrites(self):
        disks = [self.mount(f"d{n}", 512) for n in range(6)]
        self.start(BALLASTD, *disks)
        s3 = self.s3()
        s3.create_bucket(Bucket="files")
        seed = random.randrange(1 << 32)
        print("seed", seed)
        rng, objects = random.Random(seed), []  # the offset and size of each in DATA
        while sum(shutil.disk_usage(disk).used for disk in disks) < 0.85 * len(disks) * 512 * MIB:
            size = rng.choice([16, 16, 100, 100, 100, 500, 900, 4000]) << 10
            self.put(s3, len(objects), DATA[:size])
            objects.append((0, size))
        end = time.monotonic() + float(os.environ.get("BALLAST_OVERWRITE_SECONDS", 60))

        def overwrite(writer):
            own, durations = random.Random(seed + writer), []
            while (began := time.monotonic()) < end:
                key = own.randrange(writer, len(objects), WRITERS)
                offset, size = objects[key] = own.randrange(MIB), objects[key][1]
                self.put(s3, key, DATA[offset:offset + size])
                durations.append(time.monotonic() - began)
            return durations
        with ThreadPoolExecutor(WRITERS) as pool:
            durations = sum(pool.map(overwrite, range(WRITERS)), [])
        print(f"{len(durations)} overwrites of {len(objects)} objects; the slowest took {max(durations):.1f} s")
        for key, (offset, size) in enumerate(objects):
            self.assertTrue(s3.get_object(Bucket="files", Key=str(key))["Body"].read() == DATA[offset:offset + size])
        self.await_redundancy(objects_below_wanted=0)


if __name__ == "__main__":
    unittest.main()
