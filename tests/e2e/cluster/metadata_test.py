# SPDX-License-Identifier: Apache-2.0
"""Nodes of a cluster that keep their metadata on a device of its own."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import machines_case
from hosts import run
from machines import Machine
from machines_case import FOUNDER, MachinesCase


def ssd_of(machine: Machine) -> Path:
    return machine.disks[0].with_name("ssd")


def have_one_log(members: list[dict[str, Any]]) -> bool:
    indexes = {member.get("durable_index") for member in members}  # None if a member did not respond
    return len(indexes) == 1 and None not in indexes


class MetadataTest(MachinesCase):

    def wait_for_status(self, what: str, machine: Machine, accept: Callable[[Any], bool]) -> Any:
        """`ballast status` fails during an election, which does not end the wait."""
        done = self.wait_for(what, lambda: machine.run("ballast", "--json", "status"),
                             lambda done: done.returncode == 0 and accept(json.loads(done.stdout)))
        return json.loads(done.stdout)

    def assert_on_ssds(self, machines: list[Machine]) -> None:
        expected = sorted(f"{machine}:{ssd_of(machine)}" for machine in machines)
        self.wait_for_status("the metadata is on the SSDs", machines[0],
                             lambda status: sorted(status["redundancy"]["metadata_disks"]) == expected)

    def test_1_nodes_found_and_join_with_the_flag_or_move_later(self) -> None:
        a, b, c = machines = [self.machine(name) for name in "abc"]
        for machine in machines:
            machine.new_directory("ssd", self.DISK_SIZE)
        a.start("--metadata", ssd_of(a), "--erasure", "auto", env=FOUNDER)
        self.load.add(a)
        b.start("--metadata", ssd_of(b), "--join", a.invite())
        c.start("--join", a.invite())
        self.wait_for_voters(machines)
        c.stop()
        c.start("--metadata", ssd_of(c), "--")
        self.wait_for_redundancy(a)
        self.assert_on_ssds(machines)
        self.wait_for_status("a machine may be lost", a, lambda status: status["redundancy"]["machine_losses"] == 1)

    def test_2_a_node_waits_for_its_unmounted_ssd_and_fills_an_empty_one_from_the_others(self) -> None:
        a, _, c = machines = self.named("abc")
        c.kill()
        twin = ssd_of(c).with_name("twin")
        twin.mkdir()
        run("mount", "--bind", ssd_of(c), twin)
        self.assert_one_line(c.run("ballastd", *c.disks, "--metadata", ssd_of(c), twin), "the same directory", status=2)
        run("umount", twin)
        run("umount", ssd_of(c))
        self.assert_one_line(c.run("ballastd", *c.disks), "nothing is mounted")
        self.assert_one_line(c.run("ballastd", "--degraded", *c.disks), "Mount or repair")
        self.assertEqual(list(ssd_of(c).iterdir()), [])
        self.load.advance()
        run("mount", "-t", "tmpfs", "-o", f"size={self.DISK_SIZE}", "none", ssd_of(c))
        c.start()
        self.wait_for_voters(machines)
        self.wait_for_redundancy(a)
        self.assert_on_ssds(machines)

    def test_3_a_node_recovers_from_its_ssd(self) -> None:
        a, b, c = self.named("abc")
        self.load.finish()
        self.wait_for_redundancy(a)
        status = self.wait_for_status("all have the whole log", a,
                                      lambda seen: have_one_log(seen["members"]) and have_one_log(seen["controllers"]))
        self.kill(a, b, c)
        c.start("--recover", status["cluster_id"])
        self.load.verify(c)
        self.assertFalse((c.disks[0] / "master").exists())


if __name__ == "__main__":
    machines_case.main()
