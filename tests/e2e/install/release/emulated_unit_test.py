# SPDX-License-Identifier: Apache-2.0
"""The unit tests without gRPC, built for the other architecture and run under qemu-user."""

import re
import subprocess
import unittest

from cluster_case import TOP, full_only
from release_case import ARCHITECTURES, DEPS, OTHER, QEMU, QEMU_CPU

BUILD = TOP / "build" / ARCHITECTURES[OTHER]
SYSROOT = DEPS / f"sysroot-{ARCHITECTURES[OTHER]}"

NOT_EMULATED = [
    # They wait for a system call's number in /proc, where the host's numbers are.
    "ThreadExecutorTest.TimersDoNotSleepByTheWallClock", "SteadyConditionTest.DoesNotWaitByTheWallClock",
]


@full_only
class EmulatedUnitTest(unittest.TestCase):
    TIMEOUT_SECONDS = 7200

    def test_every_program_passes(self):
        names = (BUILD / "emulated_tests.txt").read_text().split()
        self.assertIn("base_test", names)
        for name in names:
            with self.subTest(name):
                done = subprocess.run([QEMU, *QEMU_CPU, "-L", SYSROOT, BUILD / "tests" / name, "--gtest_brief=1",
                                       f"--gtest_filter=-{':'.join(NOT_EMULATED)}"], cwd=TOP, check=False,
                                      stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
                self.assertEqual(done.returncode, 0, done.stdout[-4000:] + done.stderr[-2000:])
                print(f"{name}:", re.search(r"PASSED  \] ([1-9]\d* tests?)", done.stdout).group(1), flush=True)


if __name__ == "__main__":
    unittest.main(verbosity=2)
