# SPDX-License-Identifier: Apache-2.0
"""A cluster whose processes run different releases, and how far a store has been upgraded."""

import json
import os
from pathlib import Path

from cluster_case import CALL_SECONDS, TOP, Cluster

# Release 1.1, the oldest whose programs run beside today's.
PREVIOUS_COMMIT = "b38ab038"
PREVIOUS_LEVEL = 13
PREVIOUS = Path(os.environ.get("BALLAST_PREVIOUS_BIN")
                or TOP / "build/releases" / PREVIOUS_COMMIT / "build/release/bin").resolve()


class MixedCluster(Cluster):
    """Processes start from `binaries`, unless `switch` gave them another release."""

    def __init__(self, folder, binaries):
        super().__init__(folder, binaries, die_with_parent=True)
        self._release_of = {}

    def switch(self, name, binaries):
        self._release_of[name] = binaries
        self.restart_process(name)

    def _command(self, name):
        program, *arguments = super()._command(name)
        return [self._release_of.get(name, self.binaries) / program.name, *arguments]


def status_of(cluster, *flags):
    """From the current `ballast`, whichever release the cluster runs."""
    return Cluster(cluster.folder).ballast("status", *flags, check=False, timeout=CALL_SECONDS).stdout


def members_of(cluster):
    """The status of every master and shardctl member that responds, by address."""
    status = json.loads(status_of(cluster, "--json") or "{}")
    return {member["address"]: member for member in status.get("members", []) + status.get("controllers", [])
            if "error" not in member}


def all_upgraded(cluster):
    members = members_of(cluster).values()
    expected = len(cluster.names(("master", "shardctl"))) + 2 * len(cluster.names("ballastd"))
    return len(members) == expected and all(m["feature_level"] == m["feature_level_supported"] for m in members)


def directory_format(path):
    return int((path / "identity").read_text().splitlines()[0].split()[-1])
