# SPDX-License-Identifier: Apache-2.0
"""Processor time of a put and a get, beside an older commit: ./dev bench cost COMMIT [--pairs N] [--json]

Objects of 256 KiB, 16 threads, 4 chunk servers, 2 copies, on tmpfs, in turns. User and system time of client,
master and chunk servers together, in ms an operation. As root also for a client that is kept to the network."""

import argparse
import json
import os
import runpy
import subprocess
import tempfile
from pathlib import Path

from peers import BINARIES, COPIES, KIB, SERVERS, TOP, HeldMemory, spread

OBJECTS = 3000
BYTES = 256 * KIB


def measure(tree, *flags):
    """Milliseconds by operation, of the programs that were built in this tree."""
    binaries = tree / "build/release/bin"
    harness = tree / ("tests/harness" if (tree / "scripts/lib.sh").exists() else "cmake/dev")  # up to release 0.3
    make_cluster = runpy.run_path(str(harness / "local_cluster.py"))["Cluster"]
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir="/dev/shm") as folder:
        cluster = make_cluster(Path(folder) / "cluster", binaries, die_with_parent=True)
        try:
            cluster.start(servers=SERVERS, settings={"default-replicas": COPIES, "min-replicas": COPIES})
            pids = [f"--pid={cluster.pid(name)}" for name in ["master1", *cluster.names("chunkserver")]]
            HeldMemory(BINARIES, (COPIES + 1) * OBJECTS * BYTES).release()
            said = subprocess.check_output([binaries / "objects_bench", "--cluster", cluster.shardctl, "--time=2s",
                                            f"--objects={OBJECTS}", f"--bytes={BYTES}", *pids, *flags])
        finally:
            cluster.stop()
    return {row["operation"]: row["cpu_ms"] + sum(row["cpu_ms_of"]) for row in map(json.loads, said.splitlines())}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", type=Path, help="where the older commit was built")
    parser.add_argument("--pairs", type=int, default=3)
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    sides = {arguments.old.name: [arguments.old.resolve()], "this tree": [TOP]}
    if os.geteuid() == 0:
        sides["this tree, by the network"] = [TOP, "--network"]
    turns = [{name: measure(*how) for name, how in sides.items()} for _ in range(arguments.pairs)]
    if arguments.json:
        print(json.dumps(turns, indent=1))
        return
    print("| | put, ms | ratio | get, ms | ratio |\n" + "|---" * 5 + "|")
    for name in sides:
        cells = [name]
        for operation in ("put", "get"):
            cells.append(spread([turn[name][operation] for turn in turns]))
            cells.append(spread([turn[name][operation] / turn[arguments.old.name][operation] for turn in turns]))
        print(f"| {' | '.join(cells)} |")


if __name__ == "__main__":
    main()
