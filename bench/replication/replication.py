# SPDX-License-Identifier: Apache-2.0
"""Replication to another store: ./dev bench replication [--only PARTS] [--quick]

Source and destination are single machines in network namespaces, on this machine's disk and cores. Buckets are
versioned, as MinIO requires.

  put     The PUT rate of 1 KiB and 64 KiB with a rule whose destination is down, against a bucket without a rule.
          Each round starts both stores empty, in alternating order.
  small   The time from adding a rule until --small existing objects of 3 KB have arrived: Ballast to Ballast, and
          MinIO to MinIO. A store that exceeds --catch-up-seconds is rated by the objects that it has delivered.
  large   The same for --large objects of --large-mib, each stored by one PUT.
  throttled  The bytes that the source sends, with headers and refused bodies, for each byte of two objects of
          --throttled-mib: one PUT, and parts of 8 MiB. After every third part, all requests get 503 with Retry-After
          for 2 s. Halfway, the source is killed while a part is in flight.
  buffered   The same behind a proxy that accepts a body before it refuses it, and sends no Retry-After.
  memory  The memory of ballastd with a backlog of --keys small objects, against the same objects without a rule. They
          are written in gRPC batches.
  switch  For how long writes are refused, and how many are lost, in `ballast replicate switch` and `return`. Eight
          writers create, replace and delete objects in an unversioned bucket, retry, and move to the other store.
"""

import argparse
import contextlib
import functools
import http.client
import os
import sys
import threading
import time
from pathlib import Path
from typing import Callable, Iterator
from xml.etree import ElementTree

from hosts import Network
from namespaces import new_machines
from options import names_of
from parts import run_parts
from paths import TOP
from report import MIB, Report
from stores import BUCKET, KEYS, STORES, Minio, Store, running
from switch_load import switch
from throttling_proxy import ThrottlingProxy
from wrk_load import CONNECTIONS, LOAD_CONNECTIONS, Objects, put_in_batches

VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
PREFIXES = 100
WITH_RULE, WITHOUT_RULE = "ballast", "no rule"  # a Report divides the first by the others


@contextlib.contextmanager
def new_pair(name: str, arguments: argparse.Namespace) -> Iterator[tuple[Store, Store]]:
    with (new_machines(arguments, "ab") as (a, b), running(STORES[name]([a], arguments)) as source,
          running(STORES[name]([b], arguments)) as copy):
        for store in (source, copy):
            store.request("PUT", f"/{BUCKET}", VERSIONING, versioning="")
        yield source, copy


def mc_environment(source: Store) -> dict[str, str]:
    return {"MC_HOST_source": f"http://{':'.join(KEYS)}@{source.address}", "MC_UPDATE": "off"}


def add_rule(source: Store, copy: Store | ThrottlingProxy) -> None:
    machine = source.machines[0]
    if isinstance(source, Minio):
        machine.output("mc", "replicate", "add", f"source/{BUCKET}", "--remote-bucket",
                       f"http://{':'.join(KEYS)}@{copy.address}/{BUCKET}",
                       env=mc_environment(source))
        return
    (machine.home / "secret").write_text(KEYS[1])
    machine.output("ballast", "destination", "add", "copy", f"http://{copy.address}", "--key", KEYS[0],
                   "--secret-file", "secret")
    machine.output("ballast", "replicate", "add", BUCKET, "copy")


@contextlib.contextmanager
def without_destination(case: str, arguments: argparse.Namespace) -> Iterator[Store]:
    with new_pair("ballast", arguments) as (source, copy):
        if case == WITH_RULE:
            add_rule(source, copy)
        copy.machines[0].kill()
        yield source


def check_backlog(case: str, source: Store, keys: int) -> None:
    pending = source.machines[0].query("status").get("replication", {}).get("pending_keys", 0)
    if pending < keys if case == WITH_RULE else pending:
        raise RuntimeError(f"{case}: {pending:,} keys are pending after {keys:,} writes")


def put(arguments: argparse.Namespace, report: Report) -> None:
    for number in range(arguments.rounds):
        for case in (WITH_RULE, WITHOUT_RULE)[::-1 if number % 2 else 1]:
            with without_destination(case, arguments) as source:
                written = 0
                for index, size in enumerate((1 << 10, 64 << 10)):
                    numbers = range(index * 10 ** 8, (index + 1) * 10 ** 8)
                    result = Objects(source, BUCKET, size).put(numbers, CONNECTIONS, arguments.seconds)
                    report.add(case, f"PUT/s of {size >> 10} KiB", result.rate)
                    written += result.requests
                check_backlog(case, source, written)


def has_arrived(source: Store, copy: Store, count: int) -> bool:
    """Listing all of MinIO's objects would slow it down, so that waits until a sample has arrived."""
    if not isinstance(source, Minio):
        return source.machines[0].run("ballast", "replicate", "wait", "--limit", "1s").returncode == 0
    time.sleep(0.1)
    try:
        for number in range(count - 1, max(-1, count - 1 - PREFIXES), -1):
            copy.request("HEAD", f"/{BUCKET}/{number % PREFIXES:05}/{number:010}")
    except http.client.HTTPException:
        return False
    return copy.count(BUCKET) == count


def catch_up_rate(name: str, size: int, count: int, arguments: argparse.Namespace) -> float:
    """Objects per second."""
    with new_pair(name, arguments) as (source, copy):
        Objects(source, BUCKET, size, PREFIXES).put(range(count), min(count, 4 if size > MIB else LOAD_CONNECTIONS))
        os.sync()
        begin = time.monotonic()
        add_rule(source, copy)
        if isinstance(source, Minio):
            start_resync(source)
        while not has_arrived(source, copy, count):
            if (seconds := time.monotonic() - begin) > arguments.catch_up_seconds:
                source.machines[0].kill()
                delivered = copy.count(BUCKET)
                print(f"({name}: stopped after {delivered:,} of {count:,} objects)", file=sys.stderr)
                return delivered / seconds
        seconds = time.monotonic() - begin
        copy.check_count(BUCKET, count)
        return count / seconds


def start_resync(source: Store) -> None:
    """Without it, existing objects wait for MinIO's scanner."""
    rules = source.request("GET", f"/{BUCKET}", replication="").decode()
    arn = rules.partition("<Bucket>")[2].partition("</Bucket>")[0]
    source.machines[0].output("mc", "replicate", "resync", "start", f"source/{BUCKET}", "--remote-bucket", arn,
                              env=mc_environment(source))


def small(arguments: argparse.Namespace, report: Report) -> None:
    for name in arguments.stores:
        report.add(name, f"objects/s, {arguments.small:,} of 3 KB",
                   catch_up_rate(name, 3000, arguments.small, arguments))


def large(arguments: argparse.Namespace, report: Report) -> None:
    for number in range(arguments.rounds):
        for name in arguments.stores[::-1 if number % 2 else 1]:
            report.add(name, f"MiB/s, {arguments.large:,} of {arguments.large_mib} MiB",
                       arguments.large_mib * catch_up_rate(name, arguments.large_mib * MIB, arguments.large, arguments))


def put_in_parts(store: Store, path: str, data: bytes) -> None:
    upload = ElementTree.fromstring(store.request("POST", path, uploads="")).findtext("{*}UploadId", "")
    parts = ""
    for number, offset in enumerate(range(0, len(data), 8 * MIB), 1):
        store.request("PUT", path, data[offset:offset + 8 * MIB], uploadId=upload, partNumber=str(number))
        parts += f"<Part><PartNumber>{number}</PartNumber></Part>"
    store.request("POST", path, f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode(), uploadId=upload)


def throttled(arguments: argparse.Namespace, report: Report, buffers: bool = False) -> None:
    data = os.urandom(arguments.throttled_mib * MIB)
    paths = (f"/{BUCKET}/whole", f"/{BUCKET}/parts")
    halfway, restarted = threading.Event(), threading.Event()

    def loses_part() -> bool:
        if proxy.received_bytes < len(data) or restarted.is_set():
            return False
        halfway.set()
        return restarted.wait()

    with (new_pair("ballast", arguments) as (source, copy),
          ThrottlingProxy(Network.CLIENTS, copy.address, buffers, loses_part) as proxy):
        source.request("PUT", paths[0], data)
        put_in_parts(source, paths[1], data)
        end = time.monotonic() + arguments.catch_up_seconds
        add_rule(source, proxy)
        halfway.wait(arguments.catch_up_seconds)
        source.restart_seconds(f"/{BUCKET}")
        restarted.set()
        while not has_arrived(source, copy, len(paths)):
            if time.monotonic() > end:
                raise RuntimeError(f"the objects have not arrived after {proxy.received_bytes // MIB} MiB")
        if any(copy.request("GET", path) != data for path in paths):
            raise RuntimeError("the copy has other bytes")
        report.add("ballast", "bytes sent for each byte", proxy.received_bytes / (len(paths) * len(data)))
        report.add("ballast", "refused requests", proxy.refusals)


def memory(arguments: argparse.Namespace, report: Report) -> None:
    for case in (WITH_RULE, WITHOUT_RULE):
        with without_destination(case, arguments) as source:
            report.add(case, "keys loaded/s", put_in_batches(Objects(source, BUCKET, 10), range(arguments.keys)).rate)
            time.sleep(arguments.rest_seconds)
            report.add(case, f"memory with {arguments.keys:,} keys, MiB", source.memory_bytes() / MIB)
            check_backlog(case, source, arguments.keys)
            report.add(case, "kill -9 to first GET, s", source.restart_seconds(f"/{BUCKET}/00000/0000000000"))
            time.sleep(arguments.rest_seconds)
            report.add(case, "memory after the restart, MiB", source.memory_bytes() / MIB)
            check_backlog(case, source, arguments.keys)


PARTS: dict[str, Callable[[argparse.Namespace, Report], None]] = {
    "put": put, "small": small, "large": large, "throttled": throttled,
    "buffered": functools.partial(throttled, buffers=True), "memory": memory, "switch": switch}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", type=names_of(PARTS), default=list(PARTS), help=f"some of {','.join(PARTS)}")
    parser.add_argument("--stores", type=names_of(("ballast", "minio")), default=["ballast", "minio"],
                        help="of 'small' and 'large'")
    parser.add_argument("--small", type=int, default=100_000, help="the number of small objects")
    parser.add_argument("--large", type=int, default=32, help="the number of large objects")
    parser.add_argument("--large-mib", type=int, default=32, help="the size of each")
    parser.add_argument("--throttled-mib", type=int, default=192, help="of each object in 'throttled' and 'buffered'")
    parser.add_argument("--keys", type=int, default=1_000_000, help="of the backlog in 'memory'")
    parser.add_argument("--rounds", type=int, default=3, help="of 'put' and 'large'")
    parser.add_argument("--seconds", type=float, default=3, help="of each measurement in 'put' and 'switch'")
    parser.add_argument("--write-rate", type=float, default=500, help="writes per second in 'switch', at most")
    parser.add_argument("--catch-up-seconds", type=float, default=600, help="the time limit for catching up")
    parser.add_argument("--rest-seconds", type=float, default=12, help="without requests before memory is measured")
    parser.add_argument("--start-seconds", type=float, default=600, help="the time limit for a start")
    parser.add_argument("--ballastd-flags", default="", help="as --ballastd-flags='--a 1'")
    parser.add_argument("--directory", type=Path, default=TOP / "build", help="on the disk to use")
    parser.add_argument("--quick", action="store_true", help="one short round, to check that it runs")
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.small, arguments.large, arguments.keys = 300, 2, 3000
        arguments.throttled_mib = 9
        arguments.rounds, arguments.seconds, arguments.rest_seconds = 1, 0.3, 0.3
    if min(arguments.small, arguments.large, arguments.keys, arguments.rounds, arguments.large_mib,
           arguments.throttled_mib) < 1:
        parser.error("the sizes and the numbers of objects and rounds must be positive")
    arguments.directory = arguments.directory.resolve()
    return arguments


if __name__ == "__main__":
    sys.exit(run_parts(PARTS, parse_arguments()))
