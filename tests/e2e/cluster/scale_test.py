# SPDX-License-Identifier: Apache-2.0
"""A store grows from 3 to 24 machines and shrinks to the 3 newest, under S3 load on every
machine. Its masters form four groups and merge again, and a machine is killed during each kind of step. No acknowledged
write is lost, and no request to a live machine fails. After each migration, the features that span groups are checked.

It needs --full and several GiB of memory for its disks. BALLAST_MACHINES sets another size, of at least 12.
"""

import collections
import itertools
import os
import time

import machines_case
from cluster_case import BINARIES, full_only, without_sanitizers
from local_cluster import ClusterError, poll_until
from machine_logs import Logs
from machines import TIMEOUT_SECONDS, Machine, has_settled_groups
from machines_case import FOUNDER, MachinesCase, wipe
from s3_load import BUCKET, SIZES
from spanning_features import SpanningFeatures

MACHINES = int(os.environ.get("BALLAST_MACHINES", "24"))
MACHINES_TO_FORM, SEATS, SHARDS = 6, 5, 256  # the first two for each group
GROUPS = MACHINES // MACHINES_TO_FORM
CONTROLLERS = 0  # their group in the logs
REQUESTS_PER_SECOND = 8  # of all clients, since the machines share a few cores
DOWN_SECONDS_MAX = 20  # long enough for a machine to count as dead
SHARDS_BEFORE_KILL = 4
REMOVED = 2  # the exit status of ballastd
# For each kind of step, whose machine is killed; in turn if the step occurs several times.
VICTIMS = {
    "join": ["supervisor"],
    "form": ["leader", "new member", "supervisor"],
    "split": ["sender", "receiver", "supervisor"],
    "replace": ["new member", "leader"],
    "drain": ["leaving machine"],
    "merge": ["sender", "receiver", "supervisor"],
}


@full_only
@without_sanitizers
class ScaleTest(MachinesCase):
    TIMEOUT_SECONDS = 3600

    @classmethod
    def setUpClass(cls):
        if GROUPS < 2:
            raise ValueError("BALLAST_MACHINES must be at least 12")
        super().setUpClass()
        cls.load.sizes = (*SIZES, 1_200_000)
        cls.logs = Logs(cls.machines, from_start=True)
        cls.members, cls.leaving = [], []  # that serve, oldest first; that are being removed
        cls.by_id = {}
        cls.roles = {kind: itertools.cycle(roles) for kind, roles in VICTIMS.items()}
        cls.kills = collections.Counter()  # by the kind of step, those that came before its end
        cls.splits = []

    def report(self, text):
        print(time.strftime("%T"), text, flush=True)

    def launch_next(self):
        """Starts a machine that joins, and returns it."""
        machine = self.machine(f"m{len(self.machines):02}")
        machine.launch("--verbose", "--join", self.members[-1].invite())
        return machine

    def admit(self, machine):
        machine.wait_serving()
        self.members.append(machine)
        self.load.pause_seconds = len(self.members) / REQUESTS_PER_SECOND
        self.load.add(machine)
        self.by_id.update({str(node["id"]): self.machines[name] for name, node in machine.nodes().items()})

    def grow_to(self, count):
        while len(self.members) < count:
            self.admit(self.launch_next())

    def begin_removal(self, machine):
        self.members.remove(machine)
        self.leaving.append(machine)
        self.load.release(machine)
        self.members[-1].output("ballast", "machine", "remove", machine.name, "--no-wait")

    def finish_removals(self):
        while self.leaving:
            machine = self.leaving.pop()
            self.wait_for(f"{machine} is removed", self.members[-1].nodes, lambda nodes: machine.name not in nodes)
            self.assertEqual(machine.wait_exit(), REMOVED)
            wipe(machine)
        self.load.pause_seconds = len(self.members) / REQUESTS_PER_SECOND

    def shrink_to(self, count):
        """Removes the oldest machines, all at once."""
        while len(self.members) > count:
            self.begin_removal(self.members[0])
        self.finish_removals()

    def wait_promptly(self, what, observe):
        """As wait_for, but without delay, for an observation that is cheap and stays true."""
        poll_until(lambda: self.load.check() or observe(), TIMEOUT_SECONDS, what, pause_seconds=0.01)
        return observe()

    def kill_during(self, kind, has_ended, **machines):
        """Kills one of `machines`, which are given by role, or the supervisor. It returns once the step has ended
        without it, or after DOWN_SECONDS_MAX."""
        role = next(self.roles[kind])
        victim = machines.get(role.replace(" ", "_"))
        if victim not in self.members + self.leaving:
            role, victim = "supervisor", self.logs.leader(CONTROLLERS)
        self.kill(victim)
        in_time = not has_ended()
        self.kills[kind] += in_time
        self.report(f"{kind}: killed the {role}, {victim}{'' if in_time else ', after the end of the step'}")
        end = time.monotonic() + DOWN_SECONDS_MAX
        self.wait_for(f"{kind} ends", lambda: has_ended() or time.monotonic() > end)
        self.load.advance(2)
        try:
            victim.start("--verbose")
        except ClusterError:
            if victim not in self.leaving or victim.processes["ballastd"].poll() != REMOVED:
                raise
        if victim in self.members:
            self.load.add(victim)

    def kill_during_form(self, logs):
        seat = self.wait_promptly("a group forms", lambda: logs.find("ballastd.seat_assigned", replaces=0))[0].fields
        self.kill_during(
            "form", lambda: logs.find("ballastd.group_joined", "ballastd.group_abandoned", group=seat["group"]),
            leader=self.logs.leader(seat["group"]), new_member=self.by_id.get(seat["node"]))

    def kill_during_migration(self, kind, logs, groups):
        """`groups` is their greater number, before or after the step."""
        def arrivals():
            return logs.find("master.shard_received")
        arrival = self.wait_promptly("shards migrate", lambda: arrivals()[SHARDS_BEFORE_KILL - 1:])[-1]
        self.kill_during(kind, lambda: len(arrivals()) >= SHARDS // groups,
                         sender=self.logs.leader(arrival.fields["from"]), receiver=arrival.machine)

    def kill_during_growth(self, kind, logs, groups):
        self.splits.append(groups)
        if kind == "form":
            self.kill_during_form(logs)
        else:
            self.kill_during_migration("split", logs, groups)

    def wait_for_groups(self, count):
        """Also checks where they are placed."""
        view = self.wait_for(f"there are {count} groups", self.members[-1].master_groups,
                             lambda view: has_settled_groups(view, count))
        shards = [group["shards"] for group in view["groups"]]
        self.assertEqual(sum(shards), SHARDS, view)
        self.assertLessEqual(max(shards) - min(shards), 1, view)
        if count > 1:
            seats = [name for group in view["groups"] for name in group["machines"]]
            self.assertEqual((len(seats), len(set(seats))), (SEATS * count, SEATS * count), view)
            self.assertLessEqual(set(seats), {machine.name for machine in self.members})
        return view

    def settle(self, groups):
        view = self.wait_for_groups(groups)
        self.wait_for_redundancy(self.members[-1])
        self.load.advance(2)
        self.report(f"{len(self.members)} machines, groups {[group['id'] for group in view['groups']]}, "
                    f"{self.load.requests()} operations so far")

    def settle_after_migration(self, groups):
        self.wait_for_groups(groups)
        self.features.resume_deliveries()
        self.settle(groups)
        self.features.check(self.members[0])
        self.features.write(self.members[-1])

    def set_groups(self, setting):
        """Returns the events from then on."""
        logs = Logs(self.machines)
        self.members[-1].output("ballast", "settings", "--master-groups", str(setting))
        return logs

    def test_1_three_machines_have_one_group(self):
        founder = self.machine("m00")
        founder.launch("--verbose", env=FOUNDER)
        self.admit(founder)
        founder.output("ballast", "bucket", "undo", BUCKET, "10s")  # the disks are in memory
        founder.output("ballast", "settings", "--draft-expiry=2m")
        self.grow_to(3)
        self.wait_for_voters(self.members)
        self.settle(1)
        remote = Machine("remote", self.scratch, BINARIES)
        self.addClassCleanup(remote.kill)
        type(self).features = SpanningFeatures(self, founder, remote)
        self.features.write(founder)

    def test_2_a_machine_joins_while_the_supervisor_is_killed(self):
        joining = self.launch_next()
        self.wait_promptly(f"{joining} starts", joining.log)
        self.kill_during("join", lambda: "ballast status" in joining.greeting())
        self.admit(joining)
        self.settle(1)

    def test_3_groups_form_as_machines_join(self):
        for groups, kind in zip(range(2, GROUPS + 1), itertools.cycle(("form", "split"))):
            self.grow_to(groups * MACHINES_TO_FORM - 1)
            self.settle(groups - 1)
            logs = Logs(self.machines)
            joining = self.launch_next()
            self.kill_during_growth(kind, logs, groups)
            self.admit(joining)
            self.settle_after_migration(groups)
        self.grow_to(MACHINES)
        self.settle(GROUPS)
        self.assertRegex(self.members[0].output("ballast", "status", "-v").splitlines()[0],
                         "^survives the loss of any 2 machines")

    def test_4_an_operator_fixes_their_number_and_releases_it(self):
        for _ in range(3):  # again if a step was over before its kill
            self.kill_during_migration("merge", self.set_groups(GROUPS - 1), GROUPS)
            self.settle_after_migration(GROUPS - 1)
            self.kill_during_growth("split" if self.kills["form"] else "form", self.set_groups("auto"), GROUPS)
            self.settle_after_migration(GROUPS)
            if all(self.kills[kind] for kind in ("form", "split", "merge")):
                break

    def test_5_the_seat_of_a_leaving_machine_passes_to_a_spare(self):
        seats = self.members[-1].master_groups()["groups"][-1]["machines"]
        logs = Logs(self.machines)
        self.begin_removal(self.machines[seats[0]])
        seat = self.wait_promptly("a seat passes", lambda: logs.find("ballastd.seat_assigned"))[0].fields
        self.kill_during("replace", lambda: logs.find("ballastd.members_changed", group=seat["group"],
                                                      node=seat["replaces"], change="CHANGE_REMOVE"),
                         leader=self.logs.leader(seat["group"]), new_member=self.by_id[seat["node"]])
        self.finish_removals()
        self.settle(GROUPS)

    def test_6_a_machine_is_killed_while_it_is_drained(self):
        leaving, logs = self.members[0], Logs(self.machines)
        self.begin_removal(leaving)
        self.wait_for(f"{leaving} is draining", lambda: self.members[-1].query("disk", "list"), lambda servers: all(
            server["state"] != "active" for server in servers if server["zone"] == leaving.name))
        self.kill_during("drain", lambda: logs.find("ballastd.node_removed"), leaving_machine=leaving)
        self.finish_removals()
        self.settle(GROUPS)

    def test_7_groups_merge_as_machines_leave(self):
        for groups in range(GROUPS, 1, -1):
            self.shrink_to(groups * SEATS)
            self.settle(groups)
            logs = Logs(self.machines)
            self.begin_removal(self.members[0])
            self.kill_during_migration("merge", logs, groups)
            self.finish_removals()
            self.settle_after_migration(groups - 1)

    def test_8_the_three_newest_machines_remain_and_nothing_was_lost(self):
        self.shrink_to(3)
        self.wait_for_voters(self.members)
        self.features.resume_deliveries()
        self.settle(1)
        self.features.check(self.members[0])
        self.load.verify(self.members[0])
        self.members[0].output("ballast", "free")  # stripes beyond their undo window are not converted
        self.wait_for_clean_fsck(self.members[0])

    def test_9_each_kind_of_step_was_interrupted_and_no_group_was_formed_in_vain(self):
        self.assertEqual([kind for kind in VICTIMS if not self.kills[kind]], [])
        self.assertLessEqual(len(self.logs.find("ballastd.group_joined")), len(self.splits))


if __name__ == "__main__":
    machines_case.main()
