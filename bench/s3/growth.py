# SPDX-License-Identifier: Apache-2.0
"""How the time of an operation grows with the store: ./dev bench growth [--only PART] [--quick] [--json]

Each part runs on a new ballastd with default settings, at one size and at ten times that size.

  lifecycle  From a start until the sweep has ended, with 20,000 objects and a number of rules that select by tag.
  users      'ballast user list', with as many buckets as users. Each user's policy names one bucket.
  uploads    ListMultipartUploads with a delimiter, where the open uploads are below ten prefixes.
  buckets    ListBuckets, CreateBucket, PutBucketVersioning and DeleteBucket of an empty bucket, on one connection.
             MinIO gets the same requests; a ratio above 1 means that Ballast is faster."""

import argparse
import contextlib
import http.client
import json
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Callable

from cluster_case import poll_until
from features import VERSIONING, Store
from machines import TIMEOUT_SECONDS
from namespaces import FOUNDER, Rows, new_machines, new_parser, run_parts
from s3_requests import presigned
from stores import KEYS, new_store

Timings = dict[str, float]  # seconds


def send(host: str, method: str, paths: list[str], body: bytes | None = None) -> list[float]:
    """Returns the seconds that each request took."""
    seconds = []
    with contextlib.closing(http.client.HTTPConnection(host, 9000, TIMEOUT_SECONDS)) as connection:
        for path in paths:
            began = time.monotonic()
            connection.request(method, path, body)
            response = connection.getresponse()
            content = response.read()
            if response.status >= 300:
                raise RuntimeError(f"{method} {path}: {response.status} {content!r}")
            seconds.append(time.monotonic() - began)
    return seconds


def median_seconds(call: Callable[[int], object], rounds: int = 5) -> float:
    def timed(number: int) -> float:
        began = time.monotonic()
        call(number)
        return time.monotonic() - began

    return statistics.median(map(timed, range(rounds)))


def lifecycle(store: Store, rules: int) -> Timings:
    def tag(number: int) -> str:
        return f"<Tag><Key>team</Key><Value>{number}</Value></Tag>"

    store.create("bench")
    objects = 1000 if store.arguments.quick else 20_000
    store.put([store.sign("PUT", f"/bench/{key}") for key in (*range(objects), "last")])
    store.put([store.sign("PUT", "/bench/last", tagging="")],
              f"<Tagging><TagSet>{tag(rules - 1)}</TagSet></Tagging>".encode())
    document = "".join(f"<Rule><Status>Enabled</Status><Filter>{tag(number)}</Filter>"
                       "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule>" for number in range(rules))
    store.put([store.sign("PUT", "/bench", lifecycle="")],
              f"<LifecycleConfiguration>{document}</LifecycleConfiguration>".encode())
    store.machine.stop()

    def sweep(_: int) -> None:
        store.machine.start(env=FOUNDER)
        poll_until(lambda: b"NoSuchKey" in store.get(store.sign("GET", "/bench/last")), 300, "the sweep", 0.02)

    return {"rules": median_seconds(sweep, 1)}


def users(store: Store, count: int) -> Timings:
    names = [f"tenant{number}" for number in range(count)]
    store.put([store.sign("PUT", f"/{name}") for name in names])
    for first in range(0, count, 1000):
        store.machine.output("ballast", "apply", "-", stdin=json.dumps({"users": [
            {"name": name, "policy": {"Version": "2012-10-17", "Statement": [
                {"Effect": "Allow", "Action": "s3:*", "Resource": f"arn:aws:s3:::{name}/*"}]}}
            for name in names[first:first + 1000]]}))
    return {"users": median_seconds(lambda _: store.machine.output("ballast", "user", "list"), 3)}


def uploads(store: Store, count: int) -> Timings:
    store.create("bench")
    paths = [store.sign("POST", f"/bench/{number % 10}/{number}", uploads="") for number in range(count)]
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(partial(send, store.machine.host, "POST"), (paths[first::16] for first in range(16))))
    listing = store.sign("GET", "/bench", uploads="", delimiter="/")
    return {"uploads": statistics.median(send(store.machine.host, "GET", [listing] * 5))}


def bucket_timings(name: str, count: int, arguments: argparse.Namespace) -> Timings:
    with new_store(name, arguments) as store:
        def median(method: str, paths: list[str], body: bytes | None = None, **query: str) -> float:
            urls = [presigned(store.address, method, path, KEYS, **query).removeprefix(f"http://{store.address}")
                    for path in paths]
            return statistics.median(send(store.machines[0].host, method, urls, body))

        names = [f"/tenant{number}" for number in range(count)]
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(partial(median, "PUT"), (names[first::8] for first in range(8))))
        fresh = [f"/fresh{number}" for number in range(15)]
        return {"list": median("GET", ["/"] * 15), "create": median("PUT", fresh),
                "enable versioning": median("PUT", fresh, VERSIONING, versioning=""),
                "delete": median("DELETE", names[:15])}


def sizes(usual: int, arguments: argparse.Namespace) -> list[int]:
    return [usual // 10] if arguments.quick else [usual, 10 * usual]


def buckets(arguments: argparse.Namespace) -> Rows:
    rows: Rows = []
    for size in sizes(300, arguments):
        ours, theirs = (bucket_timings(name, size, arguments) for name in ("ballast", "minio"))
        rows += [{"case": f"{size:,} buckets, {name}", "ms": 1000 * ours[name], "MinIO's": 1000 * theirs[name],
                  "ratio": theirs[name] / ours[name]} for name in ours]
    return rows


def at_two_sizes(measure: Callable[[Store, int], Timings], usual: int, arguments: argparse.Namespace) -> Rows:
    rows: Rows = []
    for size in sizes(usual, arguments):
        with new_machines(arguments, "a") as (machine,):
            machine.start(env=FOUNDER)
            rows += [{"case": f"{size:,} {name}", "ms": 1000 * seconds}
                     for name, seconds in measure(Store(machine, arguments), size).items()]
    return rows


PARTS: dict[str, Callable[[argparse.Namespace], Rows]] = {
    **{measure.__name__: partial(at_two_sizes, measure, usual)
       for measure, usual in ((lifecycle, 100), (users, 200), (uploads, 4000))}, "buckets": buckets}

if __name__ == "__main__":
    parser = new_parser(__doc__, PARTS)
    parser.set_defaults(ballastd_flags="", start_seconds=TIMEOUT_SECONDS)
    run_parts(PARTS, parser.parse_args())
