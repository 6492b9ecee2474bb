# SPDX-License-Identifier: Apache-2.0
"""What users of S3 tools expect of the `ballast` command: s3:// URLs, and no harm from typos or variables."""

import os
import unittest
import unittest.mock

from request_case import RequestCase


class ExpectationsTest(RequestCase):

    def test_the_command_takes_urls_refuses_typos_and_ignores_destructive_variables(self):
        ballast = self.cluster.ballast
        self.assertEqual(ballast("put", "/dev/null", f"s3://{self.bucket}/k").stderr, "")
        self.assertEqual(ballast("ls", f"s3://{self.bucket}").stdout, f"{self.bucket}/k\n")
        for arguments, message in ((("put", "/dev/null", "typo/a", "--quiet"), "there is no bucket typo"),
                                   (("put", "-r", os.path.dirname(__file__), "typo"), "there is no bucket typo"),
                                   (("cp", f"s3://{self.bucket}/k", "s3://typo/b"), "there is no bucket typo"),
                                   (("put", "/dev/null", self.bucket), "is a bucket"),
                                   (("put", "-", f"{self.bucket}/"), "name the object")):
            refused = ballast(*arguments, check=False)
            self.assertIn(message, refused.stderr)
            self.assertNotEqual(refused.returncode, 0)
        self.assertEqual(ballast("ls", "typo").stdout, "")
        ballast("put", "/dev/null", "meant/a", "--no-bucket")
        self.assertIn("warning: there is no bucket meant", ballast("put", "/dev/null", "meant/b").stderr)
        ballast("rm", "meant/a", "meant/b")
        ballast("put", "/dev/null", f"{self.bucket}/")
        ballast("cp", f"s3://{self.bucket}/k", f"s3://{self.bucket}/dir/")
        self.assertEqual(self.keys(), ["dir/k", "k", "null"])
        ballast("rm", f"{self.bucket}/dir/k", f"{self.bucket}/null")
        unaffected = ballast("settings").stdout
        with unittest.mock.patch.dict(os.environ, BALLAST_PURGE="all", BALLAST_GRACE="9h", BALLAST_SURVIVE="nonsense"):
            self.assertEqual(ballast("settings").stdout, unaffected)
            self.assertNotIn("purge", ballast("fsck").stdout)
            ballast("protection")
        with unittest.mock.patch.dict(os.environ, BALLAST_SCRUB_DAYS="123"):
            self.assertIn("123", ballast("settings").stdout)
        ballast("rm", f"s3://{self.bucket}/k")
        self.assertEqual(self.keys(), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
