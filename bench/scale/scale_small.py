# SPDX-License-Identifier: Apache-2.0
"""The part of ./dev bench scale that compares request rates for small objects."""

import argparse

from report import Report
from stores import BUCKET, STORES, Store, new_store
from wrk_load import CONNECTIONS, Objects

NUMBERS_MAX = 10**9
WARM_UP_SECONDS = 1  # a new store first opens connections and sessions


def measure(store: Store, bucket: str, kibibytes: int, layout: str, report: Report) -> None:
    objects, seconds = Objects(store, bucket, kibibytes << 10), store.arguments.seconds
    count = objects.put(range(NUMBERS_MAX), CONNECTIONS, WARM_UP_SECONDS).requests
    written = objects.put(range(count, NUMBERS_MAX), CONNECTIONS, seconds)
    count += written.requests
    report.add(store.name, f"{layout}: PUT {kibibytes} KiB, per second", written.rate)
    if kibibytes == 1:
        report.add(store.name, f"{layout}: GET 1 KiB, per second", objects.get_rate(range(count), seconds))
    store.check_count(bucket, count)


def small(arguments: argparse.Namespace, report: Report) -> None:
    names = arguments.stores or list(STORES)
    for turn in range(arguments.rounds):
        for name in names[::-1] if turn % 2 else names:
            with new_store(name, arguments) as store:
                measure(store, BUCKET, 1, "one disk", report)
                store.request("PUT", "/larger")
                measure(store, "larger", 16, "one disk", report)
            if name != "a0fa220":  # its ballastd cannot join a cluster
                with new_store(name, arguments, hosts=3) as store:
                    measure(store, BUCKET, 16, "three hosts", report)
