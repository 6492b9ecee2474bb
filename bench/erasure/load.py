# SPDX-License-Identifier: Apache-2.0
"""Ballast and MinIO under a growing number of connections: ./dev bench load

The stores are those of ./dev bench erasure --only cluster: three machines with two disks each and default settings.
All requests go to the first machine. Each connection PUTs objects of 4 MiB for --seconds, and at least one. Another
connection PUTs 100 KiB beside them, with pauses of 50 ms. Nothing is retried. A round needs about 12 GiB of disk.

A rate counts the successes up to the last response, and p99 covers all responses. Failures do not include SlowDown.
Connections and anonymous memory are sampled twice a second. New connections include the probes of open ports.
--cores and --memory need the right to create control groups, and --sites needs /dev/net/tun."""

import argparse
import contextlib
import http.client
import os
import re
import resource
import signal
import sys
import time
import traceback
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from typing import Callable

from control_group import ControlGroup
from erasure_layouts import warm_up
from erasure_stores import DISKS, STORES, CodedBallast
from hosts import enter_namespaces
from load_client import OK, SLOW_DOWN, Clients, Responses
from load_plot import Curves, draw
from machines import TIMEOUT_SECONDS, Machine
from namespaces import new_machines
from options import names_of
from paths import TOP, ballast_version
from report import MIB, Report
from sites import distant_sites
from stores import Store, memory_bytes, running

NAMES = ["ballast", "minio"]
SMALL_BYTES, SMALL_PAUSE_SECONDS = 100 << 10, 0.05
SAMPLE_SECONDS = 0.5
METRICS_PORT = 9100
PLOTTED = ["PUT 4 MiB, per second", "PUT 4 MiB, p99, ms", "PUT 100 KiB beside PUTs, p99, ms"]


def numbers(text: str) -> list[int]:
    return [int(word) for word in text.split(",")]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--connections", type=numbers, default="1,8,32,200,1000", help="default: %(default)s")
    parser.add_argument("--stores", type=names_of(NAMES), default=NAMES, help=f"some of {','.join(NAMES)}")
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=4, help="during which new requests start")
    parser.add_argument("--get", action="store_true", help="also read the objects")
    parser.add_argument("--cores", type=float, help="a CPU quota for the three machines together, such as 0.5")
    parser.add_argument("--memory", type=int, metavar="MIB", help="a memory limit for each machine")
    parser.add_argument("--sites", type=numbers, nargs="?", const="30,55,80", metavar="AB,AC,BC",
                        help="round-trip times between the machines in ms; without a value, %(const)s")
    parser.add_argument("--congestion", default="cubic", help="the clients' TCP algorithm; default: %(default)s")
    parser.add_argument("--plot", type=Path, default=TOP / "build/load.svg", help="default: build/load.svg")
    parser.add_argument("--ballastd-flags", default="", help="as --ballastd-flags='--a 1'")
    parser.add_argument("--directory", type=Path, default=TOP / "build", help="on the disk to use")
    parser.add_argument("--quick", action="store_true", help="one short round, to check that it runs")
    parser.set_defaults(separate_programs=False, https=False, start_seconds=TIMEOUT_SECONDS)
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.rounds, arguments.seconds, arguments.connections = 1, 0.3, [1, 8]
    if any(value is not None and value <= 0 for value in (arguments.rounds, arguments.seconds, arguments.cores,
                                                          arguments.memory, *arguments.connections)):
        parser.error("--connections, --rounds, --seconds, --cores and --memory must be positive")
    if arguments.sites and (len(arguments.sites) != 3 or min(arguments.sites) < 0):
        parser.error("--sites needs three round-trip times")
    arguments.directory = arguments.directory.resolve()
    arguments.ballastd_flags += f" --metrics-address 0.0.0.0:{METRICS_PORT}"
    return arguments


def limit_machines(machines: list[Machine], arguments: argparse.Namespace, cleanup: contextlib.ExitStack) -> None:
    def new_group(controller: str, members: list[Machine]) -> ControlGroup:
        group = ControlGroup(controller)
        cleanup.callback(group.remove)
        if group.unified and arguments.cores and arguments.memory:
            sys.exit("with control groups of version 2, give either --cores or --memory")
        for member in members:
            member.server_prefix += group.prefix
        return group

    if arguments.cores:
        new_group("cpu", machines).limit_cpu(arguments.cores)
    for machine in machines if arguments.memory else []:
        new_group("memory", [machine]).limit_memory(arguments.memory * MIB)
    if arguments.sites:
        cleanup.enter_context(distant_sites(machines, arguments.sites))


def live_servers(store: Store) -> list[int]:
    return [server.pid for machine in store.machines for server in machine.processes.values() if server.poll() is None]


def tcp_counters(store: Store, name: str) -> int:
    """The sum over the machines."""
    total = 0
    for pid in live_servers(store):
        with contextlib.suppress(OSError):  # it has just been killed
            total += tcp_counter(pid, name)
    return total


def tcp_counter(pid: int, name: str) -> int:
    names, values = re.findall(r"^Tcp: (.*)", Path(f"/proc/{pid}/net/snmp").read_text(), re.M)
    return int(values.split()[names.split().index(name)])


def internal_connections(store: Store) -> int:
    """Each has two ends on the machines, while a client's has one of them here."""
    return (tcp_counters(store, "CurrEstab") - tcp_counter(os.getpid(), "CurrEstab")) // 2


def raft_terms(store: Store) -> int:
    """The sum over the consensus groups."""
    connection = http.client.HTTPConnection(store.machines[0].host, METRICS_PORT, TIMEOUT_SECONDS)
    with contextlib.closing(connection):
        connection.request("GET", "/metrics")
        terms = re.findall(rb"^ballast_raft_term\S* (\d+)", connection.getresponse().read(), re.M)
    if not terms:
        raise RuntimeError("the metrics have no Raft terms")
    return sum(map(int, terms))


def measure_step(store: Store, connections: int, report: Report) -> None:
    outcomes, samples = Responses(), []

    def measure(method: str, load: Callable[[Callable[[], bool]], Responses]) -> Responses:
        os.sync()
        end: float = time.monotonic() + store.arguments.seconds
        with ThreadPoolExecutor(2) as threads:
            large = threads.submit(load, lambda: time.monotonic() > end)
            small = threads.submit(Clients(store, SMALL_BYTES, 1).put, large.done, SMALL_PAUSE_SECONDS)
            while True:
                ended = wait([large], SAMPLE_SECONDS).done
                samples.append((internal_connections(store), max(map(memory_bytes, live_servers(store)), default=0)))
                if ended:
                    break
        report.add(store.name, f"{method} 4 MiB, per second", large.result().rate())
        report.add(store.name, f"{method} 4 MiB, p99, ms", large.result().p99_ms())
        report.add(store.name, f"PUT 100 KiB beside {method}s, p99, ms", small.result().p99_ms())
        outcomes.extend(large.result() + small.result())
        return large.result()

    terms = raft_terms(store) if isinstance(store, CodedBallast) else None
    opened = tcp_counters(store, "ActiveOpens")
    clients = Clients(store, 4 * MIB, connections)
    stored = [one.number for one in measure("PUT", clients.put) if one.outcome == OK]
    if store.arguments.get and stored:
        measure("GET", lambda over: clients.get(stored, over))
    counts = outcomes.outcomes()
    del counts[OK]
    report.add(store.name, SLOW_DOWN, counts.pop(SLOW_DOWN, 0))
    report.add(store.name, "failures", counts.total())
    if counts:
        print(f"({dict(counts)})", file=sys.stderr)
    report.add(store.name, "peak memory of a machine, MiB", max(memory for _, memory in samples) / MIB)
    if len(live_servers(store)) < len(store.machines):
        raise RuntimeError(f"a server of {store.name} has exited or was killed")
    report.add(store.name, "connections within the cluster, peak", max(count for count, _ in samples))
    report.add(store.name, "connections within the cluster, new", tcp_counters(store, "ActiveOpens") - opened)
    if terms is not None:
        report.add(store.name, "elections", raft_terms(store) - terms)


def sweep(name: str, arguments: argparse.Namespace, reports: dict[int, Report]) -> None:
    with contextlib.ExitStack() as limits, new_machines(arguments, "abc", DISKS // 3) as machines:
        limit_machines(machines, arguments, limits)
        with running(STORES[name](machines, arguments)) as store:
            warm_up(store)
            for connections, report in reports.items():
                measure_step(store, connections, report)


def curves_of(row: str, reports: dict[int, Report]) -> Curves:
    curves: Curves = {}
    for connections, report in reports.items():
        for store in report.rows.get(row, {}):
            curves.setdefault(store, []).append((connections, report.median(store, row)))
    return curves


def title_of(arguments: argparse.Namespace) -> str:
    return ", ".join(filter(None, [
        f"Three machines, version {ballast_version()}", arguments.cores and f"{arguments.cores:g} cores in all",
        arguments.memory and f"{arguments.memory} MiB each",
        arguments.sites and f"{min(arguments.sites)} to {max(arguments.sites)} ms apart"]))


def main() -> int:
    arguments = parse_arguments()
    if reason := enter_namespaces():
        sys.exit(f"this benchmark needs network namespaces: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the directories are removed
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    reports = {count: Report(f"{count:,} connection{'s' * (count > 1)}") for count in arguments.connections}
    failed = False
    for turn in range(arguments.rounds):
        for name in arguments.stores[::-1] if turn % 2 else arguments.stores:
            try:
                sweep(name, arguments, reports)
            except Exception:
                traceback.print_exc()
                failed = True
    title = title_of(arguments) + (", with failed rounds" if failed else "")
    print(title)
    for report in reports.values():
        report.print_table()
    if all((panels := {row: curves_of(row, reports) for row in PLOTTED}).values()):
        draw(arguments.plot, title, panels)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
