# SPDX-License-Identifier: Apache-2.0
"""What ./dev bench erasure measures on each layout. Each function runs one round of one store."""

import argparse
import contextlib
import dataclasses
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Callable, Iterator

from copies import COPIED_BYTES, COPIES, Copies, renames_per_second
from erasure_load import LargeObjects, multipart_rate
from erasure_stores import DISKS, STORES, CodedBallast, Reference
from hard_disks import HardDisks
from hosts import run
from local_cluster import poll_until
from machines import TIMEOUT_SECONDS
from namespaces import new_machines
from report import MIB, Report
from sites import distant_sites
from stores import Store, running


@dataclasses.dataclass(frozen=True)
class Load:
    title: str
    size: int
    count_max: int
    connections: int
    text: bool = False
    time_factor: int = 1  # of --seconds


LOADS = {"64MiB": Load("64 MiB", 64 * MIB, 16, 4),
         "4MiB": Load("4 MiB", 4 * MIB, 256, 8),
         "256KiB": Load("256 KiB", MIB // 4, 4096, 32),
         "64MiB-single": Load("64 MiB on one connection", 64 * MIB, 8, 1),
         "256KiB-single": Load("256 KiB on one connection", MIB // 4, 4096, 1),
         "text": Load("64 MiB of text", 64 * MIB, 16, 4, text=True),
         "text-single": Load("64 MiB of text on one connection", 64 * MIB, 8, 1, text=True),
         "10GiB": Load("10 GiB in objects of 64 MiB", 64 * MIB, 160, 4, time_factor=10)}
RANGE_CONNECTIONS = 16
WARM_UP_OBJECTS = 8
GROWTH = 100
REBUILT_OBJECTS = 5000
REST_SECONDS = 2
Stored = dict[Load, LargeObjects]


def loads_of(rows: list[str]) -> list[Load]:
    return [LOADS[row] for row in rows if row in LOADS]


def allocated_bytes(*arguments: str | Path) -> int:
    """Of all files, so chunks count whether they are packed or not."""
    # du also fails if a file is deleted while it runs, so its status is ignored.
    total = subprocess.run(["du", "-scB1", *arguments], capture_output=True, text=True).stdout.splitlines()[-1]
    return int(total.split()[0])


def wait_converted(store: Store) -> None:
    """Ballast replicates a chunk when it cannot place a stripe, as just after a join, and converts it later."""
    if isinstance(store, CodedBallast):
        if converted := store.machines[0].query("protection", "--wait")["chunks_converted"]:
            print(f"(chunks converted to stripes so far: {converted})", file=sys.stderr)


def warm_up(store: Store) -> None:
    """A new store first opens connections and sessions."""
    for connections in (1, 8):
        LargeObjects(store, 2 * MIB, connections).put_rate(WARM_UP_OBJECTS)
    wait_converted(store)


def put(store: Store, load: Load, report: Report) -> LargeObjects:
    objects = LargeObjects(store, load.size, load.connections, load.text)
    seconds = store.arguments.seconds * load.time_factor
    report.add(store.name, f"PUT {load.title}, MiB/s", objects.put_rate(load.count_max, seconds))
    wait_converted(store)
    return objects


def put_and_get(store: Store, rows: list[str], report: Report) -> Stored:
    disks = [disk for machine in store.machines for disk in machine.disks]
    warm_up(store)
    stored = {}
    for load in loads_of(rows):
        before = allocated_bytes(*disks)
        objects = put(store, load, report)
        used = allocated_bytes(*disks) - before
        report.add(store.name, f"GET {load.title}, MiB/s", objects.get_rate(store.arguments.seconds / 2))
        if load.connections > 1 and not load.text and load.time_factor == 1:
            stored[load] = objects
            if not isinstance(store, Reference):
                report.add(store.name, f"disk bytes per byte, {load.title}", used / (objects.count * load.size))
    if "multipart" in rows and not isinstance(store, Reference):
        report.add(store.name, "multipart upload of 8 x 8 MiB, MiB/s", multipart_rate(store, 8, 8 * MIB, uploads=5))
    if "ranges" in rows and not isinstance(store, Reference):
        get_ranges(store, stored[LOADS["64MiB"]], report)
    return stored


def copy_objects(store: Store, rows: list[str], report: Report) -> None:
    """The store is new, so that the disks hold only these objects."""
    disks = [disk for machine in store.machines for disk in machine.disks]
    warm_up(store)
    if "copy" in rows:
        with contextlib.ExitStack() as cleanup:
            copies = Copies(store, cleanup)
            wait_converted(store)
            before = allocated_bytes(*disks)
            report.add(store.name, "copy of 512 MiB, MiB/s", copies.whole_rate())
            report.add(store.name, "copy of 512 MiB in parts of 8 MiB, MiB/s", copies.parts_rate())
            report.add(store.name, "disk bytes per byte of these copies",
                       (allocated_bytes(*disks) - before) / (2 * COPIES * COPIED_BYTES))
    if "rename" in rows and store.tls is None:
        report.add(store.name, "renaming objects of 20 MiB with rclone, objects/s",
                   renames_per_second(store, store.arguments.renamed))


def get_ranges(store: Store, objects: LargeObjects, report: Report) -> None:
    def measure(title: str, source: LargeObjects, length: int) -> None:
        report.add(store.name, f"GET a range of {title}, requests/s",
                   source.ranges_per_second(length, RANGE_CONNECTIONS, store.arguments.seconds / 2))

    measure("4 KiB", objects, 4096)
    measure("1 MiB", objects, MIB)
    large = LargeObjects(store, 1024 * MIB, 1)
    large.put_rate(1)
    os.sync()
    measure("4 KiB in 1 GiB", large, 4096)


def get_degraded(store: Store, stored: Stored, report: Report) -> None:
    """Leaves the store stopped, unless it is the reference."""
    machine = store.machines[0]
    with contextlib.ExitStack() as hidden:
        for disk in machine.disks[-2:]:
            run("mount", "-t", "tmpfs", "-o", "ro", "none", disk)
            hidden.callback(run, "umount", "--lazy", disk)
        if isinstance(store, CodedBallast):  # until then it reads files that it has open
            count_disks = store.count_disks
            poll_until(lambda: count_disks("dead") == 2, TIMEOUT_SECONDS, "two disks are dead")
        if isinstance(store, Reference):
            store.request("POST", "/lose")
        for load, objects in stored.items():
            report.add(store.name, f"GET {load.title} with two disks gone, MiB/s",
                       objects.get_rate(store.arguments.seconds / 2))
        if not isinstance(store, Reference):
            machine.kill()


def rebuild(store: Store, report: Report) -> None:
    machine = store.machines[0]
    if not isinstance(store, Reference):
        machine.kill()
    disk = machine.disks[-1]
    data: list[str | Path] = ["--exclude=master", "--exclude=shardctl", disk]  # Ballast preallocates its logs
    before = allocated_bytes(*data)
    shutil.rmtree(disk)
    disk.mkdir()
    if isinstance(store, Reference):
        store.request("POST", "/rebuild")
    else:
        store.launch(machine)
    marks = []
    deadline = time.monotonic() + TIMEOUT_SECONDS
    for share in (0.05, 0.95):
        while (filled := allocated_bytes(*data)) < share * before:
            if time.monotonic() > deadline:
                raise RuntimeError(f"{store.name} rebuilt only {filled:,} of {before:,} bytes")
            time.sleep(0.05)
        marks.append((time.monotonic(), filled))
    (begin, first), (end, last) = marks
    report.add(store.name, "rebuilding a disk, MiB/s", (last - first) / MIB / (end - begin))


def six_disks(name: str, rows: list[str], arguments: argparse.Namespace, report: Report) -> None:
    with new_machines(arguments, "a", DISKS) as machines, running(STORES[name](machines, arguments)) as store:
        stored = put_and_get(store, rows, report)
        if "degraded" in rows:
            get_degraded(store, stored, report)
        if "rebuild" in rows:
            rebuild(store, report)


def copies_on(hosts: str) -> Callable[[str, list[str], argparse.Namespace, Report], None]:
    def measure(name: str, rows: list[str], arguments: argparse.Namespace, report: Report) -> None:
        with (new_machines(arguments, hosts, DISKS // len(hosts)) as machines,
              running(STORES[name](machines, arguments)) as store):
            copy_objects(store, rows, report)
    return measure


def one_disk(name: str, rows: list[str], arguments: argparse.Namespace, report: Report) -> None:
    with new_machines(arguments, "a", 1) as machines, running(STORES[name](machines, arguments)) as store:
        put_and_get(store, rows, report)


def cluster(name: str, rows: list[str], arguments: argparse.Namespace, report: Report) -> None:
    with new_machines(arguments, "abc", DISKS // 3) as machines, contextlib.ExitStack() as cleanup:
        if arguments.round_trip_ms:
            cleanup.enter_context(distant_sites(machines, [arguments.round_trip_ms] * 3))
        put_and_get(cleanup.enter_context(running(STORES[name](machines, arguments))), rows, report)


@contextlib.contextmanager
def on_hard_disks(name: str, arguments: argparse.Namespace) -> Iterator[tuple[Store, HardDisks]]:
    """The store is not started yet."""
    with new_machines(arguments, "a", DISKS) as [machine], contextlib.ExitStack() as cleanup:
        disks = HardDisks(machine.disks, cleanup)
        cleanup.callback(machine.kill)
        yield STORES[name]([machine], arguments), disks


def cold_start_seconds(store: Store, disks: HardDisks, objects: LargeObjects) -> float:
    store.machines[0].kill()
    disks.drop_caches()
    return store.restart_seconds(objects.path(0))


def hard_disk_rates(store: Store, disks: HardDisks, loads: list[Load], report: Report) -> None:
    warm_up(store)
    stored = {load: put(store, load, report) for load in loads}
    if isinstance(store, Reference):
        return
    report.add(store.name, "cold start after these PUTs, s", cold_start_seconds(store, disks, stored[loads[-1]]))
    for load, objects in stored.items():
        if load.connections > 1:
            report.add(store.name, f"GET {load.title}, MiB/s",
                       objects.get_rate(store.arguments.seconds / 2, once=True))


def hard_disk_starts(store: Store, disks: HardDisks, report: Report) -> None:
    objects = LargeObjects(store, LOADS["256KiB"].size, LOADS["256KiB"].connections)
    for count in (store.arguments.objects, GROWTH * store.arguments.objects):
        with disks.without_delays():
            objects.put_rate(count - objects.count)
            time.sleep(REST_SECONDS)  # no hard disk could have taken the last second's writes
        report.add(store.name, f"cold start with {count:,} objects, s", cold_start_seconds(store, disks, objects))


def hard_disk_rebuild(store: Store, disks: HardDisks, erasure: str, report: Report) -> None:
    machine = store.machines[0]
    disk = machine.disks[-1]
    with disks.without_delays():
        machine.output("ballast", "protection", "--erasure", erasure)
        LargeObjects(store, 100 << 10, 32).put_rate(REBUILT_OBJECTS)
        wait_converted(store)
        time.sleep(5 * REST_SECONDS)  # for trims and compaction
        machine.kill()
        run("find", disk, "-mindepth", "1", "-delete")
    disks.drop_caches()
    begin = time.monotonic()
    store.launch(machine)
    while machine.run("ballast", "status", "--check").returncode != 0:
        if time.monotonic() - begin > 5 * TIMEOUT_SECONDS:
            raise RuntimeError(f"the disk was not rebuilt: {machine.run('ballast', 'status').stdout}")
        time.sleep(0.5)
    report.add(store.name, f"rebuilding a disk of small objects with --erasure {erasure}, s", time.monotonic() - begin)


def hard_disks(name: str, rows: list[str], arguments: argparse.Namespace, report: Report) -> None:
    if loads := loads_of(rows):
        with on_hard_disks(name, arguments) as (store, disks), running(store):
            hard_disk_rates(store, disks, loads, report)
    if "start" in rows and name != Reference.name:
        with on_hard_disks(name, arguments) as (store, disks), disks.without_delays(), running(store):
            hard_disk_starts(store, disks, report)
    if "rebuild-small" in rows and name == CodedBallast.name:
        for erasure in ("off", "4+2"):
            with on_hard_disks(name, arguments) as (store, disks), running(store):
                hard_disk_rebuild(store, disks, erasure, report)


def hard_disk_copies(name: str, rows: list[str], arguments: argparse.Namespace, report: Report) -> None:
    with on_hard_disks(name, arguments) as (store, _), running(store):
        copy_objects(store, rows, report)


@dataclasses.dataclass(frozen=True)
class Layout:
    measure: Callable[[str, list[str], argparse.Namespace, Report], None]
    stores: list[str]
    rows: list[str]


LAYOUTS = {
    "one-disk": Layout(one_disk, ["ballast", "minio"], ["64MiB", "4MiB", "10GiB"]),
    "six-disks": Layout(six_disks, ["ballast", "minio", "limit"],
                        ["64MiB", "4MiB", "64MiB-single", "text", "text-single", "multipart", "ranges", "degraded",
                         "rebuild"]),
    "cluster": Layout(cluster, ["ballast", "minio", "minio-tls", "limit"],
                      ["64MiB", "4MiB", "256KiB", "64MiB-single", "ranges"]),
    "hard-disks": Layout(hard_disks, ["ballast", "minio", "limit"],
                         ["64MiB", "4MiB", "256KiB", "64MiB-single", "256KiB-single", "start", "rebuild-small"]),
    "six-disk-copies": Layout(copies_on("a"), ["ballast", "minio"], ["copy", "rename"]),
    "cluster-copies": Layout(copies_on("abc"), ["ballast", "minio"], ["copy", "rename"]),
    "hard-disk-copies": Layout(hard_disk_copies, ["ballast", "minio"], ["copy", "rename"]),
}
