# SPDX-License-Identifier: Apache-2.0
"""Views and snapshots with two endpoints and two master groups."""

import unittest

from endpoints_case import EndpointsCase, error_code
from views_case import moment, view_at


class GroupsTest(EndpointsCase):

    def test_views_survive_a_migration_and_a_crash(self):
        s3, other = self.clients
        s3.create_bucket(Bucket="data")
        s3.put_bucket_versioning(Bucket="data", VersioningConfiguration={"Status": "Enabled"})
        keys = sorted(f"{number % 3}/{number}" for number in range(16))
        old = {key: s3.put_object(Bucket="data", Key=key, Body=key.encode())["VersionId"] for key in keys}
        views = [view_at("data", moment()), "data--snap-s"]
        other.head_object(Bucket="data", Key=keys[0])  # caches the bucket without the snapshot
        self.cluster.ballast("snapshot", "create", "data", "s")
        self.assertEqual(other.head_object(Bucket=views[1], Key=keys[0])["VersionId"], old[keys[0]])
        for key in keys:
            s3.delete_object(Bucket="data", Key=key)
            s3.put_object(Bucket="data", Key=f"{key}/later")
        held = self.cluster.ballast("snapshot", "list").stdout

        self.cluster.ballast("group", "join", 2, *self.cluster.add_group(2))
        for name in self.cluster.names("master"):
            self.cluster.restart_process(name, kill=True)
        for view in views:
            pages = other.get_paginator("list_objects_v2").paginate(Bucket=view, MaxKeys=3)
            self.assertEqual([one["Key"] for page in pages for one in page.get("Contents", [])], keys)
            for key in keys:
                self.assertEqual(other.get_object(Bucket=view, Key=key)["Body"].read(), key.encode())
        for key, version in old.items():
            self.assertEqual(error_code(s3.delete_object, Bucket="data", Key=key, VersionId=version), "AccessDenied")
        self.assertEqual(self.cluster.ballast("snapshot", "list").stdout, held)


if __name__ == "__main__":
    unittest.main()
