# SPDX-License-Identifier: Apache-2.0
"""Ballast beside its peers: ./dev bench peers [--only PART] [--pairs N] [--quick] [--plot FILE] [--json]

Both sides as they come, on this machine, in turns, --pairs times. Parts:
  objects  256 KiB, 16 threads of one process
  large    1 GiB, one thread
  sizes    1 KiB to 1 GiB, 16 threads or as many as there are objects; draws --plot, too
  heal     4 GiB in 64 chunks; one of the chunk servers is killed (kill -9): until all is whole again
  small    100 B, 64 threads of one process, durable puts and linearizable gets, on the disk that holds
           --scratch; three masters beside three members of etcd, which stand still in turn
All but the last: MooseFS by its client library, 4 chunk servers, 2 copies, on tmpfs, where an fsync is
nothing. Each turn starts a cluster of its own, and nothing of the other side runs meanwhile. Memory that a
turn fills is held beforehand, so that no side waits for the host's pages.

A client on a chunk server's machine does without the network, which MooseFS has no way for: "Ballast by the
network" is the same client kept from that (as root only). Ratios are medians of those of pairs; above 1,
Ballast is the faster."""

import argparse
import contextlib
import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import size_plot
from chunk_replicas import replicas
from copy_watch import MIB, Cluster, HeldMemory, LogFollower
from moosefs import MooseFs
from paths import TOP

sys.path.insert(0, str(TOP / "bench/metadata"))

import groups  # noqa: E402

BINARIES = TOP / "build/release/bin"
KIB = 1 << 10
SERVERS = 4
COPIES = 2
VICTIM = "chunkserver1"


class Ballast:
    name = "Ballast"
    flags = []

    def __init__(self, folder, _):
        self.cluster = Cluster(folder / "cluster", BINARIES, die_with_parent=True)
        self.cluster.start(servers=SERVERS, settings={"default-replicas": COPIES,
                                                      "min-replicas": COPIES})
        self.client = ["--cluster", self.cluster.shardctl, *self.flags]

    def stop(self):
        self.cluster.stop()

    def heal(self, _, held):
        log = LogFollower(self.cluster.folder / "master1.log")
        lost = len(replicas(self.cluster.path(VICTIM)))
        held.release()  # last copies are not left alone until the death is certain
        begin = time.time()
        self.cluster.kill_process(VICTIM)
        copied = log.wait(lost, 600, "the copies", "master.replica_copied", purpose="repair")
        return copied[0][0] - begin, copied[lost - 1][0] - begin


class BallastByNetwork(Ballast):
    name = "Ballast by the network"
    flags = ["--network"]


class Moose(MooseFs):
    name = "MooseFS"

    def __init__(self, folder, arguments):
        super().__init__(folder, arguments.moosefs, SERVERS)
        self.client = ["--moosefs", self.master, "--library", self.library]

    def heal(self, chunks, held):
        held.release()  # it notices at once
        begin = time.time()
        self.kill(VICTIM)
        left = self.whole_copies(0)
        noticed = None
        while self.whole_copies(64 * MIB) < COPIES * chunks:
            if noticed is None and self.whole_copies(0) > left:
                noticed = time.time() - begin
            if time.time() > begin + 600:
                sys.exit("peers: MooseFS does not heal")
            time.sleep(0.1)  # looking takes time of the cores that copy
        end = time.time() - begin
        return noticed or end, end


def bench(client, operation, **flags):
    """What objects_bench says of one operation."""
    words = [word for name, value in flags.items() for word in (f"--{name}", str(value))]
    done = subprocess.run([BINARIES / "objects_bench", *client, "--operations", operation, *words],
                          stdout=subprocess.PIPE, text=True, check=True)
    return json.loads(done.stdout.splitlines()[-1])


class Rows:
    """What was measured of each side, in pairs. Of rows in seconds less is better."""

    def __init__(self):
        self.values = {}

    def add(self, what, side, value):
        self.values.setdefault(what, {}).setdefault(side, []).append(value)
        print(f"{what}: {side} {value:.3g}", file=sys.stderr)

    def result(self):
        out = {}
        for what, sides in self.values.items():
            peer = list(sides)[-1]
            out[what] = {"sides": sides, "ratios": {
                side: [theirs / ours if what.endswith(", s") else ours / theirs
                       for ours, theirs in zip(sides[side], sides[peer])]
                for side in sides if side != peer}}
        return out


@contextlib.contextmanager
def started(kind, arguments):
    """A new cluster of this kind, on tmpfs, that has stored something: a young master of MooseFS lets its
    first writes wait."""
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir="/dev/shm") as folder:
        side = kind(Path(folder), arguments)
        try:
            bench(side.client, "put", bytes=MIB, objects=16, clients=16, name="first-")
            yield side
        finally:
            side.stop()


def text_of(size):
    return next(f"{size // unit} {name}" for unit, name in
                ((KIB * MIB, "GiB"), (MIB, "MiB"), (KIB, "KiB")) if size >= unit)


def transfer(rows, loads, arguments):
    """Puts and gets of each (size, objects, threads), all of a turn in one cluster."""
    sides = [Ballast, BallastByNetwork, Moose] if os.geteuid() == 0 else [Ballast, Moose]
    for _ in range(arguments.pairs):
        for kind in sides:
            with started(kind, arguments) as side:
                for size, count, threads in loads:
                    # The client holds one object itself; a small one takes some pages of a server.
                    held = (COPIES * count + 1) * size + 128 * MIB
                    HeldMemory(BINARIES, held).release()
                    for operation in ("put", "get"):
                        said = bench(side.client, operation, bytes=size, objects=count, clients=threads,
                                     name=f"{size}-", time=f"{arguments.seconds}s")
                        rows.add(f"{operation} of {text_of(size)}, MiB/s", kind.name,
                                 said["per_second"] * size / MIB)


def objects(rows, arguments):
    transfer(rows, [(256 * KIB, 100 if arguments.quick else 4000, 16)], arguments)


def large(rows, arguments):
    transfer(rows, [((64 if arguments.quick else 1024) * MIB, 1, 1)], arguments)


def sizes(rows, arguments):
    most, largest = (20, 16 * MIB) if arguments.quick else (4000, 1024 * MIB)
    loads = []
    for size in (KIB << shift for shift in range(0, 21, 2)):
        if size <= largest:
            count = min(most, max(1, largest // 2 // size))
            loads.append((size, count, min(16, count)))
    transfer(rows, loads, arguments)
    size_plot.draw(arguments.plot, {
        operation: {side: [(size, statistics.median(values)) for size, _, _ in loads
                           for values in [rows.values[f"{operation} of {text_of(size)}, MiB/s"][side]]]
                    for side in next(iter(rows.values.values()))}
        for operation in ("put", "get")})


def heal(rows, arguments):
    chunks = 4 if arguments.quick else 64
    for _ in range(arguments.pairs):
        for kind in (Ballast, Moose):
            with started(kind, arguments) as side:
                bench(side.client, "put", bytes=64 * MIB, objects=chunks, clients=4)
                noticed, whole = side.heal(chunks, HeldMemory(BINARIES, chunks * 64 * MIB))
            rows.add("server killed, to the first copy (MooseFS: its begin), s", kind.name, noticed)
            rows.add("server killed, to all copies whole, s", kind.name, whole)


def small(rows, arguments):
    keys = 1000 if arguments.quick else 50_000
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir=arguments.scratch) as folder:
        members = []
        try:
            for kind in (groups.Ballast, groups.Etcd):
                members.append(kind(Path(folder) / kind.name, arguments.etcd))
                members[-1].settled()
                members[-1].signal_all(signal.SIGSTOP)
            ours, etcd = members
            for pair in range(arguments.pairs):
                ours.signal_all(signal.SIGCONT)
                ours.settled()
                for operation in ("put", "get"):
                    said = bench(ours.flags, operation, bytes=100, objects=keys, clients=64,
                                 name=f"{pair}-", time=f"{arguments.seconds}s")
                    rows.add(f"{operation} of 100 B, a second", "Ballast", said["per_second"])
                ours.signal_all(signal.SIGSTOP)
                etcd.signal_all(signal.SIGCONT)
                etcd.settled()
                if pair == 0:
                    etcd.ask("--operation", "load", "--keys", keys, "--batch", etcd.batch)
                for operation in ("put", "get"):
                    said = etcd.ask("--operation", operation, "--clients", 64, "--keys", keys,
                                    "--time", f"{arguments.seconds}s")
                    rows.add(f"{operation} of 100 B, a second", "etcd", said["per_second"])
                etcd.signal_all(signal.SIGSTOP)
        finally:
            for group in members:
                group.stop()


PARTS = {part.__name__: part for part in (objects, large, sizes, heal, small)}


def spread(values):
    def text(value):
        return f"{value:.0f}" if value >= 100 else f"{value:.3g}"
    return f"{text(statistics.median(values))} ({text(min(values))}-{text(max(values))})"


def print_table(part, rows):
    """In Markdown."""
    first = next(iter(rows.values()))
    head = [part, *first["sides"], *(("ratio", "ratio by the network")[:len(first["ratios"])])]
    print(f"| {' | '.join(head)} |\n{'|---' * len(head)}|")
    for what, row in rows.items():
        cells = [spread(values) for values in (*row["sides"].values(), *row["ratios"].values())]
        print(f"| {' | '.join([what, *cells])} |")
    print()


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=PARTS)
    parser.add_argument("--pairs", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2, help="of getting; etcd: of putting, too")
    parser.add_argument("--quick", action="store_true", help="small and once: does it work at all?")
    parser.add_argument("--plot", type=Path, default=TOP / "build/sizes.svg", help="SVG; default build/sizes.svg")
    parser.add_argument("--etcd", default="etcd", help="the program")
    parser.add_argument("--moosefs", default="/", help="where its packages are unpacked")
    parser.add_argument("--scratch", default=str(TOP / "build"))
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.pairs, arguments.seconds = 1, 0.2
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that what was started is ended
    result = {}
    for name, part in PARTS.items():
        if arguments.only in (None, name):
            rows = Rows()
            part(rows, arguments)
            result[name] = rows.result()
    if arguments.json:
        print(json.dumps(result, indent=1))
        return
    for name, rows in result.items():
        print_table(name, rows)


if __name__ == "__main__":
    main()
