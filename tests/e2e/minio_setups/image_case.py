# SPDX-License-Identifier: Apache-2.0
"""Runs a server's command line with the programs of MinIO's image or of Ballast's on PATH."""

import base64
import contextlib
import hmac
import http.client
import json
import os
import signal
import subprocess
from pathlib import Path
from urllib.parse import urlsplit

import boto3
from botocore.config import Config
from botocore.handlers import add_expect_header

from cluster_case import BINARIES, CALL_SECONDS, TOP, poll_until
from conda_tools import OFFLINE, find
from store_case import StoreCase

WAIT_SECONDS = 10


def bearer(key, secret):
    """What `mc admin prometheus generate` prints."""
    def encode(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=")
    parts = {"alg": "HS512", "typ": "JWT"}, {"iss": "prometheus", "sub": key, "exp": 4_900_000_000}
    text = b".".join(encode(json.dumps(part).encode()) for part in parts)
    return {"Authorization": f"Bearer {text.decode()}.{encode(hmac.digest(secret.encode(), text, 'sha512')).decode()}"}


def request(url, method="GET", body=None, headers=None):
    """The response, with its `text`."""
    parts = urlsplit(url)
    with contextlib.closing(http.client.HTTPConnection(parts.netloc, timeout=CALL_SECONDS)) as connection:
        connection.request(method, url.split(parts.netloc, 1)[1], body, headers or {})
        response = connection.getresponse()
        response.text = response.read().decode(errors="replace")
        return response


def group_runs(group):
    """Orphans may stay zombies; one with further threads still has its files."""
    for path in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            fields = (path / "stat").read_text().rpartition(")")[2].split()
            if int(fields[2]) == group and (fields[0] != "Z" or int(fields[17]) > 1):
                return True
    return False


class ImageCase(StoreCase):

    url = "http://127.0.0.1:9000"

    def setUp(self):
        super().setUp()
        del self.environment["BALLASTD_LISTEN"]
        self.environment.update(OFFLINE, MC_CONFIG_DIR=str(self.scratch / "aliases"))
        self.use_image("ballast")

    def use_image(self, name):
        directory = self.scratch / f"image-{name}"
        if not directory.exists():
            directory.mkdir()
            if name == "ballast":
                (directory / "ballast-entrypoint").symlink_to(TOP / "docker/entrypoint.sh")
                programs = (TOP / "docker/compat").iterdir()
            else:
                entry = directory / "docker-entrypoint.sh"
                entry.write_text('#!/bin/sh\n[ "$1" != minio ] || shift\nexec minio "$@"\n')
                entry.chmod(0o755)
                programs = find("minio"), find("mc")
            for program in programs:
                (directory / os.path.basename(program)).symlink_to(program)
        self.environment["PATH"] = f"{directory}:{BINARIES}:/usr/bin"

    @contextlib.contextmanager
    def running(self, *command, log, **environment):
        """Ends with its children."""
        with open(log, "wb") as output:
            process = subprocess.Popen(command, cwd=self.scratch, env={**self.environment, **environment},
                                       stdin=subprocess.DEVNULL, stdout=output, stderr=output, process_group=0)
        try:
            yield process
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            poll_until(lambda: not group_runs(process.pid), WAIT_SECONDS, "its children have ended")

    @contextlib.contextmanager
    def server(self, script, **environment):
        """Yields the server's greeting."""
        with self.running("sh", "-ec", script, log=self.log, **environment) as process:
            def greeted():
                text = self.log.read_text()
                self.assertIsNone(process.poll(), text[-2000:])
                return "\nAPI:" in text or "shows the store's health" in text
            poll_until(greeted, WAIT_SECONDS, "the greeting")
            yield self.log.read_text()

    def client(self, key, secret, region="us-east-1"):
        client = boto3.client("s3", region, endpoint_url=self.url, aws_access_key_id=key, aws_secret_access_key=secret,
                              config=Config(signature_version="s3v4", proxies={}))
        client.meta.events.unregister("before-call.s3", add_expect_header)
        self.addCleanup(client.close)
        return client
