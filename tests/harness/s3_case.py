# SPDX-License-Identifier: Apache-2.0
"""A cluster with an S3 endpoint, for tests. Debian's Python runs them, for its python3-boto3."""

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

from cluster_case import ClusterCase


class S3Case(ClusterCase):
    SETTINGS = {**ClusterCase.SETTINGS, "grace": "0s"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.s3 = cls.cluster.start_s3()
        cls.client = cls.connect(cls.s3["access_key"], cls.s3["secret_key"])

    @classmethod
    def connect(cls, access_key, secret_key, **config):
        return boto3.client("s3", endpoint_url=cls.s3["endpoint_url"], region_name="us-east-1",
                            aws_access_key_id=access_key, aws_secret_access_key=secret_key,
                            config=Config(signature_version="s3v4", **{"retries": {"max_attempts": 10}, **config}))

    def assert_refused(self, code, call, **arguments):
        with self.assertRaises(ClientError) as raised:
            call(**arguments)
        self.assertEqual(raised.exception.response["Error"]["Code"], code)
