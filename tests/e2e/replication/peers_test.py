# SPDX-License-Identifier: Apache-2.0
"""Replication to MinIO, Garage and SeaweedFS."""

import unittest

from any_destination import Changes, Faults
from conda_tools import needs
from replication_case import ReplicationCase
from s3_stores import Garage, Minio, SeaweedFs


class AllBuckets:

    def test_all_buckets_arrive_but_no_secret_does(self):
        source = self.new_store(type(self.source), "whole")
        bodies = []
        self.proxy.intercept = lambda exchange: bodies.append(exchange.request_body)
        source.add_destination("peer", self.proxy.url, self.copy.keys)
        source.run("replicate", "add", "--all", "peer")
        source.create_bucket(self.bucket, versioned=False)
        source.s3.put_object(**self.at("key"), Body=b"data")
        source.wait()
        self.assertEqual(self.copy.bodies(self.bucket), {"key": b"data"})
        self.assertEqual(source.query("replicate", "status")["settings"][0]["state"], "unsupported")
        source.kill()
        self.assertNotIn(source.keys[1].encode(), b"".join(bodies))


@needs("minio")
class MinioTest(Changes, Faults, AllBuckets, ReplicationCase):
    COPY = Minio


@needs("garage")
class GarageTest(Changes, Faults, AllBuckets, ReplicationCase):
    COPY = Garage


@needs("weed")
class SeaweedFsTest(Changes, Faults, AllBuckets, ReplicationCase):
    COPY = SeaweedFs

    @unittest.skip("SeaweedFS shows the object again when the newest of several markers is removed")
    def test_a_key_stays_deleted_while_it_has_another_marker(self):
        super().test_a_key_stays_deleted_while_it_has_another_marker()


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
