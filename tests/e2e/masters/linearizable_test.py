# SPDX-License-Identifier: Apache-2.0
"""What clients see is linearizable, whoever dies, stands still or moves meanwhile."""

import json
import random
import time
import unittest

from cluster_case import poll_until
from history_case import HistoryCase


class LinearizableTest(HistoryCase):

    def leader(self, group):
        found = []
        poll_until(lambda: found.append(self.cluster.leading_master(group)) or found[-1], 20,
                   f"group {group} has no leader")
        return found[-1]

    def await_shards(self, wanted):
        """Until each group serves so many, according to its own leader."""
        def served():
            status = json.loads(self.cluster.ballast("status", "--json", check=False).stdout or "{}")
            return {member["group_id"]: member["shard_count"] for member in status.get("members", [])
                    if member.get("is_leader")}
        poll_until(lambda: served() == wanted, 20, f"the groups do not serve {wanted} shards")

    def test_while_leaders_die_and_stand_still(self):
        rng = random.Random(1)

        def disturb():
            time.sleep(rng.uniform(0.2, 1.5))
            self.cluster.restart_process(self.leader(1), kill=True)
            self.await_progress()
            leader = self.leader(1)
            self.cluster.pause_process(leader)
            time.sleep(rng.uniform(0.5, 2))
            self.cluster.resume_process(leader)
        self.record(disturb)

    def test_while_shards_move(self):
        masters = {1: [self.cluster.address(name) for name in self.cluster.names("master")],
                   2: self.cluster.add_group(2, masters=3)}

        def disturb():
            # Every shard moves, so every key of the history does.
            for source, target in ((1, 2), (2, 1)):
                self.cluster.ballast("group", "join", target, *masters[target], "--timeout=200s")
                self.await_shards({1: self.SHARDS // 2, 2: self.SHARDS // 2})
                self.cluster.restart_process(self.leader(target), kill=True)
                self.cluster.ballast("group", "leave", source, "--timeout=200s")
                self.await_shards({target: self.SHARDS})
                self.await_progress()
        self.record(disturb)


if __name__ == "__main__":
    unittest.main()
