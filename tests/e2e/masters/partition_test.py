# SPDX-License-Identifier: Apache-2.0
"""What clients see is linearizable while the leading master is cut off from the others, and clients
still reach it."""

import unittest

from cluster_case import poll_until
from history_case import HistoryCase
from hosts import HostCluster, Network, enter_namespaces


class PartitionTest(HistoryCase):
    without_hosts = "the file is not run as a program"

    @classmethod
    def setUpClass(cls):
        if cls.without_hosts:
            raise unittest.SkipTest(f"no hosts that could be cut off: {cls.without_hosts}")
        super().setUpClass()

    @classmethod
    def make_cluster(cls, folder):
        return HostCluster(folder, Network())

    def other_leader(self, than=None):
        """Waits until a master leads that is another one."""
        found = []
        poll_until(lambda: found.append(self.cluster.leading_master()) or found[-1] not in (None, than),
                   30, f"no other master leads than {than}")
        return found[-1]

    def cut_off_the_leader(self, sends, hears):
        """Until another one leads."""
        leader = self.other_leader()
        host = self.cluster.host(leader)
        others = [self.cluster.host(name) for name in self.cluster.names("master") if name != leader]
        cuts = [(host, other) for other in others if not sends]
        cuts += [(other, host) for other in others if not hears]
        for cut in cuts:
            self.cluster.network.cut(*cut)
        self.other_leader(leader)
        self.cluster.ballast("health", self.cluster.address(leader))  # clients reach it all the while
        for cut in cuts:
            self.cluster.network.mend(*cut)

    def test_a_leader_that_the_others_do_not_hear_or_that_does_not_hear_them(self):
        def disturb():
            self.cut_off_the_leader(sends=False, hears=False)
            self.cut_off_the_leader(sends=False, hears=True)
            self.cut_off_the_leader(sends=True, hears=False)
        self.record(disturb)


if __name__ == "__main__":
    PartitionTest.without_hosts = enter_namespaces()
    unittest.main()
