# SPDX-License-Identifier: Apache-2.0
"""Three machines whose metadata is larger than the cache: catching up by checkpoint, and damaged tables."""

import os

import machines_case
from cluster_case import full_only
from machine_faults import damage_files
from machines_case import FOUNDER, MachinesCase

SMALL_CACHE = ("--cache-bytes", "8MiB")
VALUE_BYTES = 60_000
VALUES = 600


def tables(machine):
    return list((machine.disks[0] / "master/log/snapshot").glob("table-*"))


class DatabaseTest(MachinesCase):
    DISK_SIZE = "4G"

    def assert_values(self, machine, directory):
        machine.output("ballast", "get", "-r", "many/", self.scratch / directory)
        for path in (self.scratch / "in").iterdir():
            self.assertTrue((self.scratch / directory / path.name).read_bytes() == path.read_bytes(), path.name)

    def test_1_machines_that_join_later_fetch_the_tables(self):
        a = self.machine("a")
        a.start(*SMALL_CACHE, env=FOUNDER)
        a.output("ballast", "settings", "--inline-bytes", "64KiB")
        (self.scratch / "in").mkdir()
        for number in range(VALUES):
            (self.scratch / "in" / str(number)).write_bytes(os.urandom(VALUE_BYTES))
        a.output("ballast", "put", "-r", self.scratch / "in", "many/", "--no-bucket")
        for name in "bc":
            self.machine(name).start("--join", a.invite(), *SMALL_CACHE)
        machines = self.named("abc")
        self.wait_for_voters(machines)
        self.wait_for_redundancy(a)
        for machine in machines:
            self.assertGreater(sum(table.stat().st_size for table in tables(machine)), 10_000_000, machine)

    def test_2_two_damaged_members_serve_through_the_third_and_are_repaired(self):
        machines = self.named("abc")
        leader = self.machines[machines[0].leader()]
        damaged = [leader, machines[(machines.index(leader) + 1) % 3]]
        for machine in damaged:
            for table in tables(machine):
                with open(table, "r+b") as file:
                    for offset in range(200_000, table.stat().st_size - 200_000, 500_000):
                        file.seek(offset)
                        file.write(b"damaged")
        self.assert_values(leader, "out")
        self.wait_for("the leader is repaired", leader.log, lambda log: "ballastd.metadata_repaired" in log)
        self.wait_for("it responds again", lambda: leader.run("ballast", "status").returncode == 0)
        self.wait_for_voters(machines)
        self.assert_values(leader, "again")
        for machine in machines:
            self.assertIsNone(machine.processes["ballastd"].poll(), machine)

    @full_only
    def test_3_a_damaged_snapshot_is_replaced_while_another_machine_is_down(self):
        a, b, c = self.named("abc")
        for machine in (a, b, c):
            machine.kill()
        repairs = b.log().count("ballastd.metadata_repaired")
        self.assertGreater(damage_files(b, "master/log/snapshot/image-*", 5), 0)
        a.launch()
        b.launch()
        b.wait_serving()
        self.assert_values(b, "repaired")
        self.assertGreater(b.log().count("ballastd.metadata_repaired"), repairs)
        self.assertNotIn("ballastd.metadata_reset", b.log())


if __name__ == "__main__":
    machines_case.main()
