# SPDX-License-Identifier: Apache-2.0
"""How soon a new configuration is known: ./dev bench configurations [--groups N] [--watchers N] [--changes N] [--json]

One shard after another is given to another of --groups groups, of one master each, while --watchers clients
follow the configurations, each by a connection of its own. Counted from the call that moves the shard, so with the
time that the shard controller takes to log it: until each group has applied the configuration, which its log
tells to the millisecond, and until each client has it."""

import argparse
import datetime
import json
import math
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from local_cluster import Cluster
from paths import TOP


def applied(cluster, groups):
    """When each master applied which configuration: (version, seconds)."""
    for name in cluster.names("master")[:groups]:
        for moment, version in re.findall(r"^(\S+)Z I master\.configuration_applied version=(\d+)",
                                          cluster.log(name), re.MULTILINE):
            yield int(version), datetime.datetime.fromisoformat(moment + "+00:00").timestamp()


def of(times):
    times = sorted(times)
    return {"p50_ms": 1e3 * times[len(times) // 2], "p99_ms": 1e3 * times[math.ceil(0.99 * len(times)) - 1],
            "max_ms": 1e3 * times[-1], "count": len(times)}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--groups", type=int, default=32)
    parser.add_argument("--watchers", type=int, default=256)
    parser.add_argument("--changes", type=int, default=50)
    parser.add_argument("--scratch", default=str(TOP / "build"))
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir=arguments.scratch) as folder:
        cluster = Cluster(Path(folder) / "cluster", die_with_parent=True)
        try:
            cluster.start(servers=0)
            for group in range(2, arguments.groups + 1):
                print(f"group {group} of {arguments.groups}", end="\r", file=sys.stderr)
                cluster.ballast("group", "join", group, *cluster.add_group(group))
            done = subprocess.run(
                [cluster.binaries / "configurations_bench", "--cluster", cluster.shardctl, "--groups",
                 str(arguments.groups), "--watchers", str(arguments.watchers), "--changes", str(arguments.changes)],
                stdout=subprocess.PIPE, check=True)
            changes = json.loads(done.stdout)
            begun = {change["version"]: change["begun"] for change in changes}
            result = {
                "clients": of([seen - change["begun"] for change in changes for seen in change["seen"]]),
                "groups": of([moment - begun[version] for version, moment in applied(cluster, arguments.groups)
                              if version in begun])}
        finally:
            cluster.stop()
    if arguments.json:
        print(json.dumps(result, indent=1))
        return
    for who, one in result.items():
        print(f"{who:8} p50 {one['p50_ms']:5.1f} ms, p99 {one['p99_ms']:5.1f}, slowest {one['max_ms']:5.1f} of {one['count']}")


if __name__ == "__main__":
    main()
