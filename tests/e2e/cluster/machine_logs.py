# SPDX-License-Identifier: Apache-2.0
"""Follows the logs of ballastd on several machines, to act within milliseconds of an event. Most events need
--verbose."""

import re
from typing import NamedTuple

from machines import Machine

LINE = re.compile(r"^\S+Z [DIWE] (\w+\.\w+)(.*)", re.M)
FIELD = re.compile(r' (\w+)=("(?:[^"\\]|\\.)*"|\S*)')


class Event(NamedTuple):
    machine: Machine
    name: str
    fields: dict[str, str]


class Logs:
    """The events that are logged from now on. Machines may be added to the dictionary later."""

    def __init__(self, machines, from_start=False):
        self._machines = machines
        self._offsets = {} if from_start else {machine: len(self._read(machine, 0)) for machine in machines.values()}
        self._events = []

    @staticmethod
    def _read(machine, offset):
        """The complete lines from this offset on."""
        if "ballastd" not in machine.processes:
            return b""
        with open(machine.home / "ballastd.log", "rb") as log:
            log.seek(offset)
            data = log.read()
        return data[:data.rfind(b"\n") + 1]

    def find(self, *names, **fields):
        """The events with one of these names and these values of fields, for each machine in their order."""
        for machine in self._machines.values():
            data = self._read(machine, self._offsets.setdefault(machine, 0))
            self._offsets[machine] += len(data)
            self._events += [Event(machine, name, dict(FIELD.findall(rest)))
                             for name, rest in LINE.findall(data.decode(errors="replace"))]
        return [event for event in self._events
                if event.name in names and all(event.fields.get(key) == str(value) for key, value in fields.items())]

    def leader(self, group):
        """The machine that was elected last in this group of masters, or in group 0, the controllers'."""
        elections = self.find("raft.role", group=group, role="leader")
        return max(elections, key=lambda event: int(event.fields["term"])).machine
