# SPDX-License-Identifier: Apache-2.0
"""The part of ./dev bench scale that measures what a large store's upkeep does to requests: pauses."""

import argparse
import functools
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable

from local_cluster import poll_until
from namespaces import new_machines
from report import MIB, Report
from scale_memory import FIRST_OBJECT, RESTART, memory_at_rest, memory_samples
from stores import BUCKET, STORES, Store, running
from wrk_load import Objects

OBJECT_BYTES = 16 << 10
PROBE_PAUSE_SECONDS = 0.005
BUSY_CONNECTIONS = 1000
Add = Callable[..., None]


def seconds_of(work: Callable[[], object]) -> float:
    begin = time.monotonic()
    work()
    return time.monotonic() - begin


def with_probes(store: Store, add: Add, when: str, work: Callable[[], object]) -> float:
    """Times `work`, and reports the slowest request of one reader and one writer that run meanwhile."""
    done = threading.Event()

    def probe(method: str, path: str, body: bytes) -> float:
        request = functools.partial(store.request, method, path, body)
        slowest = seconds_of(request)
        while not done.wait(PROBE_PAUSE_SECONDS):
            slowest = max(slowest, seconds_of(request))
        return slowest

    with ThreadPoolExecutor() as pool:
        probes = {"GET": pool.submit(probe, "GET", "/ready/object", b""),
                  "PUT": pool.submit(probe, "PUT", "/ready/probe", random.randbytes(OBJECT_BYTES))}
        try:
            seconds = seconds_of(work)
        finally:
            done.set()
    for method, slowest in probes.items():
        add(f"slowest {method} {when}, ms", 1000 * slowest.result())
    return seconds


def measure_upkeep(objects: Objects, numbers: range, report: Report) -> None:
    store, arguments, machine = objects.store, objects.store.arguments, objects.store.machines[0]

    def add(row: str, *values: float) -> None:
        report.add(store.name, f"{numbers.stop:,}: {row}", *values)

    def status() -> None:
        machine.output("ballast", "status")

    with memory_samples(store) as samples:
        add("objects loaded/s", len(numbers) / with_probes(store, add, "while loading", lambda: objects.put(numbers)))
    add("peak memory while loading, MiB", max(samples) / MIB)
    add("memory at rest after loading, MiB", memory_at_rest(store) / MIB)
    backup = machine.home / "backup"
    for _ in range(arguments.rounds):
        with_probes(store, add, "at rest", lambda: time.sleep(arguments.seconds))
        add("status, s", with_probes(store, add, "during status", status))
        add("backup, s", with_probes(store, add, "during a backup",
                                     lambda: machine.output("ballast", "backup", backup)))
        add("backup, MiB", backup.stat().st_size / MIB)
        backup.unlink()

    first_get = store.restart_seconds(FIRST_OBJECT)
    add(RESTART, first_get)
    add("kill -9 to a passing status --check, s", first_get + seconds_of(lambda: poll_until(
        lambda: machine.run("ballast", "status", "--check").returncode == 0, arguments.start_seconds, "it is healthy")))
    add("memory at rest after restart, MiB", memory_at_rest(store) / MIB)

    with ThreadPoolExecutor() as pool:
        load = pool.submit(objects.put, range(numbers.stop), BUSY_CONNECTIONS, 5 * arguments.seconds)
        times = [seconds_of(status)]
        while not load.done():
            times.append(seconds_of(status))
        load.result()
    add(f"slowest status under {BUSY_CONNECTIONS:,} uploading connections, s", max(times))
    store.check_count(BUCKET, numbers.stop)
    store.reclaim()


def pauses(arguments: argparse.Namespace, report: Report) -> None:
    totals = arguments.objects or [200_000, 2_000_000]
    with new_machines(arguments, "a", arguments.disks) as machines:
        with running(STORES["ballast"](machines, arguments)) as store:
            for stored, total in zip([0, *totals], totals):
                measure_upkeep(Objects(store, BUCKET, OBJECT_BYTES), range(stored, total), report)
