# SPDX-License-Identifier: Apache-2.0
"""Views and snapshots with two endpoints and two master groups."""

import json
import unittest

from cluster_groups import ClusterGroups
from endpoints_case import EndpointsCase
from s3_errors import error_code
from views_case import moment, view_at


class GroupsTest(EndpointsCase):

    def test_views_survive_a_migration_and_a_crash(self):
        s3, other = self.clients
        ClusterGroups(self, 1)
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
        held = self.cluster.ballast("snapshot", "list", "data").stdout

        ClusterGroups(self, 1, 2).assert_spread("data", keys)
        for name in self.cluster.names("master"):
            self.cluster.restart_process(name, kill=True)
        for view in views:
            pages = other.get_paginator("list_objects_v2").paginate(Bucket=view, MaxKeys=3)
            self.assertEqual([one["Key"] for page in pages for one in page.get("Contents", [])], keys)
            for key in keys:
                self.assertEqual(other.get_object(Bucket=view, Key=key)["Body"].read(), key.encode())
        for key, version in old.items():
            self.assertEqual(error_code(s3.delete_object, Bucket="data", Key=key, VersionId=version), "AccessDenied")
        self.assertEqual(self.cluster.ballast("snapshot", "list", "data").stdout, held)

    def objects(self, s3, bucket):
        pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, MaxKeys=5)
        return [(one["Key"], s3.get_object(Bucket=bucket, Key=one["Key"])["Body"].read())
                for page in pages for one in page.get("Contents", [])]

    def held(self, bucket):
        listed = json.loads(self.cluster.ballast("snapshot", "list", bucket, "--json").stdout)["snapshots"]
        return [(one["name"], one["held_versions"], one["held_bytes"]) for one in listed]

    def test_snapshots_are_created_and_removed_while_shards_migrate(self):
        s3, other = self.clients
        groups, bucket = ClusterGroups(self, 1, 2), "spread"
        s3.create_bucket(Bucket=bucket)
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        keys = [f"{number:02}" for number in range(12)]
        groups.assert_spread(bucket, keys[::2])
        groups.assert_spread(bucket, keys[1::2])
        first = {key: key.encode() * 5000 for key in keys}
        ids = {key: s3.put_object(Bucket=bucket, Key=key, Body=data)["VersionId"] for key, data in first.items()}
        with groups.migrating():
            self.cluster.ballast("snapshot", "create", bucket, "first")
            second = {key: key.encode() for key in keys[::2]}
            for key, data in second.items():
                s3.put_object(Bucket=bucket, Key=key, Body=data)
            for key in keys[1::2]:
                s3.delete_object(Bucket=bucket, Key=key)
        self.cluster.ballast("snapshot", "create", bucket, "second")
        for key in keys:
            s3.put_object(Bucket=bucket, Key=key, Body=b"third")
        self.assertEqual(self.held(bucket), [("first", 12, 120_000), ("second", 6, 12)])
        self.assertEqual(self.objects(other, f"{bucket}--snap-first"), sorted(first.items()))

        def delete_first_versions():
            return {error_code(other.delete_object, Bucket=bucket, Key=key, VersionId=ids[key]) for key in keys}
        self.assertEqual(delete_first_versions(), {"AccessDenied"})
        with groups.migrating():
            self.cluster.ballast("snapshot", "remove", bucket, "first")
            self.assertEqual(delete_first_versions(), {"ok"})
        self.assertEqual(self.held(bucket), [("second", 6, 12)])
        self.assertEqual(self.objects(other, f"{bucket}--snap-second"), sorted(second.items()))


if __name__ == "__main__":
    unittest.main()
