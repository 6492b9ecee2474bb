# SPDX-License-Identifier: Apache-2.0
"""One ballastd for all tests of a class, and a new versioned bucket for each test."""

import datetime
import itertools
import json
import time
import unittest

import boto3
from botocore import UNSIGNED
from botocore.config import Config
from botocore.exceptions import ClientError

from admin_case import AdminCase
from cluster_case import CALL_SECONDS

NUMBERS = itertools.count(1)
CHUNKED = bytes(range(256)) * 800
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)


def moment():
    """A time that no earlier change is after, and every later one is."""
    now = time.time_ns() // 1_000_000
    while time.time_ns() // 1_000_000 <= now:
        pass
    return now


def time_text(unix_ms):
    return (EPOCH + datetime.timedelta(milliseconds=unix_ms)).isoformat()


def view_at(bucket, unix_ms):
    return f"{bucket}--at-{EPOCH + datetime.timedelta(milliseconds=unix_ms):%Y%m%dt%H%M%S}{unix_ms % 1000:03}z"


def refusal(call, **arguments):
    """The error code and message of a call that must fail."""
    try:
        call(**arguments)
    except ClientError as error:
        return f"{error.response['Error']['Code']}: {error.response['Error']['Message']}"
    raise AssertionError(f"{call.__name__} succeeded with {arguments}")


class ViewsCase(unittest.TestCase):
    FLAGS = ()

    @classmethod
    def setUpClass(cls):
        cls.store = AdminCase()
        cls.addClassCleanup(cls.store.doCleanups)
        cls.store.setUp()
        cls.store.start_store(*cls.FLAGS)
        cls.s3 = cls.connect(cls.store.exported["ACCESS_KEY_ID"], cls.store.exported["SECRET_ACCESS_KEY"])

    @classmethod
    def connect(cls, key=None, secret=None):
        client = boto3.client(
            "s3", endpoint_url=cls.store.url, region_name="us-east-1", aws_access_key_id=key,
            aws_secret_access_key=secret,
            config=Config(signature_version="s3v4" if key else UNSIGNED, retries={"total_max_attempts": 1}, proxies={},
                          read_timeout=CALL_SECONDS))
        cls.addClassCleanup(client.close)
        return client

    def setUp(self):
        self.bucket = self.new_bucket()

    def new_bucket(self, name=None, versioned=True):
        name = name or f"bucket-{next(NUMBERS)}"
        self.s3.create_bucket(Bucket=name)
        if versioned:
            self.versioning("Enabled", name)
        return name

    def versioning(self, status, bucket=None):
        self.s3.put_bucket_versioning(Bucket=bucket or self.bucket, VersioningConfiguration={"Status": status})

    def write(self, body, key="k", **more):
        return self.s3.put_object(Bucket=self.bucket, Key=key, Body=body, **more).get("VersionId")

    def delete(self, key="k", **more):
        return self.s3.delete_object(Bucket=self.bucket, Key=key, **more).get("VersionId")

    def read(self, bucket, key="k", **more):
        return self.s3.get_object(Bucket=bucket, Key=key, **more)["Body"].read()

    def keys(self, bucket):
        return [one["Key"] for one in self.s3.list_objects_v2(Bucket=bucket).get("Contents", [])]

    def buckets(self, client=None):
        return [one["Name"] for one in (client or self.s3).list_buckets()["Buckets"]]

    def view_of_now(self):
        return view_at(self.bucket, moment())

    def admin(self, method, **fields):
        outcome = self.store.root.admin(method, fields)
        self.assertEqual(outcome.code, "OK", outcome.text)
        return outcome.responses[0]

    def snapshot(self, name):
        return self.admin("CreateSnapshot", bucket=self.bucket, name=name)["view"]

    def listed_view(self):
        return self.admin("AddView", name=f"view-{next(NUMBERS)}", bucket=self.bucket, at_unix_ms=moment())["name"]

    def ballast(self, *arguments, status=0):
        return self.store.call("ballast", *arguments, status=status)

    def json(self, *arguments):
        return json.loads(self.ballast(*arguments, "--json"))
