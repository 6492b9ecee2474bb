# SPDX-License-Identifier: Apache-2.0
"""A cluster with one S3 endpoint, on which each test creates its own users and buckets."""

import itertools
import json
import subprocess
import time

import boto3
from botocore import UNSIGNED
from botocore.config import Config

from cluster_case import BINARIES, CALL_SECONDS, ClusterCase

NUMBERS = itertools.count()
ROLE = {"RoleArn": "arn:aws:iam:::role/ignored", "RoleSessionName": "ignored"}


def statement(effect, action, resource, **more):
    resources = [resource] if isinstance(resource, str) else resource
    return {"Effect": effect, "Action": action, "Resource": [f"arn:aws:s3:::{one}" for one in resources], **more}


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


class AccessCase(ClusterCase):
    SERVERS = 1
    SHARDS = 8
    SETTINGS = {**ClusterCase.SETTINGS, "default-replicas": 1, "min-replicas": 1}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        endpoint = cls.cluster.start_s3("s3gateway")
        cls.url = endpoint["endpoint_url"]
        cls.root_key = {"id": endpoint["access_key"], "secret": endpoint["secret_key"]}
        cls.root = cls.connect(cls.root_key)
        cls.anonymous = cls.connect(None)

    @classmethod
    def connect(cls, key, service="s3"):
        key = key or {}
        client = boto3.client(
            service, endpoint_url=cls.url, region_name="us-east-1", aws_access_key_id=key.get("id"),
            aws_secret_access_key=key.get("secret"), aws_session_token=key.get("token"),
            config=Config(signature_version=("s3v4" if service == "s3" else "v4") if key else UNSIGNED,
                          retries={"total_max_attempts": 1}, proxies={}, read_timeout=CALL_SECONDS))
        cls.addClassCleanup(client.close)
        return client

    def assume(self, key, **arguments):
        issued = self.connect(key, "sts").assume_role(**ROLE, **arguments)["Credentials"]
        return {"id": issued["AccessKeyId"], "secret": issued["SecretAccessKey"], "token": issued["SessionToken"]}

    def cli(self, *arguments, status=0, stdin=""):
        """The JSON that a subcommand prints, or its error text."""
        done = subprocess.run([BINARIES / "ballast", "--json", *arguments], env=self.cluster.environment(), text=True,
                              input=stdin, capture_output=True, timeout=CALL_SECONDS, check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        return json.loads(done.stdout or "null") if status == 0 else done.stderr

    def new_user(self, *statements, flags=()):
        """The name, a key and a client of a new user with this policy."""
        name = self.cli("user", "create", f"user{next(NUMBERS)}", *flags)["name"]
        if statements:
            self.cli("policy", "set", "--user", name, "-", stdin=policy(*statements))
        key = self.cli("key", "create", "--user", name)
        return name, key, self.connect(key)

    def new_bucket(self, *keys, client=None, **settings):
        client = client or self.root
        name = f"bucket{next(NUMBERS)}"
        client.create_bucket(Bucket=name, **settings)
        for key in keys:
            client.put_object(Bucket=name, Key=key, Body=key.encode())
        return name

    def assert_becomes(self, expected, probe):
        """Waits for a change that the endpoint's caches delay."""
        deadline = time.monotonic() + CALL_SECONDS
        while (got := probe()) != expected and time.monotonic() < deadline:
            time.sleep(0.1)
        self.assertEqual(got, expected)
