# SPDX-License-Identifier: Apache-2.0
"""One store with default flags grows to three and five machines, shrinks to three, loses each machine in turn and
has each original one replaced. No acknowledged write is lost, and no request to a live machine fails.

Without --full, only the first machine is killed and replaced.
"""

import os
import shutil

import machines_case
from cluster_case import FULL, full_only
from machines_case import MachinesCase
from s3_load import BUCKET, s3_client

EARLY = {f"early/{number}": bytes([number]) * 100_000 for number in range(8 if FULL else 3)}
DELETED = os.urandom(2_560_000)  # large enough for a stripe


def leader_first(members):
    leader = members[0].leader()
    return sorted(members, key=lambda machine: machine.name != leader)


class GrowthTest(MachinesCase):

    def assert_early_objects_on(self, machines):
        """Waits until each of them has exactly one copy of each object that was written before the first join."""
        def zones_of_copies():
            zones = {server["server_id"]: server["zone"] for server in machines[0].query("disk", "list")}
            return {tuple(sorted(zones.get(replica["server_id"], "") for replica in chunk["replicas"]
                                 if replica["standing"].startswith("counts")))
                    for key in EARLY for chunk in machines[0].query("explain", f"{BUCKET}/{key}")["chunks"]}
        wanted = {tuple(sorted(machine.name for machine in machines))}
        self.wait_for("the early objects have a copy on each machine", zones_of_copies, wanted.__eq__)
        s3 = s3_client(machines[-1])
        for key, data in EARLY.items():
            self.assertTrue(s3.get_object(Bucket=BUCKET, Key=key)["Body"].read() == data, key)

    def kill_and_restart(self, victims, members):
        self.kill(*victims)
        self.load.advance()
        for victim in victims:
            victim.launch()
        for victim in victims:
            victim.wait_serving()
            self.load.add(victim)
        self.wait_for_voters(members)
        self.wait_for_redundancy(members[0])

    def unplug_and_reconnect(self, victim, members):
        self.load.release(victim)
        victim.set_link(up=False)
        self.load.advance()
        victim.set_link(up=True)
        self.wait_for_voters(members)
        self.wait_for_redundancy(victim)
        self.load.add(victim)
        self.load.advance(3)

    def test_1_one_machine_grows_to_three_and_its_data_spreads(self):
        a = self.found("a", disk_count=2)
        a.output("ballast", "settings", "--draft-expiry=1m")
        s3 = s3_client(a)
        for key, data in EARLY.items():
            s3.put_object(Bucket=BUCKET, Key=key, Body=data)
        self.load.advance()
        b = self.join("b", a)
        self.load.advance()
        c = self.join("c", b)
        nodes = self.wait_for_voters([a, b, c])
        self.assertEqual({name: (node["address"], node["zone"], node["disks"]) for name, node in nodes.items()},
                         {machine.name: (machine.address, machine.name, len(machine.disks)) for machine in (a, b, c)})
        self.assert_early_objects_on([a, b, c])
        s3_client(c).put_object(Bucket=BUCKET, Key="early/0", Body=EARLY["early/0"])
        self.assertTrue(all("compressed_bytes" in c.query("stat", f"{BUCKET}/{key}") for key in EARLY))
        self.wait_for_redundancy(c)
        self.assertRegex(c.output("ballast", "status", "-v").splitlines()[0], "^survives the loss of any 1 machine")

    @full_only
    def test_2_machines_are_killed_in_turn(self):
        members = self.named("abc")
        for victim in leader_first(members):
            self.kill_and_restart([victim], members)

    @full_only
    def test_3_machines_are_unplugged_in_turn(self):
        members = self.named("abc")
        for victim in leader_first(members):
            self.unplug_and_reconnect(victim, members)

    def test_4_three_grow_to_five_and_spread_a_stripe_over_them(self):
        self.join("d", self.machines["c"])
        self.wait_for_voters(self.named("abcd"))
        self.join("e", self.machines["a"])
        members = self.named("abcde")
        self.wait_for_voters(members)
        s3 = s3_client(members[0])
        s3.create_bucket(Bucket="undo")
        members[0].output("ballast", "bucket", "undo", "undo", "1d")
        s3.put_object(Bucket="undo", Key="deleted", Body=DELETED)
        self.wait_for("it has a fragment on each of five machines", lambda: members[0].output(
            "ballast", "explain", "undo/deleted"), lambda text: "3+2" in text)
        s3.delete_object(Bucket="undo", Key="deleted")

    @full_only
    def test_5_each_of_five_is_killed_and_unplugged_in_turn_and_then_two_at_once(self):
        members = self.named("abcde")
        for victim in leader_first(members):
            self.kill_and_restart([victim], members)
            self.unplug_and_reconnect(victim, members)
        self.kill_and_restart(leader_first(members)[:2], members)

    def test_6_five_shrink_to_three_and_the_removed_ones_are_locked_out(self):
        a, d, e = self.named("ade")
        copied = shutil.copytree(d.disks[0] / "security", self.scratch / "copied")
        with_copy = ("ballast", "--cluster", a.address, "--credentials", copied, "--timeout=10s", "ls", "--limit=1")
        d.output(*with_copy)
        for leaving, operator in ((d, a), (e, e)):
            self.load.release(leaving)
            operator.output("ballast", "machine", "remove", leaving.name)
            self.assertEqual(leaving.wait_exit(), 2, "systemd would restart it")
            self.assertIn("was removed from its cluster", leaving.log())
            self.assertEqual([path for disk in leaving.disks for path in disk.glob("security/sealing*")], [])
        self.wait_for_voters(self.named("abc"))
        self.assert_early_objects_on(self.named("abc"))
        self.assert_refused(self.wait_for("the copy is refused", lambda: d.run(*with_copy),
                                          lambda done: done.returncode != 0))
        d.launch()
        self.assertEqual(d.wait_exit(), 2)
        self.assertIn("removed", d.log().splitlines()[-1])
        states = {node["name"]: node["state"] for node in a.query("machine", "list", "--all")["nodes"]}
        self.assertEqual(states, {"a": "active", "b": "active", "c": "active", "d": "removed", "e": "removed"})

    def test_7_original_machines_die_and_are_replaced_under_other_names(self):
        members = type(self).survivors = self.named("abc")
        for name in "xyz" if FULL else "x":
            dead = members.pop(0)
            self.kill(dead)
            self.load.advance(3)
            members.append(self.join(name, members[0]))
            members[-1].output("ballast", "machine", "remove", dead.name)
            self.wait_for_voters(members)
            self.wait_for_redundancy(members[0])
        self.assert_early_objects_on(members)
        members[0].output("ballast", "undelete", "undo/deleted")
        self.assertTrue(s3_client(members[0]).get_object(Bucket="undo", Key="deleted")["Body"].read() == DELETED)

    @full_only
    def test_8_all_machines_are_killed_at_once_and_start_again(self):
        members = self.survivors
        self.kill(*members)
        for machine in members:
            machine.launch()
        for machine in members:
            machine.wait_serving()
            self.load.add(machine)
        self.load.advance()
        self.wait_for_voters(members)
        self.wait_for_redundancy(members[0])

    @full_only
    def test_9_the_leader_of_three_leaves_once_fewer_copies_are_wanted_and_nothing_was_lost(self):
        members = self.survivors
        leader = self.machines[members[0].leader("controller")]
        members.remove(leader)
        self.assert_one_line(members[0].run("ballast", "machine", "remove", leader.name), "--default-replicas 2")
        members[0].output("ballast", "settings", "--default-replicas=2", "--min-replicas=1")
        self.load.release(leader)
        members[0].output("ballast", "machine", "remove", leader.name)
        self.wait_for_voters(members)
        self.assert_early_objects_on(members)
        self.load.verify(members[0])
        self.wait_for_redundancy(members[0])
        self.wait_for_clean_fsck(members[0])


if __name__ == "__main__":
    machines_case.main()
