# SPDX-License-Identifier: Apache-2.0
"""Many small objects, compared with MinIO, Garage and release a0fa220: ./dev bench scale [--only PARTS] [--quick]

Each store runs alone in network namespaces, on this machine's disk, with default settings; Garage has fsync turned
on. wrk sends signed requests with random contents from another namespace. Every response is checked, and so is the
number of objects. Memory is RssAnon, disk use is allocated blocks, and the page cache is never dropped.

  memory   Loads --objects (1M) of --bytes under 10,000 prefixes. At each size it reports memory, disk use, request
           rates and the time from kill -9 to the first GET. The PUT rate is that of the last tenth of the load, at most
           100,000 objects, on 128 connections. Last, it lists a prefix before and after most of its keys are deleted.
           Stores: ballast, a0fa220.
  chunked  Memory for each further object of 5 KiB, between the sizes in --objects (100k,300k). A cache that is still
           filling counts too, so use large sizes or a small cache. Store: ballast.
  pauses   Loads --objects (200k,2M) of 16 KiB on --disks; each copy of 2M takes 31 GiB. At each size: memory, a start,
           the time of `ballast status` and of a backup, and the slowest GET and PUT meanwhile. Store: ballast. It runs
           only if --only names it.
  small    PUT and GET of 1 KiB and PUT of 16 KiB on one disk, and PUT of 16 KiB on three hosts, on 32 connections.
           Each round starts all stores empty, in alternating order. A cluster of ballastd uses TLS between its
           hosts, and MinIO does not; see --separate-programs.
  space    Disk bytes per byte of --objects (100k) of 16 KiB on one disk, and again after a random 90 % are deleted.
           Stores: ballast, a0fa220. MinIO and Garage reclaim space after minutes, so raise --settle-seconds for them.
  buckets  Start time and memory with --buckets versioned buckets, and again after --objects (200k) are deleted.
           Store: ballast.

The defaults leave out the stores that would load for a long time; --stores selects any."""

import argparse
import sys
from pathlib import Path
from typing import Callable

from options import names_of
from parts import run_parts
from paths import TOP
from report import Report
from scale_buckets import buckets
from scale_memory import chunked, memory
from scale_pauses import pauses
from scale_small import small
from scale_space import space
from stores import STORES
from wrk_load import PAGE

PARTS: dict[str, Callable[[argparse.Namespace, Report], None]] = {
    "memory": memory, "chunked": chunked, "pauses": pauses, "small": small, "space": space, "buckets": buckets}


def counts(text: str) -> list[int]:
    values = [int(word.replace("k", "000").replace("M", "000000")) for word in text.split(",")]
    if any(larger - smaller < 2 * PAGE for smaller, larger in zip([0, *values], values)):
        raise argparse.ArgumentTypeError(f"the counts must rise in steps of at least {2 * PAGE}")
    return values


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", type=names_of(PARTS), default=[part for part in PARTS if part != "pauses"],
                        help=f"some of {','.join(PARTS)}")
    parser.add_argument("--stores", type=names_of(STORES), help=f"some of {','.join(STORES)}")
    parser.add_argument("--objects", type=counts, help="the sizes at which to report, such as 1M,10M")
    parser.add_argument("--bytes", type=int, default=3000, help="of an object in the part 'memory'")
    parser.add_argument("--disks", type=int, choices=range(1, 13), default=1, metavar="N", help="in the part 'pauses'")
    parser.add_argument("--buckets", type=int, default=50_000, help="in the part 'buckets'")
    parser.add_argument("--batches", action="store_true",
                        help="in the part 'memory', load Ballast through gRPC batches, except for the measured PUTs")
    parser.add_argument("--separate-programs", action="store_true",
                        help="on three hosts, run Ballast's separate programs without TLS instead of ballastd")
    parser.add_argument("--rounds", type=int, default=3, help="of 'small', and of the reads and restarts in 'memory'")
    parser.add_argument("--seconds", type=float, default=2, help="of each measurement of a rate")
    parser.add_argument("--rest-seconds", type=float, default=12, help="without requests before a store is at rest")
    parser.add_argument("--settle-seconds", type=float, default=20, help="without a fall before disk use is final")
    parser.add_argument("--start-seconds", type=float, default=600, help="the time limit for a start")
    parser.add_argument("--ballastd-flags", default="", help="for the current ballastd, as --ballastd-flags='--a 1'")
    parser.add_argument("--directory", type=Path, default=TOP / "build", help="on the disk to use")
    parser.add_argument("--quick", action="store_true", help="one short round, to check that it runs")
    arguments = parser.parse_args()
    if not 10 <= arguments.bytes <= 1 << 20 or arguments.rounds < 1:
        parser.error("--bytes must be between 10 and 1048576, and --rounds at least 1")
    if arguments.quick:
        arguments.objects = arguments.objects or [2000, 4000]
        arguments.rounds, arguments.seconds, arguments.rest_seconds, arguments.settle_seconds = 1, 0.3, 0.3, 3
    arguments.directory = arguments.directory.resolve()
    return arguments


if __name__ == "__main__":
    sys.exit(run_parts(PARTS, parse_arguments()))
