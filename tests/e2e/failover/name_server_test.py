# SPDX-License-Identifier: Apache-2.0
"""A cluster with host names, where the lookup of a lost machine's name hangs. Container engines forward such a name
to the host's name server."""

import sys

import machines_case
from machines import publish
from machines_case import FOUNDER, MachinesCase

SILENT_NAME_SERVER = """
import signal, socket
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 53))
signal.pause()
"""


class SilentNameServerTest(MachinesCase):

    def test_no_request_fails_when_the_leader_and_its_name_disappear(self):
        machines = [self.machine(name) for name in ("a", "b", "c")]
        publish({machine.name: machine.host for machine in machines})
        for machine in machines:
            machine.spawn("dns", sys.executable, "-c", SILENT_NAME_SERVER)
            flags = ["--cluster-address", f"{machine.name}:7400"]
            if machine is machines[0]:
                machine.start(*flags, env=FOUNDER)
                machine.output("ballast", "secure")
            else:
                machine.start(*flags, "--join", machines[0].invite())
        nodes = self.wait_for_voters(machines)
        self.assertEqual({node["address"] for node in nodes.values()}, {"a:7400", "b:7400", "c:7400"})
        self.wait_for_redundancy(machines[0])
        leader = self.machines[machines[0].leader()]
        others = [machine for machine in machines if machine is not leader]
        for machine in others:
            self.load.add(machine)
        self.load.advance(5)

        publish({machine.name: machine.host for machine in others})
        leader.kill()
        leader.set_link(False)
        self.load.advance(30)
        self.load.verify(others[0])

        leader.set_link(True)
        publish({machine.name: machine.host for machine in machines})
        leader.start()
        self.wait_for_voters(machines)


if __name__ == "__main__":
    machines_case.main()
