# SPDX-License-Identifier: Apache-2.0
"""The summary and exit status of ./dev test, with its builds and tests replaced by shell functions."""

import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
REPLACED = ("install_test_packages", "download_test_tools", "build", "lint_files", "lint_console", "watched", "tests",
            "build_site", "lint_node_package", "run_fuzz", "run_rolling_upgrade")


class StagesTest(unittest.TestCase):

    def summary(self, status, *arguments, **functions):
        with tempfile.TemporaryDirectory() as directory:
            shutil.copy(TOP / "dev", directory)
            shutil.copytree(TOP / "scripts", Path(directory, "scripts"))
            Path(directory, "build/release").mkdir(parents=True)
            Path(directory, "tests/schedule").mkdir(parents=True)
            Path(directory, "tests/schedule/shares.txt").write_text("# a b\none two:[a-m]\nthree\n- never\n")
            with Path(directory, "scripts/test.sh").open("a") as sourced_last:
                sourced_last.writelines(f"{name}() {{ {functions.get(name, 'true')}; }}\n" for name in REPLACED)
            done = subprocess.run([Path(directory, "dev"), "test", *arguments], capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr

    def test_skipped_stages_and_cases_are_named(self):
        summary = self.summary(0, tests='echo "$1: no client" >>"$BALLAST_SKIPPED"')
        self.assertIn("skipped  release: no client", summary)
        self.assertIn("2 skipped", summary)

    def test_long_cases_are_counted_and_need_a_share(self):
        def leaving_out(entries):
            return f'printf "%s: A.test_b: needs ./dev test --full\\n" {entries} >>"$BALLAST_SKIPPED"'

        summary = self.summary(0, tests=leaving_out("one_e2e two_e2e three never_e2e"))
        self.assertRegex(summary, r"long  \d+ cases and stages are left for other shares")
        self.assertNotIn("skipped  ", summary)
        self.assertNotIn("all tests passed", summary)
        self.assertIn("shares.txt: a four\n", self.summary(1, tests=leaving_out("one_e2e four_e2e a_e2e")))

    def test_a_run_takes_one_share_unless_it_takes_all(self):
        tests = 'echo "long: $BALLAST_SHARE." >&2'
        self.assertRegex(self.summary(0, tests=tests), r"long: (one two:\[a-m\]|three)\.")
        self.assertIn("long: three.", self.summary(0, "--share", "2", tests=tests))
        self.assertIn("long: .", self.summary(0, "--stage", "other tests", tests=tests))
        for number in ("0", "3", "x", ""):
            self.assertIn("from 1 to 2", self.summary(1, "--share", number))
        self.assertIn("only alone", self.summary(1, "--share", "1", "--full"))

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

    def test_named_stages_run_as_with_full_after_the_set_up_and_the_build(self):
        summary = self.summary(0, "--stage", "rolling upgrade", "--stage=fuzz", "--stage", "lint",
                               run_fuzz='[ "$BALLAST_FULL" = 1 ]')
        self.assertCountEqual(re.findall(r"(?m)^ +\d+ s  (.*)", summary), [
            "packages", "test tools", "build unit tests", "build", "lint", "fuzz", "rolling upgrade"])
        for name in ("lint, console", "unit tests", "containers"):
            self.assertIn(f"skipped  stage '{name}': not named by --stage", summary)

    def test_a_named_stage_needs_the_build(self):
        summary = self.summary(1, "--stage", "fuzz", build="false")
        self.assertIn("skipped  stage 'fuzz': 'build unit tests' failed", summary)

    def test_the_stages_are_listed_for_the_weekly_workflow(self):
        listed = subprocess.check_output([TOP / "dev", "test", "--stages"], text=True)
        self.assertEqual(listed, self.summary(1, "--stage").partition("there are:\n")[2])

    def test_a_wrong_stage_is_refused_before_anything_runs(self):
        for arguments in (["--stage"], ["--stage="], ["--stage", "fuz"], ["--stage", "fuzz", "--stage", "build"]):
            message = self.summary(1, *arguments, install_test_packages="echo installed >&2")
            self.assertRegex(message, r"^dev: no stage '\w*'; there are:\nlint\n(.*\n)*rolling upgrade\n")
        self.assertIn("not both", self.summary(1, "--stage", "fuzz", "erasure"))


if __name__ == "__main__":
    unittest.main()
