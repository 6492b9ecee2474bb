# SPDX-License-Identifier: Apache-2.0
"""Starts MinIO and ballastd with the same command line and environment, on one port."""

import hashlib
import os
import signal
import ssl
import stat
import subprocess
import urllib.error
import urllib.request
from pathlib import Path

import boto3
from botocore.config import Config
from botocore.handlers import add_expect_header

from cluster_case import CALL_SECONDS, poll_until
from conda_tools import OFFLINE, find
from local_cluster import free_ports
from s3_errors import error_code
from store_case import BALLASTD, StoreCase

ROOT = ("storage-admin", "correct horse battery")


def root_variables(pair=ROOT):
    return {"MINIO_ROOT_USER": pair[0], "MINIO_ROOT_PASSWORD": pair[1]}


def foreign_files(*disks):
    """All that is not Ballast's, with modes, owners, times and content."""
    found = {}
    for disk in disks:
        found[disk] = stat.S_IMODE(disk.stat().st_mode), disk.stat().st_uid
        for path in disk.rglob("*"):
            if path.relative_to(disk).parts[0] != ".ballast":
                info = path.stat()
                found[path] = (info.st_mode, info.st_uid, info.st_gid, info.st_mtime_ns,
                               path.is_file() and hashlib.sha256(path.read_bytes()).hexdigest())
    return found


class SwitchCase(StoreCase):

    maxDiff = None

    def setUp(self):
        super().setUp()
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        self.url = f"http://{self.address}"
        self.certificate = None
        self.output = self.scratch / "output"
        del self.environment["BALLASTD_LISTEN"]
        self.environment.update(OFFLINE, MINIO_BROWSER="off")

    def server(self, *arguments):
        return ("server", "--address", self.address, *arguments)

    def unpack(self, *disks):
        """Of fixtures/make_disks.sh."""
        self.call("tar", "--no-same-owner", "-xf", Path(__file__).parent / "fixtures/disks.tar.xz", *disks)

    def status(self, path, method="GET", **headers):
        """Of an anonymous request; 0 if nothing listens."""
        context = ssl.create_default_context(cafile=self.certificate) if self.certificate else None
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=context))
        request = urllib.request.Request(self.url + path, b"" if method == "PUT" else None, headers, method=method)
        try:
            with opener.open(request, timeout=CALL_SECONDS) as response:
                return response.status
        except urllib.error.HTTPError as error:
            error.close()
            return error.code
        except OSError:
            return 0

    def launch(self, *command, **environment):
        with open(self.output, "wb") as output:
            self.process = subprocess.Popen(command, cwd=self.scratch, env={**self.environment, **environment},
                                            stdin=subprocess.DEVNULL, stdout=output, stderr=output, process_group=0)
        self.addCleanup(self.process.wait)
        self.addCleanup(self.process.kill)

    def wait_until(self, holds, what):
        def check():
            self.assertIsNone(self.process.poll(), self.output.read_text()[-4000:])
            return holds()
        poll_until(check, CALL_SECONDS, what)

    def serve(self, *command, **environment):
        """Returns when the health check passes."""
        self.launch(*command, **environment)
        self.wait_until(lambda: self.status("/minio/health/cluster") == 200, "the server is ready")

    def run_ballastd(self, *arguments, **environment):
        """Returns all that it has printed."""
        self.serve(BALLASTD, *arguments, **environment)
        self.wait_until(lambda: "shows the store's health" in self.output.read_text(), "the greeting")
        return self.output.read_text()

    def run_minio(self, *arguments, **environment):
        self.serve(find("minio"), *arguments, **environment)
        self.wait_until(lambda: "API:" in self.output.read_text(), "MinIO's greeting")

    def stop(self):
        os.killpg(self.process.pid, signal.SIGTERM)
        self.assertEqual(self.process.wait(CALL_SECONDS), 0, self.output.read_text()[-4000:])

    def crash_at(self, step, *arguments, **environment):
        self.call(BALLASTD, *arguments, status=-signal.SIGKILL, BALLAST_TEST_CRASH_AT=step, **environment)

    def client(self, pair=ROOT, region="us-east-1", attempts=3):
        client = boto3.client("s3", endpoint_url=self.url, region_name=region, aws_access_key_id=pair[0],
                              aws_secret_access_key=pair[1], verify=self.certificate,
                              config=Config(signature_version="s3v4", proxies={},
                                            retries={"total_max_attempts": attempts}))
        # After an empty upload with "Expect: 100-continue", boto3's next request to MinIO stalls.
        client.meta.events.unregister("before-call.s3", add_expect_header)
        self.addCleanup(client.close)
        return client

    def working(self, *pairs):
        return [pair for pair in pairs if error_code(self.client(pair).list_buckets) == "ok"]

    def buckets(self, pair=ROOT):
        return [bucket["Name"] for bucket in self.client(pair).list_buckets()["Buckets"]]
