# SPDX-License-Identifier: Apache-2.0
"""A cluster whose certificates have all expired, as after the correction of a clock that was behind."""

import machines_case
from machines_case import FOUNDER, MachinesCase
from wrong_clock import needs_wrong_clock, shifted


def certificate(machine):
    return (machine.disks[0] / "security/cert.pem").read_text()


@needs_wrong_clock
class ExpiredClusterTest(MachinesCase):

    def test_a_majority_renews_its_certificates_and_so_does_a_late_node(self):
        a, b, c = (self.machine(name) for name in "abc")
        a.start(env=FOUNDER)
        b.start("--join", a.invite())
        token = a.invite()
        c.start("--join", token)
        self.wait_for_voters([a, b, c])
        a.output("ballast", "put", "-", "notes", stdin="text")
        self.kill(a, b, c)

        expired = {machine.name: certificate(machine) for machine in (a, b, c)}
        later = shifted("+10y")
        a.launch(env=later)
        b.start(env=later)
        a.wait_serving()
        c.start("--join", token, env=later)
        for machine in (a, b, c):
            self.assertNotEqual(certificate(machine), expired[machine.name])
            self.assertEqual(machine.output("ballast", "get", "notes", "-", env=later), "text")


if __name__ == "__main__":
    machines_case.main()
