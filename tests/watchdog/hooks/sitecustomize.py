# SPDX-License-Identifier: Apache-2.0
"""Loaded by every Python process below watchdog.py, through PYTHONPATH, so it also survives an exec."""

import atexit
import faulthandler
import gc
import os
import signal
import sys


def report_unittest_progress():
    """Makes unittest print the lines that watchdog.py reads."""
    import unittest  # not at the top: other processes should start quickly

    def announce(name, test):
        limit = getattr(test, "TIMEOUT_SECONDS", None)
        os.write(1, f"\n[ RUN      ] {name}{f' (limit {int(limit)} s)' if limit else ''}\n".encode())

    class Suite(unittest.TestSuite):
        def run(self, result, debug=False):
            first = next(iter(self), None)
            if isinstance(first, unittest.TestCase):
                announce(f"{type(first).__name__}.setUpClass", first)
            return super().run(result, debug)

    class Result(unittest.TextTestResult):
        def startTest(self, test):
            announce(test.id().replace("__main__.", ""), test)
            super().startTest(test)

        def addSkip(self, test, reason):
            super().addSkip(test, reason)
            os.write(1, f"\n[  OMITTED ] {test.id().replace('__main__.', '')}: {reason}\n".encode())

    if words := os.environ.pop("BALLAST_CASES", "").split():
        unittest.TestLoader.testNamePatterns = [f"*{word}*" for word in words]
    unittest.TestLoader.suiteClass = Suite
    unittest.TextTestRunner.resultclass = Result


# Garbage collection during the import of boto3 and at the exit is otherwise a third of a short script's CPU time.
gc.set_threshold(20_000)
if sys.stderr is not None:
    faulthandler.register(signal.SIGRTMAX, all_threads=True)
if sys.argv[0] == os.environ.get("BALLAST_WATCHED_SCRIPT"):
    atexit.register(gc.freeze)
    report_unittest_progress()
