# SPDX-License-Identifier: Apache-2.0
"""A secured cluster of three machines, for the tests of the Python and Node packages."""

from machines_case import FOUNDER, MachinesCase
from s3_load import ACCESS_KEY, SECRET_KEY


class PackageCase(MachinesCase):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        first = cls.machine("a")
        first.start(env=FOUNDER)
        for name in "bc":
            cls.machine(name).start("--join", first.invite())
        for role in ("client", "administrator"):
            first.output("ballast", "credentials", "--role", role, "--name", role, "--out", cls.scratch / role)

    def environment(self, machine):
        """The client knows one machine, and must discover the others."""
        urls = [machine.url] + [other.url for other in self.machines.values() if other is not machine]
        return {"BALLAST_CLUSTER": machine.address, "BALLAST_CREDENTIALS": str(self.scratch / "client"),
                "ADMINISTRATOR": str(self.scratch / "administrator"), "AWS_ENDPOINT_URL": ",".join(urls),
                "AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY}
