# SPDX-License-Identifier: Apache-2.0
"""Upgrades three joined machines from 1.1 in BALLAST_PREVIOUS_BIN, under load. Part of ./dev test --full."""

import machines_case
from cluster_case import BINARIES
from releases import PREVIOUS


def install(machine, binaries):
    machine.environment["PATH"] = f"{binaries}:/usr/bin:/usr/sbin"
    return machine


class JoinedUpgradeTest(machines_case.MachinesCase):
    DISK_SIZE = "1G"

    @classmethod
    def machine(cls, name, **options):
        return install(super().machine(name, disk_count=2, **options), PREVIOUS)

    def switch(self, machine, binaries):
        self.load.release(machine)
        machine.stop()
        install(machine, binaries).start()
        self.load.add(machine)
        for each in self.machines.values():
            self.wait_for_redundancy(each)

    def test_no_request_fails_and_a_machine_can_be_lost_afterwards(self):
        first = self.found("a")
        machines = [first, self.join("b", first), self.join("c", first)]
        self.wait_for_voters(machines)
        self.wait_for_redundancy(first)
        self.switch(first, BINARIES)
        self.switch(first, PREVIOUS)
        for machine in machines:
            self.switch(machine, BINARIES)
        self.kill(first)
        self.load.verify(machines[1])


if __name__ == "__main__":
    machines_case.main()
