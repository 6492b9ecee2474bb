# SPDX-License-Identifier: Apache-2.0
"""Storage classes on two SSDs and six modelled hard disks: ./dev bench classes

This machine's disk stands for the SSDs. They hold the metadata and STANDARD, as two copies. STANDARD_IA has 4+2 on the
hard disks. The hot bucket has objects of 256 KiB, and the archive of 64 MiB. The same load runs on two separate stores
with these disks, so that both cases share the processors alike. Needs root, FUSE and loop devices."""

import argparse
import contextlib
import os
import random
import shlex
import signal
import statistics
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Callable, Iterator

from erasure_load import LargeObjects
from erasure_stores import DISKS, CodedBallast
from hard_disks import HardDisks
from hosts import enter_namespaces
from local_cluster import poll_until
from machines import TIMEOUT_SECONDS, Machine
from namespaces import new_machines
from paths import TOP, ballast_version
from report import MIB, Report
from stores import Store, running

SSDS = 2
ARCHIVE, AGING = "archive", ("aging-1", "aging-2")
LARGE_BYTES = 64 * MIB
TRANSITION = (b"<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Transition><Days>0</Days>"
              b"<StorageClass>STANDARD_IA</StorageClass></Transition></Rule></LifecycleConfiguration>")


@contextlib.contextmanager
def store_on(machine: Machine, arguments: argparse.Namespace, ssds: int, hard_disks: int) -> Iterator[Store]:
    fast, slow = ([machine.add_disk("") for _ in range(count)] for count in (ssds, hard_disks))
    flags: list[str] = []
    if fast and slow:
        flags = ["--metadata", *(str(machine.new_directory(f"metadata{number}", "")) for number in range(ssds))]
    with contextlib.ExitStack() as cleanup:
        HardDisks(slow, cleanup)
        cleanup.callback(machine.kill)
        settings = argparse.Namespace(**vars(arguments), ballastd_flags=shlex.join([*flags, "--lifecycle-interval=1s"]))
        store = cleanup.enter_context(running(CodedBallast([machine], settings)))
        for bucket in (ARCHIVE, *AGING):
            store.request("PUT", f"/{bucket}")
        if fast and slow:
            machine.output("ballast", "disk", "label", "ssd", *fast)
            machine.output("ballast", "disk", "label", "hdd", *slow)
            machine.output("ballast", "class", "set", "STANDARD_IA", "--label", "hdd", "--erasure", "4+2")
            machine.output("ballast", "class", "set", "STANDARD", "--label", "ssd", "--survive", "1")
            machine.output("ballast", "bucket", "class", ARCHIVE, "STANDARD_IA")
        yield store


@contextlib.contextmanager
def repeating(step: Callable[[], object]) -> Iterator[None]:
    stop = threading.Event()

    def repeat() -> None:
        while not stop.is_set():
            step()
    with ThreadPoolExecutor(1) as pool:
        task = pool.submit(repeat)
        try:
            yield
        finally:
            stop.set()
        task.result()


def hot_rates(name: str, hot_store: Store, archive_store: Store, report: Report) -> LargeObjects:
    """Returns the hot objects."""
    seconds = hot_store.arguments.seconds
    hot = LargeObjects(hot_store, MIB // 4, 8)
    archive = LargeObjects(archive_store, LARGE_BYTES, 4, bucket=ARCHIVE)
    hot.put_rate(64)
    report.add(name, "archive alone, PUT, MiB/s", archive.put_rate(16, seconds))
    for case, load in (("alone", contextlib.nullcontext()), ("beside the archive", repeating(
            lambda: archive.put_rate(64, 2 * seconds + 1, syncs=False)))):
        os.sync()
        with load:
            report.add(name, f"hot bucket {case}, PUT, MiB/s", hot.put_rate(4096, seconds, syncs=False))
            report.add(name, f"hot bucket {case}, GET, MiB/s", hot.get_rate(seconds))
    return hot


def p99_ms(hot: LargeObjects, run: Callable[[], object]) -> dict[str, float]:
    """Of GETs and PUTs of hot objects, one at a time, during `run`."""
    times: dict[str, list[float]] = {"GET": [], "PUT": []}
    body = os.urandom(hot.size)

    def request() -> None:
        method = random.choice(list(times))
        begin = time.monotonic()
        hot.store.request(method, hot.path(random.randrange(hot.count)), body * (method == "PUT"))
        times[method].append(1000 * (time.monotonic() - begin))
        time.sleep(0.002)
    with repeating(request):
        run()
    return {method: statistics.quantiles(values, n=100)[-1] for method, values in times.items()}


def transitions(store: Store, hot: LargeObjects, report: Report) -> None:
    machine, count = store.machines[0], store.arguments.transitioned

    def archived_bytes() -> int:
        time.sleep(0.4)
        archive = machine.query("class", "list")["classes"][1]
        return int(archive["stored_bytes"]) - int(archive["misplaced_bytes"])

    def transition(case: str, bucket: str, goal: int) -> None:
        begin = time.monotonic()
        store.request("PUT", f"/{bucket}", TRANSITION, lifecycle="")
        poll_until(lambda: archived_bytes() >= goal, 5 * TIMEOUT_SECONDS, "all objects have moved")
        report.add("ballast", f"transitions {case}, MiB/s", count * LARGE_BYTES / MIB / (time.monotonic() - begin))

    def idle() -> None:
        end = time.monotonic() + 2 * store.arguments.seconds
        poll_until(lambda: archived_bytes() >= 0 and time.monotonic() > end, 5 * TIMEOUT_SECONDS, "the time is over")

    for bucket in AGING:
        LargeObjects(store, LARGE_BYTES, 4, bucket=bucket).put_rate(count)
    os.sync()
    before = archived_bytes()

    def beside() -> None:
        transition("beside requests", AGING[0], before + count * LARGE_BYTES)
    for case, run in (("at rest", idle), ("during transitions", beside)):
        for method, value in p99_ms(hot, run).items():
            report.add("ballast", f"hot bucket {case}, p99 of {method}, ms", value)
    transition("alone", AGING[1], before + 2 * count * LARGE_BYTES)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=3, help="of each measurement")
    parser.add_argument("--transitioned", type=int, default=48, help="the number of objects")
    parser.add_argument("--directory", type=Path, default=TOP / "build", help="on the disk to use")
    parser.set_defaults(separate_programs=False, https=False, start_seconds=TIMEOUT_SECONDS)
    arguments = parser.parse_args()
    if reason := enter_namespaces():
        sys.exit(f"this benchmark needs network namespaces: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the directories are removed
    report = Report("classes")
    for _ in range(arguments.rounds):
        with new_machines(arguments, "a", 0) as [machine], store_on(machine, arguments, SSDS, DISKS) as store:
            transitions(store, hot_rates("ballast", store, store, report), report)
        with (new_machines(arguments, "ab", 0) as [first, second], store_on(first, arguments, SSDS, 0) as fast,
              store_on(second, arguments, 0, DISKS) as slow):
            hot_rates("two stores", fast, slow, report)
    report.print_table(f"classes, version {ballast_version()}")


if __name__ == "__main__":
    main()
