# SPDX-License-Identifier: Apache-2.0
"""The systemd unit fits the config file that is installed with it."""

import configparser
import json
import re
import unittest

from cluster_case import TOP

DEBIAN = TOP / "packaging/debian"


class UnitFileTest(unittest.TestCase):

    def setUp(self):
        self.unit = configparser.ConfigParser(interpolation=None, strict=False)
        self.unit.read(DEBIAN / "ballast.service")
        self.disks = json.loads(re.search(r"(?m)^disks = (.*)", (DEBIAN / "ballastd.conf").read_text())[1])

    def test_ballastd_gets_a_notification_socket_and_so_awaits_its_mounts_itself(self):
        self.assertEqual(self.unit["Service"]["Type"], "notify")
        self.assertNotIn("RequiresMountsFor", self.unit["Unit"])

    def test_the_state_directory_is_off_the_default_disk_and_exists_without_systemd(self):
        state = "/var/lib/" + self.unit["Service"]["StateDirectory"]
        self.assertFalse(any(f"{state}/".startswith(f"{disk}/") for disk in self.disks))
        self.assertRegex((DEBIAN / "postinst").read_text(), f"install -d -o ballast .* {state}\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
