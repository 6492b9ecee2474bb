# SPDX-License-Identifier: Apache-2.0
"""Seeded sequences of requests give the same responses on MinIO and Ballast, but for the rows of the manual.

BALLAST_DIFFERENCE_SEEDS=FIRST-END runs other sequences. A failure prints each kind of difference, shrunk."""

import os
import re
import unittest
from unittest import mock

from accepted import ROWS
from cluster_case import FULL, TOP
from conda_tools import find
from steps import Step, sequence
from stores import Comparison

SEEDS = range(*map(int, os.environ.get("BALLAST_DIFFERENCE_SEEDS", "0-1000" if FULL else "0-60").split("-")))


class ManualTest(unittest.TestCase):

    def test_it_has_exactly_the_accepted_rows(self):
        table = (TOP / "docs/s3/minio_differences.md").read_text().partition("## What still differs")[2]
        self.assertEqual(set(re.findall(r"^\| ([A-Z][\w ]+) \|", table, re.M)), {row.name for row in ROWS})


@unittest.skipUnless(find("minio"), "needs micromamba, for ./dev test to install minio")
class DifferencesTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.comparison = cls.enterClassContext(Comparison())

    def assert_no_differences(self, converts):
        runs = self.comparison.run([sequence(seed, converts) for seed in SEEDS])
        kinds = {found.kind(): found for run in runs for found in run.differences}
        if kinds:
            self.fail("\n".join(map(str, self.comparison.shrink(list(kinds.values())[:20]))))
        self.assertGreater(sum(len(run.done) for run in runs), 10 * len(runs), "most sequences have ended early")

    def test_on_a_new_store(self):
        self.assert_no_differences(converts=False)

    def test_across_a_conversion(self):
        self.assert_no_differences(converts=True)

    def test_a_difference_is_found_and_shrunk(self):
        put = Step("PutObject", "PUT", "a", headers=(("x-amz-meta-color", "red"),), body=10)
        refused_by_minio = Step("PutObject", "PUT", "dir//b", headers=put.headers, body=10)
        steps = (Step("CreateBucket", "PUT"), put, Step("GetObject", "GET", "a"), put, refused_by_minio)
        with mock.patch("stores.accepted_as", return_value=None):
            run, = self.comparison.run([steps])
            shrunk, = self.comparison.shrink(run.differences)
        self.assertEqual(shrunk.steps, (steps[0], refused_by_minio._replace(headers=())))


if __name__ == "__main__":
    unittest.main()
