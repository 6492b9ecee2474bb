# SPDX-License-Identifier: Apache-2.0
"""The part of ./dev bench scale that starts a store with many versioned buckets, after a mass delete."""

import argparse
import concurrent.futures
import functools
import time

from report import Report
from stores import BUCKET, Store, new_store
from wrk_load import Objects

VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


def create_versioned(store: Store, number: int) -> None:
    store.request("PUT", f"/tenant{number}")
    store.request("PUT", f"/tenant{number}", VERSIONING, versioning="")


def measure_start(store: Store, state: str, report: Report) -> None:
    report.add(store.name, f"{state}: kill -9 to the first GET, s", store.restart_seconds("/ready/object"))
    peak, end = 0, time.monotonic() + store.arguments.rest_seconds
    while time.monotonic() < end:
        peak = max(peak, store.memory_bytes())
        time.sleep(0.05)
    report.add(store.name, f"{state}: peak memory after the start, MiB", peak / 2**20)


def buckets(arguments: argparse.Namespace, report: Report) -> None:
    count = 100 if arguments.quick else arguments.buckets
    numbers = range(arguments.objects[-1] if arguments.objects else 200_000)
    for name in arguments.stores or ["ballast"]:
        with new_store(name, arguments) as store:
            measure_start(store, "empty", report)
            begin = time.monotonic()
            with concurrent.futures.ThreadPoolExecutor(16) as pool:
                list(pool.map(functools.partial(create_versioned, store), range(count)))
            report.add(name, "versioned buckets created, per second", count / (time.monotonic() - begin))
            measure_start(store, f"{count:,} buckets", report)
            objects = Objects(store, BUCKET, 1 << 10)
            objects.put(numbers)
            objects.delete(numbers)
            measure_start(store, f"{count:,} buckets and {len(numbers):,} deletes", report)
            store.check_count(BUCKET, 0)
