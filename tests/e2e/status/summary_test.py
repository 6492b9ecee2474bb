# SPDX-License-Identifier: Apache-2.0
"""The few lines of `ballast status`, and the help of subcommands with similar names."""

import re
import unittest

from cluster_case import ClusterError, poll_until
from status_case import MIB, SECONDS, StatusCase

INTERNALS = r"\b(term|shards?|chunks?|leader)\b"


class SummaryTest(StatusCase):

    def await_text(self, pattern, *arguments, **environment):
        seen = []

        def matches():
            seen[:] = [self.call("ballast", "--quiet", "status", *arguments, **environment)]
            return re.search(pattern, seen[0], re.S)
        try:
            poll_until(matches, SECONDS, "the status")
        except ClusterError:
            self.fail(f"expected {pattern}, last saw {seen}")
        return seen[0]

    def test_it_says_what_is_stored_here_and_remotely(self):
        s3 = self.serve("d1", "d2")
        s3.create_bucket(Bucket="files")
        for key in "abc":
            s3.put_object(Bucket="files", Key=key, Body=bytes(MIB))
        s3.delete_object(Bucket="files", Key="c")
        expected = (r"\Ahealthy, but does not survive the loss of a disk, because [^\n]*\n"
                    r"stored    1 bucket, 2 objects \(2.0 MiB\), undo \(1.0 MiB\); "
                    r"takes [\d.]+ MiB with redundancy and metadata\n"
                    r"usable    [^\n]* with 2 copies\n.*advice    [^\n]*a disk of its own\n")
        self.assertNotRegex(self.await_text(expected), INTERNALS)
        self.await_text(expected, "--endpoint", self.url,
                        AWS_ACCESS_KEY_ID="tester", AWS_SECRET_ACCESS_KEY="secret-of-tester")
        self.assertRegex(self.ballast("status", "--verbose"), r"\(term \d+\), 256 shards")
        self.assertIn("256 shards", self.call("ballast", "status", BALLAST_VERBOSE="1"))
        self.await_text(r'"members":.*"space":\{"buckets":1,"objects":2,', "--json")

    def test_many_failed_disks_take_one_line(self):
        self.serve("d{1...9}")
        with_metadata = self.await_redundancy(degraded=False)["metadata_disks"]
        lost = [disk for disk in self.scratch.glob("d?") if str(disk) not in with_metadata]
        self.assertEqual(len(lost), 6)
        for disk in lost:
            disk.rename(disk.with_suffix(".gone"))
        text = self.await_text(r"\ADEGRADED: .*\nproblem   [^\n]* has failed [^\n]*\(and 5 similar\); mount")
        self.assertLessEqual(text.count("\n"), 10, text)
        self.assertNotIn("advice", text)
        details = self.ballast("status", "--verbose", "--check", status=1)
        for disk in lost:
            self.assertIn(f"{disk} has failed", details)

    def test_the_help_tells_similar_names_apart(self):
        for name, other in (("group", "user group"), ("replicas", "replicate"), ("copies", "replicas"),
                            ("replicate", "protection")):
            self.assertIn(f"'ballast {other}'", self.ballast(name, "--help"))


if __name__ == "__main__":
    unittest.main()
