# SPDX-License-Identifier: Apache-2.0
"""The rates that this machine's processors allow for large objects with 4+2, if only the unavoidable steps ran."""

import argparse
import json
import os

from erasure_stores import make_certificate
from namespaces import new_machines
from paths import helper_program

# How often each byte of an object passes through a step. For a rebuild, each byte of the new disk.
PUT = {"socket": 1, "MD5": 1, "coding": 1, "CRC32C": 6 / 4, "file write": 6 / 4}
GET = {"socket": 1.0, "CRC32C": 1, "file read": 1}
DEGRADED_GET = {**GET, "coding": 4 / 6}  # two lost disks hold 4/3 data fragments on average, and coding yields two
REBUILD = {"file read": 4.0, "CRC32C": 5, "coding": 2, "file write": 1}
# Four of six fragments are on other machines.
CLUSTER_PUT = {**PUT, "TLS": 4 / 4}
CLUSTER_GET = {**GET, "TLS": 4 / 6}


class Limits:
    """`costs` has the CPU seconds per MiB of each step, measured when the object is made."""

    def __init__(self, arguments: argparse.Namespace) -> None:
        with new_machines(arguments, "a") as [machine]:
            output = machine.output(helper_program("step_costs"), machine.home, *make_certificate([machine]))
        self.costs: dict[str, float] = json.loads(output)

    def rate(self, steps: dict[str, float], connections: int = 0) -> float:
        """In MiB/s. The MD5 of an object cannot be divided among processors, so `connections` limit it too."""
        rate = len(os.sched_getaffinity(0)) / sum(self.costs[step] * times for step, times in steps.items())
        return min(rate, connections / self.costs["MD5"]) if connections and "MD5" in steps else rate
