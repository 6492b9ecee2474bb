# SPDX-License-Identifier: Apache-2.0
"""The parts of ./dev bench scale that follow one store while it grows: memory and chunked."""

import argparse
import contextlib
import threading
import time
from typing import Iterator

from report import MIB, Report
from stores import BUCKET, PreviousBallast, Store, new_store
from wrk_load import PAGE, PREFIXES, Objects, Result, put_in_batches

FIRST_OBJECT = f"/{BUCKET}/00000/0000000000"
MEASURED_PUTS_MAX, DELETED_MAX = 100_000, 100_000
CHUNKED_BYTES = 5 << 10
PUT, RESTART = "PUT/s", "kill -9 to first GET, s"
GET, PAGES = "GET/s", {"key_page": "pages of 1,000 keys/s", "prefix_page": "pages of 1,000 prefixes/s"}


@contextlib.contextmanager
def memory_samples(store: Store) -> Iterator[list[int]]:
    """The kernel keeps no peak of RssAnon, so it is sampled."""
    samples, done = [store.memory_bytes()], threading.Event()

    def sample() -> None:
        while not done.wait(0.05):
            samples.append(store.memory_bytes())

    thread = threading.Thread(target=sample)
    thread.start()
    try:
        yield samples
    finally:
        done.set()
        thread.join()


def memory_at_rest(store: Store) -> int:
    time.sleep(store.arguments.rest_seconds)
    return store.memory_bytes()


def load(objects: Objects, numbers: range) -> Result:
    if not (objects.store.arguments.batches and isinstance(objects.store, PreviousBallast)):
        return objects.put(numbers)
    return put_in_batches(objects, numbers)


def measure_size(objects: Objects, stored: int, total: int, report: Report) -> None:
    store, arguments = objects.store, objects.store.arguments

    def add(row: str, *values: float) -> None:
        report.add(store.name, f"{total:,}: {row}", *values)

    measured = total - max(1, min(MEASURED_PUTS_MAX, (total - stored) // 10))
    rounds = range(arguments.rounds)
    with memory_samples(store) as samples:
        add("objects loaded/s", load(objects, range(stored, measured)).rate)
        add(PUT, objects.put(range(measured, total)).rate)
        add("memory at rest after loading, MiB", memory_at_rest(store) / MIB)
        add(GET, *(objects.get_rate(range(total), arguments.seconds) for _ in rounds))
        for page, row in PAGES.items():
            add(row, *(objects.page_rate(page, arguments.seconds) for _ in rounds))
        add("memory at rest after reading, MiB", memory_at_rest(store) / MIB)
    add("peak memory, MiB", max(samples) / MIB)
    add("disk, MiB", store.disk_bytes()["."] / MIB)
    # Later restarts may find less of a log to replay, so only the first one is that of a loaded store.
    add(RESTART, store.restart_seconds(FIRST_OBJECT))
    if arguments.rounds > 1:
        add("further restarts, s", *(store.restart_seconds(FIRST_OBJECT) for _ in rounds[1:]))
    store.check_count(BUCKET, total)
    add("memory at rest after restart, MiB", memory_at_rest(store) / MIB)


def measure_mass_delete(store: Store, size: int, count: int, report: Report) -> None:
    """Deletes all keys of a prefix but the last page, so that a listing must pass whatever the deletions leave."""
    objects, seconds = Objects(store, "deleted", size, prefixes=1), store.arguments.seconds
    store.request("PUT", f"/{objects.bucket}")
    load(objects, range(count))
    before = objects.page_rate("first_page", seconds)
    report.add(store.name, f"first page of {count:,} keys/s", before)
    report.add(store.name, "DELETE/s", objects.delete(range(count - PAGE)).rate)
    after = objects.page_rate("first_page", seconds)
    report.add(store.name, "first page after deleting all but the last 1,000/s", after)
    report.add(store.name, "first page, after / before", after / before)
    time.sleep(store.arguments.rest_seconds)
    report.add(store.name, "first page, after a rest / before", objects.page_rate("first_page", seconds) / before)
    store.check_count(objects.bucket, PAGE)


def memory(arguments: argparse.Namespace, report: Report) -> None:
    totals = arguments.objects or [1_000_000]
    for name in arguments.stores or ["ballast", "a0fa220"]:
        with new_store(name, arguments) as store:
            objects = Objects(store, BUCKET, arguments.bytes, prefixes=min(PREFIXES, totals[0]))
            for stored, total in zip([0, *totals], totals):
                measure_size(objects, stored, total, report)
                for row in (PUT, GET, *PAGES.values(), RESTART) if stored else ():
                    report.add(name, f"{total:,} / {totals[0]:,}: ratio of {row}",
                               report.median(name, f"{total:,}: {row}") / report.median(name, f"{totals[0]:,}: {row}"))
            measure_mass_delete(store, arguments.bytes, min(DELETED_MAX, totals[-1]), report)


def chunked(arguments: argparse.Namespace, report: Report) -> None:
    totals = arguments.objects or [100_000, 300_000]
    for name in arguments.stores or ["ballast"]:
        with new_store(name, arguments) as store:
            objects = Objects(store, BUCKET, CHUNKED_BYTES)
            previous: dict[str, int] = {}
            for stored, total in zip([0, *totals], totals):
                report.add(name, f"{total:,}: objects loaded/s", objects.put(range(stored, total)).rate)
                used = {"after loading": memory_at_rest(store)}
                report.add(name, f"{total:,}: {RESTART}", store.restart_seconds(FIRST_OBJECT))
                store.check_count(BUCKET, total)
                used["after restart"] = memory_at_rest(store)
                for when, size in used.items():
                    report.add(name, f"{total:,}: memory {when}, MiB", size / MIB)
                    if previous:
                        report.add(name, f"{stored:,} to {total:,}: bytes per further object {when}",
                                   (size - previous[when]) / (total - stored))
                previous = used
