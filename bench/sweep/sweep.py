# SPDX-License-Identifier: Apache-2.0
"""Every feature through every interface, beside MinIO: ./dev bench sweep [--only GROUP,...] [--rows REGEX] [--quick]

Each group runs on a new ballastd and a new MinIO with default settings. One client sends one request at a time, to the
two stores in turn. Each request is signed before its time starts, and each command's time includes its start.

A row with a size is timed at that size, and then at ten times that size. A figure is the low median of 2 to 15
rounds. The group `checksums` shows the server's CPU seconds per GiB instead of milliseconds.

A ratio is MinIO's figure divided by Ballast's. An interface that MinIO lacks is compared with the nearest one that it
has: `ballast` with `mc`, and the admin API and the console with S3 or MinIO's admin API. Ratios below 1 are bold.
So is a growth of more than twice what the job needs, which is 1 or 10. The machine's speed can change between the
two sizes, so compare a growth with MinIO's. The last table sums up the ratios of each group, at both sizes.

The group `settings` has the settings of buckets, `store` has status and administration, and `transfers` has the
commands that move content. The benchmark `growth` times ListBuckets, DeleteBucket and 'ballast user list', and
`clients` times the packages."""

import argparse
import collections
import contextlib
import re
import signal
import statistics
import sys
import time
from pathlib import Path

from hosts import enter_namespaces
from machines import TIMEOUT_SECONDS
from namespaces import new_machines
from options import names_of
from paths import TOP
from report import format_number, print_markdown
from stores import Ballast, Minio, running
from sweep_cases import Case, Site
from sweep_client import encode
from sweep_rows import GROUPS, TITLES, Row
from sweep_steps import Step

ROUNDS_MIN, ROUNDS_MAX = 2, 15
FACTORS = [1, 10]  # of a row's size
Figures = dict[tuple[str, str], float]  # by store and interface
Ratios = list[tuple[float, str]]  # each with the name of its row and interface


def time_once(row: Row, step: Step, case: Case) -> float:
    case.expand(row.needs)
    for earlier in row.before:
        earlier.prepare(case)()
    action = step.prepare(case)
    clock = case.site.cpu_seconds if row.cpu else time.perf_counter
    began = clock()
    output = action()
    seconds = clock() - began
    if row.expect and row.expect not in str(output):
        raise RuntimeError(f"the output lacks {row.expect!r}: {output[:500]!r}")
    return seconds * 1024 / case.n if row.cpu else seconds * 1000


def measure(row: Row, size: int, sites: list[Site], seconds: float) -> Figures:
    """Repeats the row for `seconds` for each step on each store. A step that fails has no figure."""
    runs = [(site, step) for step in row.steps for site in sites if step.on_minio or site is site.ballast]
    samples = collections.defaultdict(list)
    for site, step in runs.copy():
        try:
            samples[site.store.name, step.interface].append(time_once(row, step, Case(site, size)))
        except Exception as error:
            print(f"FAILED: {row.name}: {site.store.name}: {step.interface}: {error!r}", file=sys.stderr)
            runs.remove((site, step))
    end = time.monotonic() + seconds * len(runs)  # without the first round, which creates the kept fixtures
    for finished in range(1, ROUNDS_MAX if seconds else 1):
        if finished >= ROUNDS_MIN and time.monotonic() > end:
            break
        for site, step in runs:
            samples[site.store.name, step.interface].append(time_once(row, step, Case(site, size)))
    return {key: statistics.median_low(values) for key, values in samples.items() if values}


def bold(value: float, is_bad: bool) -> str:
    return f"**{format_number(value)}**" if is_bad else format_number(value)


def peer_of(row: Row, step: Step) -> str:
    """The interface of MinIO that the step is compared with, or none."""
    return next((other.interface for other in row.steps if other.on_minio and other.is_command == step.is_command), "")


def ratios_of(row: Row, size: int, sizes: list[Figures]) -> Ratios:
    return [(theirs / ours, f"{row.name.replace('$n', f'{size * factor:,}')} ({step.interface})")
            for factor, figures in zip(FACTORS, sizes) for step in row.steps
            if (ours := figures.get(("ballast", step.interface))) and
            (theirs := figures.get(("minio", peer_of(row, step))))]


def summary(group: str, ratios: Ratios) -> list[str]:
    values = [value for value, _ in ratios]
    median, (lowest, name) = statistics.median(values), min(ratios)
    return [TITLES.get(group, group), str(len(values)), str(sum(value < 1 for value in values)),
            bold(median, median < 1), f"{bold(lowest, lowest < 1)}, {name}"]


def cells(row: Row, step: Step, sizes: list[Figures]) -> list[str]:
    peer = peer_of(row, step)
    own = [figures.get(("ballast", step.interface)) for figures in sizes]
    result = []
    for ours, figures in zip(own, sizes):
        theirs = figures.get(("minio", peer))
        result += [format_number(ours) if ours else "FAILED",
                   format_number(theirs) if theirs else "FAILED" if peer else "",
                   bold(theirs / ours, theirs < ours) if ours and theirs else ""]
    if own[1:] and own[0] and own[1]:
        needed = 10 if row.linear else 1
        result.append(f"{bold(own[1] / own[0], own[1] / own[0] > 2 * needed)} of {needed}")
    return result + [""] * (7 - len(result))


def run_group(name: str, rows: list[Row], arguments: argparse.Namespace) -> tuple[bool, Ratios]:
    """Prints the group's table. Returns whether every step succeeded, and the ratios."""
    results: list[list[Figures]] = [[] for _ in rows]
    sizes = [max(2, row.size // 10) if arguments.quick and row.size else row.size for row in rows]
    with new_machines(arguments, "ab", arguments.disks) as machines, contextlib.ExitStack() as stack:
        machines[1].environment["MINIO_KMS_SECRET_KEY"] = f"key:{encode(bytes(32))}"  # for SSE-S3
        own = stack.enter_context(Site(stack.enter_context(running(Ballast(machines[:1], arguments))), None))
        sites = [own, stack.enter_context(Site(stack.enter_context(running(Minio(machines[1:], arguments))), own))]
        machines[0].environment["PATH"] += f":{Minio.binaries.resolve()}"  # for mc
        for factor in [1] if arguments.quick else FACTORS:
            for row, size, figures in zip(rows, sizes, results):
                if size or factor == 1:
                    figures.append(measure(row, size * factor, sites, 0 if arguments.quick else arguments.seconds))
                    print(f"({name}: {row.name.replace('$n', str(size * factor))})", file=sys.stderr, flush=True)
    table = [[row.name.replace("$n", f"{size:,}"), step.interface, *cells(row, step, figures)]
             for row, size, figures in zip(rows, sizes, results) for step in row.steps]
    unit = "CPU s/GiB" if rows[0].cpu else "ms"
    print_markdown([name, "interface", unit, "MinIO's", "speed ratio", "at ten times", "MinIO's", "speed ratio",
                    "growth"], table)
    ratios = [ratio for row, size, figures in zip(rows, sizes, results) for ratio in ratios_of(row, size, figures)]
    return not any("FAILED" in line for line in table), ratios


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev bench sweep", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", type=names_of(GROUPS), default=list(GROUPS), help=f"some of: {', '.join(GROUPS)}")
    parser.add_argument("--rows", default="", help="only the rows whose names match this regular expression")
    parser.add_argument("--seconds", type=float, default=0.1, help="for repeating each step (default: %(default)s)")
    parser.add_argument("--disks", type=int, default=1, help="of each store (default: %(default)s)")
    parser.add_argument("--directory", type=Path, default=TOP / "build", help="on the disk to use")
    parser.add_argument("--quick", action="store_true", help="one round at a tiny size, to check that it runs")
    parser.set_defaults(start_seconds=TIMEOUT_SECONDS, ballastd_flags="")
    arguments = parser.parse_args()
    arguments.directory = arguments.directory.resolve()
    if reason := enter_namespaces():
        sys.exit(f"this benchmark needs network namespaces: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the directories are removed
    print("A speed ratio above 1 means that Ballast is faster. MinIO has no figure where no step is like Ballast's.")
    if arguments.quick:
        print("--quick only checks that each step runs. Its figures are single cold requests.")
    groups = {name: [row for row in GROUPS[name] if re.search(arguments.rows, row.name)] for name in arguments.only}
    outcomes = {name: run_group(name, rows, arguments) for name, rows in groups.items() if rows}
    print_markdown(["group", "comparisons", "slower than MinIO", "median ratio", "lowest ratio"],
                   [summary(name, ratios) for name, (_, ratios) in outcomes.items() if ratios])
    return int(not all(succeeded for succeeded, _ in outcomes.values()))


if __name__ == "__main__":
    sys.exit(main())
