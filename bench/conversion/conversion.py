# SPDX-License-Identifier: Apache-2.0
"""The conversion of MinIO's disks at the first start of ballastd, against Ballast's own PUT rate for the same objects,
and the downtime with and without --minio-data prepare.

A real MinIO writes the objects. The downtime is from the start of ballastd to its first response. The conversion's time
is that, less the same time on empty disks. After the preparation, 1 % of the objects are replaced in MinIO. Its files
are in the page cache, as far as they fit.
"""

import argparse
import base64
import contextlib
import dataclasses
import os
import shlex
import shutil
import signal
import sys
import time
from pathlib import Path
from typing import Iterator

from hosts import enter_namespaces
from local_cluster import poll_until
from machines import Machine, health
from namespaces import new_machines, wait_settled
from options import names_of
from paths import TOP
from report import MIB, Report, format_values, print_markdown
from stores import BUCKET, KEYS, Ballast, Minio, Store, running
from wrk_load import CONNECTIONS, Objects

PREFIXES = 100
POLL_SECONDS = 0.02
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
ENCRYPTION = {"MINIO_KMS_SECRET_KEY": "bench:" + base64.b64encode(bytes(range(32))).decode(),
              "MINIO_KMS_AUTO_ENCRYPTION": "on"}
COMPRESSION = {"MINIO_COMPRESSION_ENABLE": "on", "MINIO_COMPRESSION_MIME_TYPES": "*"}


@dataclasses.dataclass(frozen=True)
class Load:
    size: int
    count: int
    environment: dict[str, str] = dataclasses.field(default_factory=dict)  # of both stores
    versioned: bool = False

    def put(self, store: Store, count: int) -> float:
        """Returns the objects per second."""
        if self.versioned:
            store.request("PUT", f"/{BUCKET}", VERSIONING, versioning="")
        objects = Objects(store, BUCKET, self.size, PREFIXES, compressible=self.environment is COMPRESSION)
        return objects.put(range(count), min(CONNECTIONS, count)).rate


LOADS = {"3KB": Load(3000, 10_000), "versioned": Load(3000, 10_000, versioned=True), "256KiB": Load(256 << 10, 1000),
         "8MiB": Load(8 * MIB, 64), "encrypted": Load(MIB, 400, ENCRYPTION), "compressed": Load(MIB, 400, COMPRESSION)}


def stop(machines: list[Machine]) -> None:
    for machine in machines:
        machine.kill()
        machine.processes.clear()


def spawn_ballastd(machines: list[Machine], arguments: argparse.Namespace, name: str, *flags: str) -> None:
    disks = [f"http://{peer.host}:9000{disk}" if machines[1:] else str(disk)
             for peer in machines for disk in peer.disks]
    for machine in machines:
        machine.spawn(name, Ballast.binaries.resolve() / "ballastd", "server", *flags,
                      *shlex.split(arguments.ballastd_flags), *disks,
                      env={"MINIO_ROOT_USER": KEYS[0], "MINIO_ROOT_PASSWORD": KEYS[1]})


def start_ballast(machines: list[Machine], arguments: argparse.Namespace, empty: bool) -> tuple[Ballast, float]:
    """Also returns the seconds until it serves."""
    store = Ballast(machines, arguments)
    os.sync()
    begin = time.monotonic()
    spawn_ballastd(machines, arguments, "ballastd")
    poll_until(lambda: any(machine.processes["ballastd"].poll() is not None for machine in machines)
               or health(machines[0]) == 200, arguments.start_seconds, "ballastd serves", POLL_SECONDS)
    store.retry("GET", "/")
    if empty and machines[1:]:
        wait_settled(machines)  # as a conversion does before it begins
    return store, time.monotonic() - begin


def switch(machines: list[Machine], arguments: argparse.Namespace, count: int) -> float:
    """Returns the downtime in seconds."""
    stop(machines)
    store, seconds = start_ballast(machines, arguments, empty=False)
    store.check_count(BUCKET, count)
    stop(machines)
    return seconds


def prepare(machines: list[Machine], arguments: argparse.Namespace) -> None:
    spawn_ballastd(machines, arguments, "prepare", "--minio-data", "prepare")
    first = min(machines, key=lambda machine: f"{machine.host}:")
    if first.processes["prepare"].wait(arguments.start_seconds) != 0:
        raise RuntimeError(first.log("prepare")[-2000:])


@contextlib.contextmanager
def machines_for(arguments: argparse.Namespace, load: Load) -> Iterator[list[Machine]]:
    with new_machines(arguments, "abcd"[:arguments.machines], arguments.disks) as machines:
        for machine in machines:
            machine.environment.update(load.environment)
        yield machines


def measure(arguments: argparse.Namespace, load: Load, count: int) -> dict[str, float]:
    with machines_for(arguments, load) as machines:
        store, empty_seconds = start_ballast(machines, arguments, empty=True)
        store.request("PUT", f"/{BUCKET}")
        put = load.put(store, count)
    with machines_for(arguments, load) as machines:
        with running(Minio(machines, arguments)) as minio:
            load.put(minio, count)
            prepare(machines, arguments)
            load.put(minio, max(1, count // 100))
        record = next(machines[0].disks[0].glob(f"{BUCKET}/*/*/xl.meta")).read_bytes()
        if (b"-compression" in record, b"-Sealed-Key" in record) != (load.environment is COMPRESSION,
                                                                     load.environment is ENCRYPTION):
            raise RuntimeError("MinIO has not stored the objects as intended")
        prepared = switch(machines, arguments, count)
        for disk in (disk for machine in machines for disk in machine.disks):
            shutil.rmtree(disk / ".ballast")
        seconds = switch(machines, arguments, count)
    if seconds <= empty_seconds:
        raise RuntimeError("the conversion was too short to measure; raise --scale")
    return {"PUT": put, "conversion": count / (seconds - empty_seconds), "downtime": seconds, "prepared": prepared,
            "empty": empty_seconds}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", type=names_of(LOADS), default=list(LOADS), help=f"some of {','.join(LOADS)}")
    parser.add_argument("--disks", type=int, choices=(1, 6), default=1, help="of both stores; MinIO codes six as 4+2")
    parser.add_argument("--machines", type=int, choices=(1, 4), default=1, help="both stores code four as 3+1")
    parser.add_argument("--scale", type=float, default=1, help="a factor for the numbers of objects")
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--start-seconds", type=float, default=1200, help="the time limit for a start")
    parser.add_argument("--ballastd-flags", default="", help="as --ballastd-flags='--a 1'")
    parser.add_argument("--directory", type=Path, default=TOP / "build", help="on the disk to use")
    parser.add_argument("--quick", action="store_true", help="one short round, to check that it runs")
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.rounds, arguments.scale = 1, 0.1
    if arguments.rounds < 1 or arguments.scale <= 0:
        parser.error("--rounds and --scale must be positive")
    if arguments.machines > 1 and arguments.disks > 1:
        parser.error("several machines have one disk each")
    arguments.directory = arguments.directory.resolve()
    return arguments


def main() -> None:
    arguments = parse_arguments()
    if reason := enter_namespaces():
        sys.exit(f"this benchmark needs network namespaces: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the directories are removed
    report = Report("objects/s")
    for name in arguments.only:
        load = LOADS[name]
        count = max(CONNECTIONS, int(load.count * arguments.scale))
        for _ in range(arguments.rounds):
            for column, value in measure(arguments, load, count).items():
                report.add(column, f"{name} ({count:,})", value)
    print_markdown(["objects", "PUT/s", "converted/s", "ratio", "downtime", "if prepared", "empty start"],
                   [[name, format_values(cells["PUT"]), format_values(cells["conversion"]),
                     f"{report.median('conversion', name) / report.median('PUT', name):.2f}",
                     *(f"{report.median(column, name):.1f} s" for column in ("downtime", "prepared", "empty"))]
                    for name, cells in report.rows.items()])


if __name__ == "__main__":
    main()
