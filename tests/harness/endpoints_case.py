# SPDX-License-Identifier: Apache-2.0
"""A cluster with two S3 endpoints, and clients that never retry."""

import boto3
from botocore.config import Config

from cluster_case import CALL_SECONDS, ClusterCase

ENDPOINTS = ("s3gateway", "s3gateway2")


class EndpointsCase(ClusterCase):
    SERVERS = 1
    SHARDS = 8
    SETTINGS = {**ClusterCase.SETTINGS, "default-replicas": 1, "min-replicas": 1}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.clients = [cls.connect(name) for name in ENDPOINTS]

    @classmethod
    def connect(cls, name):
        """A client of this endpoint, which is started if it is not running. Threads may share it."""
        s3 = cls.cluster.start_s3(name)
        client = boto3.client(
            "s3", endpoint_url=s3["endpoint_url"], region_name="us-east-1",
            aws_access_key_id=s3["access_key"], aws_secret_access_key=s3["secret_key"],
            config=Config(signature_version="s3v4", retries={"total_max_attempts": 1}, proxies={},
                          read_timeout=CALL_SECONDS))
        cls.addClassCleanup(client.close)
        return client

    def setUp(self):
        super().setUp()
        for name in ENDPOINTS:
            self.cluster.start_s3(name)
