# SPDX-License-Identifier: Apache-2.0
"""A ballastd on directories or on small file systems, and what `ballast status` says about it."""

from cluster_case import ClusterError, poll_until
from store_case import BALLASTD, StoreCase

MIB = 1 << 20
SECONDS = 20


class StatusCase(StoreCase):

    def serve(self, *arguments):
        """Starts ballastd and returns an S3 client for it."""
        self.start(BALLASTD, "--access-key", "tester", "--secret-key", "secret-of-tester", *arguments)
        self.ballast("settings", "--heartbeat-interval", "2s")
        return self.s3("tester", "secret-of-tester")

    def await_redundancy(self, **expected):
        """Waits for these values in the "redundancy" field, and returns all of it."""
        seen = {}

        def matches():
            seen.update(self.query("status")["redundancy"])
            return all(seen[name] == value for name, value in {"known": True, **expected}.items())
        try:
            poll_until(matches, SECONDS, "redundancy")
        except ClusterError:
            self.fail(f"expected {expected}, last saw {seen}")
        return seen
