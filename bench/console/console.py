# SPDX-License-Identifier: Apache-2.0
"""How soon the console's pages appear in Chromium: ./dev bench console

One ballastd gets a bucket of small objects, all in one directory, and then simulated chunk servers. Each round loads a
page with an empty browser cache, and ends when the first frame with the page's data has been painted."""

import argparse
import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time

from console_servers import simulated_servers
from hosts import enter_namespaces
from local_cluster import poll_until
from machines import TIMEOUT_SECONDS, Machine
from namespaces import new_machines
from paths import TOP
from stores import BUCKET, KEYS, Ballast
from wrk_load import Objects

OBJECT_BYTES = 16
ROWS_MIN = 20  # a screen of objects


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench console", description=__doc__)
    parser.add_argument("--servers", type=int, default=1000, help="simulated chunk servers (default: %(default)s)")
    parser.add_argument("--objects", type=int, default=1_000_000, help="objects in the bucket (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=5, help="loads of each page (default: %(default)s)")
    parser.add_argument("--directory", default=tempfile.gettempdir(), help="for the store (default: %(default)s)")
    parser.set_defaults(start_seconds=TIMEOUT_SECONDS, ballastd_flags="")
    arguments = parser.parse_args()
    if min(arguments.servers, arguments.objects, arguments.rounds) < 1:
        parser.error("--servers, --objects and --rounds must be positive")
    return arguments


def measure(machine: Machine, rounds: int, title: str, route: str, selector: str, count: int) -> None:
    """Prints the times until `count` elements match `selector`."""
    output = subprocess.check_output(
        ["node", str(TOP / "console/tools/load_time.mjs"), f"http://{machine.host}:9001", route, selector, str(count),
         str(rounds)], env={**os.environ, "AWS_ACCESS_KEY_ID": KEYS[0], "AWS_SECRET_ACCESS_KEY": KEYS[1]})
    times = json.loads(output)
    print(f"| {title} | {statistics.median(times):,.0f} | {max(times):,.0f} |", flush=True)


def all_alive(machine: Machine, count: int) -> bool:
    time.sleep(1)
    status = machine.query("status")
    return bool(status["redundancy"]["known"]) and [one["liveness"] for one in status["servers"]] == ["alive"] * count


def main() -> None:
    arguments = parse_arguments()
    if reason := enter_namespaces():
        sys.exit(f"this benchmark needs network namespaces: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the directories are removed
    with new_machines(arguments, "a") as (machine,):
        store = Ballast([machine], arguments)
        store.launch(machine, "--cluster-address", machine.address)
        machine.environment["BALLAST_CLUSTER"] = machine.address
        store.retry("PUT", f"/{BUCKET}")
        Objects(store, BUCKET, OBJECT_BYTES, prefixes=1).put(range(arguments.objects))
        store.check_count(BUCKET, arguments.objects)
        with simulated_servers(machine.query("status"), arguments.servers):
            disks = arguments.servers + 1
            poll_until(lambda: all_alive(machine, disks), TIMEOUT_SECONDS, "all servers are alive")
            print("| page | median ms | slowest ms |\n|---|---|---|")
            measure(machine, arguments.rounds, f"overview, {disks:,} servers", "/overview", ".tank-fill", disks)
            measure(machine, arguments.rounds, f"bucket, {arguments.objects:,} objects",
                    f"/buckets/{BUCKET}?prefix=00000/", "tbody tr", min(ROWS_MIN, arguments.objects))


if __name__ == "__main__":
    main()
