# SPDX-License-Identifier: Apache-2.0
"""Large objects with erasure coding, compared with MinIO: ./dev bench erasure [--only PARTS] [--plot FILE]

Each store runs alone in network namespaces, on this machine's disk. Both compute MD5 ETags, sync before they
acknowledge, and use the same profile and no TLS. The page cache is never dropped. Each round starts the stores empty,
in alternating order.

  six-disks    One machine, 4+2. PUT and GET, disk use, GET with two disks hidden under an empty read-only file system,
               and the rate at which a replaced disk fills, from 5 % to 95 % of its former contents.
  three-hosts  Three machines with one disk each, 2+1. Ballast runs as separate programs, since a cluster of ballastd
               always uses TLS. It stores objects of 256 KiB as two replicas, which survive as much."""

import argparse
import contextlib
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

from erasure_load import LargeObjects
from erasure_plot import plot
from erasure_stores import STORES, new_coded_store
from hosts import enter_namespaces, run
from local_cluster import poll_until
from machines import TIMEOUT_SECONDS
from options import names_of
from paths import TOP
from report import MIB, Report
from stores import Store

# name: bytes, objects, connections
SIZES = {"64 MiB": (64 * MIB, 12, 4), "4 MiB": (4 * MIB, 200, 8), "256 KiB": (MIB // 4, 3000, 32)}
WARM_UP_OBJECTS = 16


def allocated_bytes(*directories: Path) -> int:
    # du also fails if a file is deleted while it runs, so its status is ignored.
    total = subprocess.run(["du", "-scB1", *directories], capture_output=True, text=True).stdout.splitlines()[-1]
    return int(total.split()[0])


def put_and_get(store: Store, part: str, size_name: str, report: Report) -> LargeObjects:
    size, count, connections = SIZES[size_name]
    objects = LargeObjects(store.address, size, count, connections)
    report.add(store.name, f"{part}: PUT {size_name}, MiB/s", objects.put_rate() * size / MIB)
    report.add(store.name, f"{part}: GET {size_name}, MiB/s", objects.get_rate(store.arguments.seconds) * size / MIB)
    return objects


def warm_up(store: Store) -> None:
    """A new store first opens connections and sessions."""
    LargeObjects(store.address, 2 * MIB, WARM_UP_OBJECTS, 8).put_rate()


def get_degraded(store: Store, loads: dict[str, LargeObjects], report: Report) -> None:
    machine = store.machines[0]
    with contextlib.ExitStack() as hidden:
        for disk in machine.disks[-2:]:
            run("mount", "-t", "tmpfs", "-o", "ro", "none", disk)
            hidden.callback(run, "umount", "--lazy", disk)
        if store.name == "ballast":  # until then it reads files that it has open
            poll_until(lambda: sum(server["liveness"] == "dead" for server in machine.query("servers")) == 2,
                       TIMEOUT_SECONDS, "two disks are dead")
        for size_name, objects in loads.items():
            rate = objects.get_rate(store.arguments.seconds) * objects.size / MIB
            report.add(store.name, f"six disks: GET {size_name} with two disks gone, MiB/s", rate)
        machine.kill()


def rebuild(store: Store, report: Report) -> None:
    """Requires: the store is stopped."""
    machine = store.machines[0]
    disk = machine.disks[-1]
    before = allocated_bytes(disk)
    shutil.rmtree(disk)
    disk.mkdir()
    store.launch(machine)
    marks = []
    deadline = time.monotonic() + TIMEOUT_SECONDS
    for share in (0.05, 0.95):
        while (filled := allocated_bytes(disk)) < share * before:
            if time.monotonic() > deadline:
                raise RuntimeError(f"{store.name} rebuilt only {filled:,} of {before:,} bytes")
            time.sleep(0.05)
        marks.append((time.monotonic(), filled))
    (begin, first), (end, last) = marks
    report.add(store.name, "six disks: rebuilding a disk, MiB/s", (last - first) / MIB / (end - begin))


def six_disks(name: str, arguments: argparse.Namespace, report: Report) -> None:
    with new_coded_store(name, arguments, hosts=1, disks=6) as store:
        warm_up(store)
        before = allocated_bytes(*store.machines[0].disks)
        loads = {size_name: put_and_get(store, "six disks", size_name, report) for size_name in ("64 MiB", "4 MiB")}
        stored = sum(objects.size * objects.count for objects in loads.values())
        used = allocated_bytes(*store.machines[0].disks) - before
        report.add(name, "six disks: disk bytes per byte", used / stored)
        get_degraded(store, loads, report)
        rebuild(store, report)


def three_hosts(name: str, arguments: argparse.Namespace, report: Report) -> None:
    with new_coded_store(name, arguments, hosts=3, disks=1) as store:
        warm_up(store)
        for size_name in SIZES:
            put_and_get(store, "three hosts", size_name, report)


PARTS = {"six-disks": six_disks, "three-hosts": three_hosts}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", type=names_of(PARTS), default=list(PARTS), help=f"some of {','.join(PARTS)}")
    parser.add_argument("--stores", type=names_of(STORES), default=list(STORES), help=f"some of {','.join(STORES)}")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=2, help="of each measurement of GETs")
    parser.add_argument("--directory", type=Path, default=TOP / "build", help="on the disk to use")
    parser.add_argument("--plot", type=Path, help="an SVG or PNG file for the ratios; needs both stores")
    parser.set_defaults(separate_programs=True, ballastd_flags="", start_seconds=TIMEOUT_SECONDS)
    arguments = parser.parse_args()
    if arguments.plot and set(arguments.stores) != set(STORES):
        parser.error("--plot needs both stores")
    if reason := enter_namespaces():
        sys.exit(f"this benchmark needs network namespaces: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the directories are removed
    report = Report("erasure")
    for turn in range(arguments.rounds):
        for part in arguments.only:
            for name in arguments.stores[::-1] if turn % 2 else arguments.stores:
                PARTS[part](name, arguments, report)
    report.print_table()
    if arguments.plot:
        plot(report, arguments.plot)


if __name__ == "__main__":
    main()
