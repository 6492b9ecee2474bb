# SPDX-License-Identifier: Apache-2.0
"""The conversion of MinIO's disks at the first start of ballastd, against Ballast's own PUT rate for the same objects.

A real MinIO writes the objects. The conversion's time is that from the start of ballastd to its first response, less
the same time on empty disks. MinIO's files are in the page cache, as far as they fit.
"""

import argparse
import os
import signal
import sys
import time
from pathlib import Path

from hosts import enter_namespaces
from machines import Machine
from namespaces import new_machines
from options import names_of
from paths import TOP
from report import MIB, Report, format_values, print_markdown
from stores import BUCKET, Ballast, Minio, running
from wrk_load import CONNECTIONS, Objects

# The size and the number of objects.
LOADS = {"3KB": (3000, 40_000), "256KiB": (256 << 10, 4000), "8MiB": (8 * MIB, 200)}
PREFIXES = 100


def start_ballast(machine: Machine, arguments: argparse.Namespace) -> tuple[Ballast, float]:
    """Also returns the seconds until it serves."""
    store = Ballast([machine], arguments)
    os.sync()
    begin = time.monotonic()
    store.launch(machine)
    store.retry("GET", "/")
    return store, time.monotonic() - begin


def measure(arguments: argparse.Namespace, size: int, count: int) -> tuple[float, float]:
    """The objects per second of PUT, and of the conversion."""
    with new_machines(arguments, "a", arguments.disks) as (machine,):
        store, empty_seconds = start_ballast(machine, arguments)
        store.request("PUT", f"/{BUCKET}")
        put = Objects(store, BUCKET, size, PREFIXES).put(range(count), CONNECTIONS)
    with new_machines(arguments, "a", arguments.disks) as (machine,):
        with running(Minio([machine], arguments)) as minio:
            Objects(minio, BUCKET, size, PREFIXES).put(range(count), CONNECTIONS)
        machine.kill()
        machine.processes.clear()
        store, seconds = start_ballast(machine, arguments)
        store.check_count(BUCKET, count)
    if seconds <= empty_seconds:
        raise RuntimeError("the conversion was too short to measure; raise --scale")
    return put.rate, count / (seconds - empty_seconds)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", type=names_of(LOADS), default=list(LOADS), help=f"some of {','.join(LOADS)}")
    parser.add_argument("--disks", type=int, choices=(1, 6), default=1, help="of both stores; MinIO codes six as 4+2")
    parser.add_argument("--scale", type=float, default=1, help="a factor for the numbers of objects")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--start-seconds", type=float, default=1200, help="the time limit for a start")
    parser.add_argument("--ballastd-flags", default="", help="as --ballastd-flags='--a 1'")
    parser.add_argument("--directory", type=Path, default=TOP / "build", help="on the disk to use")
    parser.add_argument("--quick", action="store_true", help="one short round, to check that it runs")
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.rounds, arguments.scale = 1, 0.1
    if arguments.rounds < 1 or arguments.scale <= 0:
        parser.error("--rounds and --scale must be positive")
    arguments.directory = arguments.directory.resolve()
    return arguments


def main() -> None:
    arguments = parse_arguments()
    if reason := enter_namespaces():
        sys.exit(f"this benchmark needs network namespaces: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the directories are removed
    report = Report("objects/s")
    for name in arguments.only:
        size, count = LOADS[name]
        for _ in range(arguments.rounds):
            put, conversion = measure(arguments, size, max(CONNECTIONS, int(count * arguments.scale)))
            report.add("PUT", name, put)
            report.add("conversion", name, conversion)
    print_markdown(["objects/s", "PUT", "conversion", "ratio"],
                   [[name, format_values(cells["PUT"]), format_values(cells["conversion"]),
                     f"{report.median('conversion', name) / report.median('PUT', name):.2f}"]
                    for name, cells in report.rows.items()])


if __name__ == "__main__":
    main()
