# SPDX-License-Identifier: Apache-2.0
"""The Python and Node packages of version 1.1 pass that release's own tests on a secured cluster of today's servers.

Both come from the git history. Part of ./dev test --full.
"""

import shutil
import signal
import subprocess
import sys

import machines_case
from cluster_case import CALL_SECONDS, TOP
from package_case import PackageCase
from releases import PREVIOUS_COMMIT

PYTHON_CASES = "tests/e2e/packages/python_package"


class PackagesTest(PackageCase):
    STEPS = False
    DISK_SIZE = "2G"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.tree = cls.scratch / "previous"
        cls.tree.mkdir()
        archive = subprocess.check_output(["git", "-C", TOP, "archive", PREVIOUS_COMMIT, "package.json", "protos",
                                           "client/node", "client/python", PYTHON_CASES])
        subprocess.run(["tar", "-xC", cls.tree], input=archive, check=True)
        (cls.tree / "node_modules").symlink_to(TOP / "node_modules")

    def setUp(self):
        self.wait_for_voters(self.named("abc"))

    def call(self, *command, **environment):
        environment.update(self.environment(self.machines["b"]))
        done = subprocess.run(command, cwd=self.tree, env=environment, text=True, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=CALL_SECONDS, check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-20000:])

    def python(self, name, **environment):
        self.call(sys.executable, "-m", "unittest", name, PYTHONPATH=f"client/python/src:{PYTHON_CASES}", **environment)

    def test_1_node_objects(self):
        self.call(shutil.which("node"), "client/node/test/objects.mjs")

    def test_2_node_administration(self):
        # That case cannot hold across releases: HTTP passes on added fields, and gRPC drops them.
        cases = self.tree / "client/node/test/admin.mjs"
        cases.write_text(cases.read_text().replace('test("both transports give', 'test.skip("both transports give'))
        self.call(shutil.which("node"), cases)

    def test_3_python_objects(self):
        self.python("objects")

    def test_4_python_administration(self):
        self.python("administration")

    def test_5_python_transfers_survive_the_kill_of_their_machine(self):
        self.python("failover.MachineFailureTest", VICTIM=str(self.machines["b"].processes["ballastd"].pid),
                    SIGNAL=str(int(signal.SIGKILL)))


if __name__ == "__main__":
    machines_case.main()
