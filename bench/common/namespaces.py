# SPDX-License-Identifier: Apache-2.0
"""Benchmarks on machines in network namespaces: creates the machines, runs the parts and prints their tables."""

import argparse
import contextlib
import json
import signal
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Callable, Iterable, Iterator, Mapping

from hosts import enter_namespaces
from local_cluster import poll_until
from machines import TIMEOUT_SECONDS, Machine, has_designed_voters
from paths import BINARIES, TOP
from s3_requests import ACCESS_KEY, SECRET_KEY

FOUNDER = {"BALLASTD_ACCESS_KEY": ACCESS_KEY, "BALLASTD_SECRET_KEY": SECRET_KEY, "BALLASTD_BUCKETS": "bench"}
Rows = list[dict[str, Any]]


@contextlib.contextmanager
def new_machines(arguments: argparse.Namespace, names: Iterable[str], disks: int = 1) -> Iterator[list[Machine]]:
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir=arguments.directory) as directory:
        machines = [Machine(name, Path(directory), BINARIES, disks, in_memory=False) for name in names]
        try:
            yield machines
        finally:
            for machine in machines:
                machine.kill()


def wait_settled(machines: list[Machine]) -> None:
    def settled() -> bool:
        time.sleep(0.3)
        return (has_designed_voters(machines[0].nodes()) and
                machines[0].run("ballast", "status", "--check").returncode == 0)
    poll_until(settled, TIMEOUT_SECONDS, "the cluster has its voters and copies")


def cpu_seconds(machines: list[Machine]) -> list[float]:
    """Of each ballastd. The clock's number is that of clock_getcpuclockid(3), which Python lacks."""
    return [time.clock_gettime(~machine.processes["ballastd"].pid << 3 | 2) for machine in machines]


def idle_cores(machines: list[Machine], seconds: float) -> list[float]:
    before = cpu_seconds(machines)
    time.sleep(seconds)
    return [(after - earlier) / seconds for after, earlier in zip(cpu_seconds(machines), before)]


def print_table(part: str, rows: Rows) -> None:
    columns = list(rows[0])[1:]
    print(f"\n| {' | '.join([part, *columns])} |\n{'|---' * (len(columns) + 1)}|")
    for row in rows:
        print(f"| {' | '.join([row['case'], *(f'{row[column]:.2f}' for column in columns)])} |", flush=True)


def new_parser(description: str | None, parts: Iterable[str]) -> argparse.ArgumentParser:
    """A parser with --quick and the flags that run_parts needs."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=list(parts))
    parser.add_argument("--directory", type=Path, default=TOP / "build", help="on the disk to use")
    parser.add_argument("--quick", action="store_true", help="one short round, to check that it runs")
    parser.add_argument("--json", action="store_true")
    return parser


def run_parts(parts: Mapping[str, Callable[[argparse.Namespace], Rows]], arguments: argparse.Namespace) -> None:
    """Runs the selected parts in network namespaces, and prints their tables or JSON."""
    arguments.directory = arguments.directory.resolve()
    if reason := enter_namespaces():
        sys.exit(f"this benchmark needs network namespaces: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the directories are removed
    results = {}
    for name, part in parts.items():
        if arguments.only in (None, name):
            results[name] = part(arguments)
            if not arguments.json:
                print_table(name, results[name])
    if arguments.json:
        print(json.dumps(results, indent=1))
