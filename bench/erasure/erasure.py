# SPDX-License-Identifier: Apache-2.0
"""Large objects with default settings, compared with MinIO, which has 4+2: ./dev bench erasure [--only LAYOUTS]

Each store runs alone in network namespaces, on this machine's disk. Both compute MD5 ETags and sync before they
acknowledge. Each round starts the stores empty, in alternating order. Standard output gets a Markdown table for each
layout, and one of the ratios to MinIO in all of them.

Layouts:
  one-disk    One machine without redundancy.
  six-disks   One machine. GETs come from the page cache.
  cluster     Three machines with two disks each. Ballast's are joined by invitation and use TLS between them. MinIO
              runs without TLS, and as minio-tls with it, which includes the client's connections.
  hard-disks  One machine with six modelled hard disks under XFS. Each GET reads an object that is not cached.
              Needs root, FUSE and loop devices.
  six-disk-copies, cluster-copies, hard-disk-copies  The same three, with the rows copy and rename.

Rows:
  64MiB, 4MiB, 256KiB          PUT, GET and disk use, on 4, 8 and 32 connections. 256KiB needs cluster or hard-disks.
  64MiB-single, 256KiB-single  One connection. one-disk has neither, and only hard-disks has the second.
  text, text-single            six-disks: as 64MiB and 64MiB-single with source code, which Ballast compresses.
  10GiB     one-disk: as 64MiB with ten times the data. Most GETs then come from the disk.
  multipart six-disks: uploads of 8 parts of 8 MiB, which are sent at once.
  ranges    six-disks and cluster: GET of 4 KiB and of 1 MiB at random offsets of the 64 MiB objects, and of 4 KiB
            in one object of 1 GiB, on 16 connections.
  degraded  six-disks: GET with two disks hidden under an empty read-only file system.
  rebuild   six-disks: the rate at which a replaced disk fills, from 5 % to 95 % of its former contents.
  start     hard-disks: from a start with empty caches, after kill -9, to the first GET. It is measured with --objects
            of 256 KiB, and with 100 times as many.
  rebuild-small  hard-disks, Ballast only: from a start with one emptied disk to full redundancy, with 5,000 objects
            of 100 KiB as copies and as bundles.
  copy      An object of 512 MiB, by CopyObject and in the parts of `aws s3 cp`, ten at a time. Its files are cached.
  rename    `rclone move` of a prefix with --renamed objects of 20 MiB.

The store "limit" is reference_server, which does only the unavoidable work: HTTP without signatures, MD5, 4+2 coding,
CRC32C, appending to one file on each disk, syncing, and TLS between machines. It keeps its metadata in memory, so it
has no figures for cold starts, the GETs after them, and disk use. It serves no ranges, and its client never
uses TLS."""

import argparse
import os
import re
import signal
import sys
import traceback
from pathlib import Path

from erasure_layouts import LAYOUTS, Layout
from erasure_stores import STORES
from hosts import enter_namespaces
from machines import TIMEOUT_SECONDS
from options import names_of
from paths import TOP, ballast_version
from report import Report, print_markdown

ROWS = list(dict.fromkeys(row for layout in LAYOUTS.values() for row in layout.rows))


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", type=names_of(LAYOUTS), default=list(LAYOUTS), help=f"some of {','.join(LAYOUTS)}")
    parser.add_argument("--rows", type=names_of(ROWS), default=ROWS, help=f"some of {','.join(ROWS)}")
    parser.add_argument("--stores", type=names_of(STORES), default=list(STORES), help=f"some of {','.join(STORES)}")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=4,
                        help="of each measurement of PUTs, which also ends after 1 GiB; GETs take half as long")
    parser.add_argument("--objects", type=int, default=20, help="the smaller number for the row 'start'")
    parser.add_argument("--renamed", type=int, default=100, help="the number of objects for the row 'rename'")
    parser.add_argument("--https", action="store_true", help="Ballast's client uses TLS too, as that of minio-tls does")
    parser.add_argument("--round-trip-ms", type=int, default=0, help="between the machines; a process relays packets")
    parser.add_argument("--ballastd-flags", default="", help="as --ballastd-flags='--a 1'")
    parser.add_argument("--directory", type=Path, default=TOP / "build", help="on the disk to use")
    parser.add_argument("--quick", action="store_true", help="one short round, to check that it runs")
    parser.set_defaults(separate_programs=False, start_seconds=TIMEOUT_SECONDS)
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.rounds, arguments.seconds, arguments.objects, arguments.renamed = 1, 0.3, 2, 2
    if min(arguments.rounds, arguments.seconds, arguments.objects) <= 0:
        parser.error("--rounds, --seconds and --objects must be positive")
    if not 1 <= arguments.renamed <= 1000:
        parser.error("--renamed must be 1 to 1000")
    if arguments.round_trip_ms < 0:
        parser.error("--round-trip-ms must not be negative")
    if {"degraded", "rebuild"} & set(arguments.rows) and not {"64MiB", "4MiB"} & set(arguments.rows):
        parser.error("the rows degraded and rebuild need the objects of the row 64MiB or 4MiB")
    if "ranges" in arguments.rows and "64MiB" not in arguments.rows:
        parser.error("the row ranges needs the objects of the row 64MiB")
    if {"hard-disks", "hard-disk-copies"} & set(arguments.only) and os.geteuid() != 0:
        parser.error("the hard disks need root; choose other layouts with --only")
    arguments.directory = arguments.directory.resolve()
    return arguments


def run_rounds(layout: Layout, arguments: argparse.Namespace, report: Report) -> bool:
    """Returns whether all succeeded. The others still run after a failure, which the table's heading then states."""
    rows = [row for row in layout.rows if row in arguments.rows]
    stores = [store for store in layout.stores if store in arguments.stores]
    succeeded = True
    for turn in range(arguments.rounds if rows else 0):
        for store in stores[::-1] if turn % 2 else stores:
            try:
                layout.measure(store, rows, arguments, report)
            except Exception:
                traceback.print_exc()
                succeeded = False
    return succeeded


def print_summary(title: str, reports: list[Report]) -> None:
    """The ratios to MinIO without TLS, with a column for each layout."""
    rows = dict.fromkeys(row for report in reports for row in report.rows if report.ratio("minio", row))
    print_markdown([title, *(report.part for report in reports)],
                   [[re.sub(r", (\w+/)?s$", "", row), *(one.ratio("minio", row) for one in reports)]
                    for row in sorted(rows, key=lambda row: (not row.endswith("/s"), not row.startswith("PUT")))])


def main() -> int:
    arguments = parse_arguments()
    if reason := enter_namespaces():
        sys.exit(f"this benchmark needs network namespaces: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the directories are removed
    version = f"version {ballast_version()}"
    reports, failed = [Report(name) for name in arguments.only], False
    for report in reports:
        succeeded = run_rounds(LAYOUTS[report.part], arguments, report)
        report.print_table(f"{report.part}, {version}{'' if succeeded else ', with failed rounds'}")
        failed |= not succeeded
    print_summary(f"{version}, relative to MinIO", reports)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
