# SPDX-License-Identifier: Apache-2.0
"""Bytes to the devices per byte of small objects, beside MinIO: ./dev bench wear [--only PART] [--quick] [--json]

It needs root. Each store has six ext4 file systems on loop devices, whose counters include journals and metadata.
The objects are incompressible.

  new         PUTs of 100 KiB on 16 connections, with default settings, until the background work has ended.
  overwrites  PUTs of 16 to 112 KiB that replace random objects at a fixed rate, in the second half of --seconds.
              Ballast has an undo window and a heartbeat interval of 1 s, so the steady state comes in a minute.

`space` is the bytes on the disks for each byte of content, at the end of the count. If it grows with --seconds, the
background work does not keep up, and `written` is too low."""

import argparse
import contextlib
import functools
import os
import random
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from bundles import disk_bytes
from content_samples import SHARDS, key_in_shard
from hosts import run
from local_cluster import poll_until
from machines import TIMEOUT_SECONDS, Machine
from namespaces import Rows, new_machines, new_parser, run_parts
from options import names_of
from stores import BUCKET, STORES, Store, running

SETTLE_SECONDS = 5
# Only objects of one shard share parity, so a short run uses fewer shards. A store of 16,000 objects has this many.
OBJECTS_PER_SHARD = 64


def device_bytes(machine: Machine) -> int:
    """Written so far, including what was only in the page cache."""
    run("sync", "--file-system", *machine.disks)
    devices = [disk.stat().st_dev for disk in machine.disks]
    return sum(512 * int(Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[6])
               for device in devices)


def measure(store: Store, overwrites: bool, arguments: argparse.Namespace) -> dict[str, float]:
    machine, noise, lengths = store.machines[0], os.urandom(1 << 20), [0] * arguments.objects
    shards = min(SHARDS, -(-arguments.objects // OBJECTS_PER_SHARD))
    keys = [key_in_shard(BUCKET, number, number % shards) for number in range(arguments.objects)]

    def put(number: int) -> int:
        length = lengths[number] = random.randint(16 << 10, 112 << 10) if overwrites else 100 << 10
        store.request("PUT", f"/{BUCKET}/{keys[number]}", noise[:length])
        return length

    def overwrite(turn: int) -> int:
        time.sleep(max(0.0, began + turn / arguments.rate - time.monotonic()))
        return put(random.randrange(arguments.objects))

    if overwrites and store.name == "ballast":
        machine.output("ballast", "settings", "--grace", "1s", "--heartbeat-interval", "1s")
    empty, start = disk_bytes(machine), device_bytes(machine)
    with ThreadPoolExecutor(16) as pool:
        content = sum(pool.map(put, range(arguments.objects)))
        if store.name == "ballast":
            poll_until(lambda: not machine.query("protection")["converting"], TIMEOUT_SECONDS, "bundling ends", 1)
        for _ in range(2 if overwrites else 0):
            start, began = device_bytes(machine), time.monotonic()
            content = sum(pool.map(overwrite, range(-(-arguments.rate * arguments.seconds // 2))))
    before, end = start, device_bytes(machine)
    while not overwrites and end - before > content / 100:
        time.sleep(SETTLE_SECONDS)
        before, end = end, device_bytes(machine)
    return {"written": (end - start) / content, "space": (disk_bytes(machine) - empty) / sum(lengths)}


def compare(overwrites: bool, arguments: argparse.Namespace) -> Rows:
    rows: Rows = []
    for name in arguments.stores:
        with new_machines(arguments, "a", disks=6) as machines, contextlib.ExitStack() as mounts:
            for disk in machines[0].disks:
                run("truncate", "-s", f"{arguments.disk_mib}M", f"{disk}.image")
                run("mkfs.ext4", "-q", "-m", "0", "-b", "4096", f"{disk}.image")
                run("mount", "-o", "loop,noinit_itable", f"{disk}.image", disk)
                mounts.callback(run, "umount", "--lazy", disk)
            with running(STORES[name](machines, arguments)) as store:
                rows.append({"case": name, **measure(store, overwrites, arguments)})
    return rows


PARTS = {"new": functools.partial(compare, False), "overwrites": functools.partial(compare, True)}


def main() -> None:
    parser = new_parser(__doc__, PARTS)
    parser.add_argument("--stores", type=names_of(["ballast", "minio"]), default=["ballast", "minio"])
    parser.add_argument("--objects", type=int, default=4000)
    parser.add_argument("--disk-mib", type=int, default=2048)
    parser.add_argument("--rate", type=int, default=40, help="overwrites per second")
    parser.add_argument("--seconds", type=int, default=100, help="of overwrites")
    parser.set_defaults(ballastd_flags="", start_seconds=TIMEOUT_SECONDS)
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.objects, arguments.seconds = 200, 2
    if min(arguments.objects, arguments.disk_mib, arguments.rate, arguments.seconds) <= 0:
        parser.error("--objects, --disk-mib, --rate and --seconds must be positive")
    if os.geteuid() != 0:
        parser.error("loop devices need root")
    run_parts(PARTS, arguments)


if __name__ == "__main__":
    main()
