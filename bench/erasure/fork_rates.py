# SPDX-License-Identifier: Apache-2.0
"""What forks cost: ./dev bench forks [--only PART] [--scale FACTOR] [--quick] [--json]

Each part has a ballastd with default settings in a network namespace, on this machine's disk. Buckets are versioned,
and filled through gRPC batches with objects of 100 bytes, 200 under each prefix. --scale multiplies their numbers.

  create  The time of CreateBucket with Tigris's header, of the first GET after it, and of `ballast bucket fork`, for
          a parent of 10,000, a million and ten million objects.
  reads   GETs, HEADs and listings of a fork of two million objects, and of its parent. Then the fork and an ordinary
          bucket with the same objects lose a million keys by DeleteObjects: the first half, or every second one. The
          first listing after that is timed alone. wrk sends presigned requests to both in alternating order, and a
          ratio is the median of the ratios of pairs. HEADs have If-None-Match, because wrk waits for the body that a
          status 200 announces.
  detach  `ballast bucket detach` for 100,000 small objects, and for 500 of 4 MiB, whose files are linked."""

import argparse
import base64
import contextlib
import hashlib
import http.client
import json
import os
import random
import re
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Iterator

from machines import TIMEOUT_SECONDS
from namespaces import Rows, idle_cores, new_parser, run_parts
from paths import WRK
from report import MIB
from s3_requests import ALGORITHM, WRK_SCRIPT, Signer, canonical_query, presigned
from stores import KEYS, Store, new_store
from wrk_load import CONNECTIONS, LIST_CONNECTIONS, PAGE, Objects, put_in_batches

SMALL_BYTES, LARGE_BYTES, KEYS_PER_PREFIX = 100, 4 * MIB, 200
FORKS = 9
IDLE_CORES_MAX = 0.15
SAMPLED_KEYS = 20_000  # in each turn of wrk
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
WRK_PATHS = """
local requests, sent = {}, 0
function init(arguments)
  local headers = {["If-None-Match"] = arguments[1] == "HEAD" and "*" or nil}
  for line in io.lines(arguments[2]) do requests[#requests + 1] = wrk.format(arguments[1], line, headers) end
end
function request()
  sent = sent + 1
  return requests[sent % #requests + 1]
end
"""
Request = tuple[str, dict[str, str]]  # the path after the bucket, and the query
FIRST_PAGES: dict[str, Request] = {"first page of keys": ("", {"list-type": "2"}),
                                   "first page of prefixes": ("", {"list-type": "2", "delimiter": "/"})}


def seconds_of(action: Callable[[], object]) -> float:
    begin = time.monotonic()
    action()
    return time.monotonic() - begin


class Bench:
    def __init__(self, store: Store) -> None:
        self.store, self.machine, self.arguments = store, store.machines[0], store.arguments
        (self.machine.home / "load.lua").write_text(WRK_SCRIPT + WRK_PATHS)

    def scaled(self, count: int) -> int:
        return max(2, round(count * float(self.arguments.scale)))

    def rest(self) -> None:
        """Waits for compactions and the metadata's backup, which would slow one side of a pair."""
        while idle_cores([self.machine], 0.2)[0] > IDLE_CORES_MAX:
            pass
        os.sync()

    def create(self, bucket: str) -> None:
        self.store.request("PUT", f"/{bucket}")
        self.store.request("PUT", f"/{bucket}", VERSIONING, versioning="")

    def fill(self, bucket: str, count: int) -> list[str]:
        """Creates the bucket, and returns its keys in order."""
        prefixes = max(1, count // KEYS_PER_PREFIX)
        self.create(bucket)
        put_in_batches(Objects(self.store, bucket, SMALL_BYTES, prefixes), range(count))
        self.store.check_count(bucket, count)
        return sorted(f"{number % prefixes:05}/{number:010}" for number in range(count))

    def send(self, method: str, path: str, query: dict[str, str], headers: dict[str, str], body: bytes = b"") -> None:
        """Unlike Store.request, with headers."""
        signer, text = Signer(KEYS), canonical_query(query)
        signed = dict(sorted({"host": self.store.address, "x-amz-content-sha256": "UNSIGNED-PAYLOAD",
                              "x-amz-date": signer.now, **headers}.items()))
        signature = signer.sign_request(method, path, text, signed, "UNSIGNED-PAYLOAD")
        with contextlib.closing(http.client.HTTPConnection(self.store.address, timeout=TIMEOUT_SECONDS)) as connection:
            connection.request(method, f"{path}?{text}", body, {
                **signed, "authorization": f"{ALGORITHM} Credential={signer.credential}, "
                                           f"SignedHeaders={';'.join(signed)}, Signature={signature}"})
            response = connection.getresponse()
            content = response.read()
        if response.status != 200 or b"<Error>" in content:
            raise RuntimeError(f"{method} {path}: {response.status} {content[:500]!r}")

    def fork(self, parent: str, name: str) -> None:
        self.send("PUT", f"/{name}", {}, {"x-tigris-fork-source-bucket": parent})

    def delete(self, bucket: str, keys: list[str]) -> None:
        def delete_page(first: int) -> None:
            objects = "".join(f"<Object><Key>{key}</Key></Object>" for key in keys[first:first + PAGE])
            body = f"<Delete><Quiet>true</Quiet>{objects}</Delete>".encode()
            self.send("POST", f"/{bucket}", {"delete": ""},
                      {"content-md5": base64.b64encode(hashlib.md5(body).digest()).decode()}, body)
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(delete_page, range(0, len(keys), PAGE)))

    def get(self, bucket: str, request: Request) -> bytes:
        return self.store.request("GET", f"/{bucket}{request[0]}", b"", **request[1])

    def rate(self, method: str, bucket: str, requests: list[Request]) -> float:
        address, home = self.store.address, self.machine.home
        (home / "paths").write_text("\n".join(
            presigned(address, method, f"/{bucket}{path}", KEYS, **query).removeprefix(f"http://{address}")
            for path, query in requests))
        connections = CONNECTIONS if requests[0][0] else LIST_CONNECTIONS
        self.rest()
        output = subprocess.run(
            [WRK / "bin/wrk", "--threads=1", f"--connections={connections}", f"--duration={self.arguments.seconds}s",
             "--timeout=60s", f"--script={home}/load.lua", f"http://{address}", "--", method, home / "paths"],
            env={"LD_LIBRARY_PATH": ":".join(map(str, WRK.glob("lib/*-linux-*")))}, stdout=subprocess.PIPE, text=True,
            check=True).stdout
        result = json.loads(output.splitlines()[-1])
        if result["errors"]:
            raise RuntimeError(f"{method} in {bucket}: {output}")
        return float(result["requests"] / result["us"] * 1e6)

    def check_alike(self, buckets: list[str], request: Request) -> None:
        """wrk checks only the status."""
        ordinary, fork = (re.findall(rb"<(?:Key|Prefix)>([^<]+)<", self.get(bucket, request)) for bucket in buckets)
        if ordinary != fork:
            raise RuntimeError(f"{buckets} list different entries for {request}")

    def compare(self, state: str, buckets: list[str], keys: list[str]) -> Rows:
        """`buckets` are the ordinary one and the fork, and `keys` what both show."""
        def objects() -> list[Request]:
            return [(f"/{key}", {}) for key in random.sample(keys, min(len(keys), SAMPLED_KEYS))]

        def pages(**query: str) -> list[Request]:
            return [("", {"list-type": "2", "start-after": key, **query}) for key in random.choices(keys, k=PAGE)]

        cases: dict[str, Callable[[], list[Request]]] = {
            "GET": objects, "HEAD": objects, "page of keys": pages, "page of prefixes": lambda: pages(delimiter="/"),
            **{name: [request].copy for name, request in FIRST_PAGES.items()}}
        rows = []
        for name, choose in cases.items():
            rates: list[list[float]] = [[], []]
            for pair in range(self.arguments.rounds):
                requests = choose()
                self.check_alike(buckets, requests[0])
                for side in (0, 1) if pair % 2 == 0 else (1, 0):
                    rates[side].append(self.rate("HEAD" if name == "HEAD" else "GET", buckets[side], requests))
            rows.append(comparison(f"{state}: {name}", *rates))
        return rows


def comparison(case: str, ordinary: list[float], fork: list[float]) -> dict[str, object]:
    """Of rates per second. Logs it at once, so that an interrupted run is still useful."""
    ratios = [one / other if other else float("inf") for other, one in zip(ordinary, fork)]
    print(f"{case}: {statistics.median(ordinary):.4g}/s, in the fork {statistics.median(fork):.4g}/s", file=sys.stderr)
    return {"case": case, "ordinary_per_s": statistics.median(ordinary), "fork_per_s": statistics.median(fork),
            "ratio": statistics.median(ratios), "lowest": min(ratios), "highest": max(ratios)}


@contextlib.contextmanager
def new_bench(arguments: argparse.Namespace) -> Iterator[Bench]:
    with new_store("ballast", arguments) as store:
        yield Bench(store)


def create(arguments: argparse.Namespace) -> Rows:
    rows = []
    with new_bench(arguments) as bench:
        totals = sorted({bench.scaled(count) for count in (10_000, 1_000_000, 10_000_000)})
        objects = Objects(bench.store, "parent", SMALL_BYTES, max(1, totals[-1] // KEYS_PER_PREFIX))
        bench.create("parent")
        for stored, total in zip([0, *totals], totals):
            put_in_batches(objects, range(stored, total))
            bench.store.check_count("parent", total)
            bench.rest()
            times: dict[str, list[float]] = {"CreateBucket": [], "the first GET": [], "ballast bucket fork": [],
                                             "ballast --version": []}
            for number in range(FORKS):
                names = [f"{way}-{total}-{number}" for way in ("request", "command")]
                for samples, action in zip(times.values(), (
                        lambda: bench.fork("parent", names[0]),
                        lambda: bench.get(names[0], ("/00000/0000000000", {})),
                        lambda: bench.machine.output("ballast", "bucket", "fork", "parent", names[1]),
                        lambda: bench.machine.output("ballast", "--version"))):
                    samples.append(1000 * seconds_of(action))
                for name in names:
                    bench.machine.output("ballast", "bucket", "remove", name, "--force")
            rows += [{"case": f"{total:,} objects: {name}", "median_ms": statistics.median(samples),
                      "slowest_ms": max(samples)} for name, samples in times.items()]
    return rows


def reads(arguments: argparse.Namespace) -> Rows:
    with new_bench(arguments) as bench:
        keys = bench.fill("parent", bench.scaled(2_000_000))
        half = len(keys) // 2
        rows: Rows = []
        for name, deleted, kept in (("first half", keys[:half], keys[half:]), ("every second", keys[::2], keys[1::2])):
            buckets = [f"{kind}-{name.replace(' ', '-')}" for kind in ("ordinary", "fork")]
            bench.fill(buckets[0], len(keys))
            bench.fork("parent", buckets[1])
            if not rows:
                rows += bench.compare("new", ["parent", buckets[1]], keys)
            state = f"{name} deleted"
            rows.append(comparison(f"{state}: deletions", *(
                [len(deleted) / seconds_of(lambda: bench.delete(bucket, deleted))] for bucket in buckets)))
            bench.rest()
            for page, request in FIRST_PAGES.items():
                rows.append(comparison(f"{state}: {page}, the first time", *(
                    [1 / seconds_of(lambda: bench.get(bucket, request))] for bucket in buckets)))
            rows += bench.compare(state, buckets, kept)
    return rows


def detach(arguments: argparse.Namespace) -> Rows:
    rows = []
    with new_bench(arguments) as bench:
        small, large = bench.scaled(100_000), bench.scaled(500)
        bench.fill("small", small)
        bench.create("large")
        Objects(bench.store, "large", LARGE_BYTES).put(range(large), connections=min(large, 4))
        for parent, count, size in (("small", small, SMALL_BYTES), ("large", large, LARGE_BYTES)):
            bench.fork(parent, f"{parent}-fork")
            bench.rest()
            seconds = seconds_of(lambda: bench.machine.output("ballast", "bucket", "detach", f"{parent}-fork"))
            bench.store.check_count(f"{parent}-fork", count)
            rows.append({"case": f"{count:,} objects of {size:,} bytes", "seconds": seconds,
                         "objects_per_s": count / seconds, "MiB_per_s": count * size / MIB / seconds})
    return rows


def main() -> None:
    parts = {"create": create, "reads": reads, "detach": detach}
    parser = new_parser(__doc__, parts)
    parser.add_argument("--scale", type=float, help="of the numbers of objects (default: 1; 0.002 with --quick)")
    parser.add_argument("--rounds", type=int, default=3, help="pairs of each comparison")
    parser.add_argument("--seconds", type=int, default=2, help="of each measurement of a rate")
    parser.add_argument("--ballastd-flags", default="", help="as --ballastd-flags='--a 1'")
    parser.set_defaults(start_seconds=TIMEOUT_SECONDS)
    arguments = parser.parse_args()
    if arguments.scale is None:
        arguments.scale = 0.002 if arguments.quick else 1
    if not 0 < arguments.scale <= 10 or min(arguments.rounds, arguments.seconds) < 1:
        parser.error("--scale must be above 0 and at most 10, and --rounds and --seconds at least 1")
    if arguments.quick:
        arguments.rounds = arguments.seconds = 1
    run_parts(parts, arguments)


if __name__ == "__main__":
    main()
