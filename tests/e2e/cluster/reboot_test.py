# SPDX-License-Identifier: Apache-2.0
"""A node of a cluster starts by itself without one of its disks, but never on a stale log."""

import machines_case
from cluster_case import full_only
from hosts import run
from machines_case import FOUNDER, MachinesCase


@full_only
class RebootTest(MachinesCase):

    def test_a_joined_node_starts_only_on_its_newer_disk(self):
        a, b = self.machine("a"), self.machine("b")
        b.add_disk(self.DISK_SIZE)
        first, second = b.disks
        a.start(env=FOUNDER)
        self.load.add(a)
        join = ["--join", a.invite()]
        b.start(*join)
        b.kill()
        for disk in b.disks:
            disk.with_suffix(".kept").mkdir()
            run("mount", "--bind", disk, disk.with_suffix(".kept"))
        run("umount", first)
        b.start(*join)
        self.assertIn(f"{first} is not used", b.greeting())
        self.assertEqual(list(first.iterdir()), [])
        b.kill()

        run("umount", second)
        self.assert_one_line(b.run("ballastd", *join, *b.disks), "not mounted.*To create a new")
        run("mount", "--bind", first.with_suffix(".kept"), first)
        self.assert_one_line(b.run("ballastd", *join, *b.disks), "out of date")
        run("mount", "--bind", second.with_suffix(".kept"), second)
        b.start(*join)


if __name__ == "__main__":
    machines_case.main()
