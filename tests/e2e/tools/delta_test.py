# SPDX-License-Identifier: Apache-2.0
"""A destructive migration of a Delta table in a fork, with the package `deltalake` from conda-forge."""

import json
import os
import unittest
from pathlib import Path

from cluster_case import TOP, full_only
from conda_tools import OFFLINE
from store_case import BALLASTD, StoreCase
from versioned_buckets import create_parent, remove_with_versions, versions

PYTHON = Path(os.environ.get("BALLAST_DELTALAKE_PYTHON", TOP / "build/deps/deltalake/bin/python"))
OLD_COLUMNS = ["id", "region", "cents"]
SUM_OF_1000_ROWS = sum(range(1000))


class DeltaTest(StoreCase):

    def delta(self, step, bucket, *arguments, status=0):
        variables = {f"AWS_{name}": value for name, value in self.exported.items()}
        output = self.call(PYTHON, "-B", Path(__file__).resolve().with_name("delta_table.py"), step,
                           f"s3://{bucket}/sales", *arguments, status=status, AWS_REGION="us-east-1",
                           AWS_ALLOW_HTTP="true", **variables, **OFFLINE)
        return output if status else json.loads(output.splitlines()[-1])

    @full_only
    @unittest.skipUnless(PYTHON.exists(), "needs micromamba, for ./dev test to install deltalake")
    def test_a_migration_in_a_fork_leaves_the_parents_table_as_it_was(self):
        self.start(BALLASTD, "disk")
        s3 = self.s3()
        create_parent(s3, "lake", {})
        self.delta("create", "lake")
        original = {"version": 1, "columns": OLD_COLUMNS, "rows": 40_000, "total": 40 * SUM_OF_1000_ROWS}
        entries = versions(s3, "lake")
        self.ballast("bucket", "fork", "lake", "trial")
        self.assertEqual(self.delta("read", "trial"), original)

        vacuumed = {f"sales/{path}" for path in self.delta("migrate", "trial")}
        self.assertLessEqual({key for key, _ in entries if "/region=" in key} or {"some files"}, vacuumed)
        self.assertRegex(self.delta("read", "trial", "1", status=1), "not found|404")
        self.assertEqual((self.delta("read", "lake"), versions(s3, "lake")), (original, entries))

        self.delta("append", "lake")  # its commit has the number of the fork's first
        self.assertEqual(self.delta("read", "lake"),
                         {"version": 2, "columns": OLD_COLUMNS, "rows": 60_000, "total": 60 * SUM_OF_1000_ROWS})
        migrated = self.delta("read", "trial")
        self.assertEqual([migrated[name] for name in ("columns", "rows", "total")],
                         [["id", "region", "mills"], 1000, 10 * SUM_OF_1000_ROWS])
        self.ballast("bucket", "detach", "trial")
        remove_with_versions(s3, "lake")
        self.assertEqual(self.delta("read", "trial"), migrated)


if __name__ == "__main__":
    unittest.main()
