# SPDX-License-Identifier: Apache-2.0
"""The watchdog ends tests that hang, shows where they hang, and records what was skipped."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
import unittest
from pathlib import Path

from watchdog import EXIT_TIMEOUT, Progress

HERE = Path(__file__).resolve().parent
SAMPLE = Path(os.environ.get("BALLAST_BIN", HERE.parents[1] / "build/release/bin")).parent / "tests/watchdog_sample"


class WatchdogTest(unittest.TestCase):

    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.skipped = self.directory / "skipped"

    def watch(self, *command, status):
        done = subprocess.run([sys.executable, "-B", HERE / "watchdog.py", "sample", "200", *command],
                              env={**os.environ, "BALLAST_SKIPPED": str(self.skipped), "BALLAST_TIMEOUT_FACTOR": "1"},
                              capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def watch_python(self, source, status):
        script = self.directory / "sample.py"
        script.write_text(f"import os, subprocess, sys, time, unittest\n{textwrap.dedent(source)}\nunittest.main()\n")
        return self.watch(sys.executable, "-B", script, status=status)

    def assert_sample_stacks(self, output):
        if not shutil.which("eu-stack") or "Operation not permitted" in output:
            self.skipTest("native stacks need elfutils and permission to use ptrace")
        self.assertIn("SampleTest_Hangs_Test::TestBody", output)
        self.assertIn("BlockForever", output)

    def test_a_hanging_gtest_case_shows_every_thread(self):
        output = self.watch(SAMPLE, "--gtest_filter=*.Hangs", status=EXIT_TIMEOUT)
        self.assertIn("SampleTest.Hangs did not finish within 1 s", output)
        self.assert_sample_stacks(output)

    def test_a_hanging_python_case_shows_and_kills_its_detached_server(self):
        output = self.watch_python(f"""
            server = subprocess.Popen(["setsid", "--fork", {str(SAMPLE)!r}], stdout=subprocess.PIPE, text=True)
            next(line for line in server.stdout if "limit" in line)
            class Sample(unittest.TestCase):
                TIMEOUT_SECONDS = 2
                def test_never_ends(self):
                    while True:
                        print("output is not progress", flush=True)
                        time.sleep(0.1)
            """, EXIT_TIMEOUT)
        self.assertRegex(output, r'sample.py", line \d+ in test_never_ends')
        server = re.search(r"--- process (\d+).*watchdog_sample", output)[1]
        self.assertFalse(Path("/proc", server).exists())
        self.assert_sample_stacks(output)

    def test_failures_and_crashes_are_passed_on(self):
        self.assertEqual(self.watch("sh", "-c", "echo out; echo error >&2; exit 3", status=3), "out\nerror\n")
        self.assertIn("Killed", self.watch("sh", "-c", "kill -9 $$", status=137))
        self.watch(self.directory / "missing", status=1)

    def test_skipped_cases_are_recorded_also_after_an_exec(self):
        self.watch(SAMPLE, "--gtest_filter=*.Skips", status=0)
        self.watch_python("""
            if "AGAIN" not in os.environ:
                os.execve(sys.executable, [sys.executable, "-B", *sys.argv], {**os.environ, "AGAIN": "1"})
            class One(unittest.TestCase):
                @unittest.skip("no client")
                def test_a(self): pass
                def test_b(self): pass
            class Whole(One):
                @classmethod
                def setUpClass(cls): raise unittest.SkipTest("no root")
            """, 0)
        self.assertEqual(self.skipped.read_text().splitlines(),
                         ["sample: SampleTest.Skips: no such device", "sample: One.test_a: no client",
                          "sample: setUpClass (Whole): no root"])

    def test_each_case_has_its_own_limit(self):
        progress = Progress(300, now=0)
        progress.feed(b"[ RUN      ] slow (limit 900 s)\n[ RUN  ", now=10)
        self.assertEqual((progress.case, progress.started, progress.limit), ("slow", 10, 900))
        progress.feed(b"    ] next\n", now=20)
        progress.feed(b"a log line \xff\n", now=30)
        self.assertEqual((progress.case, progress.started, progress.limit), ("next", 20, 300))


if __name__ == "__main__":
    unittest.main()
