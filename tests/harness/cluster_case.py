# SPDX-License-Identifier: Apache-2.0
"""What tests on a cluster of real processes share: a scratch cluster and its clients.

  class MyTest(ClusterCase):
      SERVERS = 3
      def test_something(self):
          self.put("key", b"bytes")
          self.cluster.kill_process("chunkserver1")
          self.assertEqual(self.get("key"), b"bytes")

`self.cluster` (tests/harness/local_cluster.py) starts, ends (kill -9), pauses (SIGSTOP) and restarts any
process by name: shardctl, master1, chunkserver1, ... Waiting is polling: poll_until(condition,
seconds, what), with the seconds that an idle machine needs at most. A failed test prints the
processes' logs. BALLAST_BIN names the folder of the binaries, BALLAST_SCRATCH that of the scratch
folders.
"""

import atexit
import os
import random
import re
import shutil
import sys
import tempfile
import unittest
from pathlib import Path

import local_cluster
import master_key
from local_cluster import Cluster, ClusterError

TOP = Path(__file__).resolve().parents[2]
BINARIES = Path(os.environ.get("BALLAST_BIN", TOP / "build/release/bin"))

LOG_LINES = 40
BUSY_FACTOR = 10      # how much longer a machine may take that does other work beside the tests
CALL_SECONDS = 900    # ends a command that hangs
FULL = bool(os.environ.get("BALLAST_FULL"))

# A ballastd that inherits this environment must not keep its host record in the user's home directory.
os.environ.pop("STATE_DIRECTORY", None)
os.environ["XDG_STATE_HOME"] = os.path.join(tempfile.gettempdir(), f"ballast-state-{os.urandom(8).hex()}")
atexit.register(shutil.rmtree, os.environ["XDG_STATE_HOME"], ignore_errors=True)
os.environ["BALLAST_IGNORE_CLOCK_SYNC"] = "1"  # no test may depend on this machine's time service
os.environ.update(master_key.OF_BALLASTD)
SANITIZED = bool(os.environ.get("BALLAST_SANITIZE"))  # the programs then need many times their usual memory

without_sanitizers = unittest.skipIf(SANITIZED, "needs programs without sanitizers")


def full_only(test):
    """Marks a long case or class, which runs with --full and in its share (tests/schedule/shares.txt)."""
    chosen = FULL and re.search(os.environ.get("BALLAST_LONG", ""), test.__qualname__)
    return unittest.skipUnless(chosen, "needs ./dev test --full")(test)


def scaled(usual, full):
    """A size, a count or a duration that differs in ./dev test --full."""
    return full if FULL else usual


def poll_until(done, seconds, what, pause_seconds=None):
    """Until done() is true; `seconds` is what an idle machine needs at most."""
    local_cluster.poll_until(done, seconds * BUSY_FACTOR, what, pause_seconds)


class ClusterCase(unittest.TestCase):
    """One cluster for all tests of the class, on free ports in a scratch folder."""

    SERVERS = 4
    MASTERS = 1
    CONTROLLERS = None  # as many as masters
    SHARDS = 16
    # Cluster settings, so that what takes long in production takes less here. Three missed heartbeats
    # mean death, which must still be long for a machine that is busy with other tests.
    SETTINGS = {"heartbeat-interval": "2s"}

    @classmethod
    def setUpClass(cls):
        cls.scratch = Path(tempfile.mkdtemp(prefix="ballast-e2e-",
                                            dir=os.environ.get("BALLAST_SCRATCH")))
        cls.addClassCleanup(shutil.rmtree, cls.scratch, ignore_errors=True)
        cls.cluster = cls.make_cluster(cls.scratch / "cluster")
        cls.addClassCleanup(cls.cluster.stop)
        try:
            cls.cluster.start(servers=cls.SERVERS, shards=cls.SHARDS, settings=cls.SETTINGS,
                              timeout=30 * BUSY_FACTOR, masters=cls.MASTERS, controllers=cls.CONTROLLERS)
        except ClusterError:
            cls.print_logs()
            raise

    @classmethod
    def make_cluster(cls, folder):
        return Cluster(folder, die_with_parent=True)

    def run(self, result=None):
        before = len(result.failures) + len(result.errors) if result else 0
        result = super().run(result)
        if result and len(result.failures) + len(result.errors) > before:
            self.print_logs()
        return result

    def setUp(self):
        """Every test begins with everything running."""
        for name in self.cluster.running():
            self.cluster.resume_process(name)
        self.cluster.start_all()
        self.cluster.wait_ready(30 * BUSY_FACTOR)

    @classmethod
    def print_logs(cls):
        for name in cls.cluster.names():
            print(f"--- {name} (last {LOG_LINES} lines)", file=sys.stderr)
            try:
                print("\n".join(cls.cluster.log(name).splitlines()[-LOG_LINES:]), file=sys.stderr)
            except OSError as error:
                print(error, file=sys.stderr)

    # --- clients -------------------------------------------------------------------------------

    @staticmethod
    def random_bytes(size, seed):
        block = random.Random(seed).randbytes(min(size, 1 << 20))
        # Every MiB differs, and no generator is run for hundreds of them.
        return b"".join((number.to_bytes(8, "big") + block)[:min(1 << 20, size - (number << 20))]
                        for number in range((size + (1 << 20) - 1) >> 20))

    def put(self, key, data, *flags):
        source = self.scratch / "source"
        source.write_bytes(data)
        self.cluster.ballast("put", source, key, *flags, timeout=CALL_SECONDS)

    def get(self, key, *flags):
        target = self.scratch / "target"
        target.unlink(missing_ok=True)
        self.cluster.ballast("get", key, target, *flags, timeout=CALL_SECONDS)
        return target.read_bytes()

    def put_all(self, objects, *flags):
        """Stores {key: bytes} with one command for each top-level directory. Every key contains a slash."""
        with tempfile.TemporaryDirectory(dir=self.scratch) as source:
            for key, data in objects.items():
                Path(source, key).parent.mkdir(parents=True, exist_ok=True)
                Path(source, key).write_bytes(data)
            for directory in Path(source).iterdir():
                self.cluster.ballast("put", "-r", directory, directory.name, *flags, timeout=CALL_SECONDS)

    def assert_stored(self, objects):
        """Reads and compares what put_all() takes. Other objects of the same directories are read too."""
        with tempfile.TemporaryDirectory(dir=self.scratch) as target:
            for directory in {os.path.dirname(key) for key in objects}:
                self.cluster.ballast("get", "-r", directory, Path(target, directory), timeout=CALL_SECONDS)
            for key, data in objects.items():
                self.assert_same(Path(target, key).read_bytes(), data, key)

    def assert_same(self, got, wanted, what=""):
        """assertEqual without printing megabytes."""
        self.assertEqual(len(got), len(wanted), what)
        self.assertTrue(got == wanted, f"{what}: the bytes differ")
