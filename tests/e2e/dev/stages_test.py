# SPDX-License-Identifier: Apache-2.0
"""The summary and exit status of ./dev test, with its builds and tests replaced by shell functions."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
REPLACED = ("install_test_packages", "download_test_tools", "build", "lint_files", "lint_console", "watched", "tests",
            "build_site", "lint_node_package")


class StagesTest(unittest.TestCase):

    def summary(self, status, **functions):
        with tempfile.TemporaryDirectory() as directory:
            shutil.copy(TOP / "dev", directory)
            shutil.copytree(TOP / "scripts", Path(directory, "scripts"))
            Path(directory, "build/release").mkdir(parents=True)
            with Path(directory, "scripts/test.sh").open("a") as sourced_last:
                sourced_last.writelines(f"{name}() {{ {functions.get(name, 'true')}; }}\n" for name in REPLACED)
            done = subprocess.run([Path(directory, "dev"), "test"], capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr

    def test_skipped_stages_and_cases_are_named(self):
        summary = self.summary(0, tests='echo "$1: no client" >>"$BALLAST_SKIPPED"')
        self.assertIn("skipped  release: no client", summary)
        self.assertIn("skipped  stage 'containers': needs ./dev test --full", summary)
        self.assertNotIn("all tests passed", summary)

    def test_unit_tests_come_first_and_the_slowest_tests_are_named(self):
        summary = self.summary(0, tests='echo "${#2} s $2" >>"$BALLAST_TIMES"')
        self.assertLess(summary.index(" s  unit tests"), summary.index(" s  other tests"))
        self.assertRegex(summary, r"slowest tests.*\n15 s --label-exclude\n13 s --label-regex\n")

    def test_any_command_fails_its_stage_and_later_stages_run(self):
        summary = self.summary(1, lint_files="false; true")
        self.assertIn(" s  lint: FAILED\n", summary)
        self.assertIn(" s  site\n", summary)

    def test_a_failed_build_skips_the_remaining_stages(self):
        summary = self.summary(1, build='[ "$1" != release ]')
        self.assertIn("skipped  stage 'unit tests': 'build unit tests' failed", summary)
        self.assertNotIn(" s  site", summary)


if __name__ == "__main__":
    unittest.main()
