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

# Every name has the IPv4 address of its argument.
SLOW_NAME_SERVER = """
import socket, struct, sys, threading
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 53))
print("listening", file=sys.stderr)
record = struct.pack("!3HIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(sys.argv[1])
while True:
    query, client = server.recvfrom(512)
    end = query.index(0, 12) + 5
    found = query[end - 3] == 1
    response = query[:2] + struct.pack("!5H", 0x8180, 1, found, 0, 0) + query[12:end] + record * found
    threading.Timer(0.15, server.sendto, (response, client)).start()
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


class SlowNameServerTest(MachinesCase):

    def test_a_machine_joins_although_its_own_name_resolves_slowly(self):
        a, b = self.machine("a"), self.machine("b")
        for machine in (a, b):
            machine.spawn("dns", sys.executable, "-c", SLOW_NAME_SERVER, b.host)
            self.wait_for("the name server listens", lambda: machine.log("dns"), bool)
        a.start(env=FOUNDER)
        b.start("--join", a.invite(), "--cluster-address", "slow.test:7400")
        self.assertEqual(a.nodes()["b"]["address"], "slow.test:7400")


if __name__ == "__main__":
    machines_case.main()
