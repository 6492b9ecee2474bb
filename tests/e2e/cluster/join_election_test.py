# SPDX-License-Identifier: Apache-2.0
"""A join waits at every step until the cluster has a leader again."""

import signal
from pathlib import Path

import machines_case
from cluster_case import full_only
from machines import Machine
from machines_case import FOUNDER, MachinesCase


def is_paused(machine: Machine) -> bool:
    return "State:\tT" in Path(f"/proc/{machine.processes['ballastd'].pid}/status").read_text()


class ElectionCase(MachinesCase):

    def setUp(self) -> None:
        super().setUp()
        a, *others = voters = [self.machine(name) for name in "abc"]
        a.start(env=FOUNDER)
        for machine in others:
            machine.start("--join", a.invite())
        self.wait_for_voters(voters)

    def wait_for_reports(self, machine: Machine, count: int) -> None:
        """Until it has said so many times that it waits, which it does every 10 s."""
        def reports() -> int:
            self.assertIsNone(machine.processes["ballastd"].poll(), machine.log())
            return machine.log().count("ballastd.waits")
        self.wait_for(f"{machine} waits", reports, lambda seen: seen >= count)

    def join_without_leader(self, steps: list[str], reports: int) -> None:
        """One machine for each step reaches it, and continues when only a follower is left of the voters. The
        step "first" is before the first call."""
        voters = self.named("abc")
        joiners = [self.machine(step) for step in steps]
        flags = {joiner: ["--join", voters[0].invite(), "--buckets", f"of-{joiner}"] for joiner in joiners}
        paused = [joiner for joiner in joiners if joiner.name != "first"]
        for joiner in paused:
            joiner.launch(*flags[joiner], env={"BALLAST_TEST_PAUSE_AT": joiner.name})
        self.wait_for("all have reached their step", lambda: all(map(is_paused, paused)))
        leader = self.wait_for("there is a leader", lambda: voters[0].leader("controller"))
        _, *lost = sorted(voters, key=lambda voter: voter.name == leader)
        self.kill(*lost)
        for joiner in joiners:
            if joiner in paused:
                joiner.processes["ballastd"].send_signal(signal.SIGCONT)
            else:
                joiner.launch(*flags[joiner])
        for joiner in joiners:
            self.wait_for_reports(joiner, reports)
        for voter in lost:
            voter.launch()
        for machine in (*lost, *joiners):
            machine.wait_serving()
        self.wait_for_voters([*voters, *joiners])


@full_only
class EnrollmentTest(ElectionCase):

    def test_the_enrollment_outlasts_a_long_election(self) -> None:
        # The third report comes after more than the 15 s for which a silent cluster is tried.
        self.join_without_leader(["first", "listening", "key"], reports=3)


class ProvisioningTest(ElectionCase):

    def test_the_creation_of_buckets_outlasts_a_long_election(self) -> None:
        self.join_without_leader(["provisioning"], reports=1)


class StartTest(ElectionCase):

    @full_only  # a call to the controllers takes a minute to fail
    def test_the_first_start_outlasts_a_long_election(self) -> None:
        self.join_without_leader(["connected"], reports=1)


if __name__ == "__main__":
    machines_case.main()
