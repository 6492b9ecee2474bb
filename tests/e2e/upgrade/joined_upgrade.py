# SPDX-License-Identifier: Apache-2.0
"""Upgrades three joined machines from 1.1 in BALLAST_PREVIOUS_BIN, under load. Part of ./dev test --full."""

import contextlib
import os

import machines_case
from cluster_case import BINARIES, poll_until
from releases import PREVIOUS
from s3_load import BUCKET, s3_client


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

    def copy_makes_links(self, machine):
        data = os.urandom(8 << 20)
        with contextlib.closing(s3_client(machine)) as s3:
            s3.put_object(Bucket=BUCKET, Key="source", Body=data)
            s3.copy_object(Bucket=BUCKET, Key="copy", CopySource=f"{BUCKET}/source")
            self.assertTrue(s3.get_object(Bucket=BUCKET, Key="copy")["Body"].read() == data)
        return any(any(disk.glob("chunkserver/chunks/*/*.link")) for disk in machine.disks)

    def test_no_request_fails_and_a_machine_can_be_lost_afterwards(self):
        first = self.found("a")
        machines = [first, self.join("b", first), self.join("c", first)]
        self.wait_for_voters(machines)
        self.wait_for_redundancy(first)
        self.switch(first, BINARIES)
        self.assertFalse(self.copy_makes_links(first), "1.1 would refuse the disk")
        self.assertRegex(first.output("ballast", "status"), r"release   1\.1\.0 on b, c\nrelease   2\.[\d.]+ on a\n")
        self.switch(first, PREVIOUS)
        for machine in machines:
            self.switch(machine, BINARIES)
        poll_until(lambda: self.copy_makes_links(first), 10, "copies are linked")
        self.assertNotIn("release ", first.output("ballast", "status"))
        self.kill(first)
        self.load.verify(machines[1])


if __name__ == "__main__":
    machines_case.main()
