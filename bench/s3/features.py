# SPDX-License-Identifier: Apache-2.0
"""What versioning, undo, views, encryption and users cost: ./dev bench features [--only PART] [--quick] [--json]

One ballastd with default settings runs in a network namespace, on this machine's disk. wrk sends presigned requests
to a bucket with the feature and to one without, in alternating order. A ratio is the median of the ratios of pairs.

  versioning  PUTs that replace existing keys, in a versioned bucket and an unversioned one.
  undo        PUTs of small objects that replace existing keys, and PUTs of new keys, in a bucket with the default undo
              window and in one with a window of zero.
  history     GET of one key and ListObjectsV2 of its bucket, when that key has 100,000 versions and when it has one.
  views       GETs of 1 KiB and ListObjectsV2 through each kind of view, against the live bucket. Each of its 10,000
              keys has two versions, of which the views show the first; or four, of which they show the second.
  encryption  PUT and GET in a bucket whose default is SSE-S3, and in one without encryption.
  identities  GETs of 1 KiB in a store that has 10,000 users and 100 named policies. Each user reads an object, and has
              one policy directly and one through a group. The same 32 users are compared with a store that has no
              others; then 32 users, and all in turn, are compared with the store's own key."""

import argparse
import contextlib
import http.client
import json
import os
import random
import signal
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable

from hosts import enter_namespaces
from machines import TIMEOUT_SECONDS, Machine
from namespaces import FOUNDER, Rows, new_machines, new_parser, print_table
from paths import WRK
from s3_requests import WRK_SCRIPT, presigned

SIZES = {"1 KiB": (1 << 10, 32, 2000), "4 MiB": (4 << 20, 4, 64)}  # bytes, connections, keys
POLICIES = 100
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
ENCRYPTION = (b"<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256"
              b"</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>")
WRK_PATHS = """
local paths, sent, run, method, body = {}, 0, os.time() .. "-"
function init(arguments)
  method = arguments[1]
  body = method == "PUT" and io.open("/dev/urandom", "rb"):read(tonumber(arguments[2])) or nil
  for line in io.lines(arguments[3]) do paths[#paths + 1] = line end
end
function request()
  sent = sent + 1
  local path = paths[sent % #paths + 1]
  if path:sub(-1) == "*" then path = path:sub(1, -2) .. run .. sent end  -- a new key for each request
  return wrk.format(method, path, nil, body)
end
"""


class Store:
    def __init__(self, machine: Machine, arguments: argparse.Namespace) -> None:
        self.machine = machine
        self.arguments = arguments
        (machine.home / "load.lua").write_text(WRK_SCRIPT + WRK_PATHS)

    def sign(self, method: str, path: str, **query: str) -> str:
        return str(presigned(f"{self.machine.host}:9000", method, path, **query)).removeprefix(self.machine.url)

    def put(self, paths: list[str], body: bytes = b"") -> None:
        def send(share: list[str]) -> None:
            with contextlib.closing(http.client.HTTPConnection(self.machine.host, 9000, TIMEOUT_SECONDS)) as connection:
                for path in share:
                    connection.request("PUT", path, body)
                    response = connection.getresponse()
                    if (content := response.read()) or response.status != 200:
                        raise RuntimeError(f"PUT {path}: {response.status} {content!r}")

        with ThreadPoolExecutor(16) as pool:
            list(pool.map(send, (paths[first::16] for first in range(16))))

    def get(self, path: str) -> bytes:
        with contextlib.closing(http.client.HTTPConnection(self.machine.host, 9000, TIMEOUT_SECONDS)) as connection:
            connection.request("GET", path)
            return connection.getresponse().read()

    def create(self, bucket: str, setting: str = "", document: bytes = b"") -> None:
        self.put([self.sign("PUT", f"/{bucket}")])
        if setting:
            self.put([self.sign("PUT", f"/{bucket}", **{setting: ""})], document)

    def rate(self, method: str, paths: list[str], size: int, connections: int, seconds: int) -> float:
        home = self.machine.home
        (home / "paths").write_text("\n".join(paths))
        self.machine.output("ballast", "free")  # so that a turn does not pay for the deletions of earlier ones
        os.sync()
        output = subprocess.run(
            [WRK / "bin/wrk", "--threads=1", f"--connections={connections}", f"--duration={seconds}s", "--timeout=60s",
             f"--script={home}/load.lua", self.machine.url, "--", method, str(size), home / "paths"],
            env={"LD_LIBRARY_PATH": ":".join(map(str, WRK.glob("lib/*-linux-*")))}, stdout=subprocess.PIPE, text=True,
            check=True).stdout
        result = json.loads(output.splitlines()[-1])
        if result["errors"] or not result["requests"]:
            raise RuntimeError(f"{method} of {size} bytes: {output}")
        return float(result["requests"] / result["us"] * 1e6)

    def compare(self, case: str, method: str, sides: list[list[str]], size: int, connections: int,
                plain: "Store | None" = None) -> Rows:
        """`sides` has the paths without the feature, which go to `plain` if there is one, then those with it."""
        stores = [plain or self, self]
        rates: list[list[float]] = [[], []]
        for pair in range(self.arguments.rounds):
            for side in (0, 1) if pair % 2 == 0 else (1, 0):
                rates[side].append(stores[side].rate(method, sides[side], size, connections, self.arguments.seconds))
        ratios = [with_it / without for without, with_it in zip(*rates)]
        return [{"case": case, "without_per_s": statistics.median(rates[0]), "with_per_s": statistics.median(rates[1]),
                 "ratio": statistics.median(ratios), "lowest": min(ratios), "highest": max(ratios)}]

    def compare_buckets(self, buckets: list[str], methods: list[str]) -> Rows:
        rows = []
        for name, (size, connections, count) in SIZES.items():
            paths = {method: [[self.sign(method, f"/{bucket}/{size}-{key}") for key in range(count)]
                              for bucket in buckets] for method in ("GET", "PUT")}
            self.put(sum(paths["PUT"], []), os.urandom(size))
            for method in methods:
                rows += self.compare(f"{method} {name}", method, paths[method], size, connections)
        return rows


def versioning(store: Store) -> Rows:
    store.create("versioned", "versioning", VERSIONING)
    return store.compare_buckets(["bench", "versioned"], ["PUT"])


def undo(store: Store) -> Rows:
    buckets = ["erase", "keeps"]
    for bucket in buckets:
        store.create(bucket)
    store.machine.output("ballast", "bucket", "undo", "erase", "0")
    rows = []
    for name, size in ("1 KiB", 1 << 10), ("16 KiB", 16 << 10):
        sides = [[store.sign("PUT", f"/{bucket}/{size}-{key}") for key in range(2000)] for bucket in buckets]
        store.put(sides[0] + sides[1], os.urandom(size))
        rows += store.compare(f"replace {name}", "PUT", sides, size, 32)
    # A presigned URL names its key, so new keys are written anonymously.
    store.machine.output("ballast", "apply", "-", stdin=json.dumps(
        {"buckets": [{"name": bucket, "anonymous": "upload"} for bucket in buckets]}))
    return rows + store.compare("new keys, 1 KiB", "PUT", [[f"/{bucket}/new-*"] for bucket in buckets], 1 << 10, 32)


def history(store: Store) -> Rows:
    buckets = ["short", "longs"]
    for bucket, versions in zip(buckets, (1, store.arguments.versions)):
        store.create(bucket, "versioning", VERSIONING)
        store.put([store.sign("PUT", f"/{bucket}/{key:03}") for key in range(1000) if key != 500], bytes(1024))
        store.put([store.sign("PUT", f"/{bucket}/500")] * versions, bytes(1024))
    return (store.compare("GET", "GET", [[store.sign("GET", f"/{bucket}/500")] for bucket in buckets], 0, 32) +
            store.compare("list 1,000 keys", "GET",
                          [[store.sign("GET", f"/{bucket}", **{"list-type": "2"})] for bucket in buckets], 0, 4))


def compare_views(store: Store, live: str, depth: int) -> Rows:
    """Every key is written `depth` times before the moment of the views, and as often after it."""
    store.create(live, "versioning", VERSIONING)
    keys = [f"{key:06}" for key in range(store.arguments.keys)]
    writes = [store.sign("PUT", f"/{live}/{key}") for key in keys] * depth
    store.put(writes, bytes(1024))
    time.sleep(1)  # the name below has whole seconds
    names = {"a time": time.strftime(f"{live}--at-%Y%m%dt%H%M%Sz", time.gmtime()), "a snapshot": f"{live}--snap-then",
             "a listed view": f"{live}-listed"}
    store.machine.output("ballast", "snapshot", "create", live, "then")
    store.machine.output("ballast", "view", "add", f"{live}-listed", "--of", live, "--snapshot", "then")
    store.put(writes, bytes(1024))
    random.Random(1).shuffle(shuffled := list(keys))
    pages = [{"list-type": "2", "start-after": key} for key in keys[:-1000:100]]
    rows = []
    for kind, view in names.items():
        reads = [[store.sign("GET", f"/{bucket}/{key}") for key in shuffled] for bucket in (live, view)]
        lists = [[store.sign("GET", f"/{bucket}", **page) for page in pages] for bucket in (live, view)]
        if (listed := store.get(lists[1][-1]).count(b"<Contents>")) != 1000:
            raise RuntimeError(f"a page of {view} has {listed} keys")
        rows += store.compare(f"{2 * depth} versions: GET, {kind}", "GET", reads, 0, 32)
        rows += store.compare(f"{2 * depth} versions: list 1,000 keys, {kind}", "GET", lists, 0, 4)
    return rows


def views(store: Store) -> Rows:
    return compare_views(store, "deep", 2) + compare_views(store, "flat", 1)


def encryption(store: Store) -> Rows:
    store.create("encrypted", "encryption", ENCRYPTION)
    return store.compare_buckets(["bench", "encrypted"], ["GET", "PUT"])


def add_users(store: Store, count: int) -> tuple[list[str], list[str]]:
    """Returns a GET for each user, signed by the store's own key and by the user."""
    def policy(number: int) -> dict[str, object]:
        arn = f"arn:aws:s3:::bench/{number:02}/*"
        return {"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::bench"},
            {"Effect": "Allow", "Action": ["s3:GetObject", "s3:PutObject"], "Resource": arn},
            {"Effect": "Deny", "Action": "s3:DeleteObject", "Resource": arn}]}

    policies = range(min(POLICIES, count + 1))
    keys = [(f"user{number:05}", f"secret{number:05}") for number in range(count)]

    def apply(**sections: list[dict[str, object]]) -> None:
        store.machine.output("ballast", "apply", "-", stdin=json.dumps(sections))

    apply(policies=[{"name": f"policy{number}", "policy": policy(number)} for number in policies],
          groups=[{"name": f"group{number}", "policies": [f"policy{number}"]} for number in policies])
    for first in range(0, count, 1000):
        apply(users=[{"name": name, "secret": secret, "policies": [f"policy{number % POLICIES}"],
                      "groups": [f"group{(number + 1) % POLICIES}"]}
                     for number, (name, secret) in enumerate(keys[first:first + 1000], first)])
    paths = [f"/bench/{number % POLICIES:02}/{number}" for number in range(count)]
    store.put([store.sign("PUT", path) for path in paths], bytes(1024))
    own = [store.sign("GET", path) for path in paths]
    users = [presigned(f"{store.machine.host}:9000", "GET", path, key).removeprefix(store.machine.url)
             for path, key in zip(paths, keys)]
    return own, users


def identities(store: Store) -> Rows:
    own, users = add_users(store, store.arguments.users)
    with new_machines(store.arguments, "b") as (machine,):
        machine.start(env=FOUNDER)
        small = Store(machine, store.arguments)
        rows = store.compare("32 users, to a store without others", "GET", [add_users(small, 32)[1], users[:32]], 0, 32,
                             small)
    for active in (32, len(users)):
        rows += store.compare(f"{active:,} users, to the store's key", "GET", [own[:active], users[:active]], 0, 32)
    return rows


PARTS: dict[str, Callable[[Store], Rows]] = {
    "versioning": versioning, "undo": undo, "history": history, "views": views, "encryption": encryption,
    "identities": identities}


def main() -> None:
    parser = new_parser(__doc__, PARTS)
    parser.add_argument("--rounds", type=int, default=5, help="pairs of measurements")
    parser.add_argument("--seconds", type=int, default=2, help="of each measurement")
    parser.add_argument("--versions", type=int, default=100_000, help="of the key in the part 'history'")
    parser.add_argument("--keys", type=int, default=10_000, help="in the part 'views'; more than 1000")
    parser.add_argument("--users", type=int, default=10_000, help="in the part 'identities'")
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.rounds, arguments.seconds, arguments.versions, arguments.users = 1, 1, 1000, 300
        arguments.keys = 1100
    arguments.directory = arguments.directory.resolve()
    if reason := enter_namespaces():
        sys.exit(f"this benchmark needs network namespaces: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the directories are removed
    results = {}
    for name, part in PARTS.items():
        if arguments.only in (None, name):
            with new_machines(arguments, "a") as (machine,):
                machine.start(env=FOUNDER)
                results[name] = part(Store(machine, arguments))
            if not arguments.json:
                print_table(name, results[name])
    if arguments.json:
        print(json.dumps(results, indent=1))


if __name__ == "__main__":
    main()
