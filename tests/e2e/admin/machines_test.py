# SPDX-License-Identifier: Apache-2.0
"""A laptop with only the variables AWS_*, and the services of a machine that is removed."""

import json
import threading

import machines_case
from admin_case import GrpcCaller, pool
from machines_case import ACCESS_KEY, FOUNDER, SECRET_KEY, MachinesCase
from polling import poll_until

STAT = pool().FindServiceByName("ballast.v1.objects.Objects").methods_by_name["Stat"]


def variables(machine):
    return {"AWS_ENDPOINT_URL": machine.url, "AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY}


class LaptopTest(MachinesCase):
    def store_of(self, machine, environment):
        return json.loads(machine.output("ballast", "status", "--json", env=environment))["cluster_id"]

    def test_1_the_variables_count_only_where_no_store_runs(self):
        first, other, laptop = self.machine("first"), self.machine("other"), self.machine("laptop")
        first.start(env=FOUNDER)
        other.start(env=FOUNDER)
        remote = self.store_of(first, {})
        self.assertEqual(self.store_of(laptop, variables(first)), remote)
        self.assertIn(f"using the endpoint {first.url}", laptop.run("ballast", "ls", env=variables(first)).stderr)
        self.assertNotEqual(self.store_of(other, variables(first)), remote)

        other.stop()
        done = other.run("ballast", "user", "create", "alice", "--timeout", "1s", env=variables(first))
        self.assertEqual(done.returncode, 1)
        self.assertIn("a store ran on this machine before", done.stderr)
        self.assertEqual(first.query("user", "list"), [])

    def test_2_a_laptop_adds_and_removes_a_machine_whose_clients_are_sent_elsewhere(self):
        first, laptop = self.named(["first", "laptop"])
        second = self.machine("second")
        invitation = laptop.output("ballast", "machine", "add", "--json", env=variables(first))
        second.start("--join", json.loads(invitation)["token"])
        # The join raises the number once, and must not come after the change below.
        poll_until(lambda: first.query("settings")["default_replicas"] == 2, 60, "the number of copies is not raised")
        laptop.output("ballast", "credentials", "--out", "app", env=variables(first))
        laptop.output("ballast", "settings", "--default-replicas", "1", "--min-replicas", "1", env=variables(first))
        caller = GrpcCaller(second.address, laptop.home / "app")
        self.addCleanup(caller.channel.close)
        codes, removed = set(), threading.Event()

        def read():
            while not removed.wait(0.005):
                codes.add(caller.send(STAT, [b"\x0a\x01k"]).code)

        reader = threading.Thread(target=read)
        reader.start()
        try:
            self.assertIn("removed", laptop.output("ballast", "machine", "remove", "second", env=variables(first)))
            second.wait_exit()
        finally:
            removed.set()
            reader.join()
        # CANCELLED is from gRPC, for a call that arrives while the server stops. Clients fail over on both.
        self.assertEqual(codes - {"UNAVAILABLE", "CANCELLED"}, {"NOT_FOUND"})


if __name__ == "__main__":
    machines_case.main()
