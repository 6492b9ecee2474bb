# SPDX-License-Identifier: Apache-2.0
"""Every released flag, variable, RPC, field, metric and name of a package is still there."""

import unittest
from pathlib import Path

from interface_names import interface_names

HERE = Path(__file__).resolve().parent


class ReleasedNamesTest(unittest.TestCase):
    maxDiff = None

    def test_none_is_gone(self):
        released = set((HERE / "generated/interfaces.txt").read_text().splitlines())
        self.assertEqual(sorted(released - interface_names(HERE.parents[1])), [])


if __name__ == "__main__":
    unittest.main()
