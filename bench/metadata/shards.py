# SPDX-License-Identifier: Apache-2.0
"""Shards that move while clients go on: ./dev bench shards [--only groups|one] [--keys N] [--masters N]
[--clients N..] [--rounds N] [--json]

  groups  Threads of one process read and write small objects through the client library. Meanwhile a
          second group of masters joins and takes a quarter of the shards, and leaves again: --rounds times. Says
          what the clients got done before and during the moves, the longest time that one of their operations
          took, and how many records a second changed groups.
  one     A single shard of 1, 16 and 256 MiB goes to the other group and back, --rounds times, while half of
          the writes that the cluster can take are aimed at it. Says how long nobody served it, and the longest time
          that a write took, from the moment when it was due."""

import argparse
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from local_cluster import Cluster
from paths import TOP
from redis_moves import Redis


VALUE_BYTES = {1: 100, 16: 1024, 256: 4096}  # of an object, by the MiB of its shard


def moved(cluster, *verb):
    """When the verb, which waits for all its shards, began and ended."""
    begin = time.monotonic()
    cluster.ballast("group", *verb)
    return begin, time.monotonic()


def slice_of(said, name, begin, end):
    """What was counted between two moments, without the tenths at either end."""
    first = int((begin - said["begin_s"]) * 10) + 1
    return said[name][first:max(first + 1, int((end - said["begin_s"]) * 10))]


def slowest_ms(said, begin, end):
    """With the tenths at both ends and the one behind, in which what was kept waiting may have ended."""
    return max(said["slowest_ms"][int((begin - said["begin_s"]) * 10):int((end - said["begin_s"]) * 10) + 2])


def begin_load(cluster, *options):
    load = subprocess.Popen(
        [cluster.binaries / "shards_bench", "--cluster", cluster.shardctl, *map(str, options)],
        stdout=subprocess.PIPE, text=True, env={**os.environ, "XDG_CACHE_HOME": str(cluster.folder)})
    if not load.stdout.readline():  # written when the objects are there
        sys.exit("the objects could not be stored")
    return load


def unserved_ms(cluster):
    """Of each shard that came to a group, in order of the configurations."""
    said = [re.findall(r"shard_received .*version=(\d+) unserved_ms=(\d+)", log.read_text())
            for log in cluster.folder.glob("master*.log")]
    return [ms for _, ms in sorted((int(version), int(ms)) for moves in said for version, ms in moves)]


def measure_one(cluster, mib, arguments):
    """A shard of so many MiB that moves, with half of the highest write rate on it."""
    value = VALUE_BYTES[mib]
    options = ["--shard", 0, "--keys", mib * 2**20 // value, "--value-bytes", value, "--clients", 32, "--puts-only"]
    most = json.loads(begin_load(cluster, *options, "--time", "5s").communicate()[0])
    rate = 10 * statistics.mean(most["per_100ms"][10:50]) / 2
    load = begin_load(cluster, *options, "--rate", int(rate), "--time", f"{arguments.seconds}s")
    moves = []
    quiet = []
    for _ in range(arguments.rounds):
        for group in 2, 1:
            begin = time.monotonic()
            time.sleep(0.5)
            quiet.append((begin, time.monotonic()))
            cluster.ballast("shard", "move", 0, group)
            moves.append((quiet[-1][1], time.monotonic()))
    said = json.loads(load.communicate()[0])
    if moves[-1][1] > said["begin_s"] + arguments.seconds:
        sys.exit("the moves took longer than the load: give more --seconds")
    return {
        "writes_per_second": rate,
        "slowest_quiet_ms": statistics.median(max(slice_of(said, "slowest_ms", *span)) for span in quiet),
        "slowest_moving_ms": [slowest_ms(said, *span) for span in moves],
        "unserved_ms": unserved_ms(cluster)[-len(moves):],
        "move_s": statistics.median(end - begin for begin, end in moves),
        "errors": said["errors"],
    }


def measure(cluster, addresses, clients, arguments):
    cluster.ballast("group", "weight", 1, 3)
    load = begin_load(cluster, "--keys", arguments.keys, "--clients", clients, "--time", f"{arguments.seconds}s")
    quiet = []
    moves = []
    for _ in range(arguments.rounds):
        for verb in (("join", 2, *addresses), ("leave", 2)):
            begin = time.monotonic()
            time.sleep(2)
            quiet.append((begin, time.monotonic()))
            moves.append(moved(cluster, *verb))
    said = json.loads(load.communicate()[0])
    if moves[-1][1] > said["begin_s"] + arguments.seconds:
        sys.exit("the moves took longer than the load: give more --seconds")
    rates = {}
    for name, spans in (("quiet", quiet), ("moving", moves)):
        rates[name] = [10 * statistics.mean(slice_of(said, "per_100ms", *span)) for span in spans]
    return {
        "quiet_per_second": statistics.median(rates["quiet"]),
        "moving_per_second": statistics.median(rates["moving"]),
        "kept": statistics.median(b / a for a, b in zip(rates["quiet"], rates["moving"])),
        "slowest_quiet_ms": max(max(slice_of(said, "slowest_ms", *span)) for span in quiet),
        "slowest_moving_ms": [max(slice_of(said, "slowest_ms", *span)) for span in moves],
        "move_s": [end - begin for begin, end in moves],
        "records_per_second": statistics.median(
            arguments.keys / 4 / (end - begin) for begin, end in moves),
        "errors": said["errors"],
    }


def one_shard(folder, arguments):
    results = {}
    for mib in VALUE_BYTES:
        cluster = Cluster(folder / f"shard{mib}", die_with_parent=True)
        try:
            cluster.start(servers=0, masters=arguments.masters)
            cluster.ballast("group", "join", 2, *cluster.add_group(2, masters=arguments.masters))
            cluster.ballast("shard", "move", 0, 1)
            results[f"{mib} MiB"] = measure_one(cluster, mib, arguments)
        finally:
            cluster.stop()
    return results


def show_one_shard(results):
    print(f"{'shard of':10}{'writes/s':>10}{'move, s':>9}{'errors':>8}{'unserved, ms':>16}  "
          "slowest write, ms: quiet; median and worst of the moves")
    for name, one in results.items():
        slowest = one["slowest_moving_ms"]
        unserved = f"{statistics.median(one['unserved_ms']):.0f}, max {max(one['unserved_ms'])}"
        print(f"{name:10}{one['writes_per_second']:10.0f}{one['move_s']:9.2f}{one['errors']:8}{unserved:>16}  "
              f"{one['slowest_quiet_ms']:.0f}; {statistics.median(slowest):.0f}, {max(slowest):.0f} of {len(slowest)}")


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=("groups", "one"), default="groups")
    parser.add_argument("--keys", type=int, default=200_000)
    parser.add_argument("--masters", type=int, default=1, choices=(1, 3), help="of each group")
    parser.add_argument("--clients", type=int, nargs="+", default=[1, 32])
    parser.add_argument("--rounds", type=int, default=3, help="of joining and leaving")
    parser.add_argument("--seconds", type=int, default=60, help="of load")
    parser.add_argument("--scratch", default=str(TOP / "build"))
    parser.add_argument("--redis", type=Path, help="where Debian's Redis is unpacked, to be measured beside")
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    results = {}
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir=arguments.scratch) as folder:
        if arguments.only == "one":
            results = one_shard(Path(folder), arguments)
            print(json.dumps(results, indent=1)) if arguments.json else show_one_shard(results)
            return
        for clients in arguments.clients:
            cluster = Cluster(Path(folder) / f"cluster{clients}", die_with_parent=True)
            try:
                cluster.start(servers=0, masters=arguments.masters)
                results[f"{clients} clients"] = measure(
                    cluster, cluster.add_group(2, masters=arguments.masters), clients, arguments)
            finally:
                cluster.stop()
        if arguments.redis:
            redis = Redis(Path(folder) / "redis", arguments.redis)
            try:
                results["redis, 1 client"] = redis.measure(arguments.keys)
            finally:
                redis.stop()
    if arguments.json:
        print(json.dumps(results, indent=1))
        return
    print(f"{'':16}{'operations/s':>13}{'moving':>8}{'kept':>7}{'records/s':>11}{'errors':>8}  slowest operation, ms: quiet; in each move")
    for name, one in results.items():
        slowest = (f"{one['slowest_quiet_ms']:.0f}; {', '.join(f'{ms:.0f}' for ms in one['slowest_moving_ms'])}"
                   if "slowest_quiet_ms" in one else "")
        print(f"{name:16}{one['quiet_per_second']:13.0f}{one['moving_per_second']:8.0f}{100 * one['kept']:5.0f} %"
              f"{one['records_per_second']:11.0f}{one['errors']:8}  {slowest}")


if __name__ == "__main__":
    main()
