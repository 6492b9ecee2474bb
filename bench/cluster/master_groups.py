# SPDX-License-Identifier: Apache-2.0
"""What a larger cluster of ballastd costs: ./dev bench master_groups [--only PART] [--quick] [--json]

  load  the busiest master's CPU time per S3 request, and its memory, in two new clusters of 24 machines. One has its
        number of groups fixed at 1, and the other at 4. All requests go to a machine that is in no group, and by
        default the objects are small enough to need no chunk server, so the processes in the groups work only as
        masters. "Net" excludes what the same process took before: its CPU time while idle, its memory while empty.
        Requests are sent on the same number of connections, and then on the same number for each group, which
        gives the leaders of both clusters batches of the same size.
  idle  the CPU time and memory of a node without requests, in an empty cluster of 3 machines and in one of 24, with
        default settings.

CPU time is that of the whole process, in user space and in the kernel. Memory is RssAnon after --rest-seconds."""

import argparse
import contextlib
import statistics
import sys
import time
from typing import Callable, Iterator

from local_cluster import poll_until
from machines import TIMEOUT_SECONDS, Machine, has_settled_groups
from namespaces import Rows, cpu_seconds, idle_cores, new_machines, new_parser, run_parts
from report import MIB
from stores import BUCKET, Ballast, memory_bytes, running
from wrk_load import CONNECTIONS, LOAD_CONNECTIONS, PAGE, Objects

MACHINES_PER_GROUP, SMALL_CLUSTER = 6, 3
LOAD_GOAL, IDLE_GOAL = 0.35, 2
Figures = dict[str, float]


class GroupedStore(Ballast):
    """Has the automatic number of groups, unless `fixed_groups` is set."""

    fixed_groups = 0

    def set_up(self) -> None:
        first, *others = self.machines
        self.launch(first)
        first.wait_serving()
        if self.fixed_groups:
            first.output("ballast", "settings", "--master-groups", str(self.fixed_groups))
        for machine in others:
            self.launch(machine, "--join", first.invite())
            machine.wait_serving()
        groups = self.fixed_groups or max(1, len(self.machines) // MACHINES_PER_GROUP)
        poll_until(lambda: has_settled_groups(first.master_groups(), groups) and
                   first.run("ballast", "status", "--check").returncode == 0,
                   TIMEOUT_SECONDS, f"the cluster has {groups} groups")

    def with_roles(self, *roles: str) -> list[Machine]:
        nodes = self.machines[0].nodes()
        return [machine for machine in self.machines if nodes[machine.name]["master"] in roles]


@contextlib.contextmanager
def new_cluster(arguments: argparse.Namespace, size: int, fixed_groups: int = 0) -> Iterator[GroupedStore]:
    with new_machines(arguments, [f"m{number}" for number in range(size)]) as machines:
        store = GroupedStore(machines, arguments)
        store.fixed_groups = fixed_groups
        with running(store):
            time.sleep(arguments.rest_seconds)
            yield store


def memory_mib(machines: list[Machine]) -> list[float]:
    return [memory_bytes(machine.processes["ballastd"].pid) / MIB for machine in machines]


def differences(after: list[float], before: list[float]) -> list[float]:
    return [one - other for one, other in zip(after, before)]


def measure_load(arguments: argparse.Namespace, groups: int) -> Figures:
    with new_cluster(arguments, arguments.machines, groups) as store:
        masters, leaders = store.with_roles("leader", "voter"), store.with_roles("leader")
        store.address = f"{store.with_roles('none')[-1].host}:9000"
        objects, numbers = Objects(store, BUCKET, arguments.bytes), range(arguments.objects)
        duration: float = arguments.seconds
        same, scaled = f"{LOAD_CONNECTIONS} connections", f"{CONNECTIONS} connections a group"
        half = len(numbers) // 2
        loads: dict[str, Callable[[], float]] = {  # each returns its number of requests
            f"PUT, {same}": lambda: objects.put(numbers[:half], LOAD_CONNECTIONS).requests,
            f"PUT, {scaled}": lambda: objects.put(numbers[half:], CONNECTIONS * groups).requests,
            f"GET, {same}": lambda: objects.get_rate(numbers, duration, LOAD_CONNECTIONS) * duration,
            f"GET, {scaled}": lambda: objects.get_rate(numbers, duration, CONNECTIONS * groups) * duration,
            f"page of {PAGE:,} keys": lambda: objects.page_rate("first_page", duration) * duration}
        idle, empty = idle_cores(masters, arguments.seconds), memory_mib(masters)
        figures = {}
        for name, load in loads.items():
            begin, before = time.monotonic(), cpu_seconds(masters)
            requests = load()
            used, seconds = differences(cpu_seconds(masters), before), time.monotonic() - begin
            figures[f"CPU per {name}, us"] = 1e6 * max(used) / requests
            figures[f"net CPU per {name}, us"] = (
                1e6 * max(differences(used, [cores * seconds for cores in idle])) / requests)
        time.sleep(arguments.rest_seconds)
        full = memory_mib(masters)
        figures |= {"memory, MiB": max(full), "net memory, MiB": max(differences(full, empty))}
        store.check_count(BUCKET, arguments.objects)
        if store.with_roles("leader") != leaders:
            print(f"warning: with {groups} groups a leader has changed, so the figures are too low", file=sys.stderr)
        return figures


def measure_idle(arguments: argparse.Namespace, size: int) -> Figures:
    with new_cluster(arguments, size) as store:
        samples = {"CPU, % of a core": [100 * cores for cores in idle_cores(store.machines, arguments.seconds)],
                   "memory, MiB": memory_mib(store.machines)}
    summaries: dict[str, Callable[[list[float]], float]] = {"mean": statistics.mean, "busiest node": max}
    return {f"{name}, {which}": summary(values) for name, values in samples.items()
            for which, summary in summaries.items()}


def compare(results: dict[str, Figures], goal: float) -> Rows:
    """The ratio is that of the second result to the first."""
    first, second = results.values()
    return [{"case": case, **{name: figures[case] for name, figures in results.items()},
             "ratio": second[case] / first[case], "goal": goal} for case in first]


def load(arguments: argparse.Namespace) -> Rows:
    return compare({f"groups: {groups}": measure_load(arguments, groups)
                    for groups in (1, arguments.machines // MACHINES_PER_GROUP)}, LOAD_GOAL)


def idle(arguments: argparse.Namespace) -> Rows:
    return compare({f"{size} machines": measure_idle(arguments, size) for size in (SMALL_CLUSTER, arguments.machines)},
                   IDLE_GOAL)


PARTS: dict[str, Callable[[argparse.Namespace], Rows]] = {"load": load, "idle": idle}


def main() -> None:
    parser = new_parser(__doc__, PARTS)
    parser.add_argument("--machines", type=int, default=24, help="of the large cluster, with a group for every six")
    parser.add_argument("--objects", type=int, default=50_000, help="that are written once, then read at random")
    parser.add_argument("--bytes", type=int, default=1024, help="of an object; above 4096, chunk servers work too")
    parser.add_argument("--seconds", type=float, default=10, help="of reading, of listing and of idling")
    parser.add_argument("--rest-seconds", type=float, default=15, help="before idle time and memory are measured")
    parser.add_argument("--start-seconds", type=float, default=TIMEOUT_SECONDS, help="until a store must serve")
    parser.add_argument("--ballastd-flags", default="", help="for every machine of both clusters")
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.machines, arguments.objects, arguments.seconds, arguments.rest_seconds = 12, 2 * PAGE, 2, 1
    if arguments.machines < 2 * MACHINES_PER_GROUP or arguments.objects < PAGE:
        parser.error(f"it needs at least {2 * MACHINES_PER_GROUP} machines and {PAGE} objects")
    run_parts(PARTS, arguments)


if __name__ == "__main__":
    main()
