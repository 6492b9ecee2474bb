# SPDX-License-Identifier: Apache-2.0
"""The part of ./dev bench scale that measures disk use, before and after most objects are deleted."""

import argparse
import time

from report import MIB, Report
from stores import BUCKET, Store, new_store
from wrk_load import Objects

OBJECT_BYTES = 16 << 10


def reclaim_seconds(store: Store) -> float:
    """Waits until disk use has not fallen by 1 % for --settle-seconds. Returns the time until it last did."""
    begin = fell = time.monotonic()
    lowest = store.disk_bytes()["."]
    store.reclaim()
    while time.monotonic() - fell < store.arguments.settle_seconds:
        time.sleep(1)
        if (used := store.disk_bytes()["."]) < 0.99 * lowest:
            lowest, fell = used, time.monotonic()
    return fell - begin


def report_use(store: Store, when: str, count: int, empty_bytes: int, report: Report) -> None:
    store.check_count(BUCKET, count)
    directories = store.disk_bytes()
    used, live = directories.pop("."), count * OBJECT_BYTES
    report.add(store.name, f"{when}: disk bytes per byte", used / live)
    report.add(store.name, f"{when}: the same without the empty store", (used - empty_bytes) / live)
    print(f"({live / MIB:.1f} MiB of objects; MiB in " +
          ", ".join(f"{name}: {size / MIB:.1f}" for name, size in sorted(directories.items())) + ")", flush=True)


def space(arguments: argparse.Namespace, report: Report) -> None:
    count = (arguments.objects or [100_000])[-1]
    deleted = count * 9 // 10
    for name in arguments.stores or ["ballast", "a0fa220"]:
        with new_store(name, arguments) as store:
            empty_bytes = store.disk_bytes()["."]
            report.add(name, "empty store, MiB", empty_bytes / MIB)
            report.add(name, "objects loaded/s", Objects(store, BUCKET, OBJECT_BYTES).put(range(count)).rate)
            time.sleep(arguments.rest_seconds)
            report_use(store, "loaded", count, empty_bytes, report)
            shuffled = Objects(store, BUCKET, OBJECT_BYTES, shuffled=count)
            shuffled.delete(range(deleted))
            report.add(name, "reclaiming, s", reclaim_seconds(store))
            report_use(store, "90 % deleted", count - deleted, empty_bytes, report)
            shuffled.get_rate(range(deleted, count), 1)  # checks that the remaining objects are readable
