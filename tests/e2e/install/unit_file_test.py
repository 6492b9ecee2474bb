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
        self.unit = configparser.ConfigParser(interpolation=None)
        self.unit.read(DEBIAN / "ballast.service")
        self.disks = json.loads(re.search(r"(?m)^disks = (.*)", (DEBIAN / "ballastd.conf").read_text())[1])

    def test_the_service_waits_for_the_mount_of_the_default_disk(self):
        self.assertEqual(self.unit["Unit"].get("RequiresMountsFor", "").split(), self.disks)


if __name__ == "__main__":
    unittest.main(verbosity=2)
