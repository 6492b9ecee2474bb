# SPDX-License-Identifier: Apache-2.0
"""`ballast trace` without arguments, and the console's streams, on one machine and in a cluster."""

import json

import machines_case
from console_case import Page
from machines import health
from machines_case import FOUNDER, MachinesCase
from s3_load import ACCESS_KEY, SECRET_KEY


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

    def read_until(self, stream, nodes, wanted):
        while nodes:
            line = next(stream)
            if wanted(line):
                nodes = nodes - {line["node"]}

    def assert_console_follows(self, a, b):
        page = Page(f"http://{a.host}:9001", source="")
        self.assertTrue(page.log_in(ACCESS_KEY, SECRET_KEY).json["methods"]["Trace"])
        with page.stream("FollowLog", all_nodes=True) as log:
            self.read_until(log, {"a", "b"}, lambda line: line["text"])
        with page.stream("Trace", all_nodes=True) as trace:
            self.read_until(trace, {"a", "b"}, lambda line: not line["node_error"])
            health(a, "live")
            health(b, "live")
            self.read_until(trace, {"a", "b"}, lambda line: line["operation"] == "Health")
            self.kill(b)
            self.read_until(trace, {"b"}, lambda line: line["node_error"])
            b.start()
            self.read_until(trace, {"b"}, lambda line: not line["node_error"])

    def test_it_follows_every_node(self):
        a, b = self.machine("a"), self.machine("b")
        a.start("--verbose", env=FOUNDER)
        self.assert_follows("alone", [a])
        b.start("--verbose", "--join", a.invite())
        self.assert_follows("both", [a, b])
        self.assert_console_follows(a, b)


if __name__ == "__main__":
    machines_case.main()
