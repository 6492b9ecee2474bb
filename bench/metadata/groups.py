# SPDX-License-Identifier: Apache-2.0
"""Replicated small values: ./dev bench groups [--pairs N] [--seconds S] [--kills N] [--away S]
[--full S] [--objects N] [--only PART] [--alone] [--json]

Three masters of ours beside three members of etcd as it comes: on the disk that holds --scratch, both
with fsync, on loopback, the same program as client (meta_bench). Parts:
  load      puts and linearizable gets of 100 B, in turns: --pairs times all rows of one, then of the
            other, which stands still meanwhile. Clients are closed loops. A batch is one call: of 512
            puts, or with etcd a Txn of 128, the most that it takes.
  failover  one client writes new keys one after another, and tries again each 10 ms at every member;
            the leader is killed (kill -9) --kills times: from then to the next acknowledged write.
            Ours also stops as often as planned (SIGTERM): the longest time between two acknowledged
            writes. At the end every acknowledged value is read back.
  away      --objects exist, and one client writes as above; a follower is killed and started again
            --away seconds later: from then until it lacks nothing of the log, and the longest time
            between two acknowledged writes from its death until then.
  full      64 clients put without a pause for --full seconds, and nothing fails: how many leaders
            were elected all the same.

--alone leaves etcd out, and with it the load. Times between writes of less than 5 ms count as 0. A
ratio is the median of the ratios of pairs."""

import argparse
import json
import math
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

from local_cluster import Cluster, free_ports, poll_until
from paths import TOP

KEYS = 100_000
BATCHES, SINGLE = "put in batches, 1 client", "put, 64 clients"
ROWS = {  # name: (flags of meta_bench, goal of the ratio)
    "put, 1 client": (["--operation", "put", "--clients", "1"], None),
    SINGLE: (["--operation", "put", "--clients", "64"], 1.5),
    BATCHES: (["--operation", "batch", "--clients", "1"], None),
    "get, 1 client": (["--operation", "get", "--clients", "1"], None),
    "get, 64 clients": (["--operation", "get", "--clients", "64"], 2.5),
}


class Group:
    """Three members, by their addresses."""

    def bench(self, *arguments):
        return [self.binaries / "meta_bench", *self.flags, *map(str, arguments)]

    def ask(self, *arguments):
        done = subprocess.run(self.bench(*arguments), check=True, stdout=subprocess.PIPE, text=True)
        return json.loads(done.stdout)

    def measure(self, *arguments):
        return self.ask(*arguments)

    def leader(self):
        """Waits until one leads, and returns what it says of itself."""
        found = []

        def one_leads():
            found[:] = [m for m in self.ask("--operation", "members") if m["leads"]]
            return len(found) == 1
        poll_until(one_leads, 60, f"{self.name} has no leader")
        return found[0]

    def settled(self):
        """Waits until all members are there and nothing has changed for a moment; the leader."""
        def same_again():
            before = self.leader()
            time.sleep(0.3)
            members = self.ask("--operation", "members")
            return (all(m["leads"] is not None for m in members)
                    and any(m["leads"] and m["term"] == before["term"] for m in members))
        poll_until(same_again, 60, f"{self.name} does not settle")
        return self.leader()

    def signal_all(self, number):
        for pid in self.pids():
            os.kill(pid, number)


class Ballast(Group):
    name = "ballast"
    batch = 512

    def __init__(self, folder, _):
        self.cluster = Cluster(folder, die_with_parent=True)
        self.cluster.start(servers=0, masters=3)
        self.cluster.ballast("put", "-", "ready", input="")  # waits until the shards are served
        self.binaries = self.cluster.binaries
        self.flags = ["--cluster", self.cluster.shardctl]

    def _name(self, address):
        return next(name for name in self.cluster.names("master")
                    if self.cluster.address(name) == address)

    def pids(self):
        return [self.cluster.pid(name) for name in self.cluster.running()]

    def kill(self, address):
        self.cluster.kill_process(self._name(address))

    def end(self, address):
        self.cluster.stop_process(self._name(address))

    def start(self, address):
        self.cluster.start_process(self._name(address))

    def stop(self):
        self.signal_all(signal.SIGCONT)
        self.cluster.stop()


class Etcd(Group):
    name = "etcd"
    batch = 128

    def __init__(self, folder, program):
        self.binaries = Cluster(folder).binaries
        ports = free_ports(6)
        peers = ",".join(f"m{n}=http://127.0.0.1:{port}" for n, port in enumerate(ports[3:]))
        self.commands = {}
        for n, (client, peer) in enumerate(zip(ports[:3], ports[3:])):
            self.commands[f"127.0.0.1:{client}"] = [
                program, "--name", f"m{n}", "--data-dir", str(folder / f"m{n}"),
                "--listen-client-urls", f"http://127.0.0.1:{client}",
                "--advertise-client-urls", f"http://127.0.0.1:{client}",
                "--listen-peer-urls", f"http://127.0.0.1:{peer}",
                "--initial-advertise-peer-urls", f"http://127.0.0.1:{peer}",
                "--initial-cluster", peers, "--logger", "zap", "--log-level", "error"]
        self.flags = ["--etcd", ",".join(self.commands)]
        self.processes = {}
        for address in self.commands:
            self.start(address)

    def pids(self):
        return [process.pid for process in self.processes.values()]

    def kill(self, address):
        self.processes[address].kill()
        self.processes[address].wait()

    def start(self, address):
        self.processes[address] = subprocess.Popen(self.commands[address],
                                                   stderr=subprocess.DEVNULL)

    def measure(self, *arguments):
        """Its API does not tell how often it synced; its metrics do."""
        leader = self.leader()["address"]
        before = self._syncs(leader)
        row = self.ask(*arguments)
        return {**row, "syncs_per_put": (self._syncs(leader) - before) / row["operations"]}

    @staticmethod
    def _syncs(address):
        with urllib.request.urlopen(f"http://{address}/metrics") as page:
            return next(float(line.split()[1]) for line in page.read().decode().splitlines()
                        if line.startswith("etcd_disk_wal_fsync_duration_seconds_count"))

    def stop(self):
        for address in self.processes:
            self.kill(address)


# --- load ----------------------------------------------------------------------------------------

def measure_all(group, arguments):
    """All rows once. Says also how many elections there were meanwhile."""
    begin = group.settled()
    rows = {}
    for name, (flags, _) in ROWS.items():
        rows[name] = group.measure(*flags, "--time", f"{arguments.seconds}s", "--keys", KEYS,
                                   "--batch", group.batch, *arguments.flag)
    return rows, group.leader()["term"] - begin["term"]


def load(groups, arguments):
    for group in groups:
        group.settled()
        group.ask("--operation", "load", "--keys", KEYS, "--batch", group.batch)
        group.signal_all(signal.SIGSTOP)
    runs = {group.name: [] for group in groups}
    elections = {group.name: 0 for group in groups}
    for _ in range(arguments.pairs):
        for group in groups:
            group.signal_all(signal.SIGCONT)
            rows, count = measure_all(group, arguments)
            group.signal_all(signal.SIGSTOP)
            runs[group.name].append(rows)
            elections[group.name] += count

    def compare(name, with_name, goal):
        ratios = [ours[name]["per_second"] / theirs[with_name]["per_second"]
                  for ours, theirs in zip(runs["ballast"], runs["etcd"])]
        return {"ratio": statistics.median(ratios), "ratio_min": min(ratios),
                "ratio_max": max(ratios), "goal": goal}

    result = {"elections": elections, "batches_to_single": compare(BATCHES, SINGLE, 10)}
    for name, (_, goal) in ROWS.items():
        row = {key: {one: statistics.median(run[name][key] for run in runs[one]) for one in runs}
               for key in ("per_second", "p50_us", "p99_us", "syncs_per_put")}
        result[name] = {**row, **compare(name, name, goal)}
    return result


# --- failover ------------------------------------------------------------------------------------

def take_away(group, how, times):
    """Ends the leader in this way, so often, and starts it again. When it did."""
    moments = []
    for _ in range(times):
        leader = group.settled()["address"]
        moments.append(time.monotonic())
        how(leader)
        group.leader()
        group.start(leader)
    group.settled()
    return moments


def start_writer(group):
    """It writes until communicate() ends its standard input, and then says how it went."""
    group.settled()
    return subprocess.Popen(group.bench("--operation", "steady"), stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE, text=True)


def failover(group, arguments):
    writer = start_writer(group)
    kills = take_away(group, group.kill, arguments.kills)
    ends = take_away(group, group.end, arguments.kills) if hasattr(group, "end") else []
    said = json.loads(writer.communicate()[0])
    # A pause that began before the moment, or while the last answers were on their way.
    waits = [max((end - moment for begin, end in said["pauses"]
                  if end > moment and begin < moment + 0.05), default=0) for moment in kills]
    gaps = [max((end - begin for begin, end in said["pauses"] if moment < end < moment + 1),
                default=0) for moment in ends]
    return {"writes": said["writes"], "lost": said["lost"], "kill_to_next_write_s": sorted(waits),
            "gap_at_planned_stop_s": sorted(gaps)}


# --- away ----------------------------------------------------------------------------------------

def away(group, arguments):
    group.settled()
    group.ask("--operation", "load", "--keys", arguments.objects, "--batch", group.batch)
    writer = start_writer(group)
    group.settled()
    follower = next(m["address"] for m in group.ask("--operation", "members") if not m["leads"])
    killed = time.monotonic()
    group.kill(follower)
    time.sleep(arguments.away)
    started = time.monotonic()
    group.start(follower)
    group.ask("--operation", "caught-up")
    caught_up = time.monotonic()
    said = json.loads(writer.communicate()[0])
    gap = max((end - begin for begin, end in said["pauses"] if end > killed and begin < caught_up),
              default=0)
    return {"writes": said["writes"], "lost": said["lost"], "caught_up_after_s": caught_up - started,
            "longest_gap_s": gap}


# --- full ----------------------------------------------------------------------------------------

def full(group, arguments):
    begin = group.settled()
    row = group.measure(*ROWS[SINGLE][0], "--time", f"{arguments.full}s", "--keys", KEYS)
    return {"elections": group.settled()["term"] - begin["term"], "seconds": arguments.full, **row}


# --- all -----------------------------------------------------------------------------------------

def print_load(result):
    print(f"{'':26}{'ballast':>10}{'etcd':>10}{'ratio':>7}{'goal':>6}"
          f"{'p50, p99 us':>18}{'etcd':>16}{'fsyncs/put':>12}{'etcd':>7}")
    for name in ROWS:
        row = result[name]
        rate, p50, p99, syncs = (row[k] for k in
                                 ("per_second", "p50_us", "p99_us", "syncs_per_put"))
        print(f"{name:26}{rate['ballast']:10.0f}{rate['etcd']:10.0f}{row['ratio']:7.2f}"
              f"{row['goal'] or '':>6}"
              f"{p50['ballast']:11.0f},{p99['ballast']:6.0f}{p50['etcd']:9.0f},{p99['etcd']:6.0f}"
              f"{syncs['ballast']:12.3f}{syncs['etcd']:7.3f}")
    batches = result["batches_to_single"]
    print(f"ballast in batches / etcd with 64 clients: {batches['ratio']:.1f}, goal {batches['goal']}")
    print("elections meanwhile: " +
          ", ".join(f"{name} {count}" for name, count in result["elections"].items()))


def print_failover(result):
    for name, row in result.items():
        for what in ("kill_to_next_write_s", "gap_at_planned_stop_s"):
            if row[what]:
                p99 = row[what][math.ceil(0.99 * len(row[what])) - 1]
                print(f"{name:8}{what:24}median {1e3 * statistics.median(row[what]):5.0f} ms, "
                      f"p99 {1e3 * p99:5.0f}, max {1e3 * row[what][-1]:5.0f} of {len(row[what])}")
        print_writes(name, row)


def print_away(result):
    for name, row in result.items():
        print(f"{name:8}lacks nothing {row['caught_up_after_s']:.2f} s after its start; longest time "
              f"between two writes {1e3 * row['longest_gap_s']:.0f} ms")
        print_writes(name, row)


def print_full(result):
    for name, row in result.items():
        print(f"{name:8}{row['elections']} elections in {row['seconds']:.0f} s of "
              f"{row['per_second']:.0f} puts a second")


def print_writes(name, row):
    print(f"{name:8}{row['writes']} writes acknowledged, {row['lost']} of them lost")


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pairs", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2)
    parser.add_argument("--kills", type=int, default=20)
    parser.add_argument("--away", type=float, default=10, metavar="SECONDS")
    parser.add_argument("--full", type=float, default=60, metavar="SECONDS")
    parser.add_argument("--objects", type=int, default=KEYS)
    parser.add_argument("--only", choices=("load", "failover", "away", "full"))
    parser.add_argument("--alone", action="store_true", help="without etcd")
    parser.add_argument("--flag", action="append", default=[], help="of meta_bench, for all rows")
    parser.add_argument("--etcd", default="etcd", help="the program")
    parser.add_argument("--scratch", default=str(TOP / "build"))
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    if arguments.alone and arguments.only == "load":
        parser.error("the load is a comparison")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that what was started is ended
    result = {}
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir=arguments.scratch) as folder:
        if arguments.only in (None, "load") and not arguments.alone:
            groups = []
            try:
                for kind in (Ballast, Etcd):
                    groups.append(kind(Path(folder) / f"load-{kind.name}", arguments.etcd))
                result["load"] = load(groups, arguments)
            finally:
                for group in groups:
                    group.stop()
        for part in (failover, away, full):
            if arguments.only not in (None, part.__name__):
                continue
            rows = result[part.__name__] = {}
            for kind in (Ballast,) if arguments.alone else (Ballast, Etcd):
                group = kind(Path(folder) / f"{part.__name__}-{kind.name}", arguments.etcd)
                try:
                    rows[kind.name] = part(group, arguments)
                finally:
                    group.stop()
    if arguments.json:
        print(json.dumps(result, indent=1))
        return
    for part, show in (("load", print_load), ("failover", print_failover), ("away", print_away),
                       ("full", print_full)):
        if part in result:
            show(result[part])


if __name__ == "__main__":
    main()
