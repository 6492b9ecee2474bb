# SPDX-License-Identifier: Apache-2.0
"""What metrics cost: ./dev bench metrics [--only PART] [--quick] [--json]

Each ballastd runs in a network namespace, on this machine's disk.

  scrape      GET /metrics of a ballastd with six disks, after 20,000 objects were stored and a mix of operations was
              used. The time is the client's, for a new connection, with and without gzip.
  throughput  1 KiB GETs of two ballastd that take turns. One has request metrics and is scraped every second; the
              other has --no-request-metrics and is not scraped. The ratio is the median of the ratios of pairs.
  usage       1 KiB GETs from one bucket and from 10,000, of two ballastd that take turns. One has --no-usage. A turn
              lasts as long as the interval at which usage is stored, so it includes that cost.
  idle        Resident memory and CPU of a new ballastd with default settings, on one disk and on six."""

import argparse
import contextlib
import http.client
import os
import statistics
import tempfile
import threading
import time
from pathlib import Path
from typing import Callable, Iterator

from features import Store
from machines import TIMEOUT_SECONDS, Machine
from namespaces import FOUNDER, Rows, new_parser, run_parts
from paths import BINARIES

PORT = 9740
EXPORTING = ["--metrics-address", f":{PORT}"]
SCRAPES, KEYS, CONNECTIONS = 200, 2000, 32
OPERATIONS = [("GET", "/", ""), ("HEAD", "/bench", ""), ("HEAD", "/bench/0", ""), ("GET", "/bench/0", ""),
              ("GET", "/bench/missing", ""), ("DELETE", "/bench/1", ""), ("POST", "/bench/upload", "uploads"),
              ("GET", "/bench/0", "tagging"), ("GET", "/bench/0", "acl"),
              *(("GET", "/bench", setting) for setting in ("", "versions", "uploads", "location", "versioning", "acl",
                                                           "policy", "lifecycle", "cors", "tagging", "encryption"))]


@contextlib.contextmanager
def running(arguments: argparse.Namespace, disks: int, flags: list[str]) -> Iterator[Machine]:
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir=arguments.directory) as directory:
        machine = Machine("a", Path(directory), BINARIES, disks, in_memory=False)
        try:
            machine.start(*flags, env=FOUNDER)
            yield machine
        finally:
            machine.kill()


def fetch(machine: Machine, port: int, method: str, path: str, encoding: str = "identity") -> tuple[int, bytes]:
    with contextlib.closing(http.client.HTTPConnection(machine.host, port, TIMEOUT_SECONDS)) as connection:
        connection.request(method, path, headers={"Accept-Encoding": encoding})
        response = connection.getresponse()
        return response.status, response.read()


def scrape_once(machine: Machine, encoding: str) -> bytes:
    status, body = fetch(machine, PORT, "GET", "/metrics", encoding)
    if status != 200:
        raise RuntimeError(f"GET /metrics: {status} {body!r}")
    return body


def scrape(arguments: argparse.Namespace) -> Rows:
    rows = []
    with running(arguments, 6, EXPORTING) as machine:
        store = Store(machine, arguments)
        store.put([store.sign("PUT", f"/bench/{key}") for key in range(arguments.objects)], os.urandom(8192))
        for method, path, setting in OPERATIONS:
            fetch(machine, 9000, method, store.sign(method, path, **({setting: ""} if setting else {})))
        series = sum(not line.startswith(b"#") for line in scrape_once(machine, "identity").splitlines())
        for encoding in ("identity", "gzip"):
            times = []
            for _ in range(SCRAPES):
                time.sleep(0.01)
                begun = time.perf_counter()
                body = scrape_once(machine, encoding)
                times.append((time.perf_counter() - begun) * 1000)
            rows.append({"case": encoding, "series": series, "bytes": len(body),
                         "median_ms": statistics.median(times), "p99_ms": statistics.quantiles(times, n=100)[98],
                         "max_ms": max(times)})
    return rows


@contextlib.contextmanager
def scraped_every_second(machine: Machine) -> Iterator[None]:
    stop = threading.Event()

    def run() -> None:
        while not stop.wait(1):
            scrape_once(machine, "gzip")

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def throughput(arguments: argparse.Namespace) -> Rows:
    with running(arguments, 1, ["--no-request-metrics"]) as plain, running(arguments, 1, EXPORTING) as exporting:
        stores = [Store(plain, arguments), Store(exporting, arguments)]
        paths = [[store.sign("GET", f"/bench/{key}") for key in range(KEYS)] for store in stores]
        for store, own in zip(stores, paths):
            store.put([store.sign("PUT", f"/bench/{key}") for key in range(KEYS)], bytes(1024))
            store.rate("GET", own, 0, CONNECTIONS, 1)  # warms up
        rates: list[list[float]] = [[], []]
        for pair in range(arguments.rounds):
            for side in (0, 1) if pair % 2 == 0 else (1, 0):
                with scraped_every_second(exporting) if side else contextlib.nullcontext():
                    rates[side].append(stores[side].rate("GET", paths[side], 0, CONNECTIONS, arguments.seconds))
    ratios = [with_them / without for without, with_them in zip(*rates)]
    return [{"case": "GET 1 KiB",
             "without_per_s": statistics.median(rates[0]), "with_per_s": statistics.median(rates[1]),
             "percent": 100 * statistics.median(ratios), "lowest": 100 * min(ratios), "highest": 100 * max(ratios)}]


def usage_cost(arguments: argparse.Namespace) -> Rows:
    rows = []
    turns = argparse.Namespace(rounds=max(1, arguments.rounds // 2), seconds=1 if arguments.quick else 30)
    with running(arguments, 1, ["--no-usage"]) as plain, running(arguments, 1, []) as counting:
        stores = [Store(plain, turns), Store(counting, turns)]
        for buckets in (1, 100 if arguments.quick else 10_000):
            names = [f"/usage-{key % buckets}/{key}" for key in range(max(KEYS, buckets))]
            paths = [[store.sign("GET", name) for name in names] for store in stores]
            for store, own in zip(stores, paths):
                store.put([store.sign("PUT", f"/usage-{bucket}") for bucket in range(buckets)])
                store.put([store.sign("PUT", name) for name in names], bytes(1024))
                store.rate("GET", own, 0, CONNECTIONS, 1)  # warms up
            rows += stores[1].compare(f"GET 1 KiB, buckets: {buckets}", "GET", paths, 0, CONNECTIONS, stores[0])
    return rows


def usage(machine: Machine) -> tuple[float, float]:
    """CPU seconds and resident MiB of its ballastd."""
    fields = Path(f"/proc/{machine.processes['ballastd'].pid}/stat").read_text().rsplit(")", 1)[1].split()
    return ((int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK"),
            int(fields[21]) * os.sysconf("SC_PAGESIZE") / (1 << 20))


def idle(arguments: argparse.Namespace) -> Rows:
    with running(arguments, 1, []) as one, running(arguments, 6, []) as six:
        time.sleep(arguments.idle_seconds / 6)  # until the work of the start has ended
        begun, before = time.monotonic(), [usage(one), usage(six)]
        time.sleep(arguments.idle_seconds)
        seconds, after = time.monotonic() - begun, [usage(one), usage(six)]
    return [{"case": disks, "resident_mib": resident, "percent_of_core": 100 * (cpu - cpu_before) / seconds}
            for disks, (cpu_before, _), (cpu, resident) in zip(("one disk", "six disks"), before, after)]


PARTS: dict[str, Callable[[argparse.Namespace], Rows]] = {
    "scrape": scrape, "throughput": throughput, "usage": usage_cost, "idle": idle}


def main() -> None:
    parser = new_parser(__doc__, PARTS)
    parser.add_argument("--objects", type=int, default=20_000, help="stored before the scrapes")
    parser.add_argument("--rounds", type=int, default=12, help="pairs of throughput measurements")
    parser.add_argument("--seconds", type=int, default=2, help="of each")
    parser.add_argument("--idle-seconds", type=int, default=30)
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.objects, arguments.rounds, arguments.seconds, arguments.idle_seconds = 200, 1, 1, 3
    run_parts(PARTS, arguments)


if __name__ == "__main__":
    main()
