# SPDX-License-Identifier: Apache-2.0
"""Clients that write, overwrite, read and delete keys of their own, and check every result."""

import random
import subprocess
import threading

from cluster_case import CALL_SECONDS


class CommandLineClient:
    def __init__(self, cluster, binaries):
        self._program = binaries / "ballast"
        self._environment = {**cluster.environment(), "BALLAST_NO_BUCKET": "1"}

    def _run(self, *arguments, data=b""):
        done = subprocess.run([self._program, *arguments, "--timeout=5m"], input=data, env=self._environment,
                              capture_output=True, timeout=CALL_SECONDS)
        if done.returncode != 0:
            raise AssertionError(f"{done.args}: {done.stderr.decode()}")
        return done.stdout

    def put(self, key, data):
        self._run("put", "-", key, data=data)

    def get(self, key):
        return self._run("get", key, "-")

    def delete(self, key):
        self._run("rm", key)

    def keys(self, prefix):
        return self._run("ls", prefix).decode().splitlines()


class S3Client:
    def __init__(self, s3, bucket):
        self._s3 = s3
        self._bucket = bucket

    def put(self, key, data):
        self._s3.put_object(Bucket=self._bucket, Key=key, Body=data)
        self._s3.put_object_tagging(Bucket=self._bucket, Key=key, Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})

    def get(self, key):
        return self._s3.get_object(Bucket=self._bucket, Key=key)["Body"].read()

    def delete(self, key):
        self._s3.delete_object(Bucket=self._bucket, Key=key)

    def keys(self, prefix):
        return [item["Key"] for item in self._s3.list_objects_v2(Bucket=self._bucket, Prefix=prefix)["Contents"]]


class Load(threading.Thread):
    """Runs until `finish`, or until an operation fails. `prefix` is also the seed."""

    def __init__(self, client, prefix):
        super().__init__(daemon=True)
        self._client = client
        self._prefix = prefix
        self._finishing = threading.Event()
        self._acknowledged = {}
        self._operations = 0
        self._failure = None

    def run(self):
        rng = random.Random(self._prefix)
        try:
            while not self._finishing.is_set():
                # The range moves, so that objects from every stage remain until the end.
                key = f"{self._prefix}{min(self._operations // 20, 900) + rng.randrange(10)}"
                if key in self._acknowledged:
                    self._compare(key)
                if key in self._acknowledged and rng.random() < 0.2:
                    self._client.delete(key)
                    del self._acknowledged[key]
                else:
                    self._acknowledged[key] = rng.randbytes(rng.choice((10, 1024, 5000, 150_000)))
                    self._client.put(key, self._acknowledged[key])
                self._operations += 1
        except Exception as error:
            self._failure = error

    def operations(self):
        """Writes and deletes so far. Raises the failure, if there was one."""
        if self._failure:
            raise self._failure
        return self._operations

    def finish(self):
        self._finishing.set()
        self.join()

    def verify(self):
        """After `finish`: the store holds exactly what was acknowledged."""
        self.operations()
        if different := set(self._client.keys(self._prefix)) ^ set(self._acknowledged):
            raise AssertionError(f"missing or not deleted: {sorted(different)}")
        for key in self._acknowledged:
            self._compare(key)

    def _compare(self, key):
        if self._client.get(key) != self._acknowledged[key]:
            raise AssertionError(f"{key} differs from its last acknowledged write")
