# SPDX-License-Identifier: Apache-2.0
"""Lets a real MinIO write disks, and runs `ballast import --from-disks` on them."""

import hashlib
import json
import subprocess
import threading
import sys
from pathlib import Path

import boto3
from botocore.config import Config
from botocore.handlers import add_expect_header

from cluster_case import CALL_SECONDS
from conda_tools import OFFLINE, find
from local_cluster import free_ports

sys.path.append(str(Path(__file__).parent.parent / "s3_import"))
from import_case import SOURCE_KEY, SOURCE_SECRET, ImportCase, contents  # noqa: E402

PART = 5 << 20  # MinIO's smallest


def allow(action, resource, effect="Allow"):
    return {"Effect": effect, "Action": [f"s3:{action}"], "Resource": [f"arn:aws:s3:::{resource}"]}


def change_byte(path, offset):
    data = bytearray(path.read_bytes())
    data[offset] ^= 0x40
    path.write_bytes(data)


class DisksCase(ImportCase):
    """`self.old` is a client of MinIO while it runs, and `self.new` of the destination."""

    def start_minio(self, *pools, **environment):
        """Each pool is a directory below the scratch directory, or a range of them."""
        self.source_url = f"http://127.0.0.1:{free_ports(1)[0]}"
        self.minio = subprocess.Popen(
            [find("minio"), "server", "--address", self.source_url.removeprefix("http://"),
             *(str(self.scratch / pool) for pool in pools)],
            env={**self.environment, **OFFLINE, "MINIO_ROOT_USER": SOURCE_KEY, "MINIO_ROOT_PASSWORD": SOURCE_SECRET,
                 "MINIO_BROWSER": "off", "MINIO_CI_CD": "on", **environment},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(self.minio.stdout.close)
        self.addCleanup(self.minio.wait)
        self.addCleanup(self.minio.kill)
        self.assertTrue(any(line.startswith("API:") for line in self.minio.stdout), "MinIO did not start")
        threading.Thread(target=self.minio.stdout.read, daemon=True).start()  # a full pipe would block it
        self.old = self.minio_client(SOURCE_KEY, SOURCE_SECRET)

    def minio_client(self, key, secret):
        client = boto3.client("s3", endpoint_url=self.source_url, region_name="us-east-1", aws_access_key_id=key,
                              aws_secret_access_key=secret, config=Config(signature_version="s3v4", proxies={}))
        self.addCleanup(client.close)
        # After an empty upload with "Expect: 100-continue", boto3's next request to MinIO stalls.
        client.meta.events.unregister("before-call.s3", add_expect_header)
        return client

    def stop_minio(self, *buckets):
        """Records the buckets for `assert_converted`."""
        self.recorded = {bucket: contents(self.old, bucket) for bucket in buckets}
        self.minio.kill()
        self.minio.wait()

    def mc(self, *arguments):
        return self.call(find("mc"), "--config-dir", "mc", *arguments, **OFFLINE,
                         MC_HOST_m=self.source_url.replace("//", f"//{SOURCE_KEY}:{SOURCE_SECRET}@"))

    def policy_file(self, *statements):
        path = self.scratch / "policy.json"
        path.write_text(json.dumps({"Version": "2012-10-17", "Statement": statements}))
        return path

    def start_conversion(self, *arguments, **environment):
        process = subprocess.Popen(["ballast", "--json", "import", "--from-disks", *arguments], text=True,
                                   cwd=self.scratch, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                   env={**self.environment, "MINIO_ROOT_USER": SOURCE_KEY, **environment})
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def convert(self, *arguments, status=0, **environment):
        """Returns the report, with the standard error in its field "errors"."""
        process = self.start_conversion(*arguments, **environment)
        output, errors = process.communicate(timeout=CALL_SECONDS)
        self.assertEqual(process.returncode, status, output + errors)
        self.assertTrue(output, errors)
        self.assertNotIn(SOURCE_SECRET, output + errors)
        return {**json.loads(output), "errors": errors}

    def assert_not_started(self, reason, *arguments, **environment):
        self.assertIn(reason, self.call("ballast", "import", "--from-disks", *arguments, status=1, **environment))
        self.assertEqual(self.new.list_buckets()["Buckets"], [])

    def assert_converted(self, but=()):
        for bucket, wanted in self.recorded.items():
            found = contents(self.new, bucket)
            self.assertEqual(*([facts for facts in side if facts["Key"] not in but] for side in (found, wanted)))

    def keys(self, bucket):
        return [entry["Key"] for entry in self.new.list_objects_v2(Bucket=bucket).get("Contents", [])]

    def paths(self, pattern):
        return sorted(self.scratch.glob(pattern))

    def fingerprint(self, pattern):
        return {path: (path.stat().st_mtime_ns, path.stat().st_mode,
                       path.is_file() and hashlib.sha256(path.read_bytes()).digest())
                for disk in self.paths(pattern) for path in disk.rglob("*")}

    def quota(self, bucket):
        return int(json.loads(self.call("ballast", "--json", "bucket", "usage", bucket))["buckets"][0]["quota_bytes"])
