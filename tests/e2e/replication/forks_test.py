# SPDX-License-Identifier: Apache-2.0
"""A rule for all buckets leaves a fork out until it is detached."""

import unittest

from cluster_case import full_only
from replication_case import StoresCase
from s3_stores import Ballast
from versioned_buckets import assert_holds, create_parent

OBJECTS = {"chunked": bytes(range(256)) * 800, "hidden": b"hidden", "removed": b"removed", "replaced": b"inherited"}
WARNING = "the fork '{}' is not replicated to 'far' until it is detached"


class ForksTest(StoresCase):

    @full_only
    def test_a_fork_is_replicated_once_it_is_detached(self):
        source, copy = (self.new_store(Ballast, name) for name in ("source", "copy"))
        source.add_destination("far", copy.url, copy.keys)
        create_parent(source.s3, "parent", OBJECTS)
        source.run("bucket", "fork", "parent", "older")
        self.assertIn("'ballast bucket detach older'", source.run("replicate", "add", "older", "far", status=1))
        source.run("replicate", "add", "--all", "far")
        source.run("bucket", "fork", "parent", "newer")
        forks = ("older", "newer")
        for fork in forks:
            source.s3.put_object(Bucket=fork, Key="replaced", Body=b"own")
            source.s3.delete_object(Bucket=fork, Key="hidden")
            source.s3.delete_object(Bucket=fork, Key="removed", VersionId="null")
        source.wait()
        source.run("replicate", "verify")
        self.assertEqual([bucket["Name"] for bucket in copy.s3.list_buckets()["Buckets"]], ["parent"])
        assert_holds(self, copy.s3, "parent", OBJECTS)

        for fork in forks:
            self.assertIn(WARNING.format(fork), source.run("replicate", "status"))
            source.run("bucket", "detach", fork)
            source.wait()
            self.assertNotIn(WARNING.format(fork), source.run("replicate", "status"))
            assert_holds(self, copy.s3, fork, {"chunked": OBJECTS["chunked"], "replaced": b"own"})
            self.assertEqual(copy.history(fork, copy.features), source.history(fork, copy.features))
        source.run("replicate", "verify")

        source.run("bucket", "fork", "parent", "brief")
        source.s3.put_object(Bucket="brief", Key="own")
        source.run("bucket", "remove", "brief", "--force")
        source.wait()
        self.assertNotIn("brief", [bucket["Name"] for bucket in copy.s3.list_buckets()["Buckets"]])


if __name__ == "__main__":
    unittest.main()
