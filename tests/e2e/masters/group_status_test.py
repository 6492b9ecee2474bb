# SPDX-License-Identifier: Apache-2.0
"""What `ballast status` says of groups of three whose members are silent, new or too few."""

import json
import re
import unittest

from cluster_case import ClusterCase, full_only, poll_until


class GroupStatusTest(ClusterCase):
    SERVERS = 1
    MASTERS = 3
    SETTINGS = {"min-replicas": "1"}

    def status(self):
        """Exit status, text, and the same as JSON."""
        text = self.cluster.ballast("status", "-v", check=False, timeout=120)
        state = self.cluster.ballast("status", "--json", check=False, timeout=120)
        self.assertEqual(text.returncode, state.returncode)
        return text.returncode, text.stdout, json.loads(state.stdout)

    def members(self, kind):
        """Names of one who leads and of two who follow."""
        found = []

        def led():
            state = self.status()[2]
            members = state["controllers" if kind == "shardctl" else "members"]
            leaders = [m["address"] for m in members if m.get("is_leader")]
            found[:] = sorted(self.cluster.names(kind),
                              key=lambda name: self.cluster.address(name) not in leaders)
            return len(members) == 3 and len(leaders) == 1
        poll_until(led, 30, f"no {kind} leads")
        return found

    def test_a_silent_member_is_named_and_the_others_are_not(self):
        poll_until(lambda: not re.search(r"\n {10}\S", self.status()[1]), 30,
                   "there is something to say of members although all is well")
        for kind in ("shardctl", "master"):
            with self.subTest(kind):
                names = self.members(kind)
                leader, silent, other = map(self.cluster.address, names)
                self.cluster.pause_process(names[1])
                code, text, _ = self.status()
                self.assertEqual(code, 0, text)
                self.assertIn(f"leader {leader} (term ", text)
                self.assertIn(f"\n          {silent}: no answer\n", text)
                self.assertNotIn(other, text)

    @full_only
    def test_without_a_majority_it_fails_and_shows_the_rest(self):
        for name in self.members("shardctl")[:2]:
            self.cluster.kill_process(name)
        code, text, state = self.status()
        self.assertEqual(code, 1)
        self.assertIn("shardctl  NO LEADER: objects can be read and written", text)
        self.assertIn("group 1   leader", text)
        self.assertEqual(["error" in m for m in state["controllers"]].count(True), 2)
        self.cluster.start_all()
        self.cluster.wait_ready(300)
        for name in self.members("master")[:2]:
            self.cluster.kill_process(name)
        code, text, _ = self.status()
        self.assertEqual(code, 1)
        self.assertIn("shardctl  leader", text)
        self.assertIn("group 1   NO LEADER", text)


if __name__ == "__main__":
    unittest.main(verbosity=2)
