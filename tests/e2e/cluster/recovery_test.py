# SPDX-License-Identifier: Apache-2.0
"""What two machines survive, and `ballastd --recover` on the survivor of a lost majority."""

import uuid

import machines_case
from cluster_case import full_only
from machines import health
from machines_case import MachinesCase, contents


class RecoveryTest(MachinesCase):

    def assert_recovery_refused(self, machine, cluster_id, pattern, status=1, may_change=()):
        before = contents(machine.disks[0])
        self.assert_one_line(machine.run("ballastd", "--recover", cluster_id, *machine.disks), pattern, status)
        self.assertLessEqual({path for path, _ in contents(machine.disks[0]).items() ^ before.items()}, set(may_change))

    def test_1_two_machines_survive_the_loss_of_the_second_and_status_says_so(self):
        a = self.found("a", "--erasure", "auto")  # so that one machine of three has all data
        type(self).cluster_id = a.status()["cluster_id"]
        b = self.join("b", a)
        nodes = self.wait_for_voters([a, b])
        self.assertEqual((nodes["a"]["master"], nodes["b"]["master"]), ("leader", "learner"))
        self.wait_for_redundancy(a)
        status = b.output("ballast", "status", "-v")
        self.assertNotIn("any 1 machine", status.splitlines()[0])
        self.assertRegex(status, r"loss of (machine )?b\b")
        self.assertIn("--recover", status)
        self.kill(b)
        self.load.advance()
        b.start()
        self.load.add(b)
        self.wait_for_voters([a, b])
        self.wait_for_redundancy(a)

    def test_2_recovery_is_refused_with_a_wrong_id_without_metadata_or_while_the_voter_responds(self):
        a, b = self.named("ab")
        self.load.release(b)
        b.stop()
        self.assert_recovery_refused(b, str(uuid.uuid4()), self.cluster_id, status=2)
        # Reading the members opens the mirror, which records that as at any start.
        self.assert_recovery_refused(b, self.cluster_id, "majority", may_change=[b.disks[0] / "mirror"])
        self.assert_recovery_refused(self.machine("empty"), self.cluster_id, "no store")
        b.start()
        self.load.add(b)
        self.load.advance()

    def test_3_the_second_of_two_machines_recovers_when_the_first_is_lost(self):
        a, b = self.named("ab")
        # A learner is updated asynchronously, so only what has reached it can survive.
        self.load.finish()
        self.wait_for_redundancy(a)
        self.wait_for("b has the whole log", lambda: a.status()["members"],
                      lambda members: len({member["durable_index"] for member in members}) == 1)
        a.kill()
        status = b.run("ballast", "status", "--timeout=10m").stdout  # it does not wait for a leader
        self.assertRegex(status, f"(?s)FAILING.*ballastd --recover {self.cluster_id} .*machine a does not respond")
        self.assertNotRegex(status, "shard|master")
        self.assert_one_line(b.run("ballast", "machine", "list", "--timeout=1s"), "majority.*ballast status")
        b.stop()
        b.start("--recover", self.cluster_id)
        self.load.verify(b)
        self.load.add(b)
        self.load.advance()

    def test_4_the_former_voter_is_locked_out_until_it_joins_with_a_new_token(self):
        a, b = self.named("ab")
        c = self.join("c", b)
        self.wait_for_voters([b, c])
        self.assert_refused(a.run("ballast", "--cluster", b.address, "--credentials", a.disks[0] / "security",
                                  "--timeout=10s", "ls"))
        a.launch()
        self.assertEqual(a.wait_exit(), 2)
        self.assertIn("removed", a.log().splitlines()[-1])
        a.start("--join", b.invite())
        self.load.add(a)
        self.wait_for_voters([b, c, a])
        self.wait_for_redundancy(b)

    @full_only
    def test_5_the_leader_of_three_recovers_when_the_others_are_lost(self):
        survivor = self.machines[self.machines["b"].leader()]
        self.load.finish()
        self.wait_for_redundancy(survivor)
        self.kill(*(machine for machine in self.named("abc") if machine is not survivor))
        self.wait_for("the survivor is not ready", lambda: health(survivor) == 503)
        survivor.stop()
        survivor.start("--recover", self.cluster_id)
        self.load.add(survivor)
        self.load.advance()
        self.kill(survivor)
        survivor.start()
        self.load.verify(survivor)

        # They do not know yet that they are locked out, and their old entries are still leaving.
        for machine in self.named("abc"):
            if machine is not survivor:
                machine.start("--join", survivor.invite())
        self.wait_for_redundancy(survivor)
        self.assertEqual(len(survivor.query("disk", "list")), sum(len(machine.disks) for machine in self.named("abc")))
        self.assertNotIn("draining", survivor.output("ballast", "disk", "list"))


@full_only
class FailedStartTest(MachinesCase):

    def test_sessions_end_although_the_start_that_recovers_dies(self):
        a = self.found("a")
        cluster_id = a.status()["cluster_id"]
        b = self.join("b", a)
        self.wait_for_voters([a, b])
        self.load.finish()
        self.kill(a, b)
        b.launch("--recover", cluster_id, env={"BALLAST_TEST_CRASH_AT": "started"})
        self.assertEqual(b.wait_exit(), -9)
        b.start()
        self.assertIn("session_epoch", b.output("ballast", "get", ".ballast/start/restore", "-"))
        self.assertIn("sessions and console logins have ended", b.greeting())


if __name__ == "__main__":
    machines_case.main()
