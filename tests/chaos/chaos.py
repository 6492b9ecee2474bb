#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Torments a cluster of real processes while clients use it, and compares every acknowledged byte.

Processes are killed, paused, cut off from each other; disks fill up, rot, lose files or all they have; servers
are drained. The faults stay within what the system promises to survive: never the last copy of a
chunk, and of masters and shard controllers one disk at a time, if there are three. At the end all
faults cease, everything must heal, and every object is read back. Exit 0: nothing was lost.
The seed decides which faults come when; how they meet with the clients' calls is up to the machine."""

import argparse
import collections
import json
import random
import shutil
import sys
import tempfile
import time
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests" / "harness"))
sys.dont_write_bytecode = True

from hosts import Network, enter_namespaces  # noqa: E402
from local_cluster import ClusterError, poll_until  # noqa: E402
from clients import Client, Workload  # noqa: E402
from disks import Disks  # noqa: E402
from faults import KINDS, Skip, plan  # noqa: E402
from fork_client import ForkClient  # noqa: E402
from world import ChaosCluster, Journal  # noqa: E402

MIB = 1 << 20
SERVERS = 6
AWAY_MAX = 2            # chunk servers under a fault at once
TICK_SECONDS = 0.1
AGAIN_SECONDS = 2       # between two tries to end a fault, or to start what ended by itself
SETTINGS = {"heartbeat-interval": "1s", "grace": "20s", "draft-expiry": "90s"}


def say(text):
    print(f"chaos: {text}", file=sys.stderr, flush=True)


class Running:
    """A fault that has begun."""

    def __init__(self, steps, name, what, end):
        self.steps, self.name, self.what, self.end = steps, name, what, end


class Chaos:
    """Begins and ends the faults, in one thread, and keeps the processes running otherwise."""

    def __init__(self, cluster, workload, journal):
        self.cluster = cluster
        self.workload = workload
        self.journal = journal
        self.disks = Disks(cluster, lambda: not any(name.startswith(("master", "shardctl"))
                                                    for name in self._claims))
        self.counts = collections.Counter()
        self.skipped = collections.Counter()
        self.ended = collections.Counter()
        self.healing_max = 0.0
        self._running = []
        self._renewed = {}     # masters and controllers with new disks: length of their logs before
        self._claims = set()   # processes that a fault has
        self._away = set()     # those of them that do not serve meanwhile
        self._beginning = []   # what the fault that begins now has claimed
        self._hurt_since = None
        self._look_again = 0
        self._start_again = {}

    # --- for faults ----------------------------------------------------------------------------

    def claim(self, rng, kind="", away=True):
        """A process that no other fault has. Not `away`: it goes on serving."""
        names = [name for name in self.cluster.names(kind) if name not in self._claims]
        if away and sum(name.startswith("chunkserver") for name in self._away) >= AWAY_MAX:
            names = [name for name in names if not name.startswith("chunkserver")]
        if not names:
            raise Skip("no process is free")
        return self._take(rng.choice(names), away)

    def claim_all(self):
        return [self._take(name) for name in self.cluster.names() if name not in self._claims]

    def claim_disk(self, rng):
        """A chunk server that may lose all it has."""
        self._wait_for_healing()
        name = self.claim(rng, "chunkserver")
        if self.disks.last_copies(name):
            raise Skip("it would take a last copy")
        self._hurt(self.disks.files(name))
        return name

    def claim_files(self, rng, most, packed=False):
        """Some replicas of one server that may be lost; with `packed`, also those in containers."""
        self._wait_for_healing()
        name = self.claim(rng, "chunkserver")
        others = self.disks.copies(without=name)
        files = {handle: replica for handle, replica in sorted(self.disks.files(name).items())
                 if others[handle] >= 2 and (packed or not replica.packed)}
        if not files:
            raise Skip("no chunk has enough copies")
        handles = rng.sample(sorted(files), min(len(files), rng.randint(1, most)))
        self._hurt(handles)
        return name, [files[handle] for handle in handles]

    def claim_member(self, rng):
        """A master or shard controller whose disk may be lost: the others hold what it had."""
        kind = rng.choice(["master", "shardctl"])
        names = self.cluster.names(kind)
        if len(names) == 1:
            raise Skip("there is only one")
        for name, length in list(self._renewed.items()):
            if name in names and "raft.caught_up" not in self.cluster.log(name)[length:]:
                raise Skip("the last one has not caught up yet")
        name = self.claim(rng, kind)
        self._renewed[name] = len(self.cluster.log(name))
        return name

    def host(self, name):
        """Its address in the network; also says that the fault needs hosts and disks of their own."""
        if not self.cluster.network:
            raise Skip("no namespaces")
        return self.cluster.host(name)

    def order(self, *command):
        done = self.cluster.ballast(*command, "--timeout", "5s", check=False, timeout=60)
        if done.returncode != 0:
            raise Skip(f"{command[0]}: {done.stderr.strip()}")

    def drained(self, server):
        done = self.cluster.ballast("status", "--json", "--timeout", "5s", check=False, timeout=60)
        if done.returncode != 0:
            return False
        drains = [drain for group in json.loads(done.stdout)["maintenance"]
                  for drain in group["drains"] if drain["server_id"] == server]
        return bool(drains) and all(drain["done"] for drain in drains)

    def _take(self, name, away=True):
        self._claims.add(name)
        if away:
            self._away.add(name)
        self._beginning.append(name)
        return name

    def _wait_for_healing(self):
        if self._hurt_since is not None:
            raise Skip("the last loss is not healed yet")

    def _hurt(self, handles):
        self.disks.hurt(handles)
        self._hurt_since = time.monotonic()

    # --- the run -------------------------------------------------------------------------------

    def run(self, schedule, seconds):
        begin = time.monotonic()
        schedule = collections.deque(schedule)
        progress = 10
        while time.monotonic() - begin < seconds and not self.workload.violations:
            now = time.monotonic() - begin
            if schedule and schedule[0].at <= now:
                self._begin(schedule.popleft())
            self.tick()
            if now >= progress:
                progress = now + 10
                under_way = ", ".join(fault.what for fault in self._running) or "none"
                say(f"{now:4.0f} s: {sum(self.workload.operations.values())} calls, "
                    f"{sum(self.workload.errors.values())} errors, {sum(self.counts.values())} "
                    f"faults; under way: {under_way}")
            time.sleep(TICK_SECONDS)

    def end_all(self, timeout):
        for fault in self._running:
            fault.end = 0
        poll_until(lambda: self.tick() or not self._running, timeout, "the faults do not end")

    def _begin(self, planned):
        self._beginning = []
        rng = random.Random(planned.seed)
        name = planned.kind.__name__
        steps = planned.kind(self, rng)
        try:
            what = f"{name} {next(steps)}"
        except Skip as why:
            self.journal.write("fault", f"no {name}: {why}")
            self.skipped[f"{name}: {str(why)[:60]}"] += 1
            self._free(self._beginning)
            return
        self.journal.write("fault", f"{what}, for {planned.seconds:.1f} s")
        self.counts[name] += 1
        self._running.append(
            Running(steps, self._beginning, what, time.monotonic() + planned.seconds))

    def _free(self, names):
        for name in names:
            self._claims.discard(name)
            self._away.discard(name)

    def tick(self):
        for fault in [fault for fault in self._running if fault.end <= time.monotonic()]:
            waits = next(fault.steps, None)
            if waits is None:
                self.journal.write("fault", f"over: {fault.what}")
                self._free(fault.name)
                self._running.remove(fault)
            else:
                fault.end = time.monotonic() + AGAIN_SECONDS
        self._start_what_ended()
        if self._hurt_since is None or time.monotonic() < self._look_again:
            return
        self._look_again = time.monotonic() + AGAIN_SECONDS
        if self.disks.healed():
            seconds = time.monotonic() - self._hurt_since
            self.healing_max = max(self.healing_max, seconds)
            self.journal.write("fault", f"healed after {seconds:.1f} s")
            self._hurt_since = None

    def _start_what_ended(self):
        """As the system's service manager would."""
        for name, last in self.cluster.ended_by_themselves():
            if name not in self._claims and self._start_again.get(name, 0) <= time.monotonic():
                self.journal.write(f"{name} ended by itself: {last}")
                self.ended[f"{name}: {last[-100:]}"] += 1
                self._start_again[name] = time.monotonic() + AGAIN_SECONDS
                self.cluster.start_process(name)


def check_in_the_end(chaos, workload, patience, leave_surplus):
    """Everything heals by itself, by the disks too, and every object is there."""
    ballast = chaos.cluster.ballast
    deep = ["--deep"] if "--deep" in ballast("fsck", "--help").stdout else []

    def fsck(*flags):
        done = ballast("fsck", *flags, "--timeout", "20s", check=False, timeout=600)
        lines = (done.stdout + done.stderr).strip().splitlines() if done.returncode else []
        if leave_surplus and any("surplus" in line for line in lines):
            lines = [line for line in lines if "surplus" not in line and " findings" not in line]
        return "; ".join(lines)

    def disks():
        return "; ".join(chaos.disks.short(
            [key.name for key in workload.keys if None not in key.may_be]))

    # Servers that were replaced never come back: an operator says so, where masters would wait for them
    # before they repair more than last copies (docs/design/repair.md#re-replication).
    ballast("repair", "all", "--timeout", "60s")
    begin = time.monotonic()
    for what, finds in (("fsck", fsck), ("fsck --deep", lambda: fsck(*deep)), ("disks", disks)):
        found, end = "", time.monotonic() + patience
        while True:
            chaos.tick()
            before, found = found, finds()
            if found != before:
                chaos.journal.write("end", what, found or "is content")
            if not found:
                break
            if time.monotonic() > end:
                workload.violation(f"not healed after {patience:.0f} s: {what}: {found[:1000]}")
                break
            time.sleep(1)
    say(f"healed {time.monotonic() - begin:.1f} s after the last fault; reading "
        f"{len(workload.keys)} objects")
    for key in workload.keys:
        if not workload.read(key, whole=True):
            workload.violation(f"{key.name} cannot be read in the end")


def summary(chaos, workload, seed, journal):
    operations = ", ".join(f"{count} {name}" for name, count in workload.operations.most_common())
    faults = ", ".join(f"{count} {name}" for name, count in chaos.counts.most_common())
    say(f"seed {seed}: {sum(workload.operations.values())} calls ({operations}), the slowest "
        f"{workload.slowest[1]} in {workload.slowest[0]:.1f} s")
    say(f"{sum(chaos.counts.values())} faults: {faults}")
    say(f"the slowest healing of a loss took {chaos.healing_max:.1f} s")
    for title, counter in (("errors that clients saw", workload.errors),
                           ("processes that ended by themselves", chaos.ended),
                           ("faults left out", chaos.skipped)):
        say(f"{title}: {sum(counter.values())}")
        for text, count in counter.most_common(20):
            say(f"  {count:4} {text}")
    for text in workload.violations:
        say(f"VIOLATION: {text}")
    say(f"NOT all is well; {journal.path} has what happened" if workload.violations
        else "all is well: every acknowledged byte came back")


def options():
    parser = argparse.ArgumentParser(prog="./dev chaos", description=__doc__.split("\n\n")[0])
    parser.add_argument("minutes", type=float, nargs="?", default=5, help="default 5")
    parser.add_argument("--seed", type=int, help="of the schedule of faults; default: any")
    parser.add_argument("--masters", type=int, default=3, choices=(1, 3, 5),
                        help="masters, and as many shard controllers, default 3")
    parser.add_argument("--clients", type=int, default=3, help="besides the one that uses forks, default 3")
    parser.add_argument("--pause", type=float, default=0.2,
                        help="mean seconds between two calls of a client, default 0.2")
    parser.add_argument("--gap", type=float, default=3,
                        help="mean seconds between two faults, default 3")
    parser.add_argument("--faults", nargs="+", metavar="KIND",
                        help=f"only these: {' '.join(kind.__name__ for kind in KINDS)}")
    parser.add_argument("--patience", type=float, default=300,
                        help="seconds that healing may take in the end, default 300")
    parser.add_argument("--leave-surplus", action="store_true",
                        help="do not wait in the end until copies too many are gone")
    parser.add_argument("--folder", help="for disks, logs and the journal; default below $TMPDIR, "
                        "removed if all is well")
    return parser.parse_args()


def main():
    arguments = options()
    if arguments.seed is None:
        arguments.seed = random.SystemRandom().randrange(1_000_000)
        sys.argv += ["--seed", str(arguments.seed)]  # for the same in namespaces
    without = enter_namespaces()
    if without:
        say(f"[  OMITTED ] partitions, full disks and unmounted folders: {without}")
    schedule = list(plan(arguments.seed, arguments.minutes * 60, arguments.gap, arguments.faults))

    folder = Path(arguments.folder or tempfile.mkdtemp(prefix="ballast-chaos-"))
    folder.mkdir(parents=True, exist_ok=True)
    journal = Journal(folder / "journal")
    say(f"seed {arguments.seed}, {arguments.minutes:g} minutes, {len(schedule)} faults planned; "
        f"{journal.path}")
    cluster = ChaosCluster(folder / "cluster", None if without else Network(), 400 * MIB)
    workload = Workload(cluster, journal, arguments.seed)
    chaos = Chaos(cluster, workload, journal)
    clients = [Client(workload, number, arguments.pause) for number in range(arguments.clients)]
    clients.append(ForkClient(workload, arguments.clients, arguments.pause / 4))
    try:
        cluster.start(servers=SERVERS, shards=16, settings=SETTINGS, timeout=120,
                      masters=arguments.masters)
        for client in clients:
            client.start()
        try:
            chaos.run(schedule, arguments.minutes * 60)
            chaos.end_all(arguments.patience)
        finally:
            workload.stop.set()
        for client in clients:
            client.join()
        check_in_the_end(chaos, workload, arguments.patience, arguments.leave_surplus)
        summary(chaos, workload, arguments.seed, journal)
        if workload.violations:
            cluster.save_disks(folder / "disks")
    finally:
        cluster.stop()
    if not workload.violations and not arguments.folder:
        cluster.wipe()
        shutil.rmtree(folder)
    return 1 if workload.violations else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except ClusterError as error:
        say(str(error))
        sys.exit(1)
