# SPDX-License-Identifier: Apache-2.0
"""`ballast trace` without arguments, on one machine and in a cluster."""

import json

import machines_case
from machines import health
from machines_case import FOUNDER, MachinesCase


class TraceTest(MachinesCase):

    def assert_follows(self, name, machines):
        local = machines[-1]
        local.spawn(name, "ballast", "trace", "--json")
        self.wait_for("it is connected", lambda: local.log(name), lambda log: log.count("tracing") == len(machines))
        for machine in machines:
            health(machine, "live")
        output = self.wait_for("it prints the requests", (local.home / f"{name}.out").read_text,
                               lambda text: text.count("\n") == len(machines))
        local.stop(name)
        self.assertEqual(len({json.loads(line)["endpoint"] for line in output.splitlines()}), len(machines))

    def test_it_follows_every_node(self):
        a, b = self.machine("a"), self.machine("b")
        a.start(env=FOUNDER)
        self.assert_follows("alone", [a])
        b.start("--join", a.invite())
        self.assert_follows("both", [a, b])


if __name__ == "__main__":
    machines_case.main()
