# SPDX-License-Identifier: Apache-2.0
"""Disk bytes per byte of small objects: ./dev bench bundles [--objects N] [--kib SIZE]... [--quick] [--json]

For each size, a new ballastd with six directories and default settings gets incompressible objects. The figures are
the growth of the directories, with metadata: after the last PUT, and once bundling and compaction have ended.
bundling_s is the time from the last PUT until 90 % of the objects are bundled."""

import argparse
import os
import subprocess
import time

from cluster_case import poll_until
from features import Store
from machines import Machine
from namespaces import FOUNDER, Rows, new_machines, new_parser, run_parts

CONVERSION_SECONDS_MAX = 3600
SETTLE_SECONDS = 15


def disk_bytes(machine: Machine) -> int:
    # du fails when a file vanishes, and still prints the total.
    return int(subprocess.run(["du", "-scB1", *machine.disks], capture_output=True, check=False).stdout.split()[-2])


def measure(machine: Machine, size: int, arguments: argparse.Namespace) -> dict[str, float]:
    def await_conversion(share: float) -> None:
        def reached() -> bool:
            state = machine.query("protection")
            return not state["converting"] or int(state["bytes_converted"]) > share * content
        poll_until(reached, CONVERSION_SECONDS_MAX, "the objects are bundled", 0.5)

    store = Store(machine, arguments)
    store.create("small")
    empty, content = disk_bytes(machine), size * arguments.objects
    store.put([store.sign("PUT", f"/small/{key}") for key in range(arguments.objects)], os.urandom(size))
    began, written = time.monotonic(), disk_bytes(machine)
    await_conversion(0.9)
    seconds = time.monotonic() - began
    await_conversion(float("inf"))
    before, settled = 0, disk_bytes(machine)
    while abs(before - settled) > content / 1000:
        time.sleep(SETTLE_SECONDS)
        before, settled = settled, disk_bytes(machine)
    return {"written": (written - empty) / content, "settled": (settled - empty) / content, "bundling_s": seconds}


def space(arguments: argparse.Namespace) -> Rows:
    rows: Rows = []
    for kib in arguments.kib or (16, 100, 900):
        with new_machines(arguments, "a", disks=6) as (machine,):
            machine.start(env=FOUNDER)
            rows.append({"case": f"{arguments.objects:,} of {kib} KiB", **measure(machine, kib << 10, arguments)})
    return rows


PARTS = {"space": space}


def main() -> None:
    parser = new_parser(__doc__, PARTS)
    parser.add_argument("--objects", type=int, default=10_000, help="they need three times their size at first")
    parser.add_argument("--kib", type=int, action="append", help="of each object (default: 16, 100 and 900)")
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.objects, arguments.kib = 500, [100]
    if min([arguments.objects, *(arguments.kib or [])]) <= 0:
        parser.error("--objects and --kib must be positive")
    run_parts(PARTS, arguments)


if __name__ == "__main__":
    main()
