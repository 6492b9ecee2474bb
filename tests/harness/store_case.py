# SPDX-License-Identifier: Apache-2.0
"""Starts ballastd in any of the ways a user can, on free loopback ports, and talks to it."""

import http.client
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

import boto3
from botocore.config import Config

import master_key
from cluster_case import BINARIES, CALL_SECONDS, TOP
from local_cluster import free_ports

BALLASTD = BINARIES / "ballastd"
FILES = {"small": b"stored in the metadata", "LICENSE": (TOP / "LICENSE").read_bytes(),
         "large": os.urandom(5_000_000)}


def http_status(url, path, method="GET", **headers):
    connection = http.client.HTTPConnection(url.removeprefix("http://"), timeout=CALL_SECONDS)
    try:
        connection.request(method, path, headers=headers)
        return connection.getresponse().status
    finally:
        connection.close()


class StoreCase(unittest.TestCase):
    HAS_MASTER_KEY = True

    def setUp(self):
        self.scratch = Path(tempfile.mkdtemp(prefix="ballast-e2e-", dir=os.environ.get("BALLAST_SCRATCH")))
        self.addCleanup(shutil.rmtree, self.scratch, ignore_errors=True)
        self.log = self.scratch / "log"
        cluster = f"127.0.0.1:{free_ports(16)[0]}"
        self.addresses = {"BALLASTD_LISTEN": "127.0.0.1:0", "BALLASTD_CLUSTER_ADDRESS": cluster,
                          "BALLAST_CLUSTER": cluster}
        self.environment = {**self.addresses, "HOME": str(self.scratch), "PATH": f"{BINARIES}:/usr/bin:/usr/sbin",
                            "BALLAST_IGNORE_CLOCK_SYNC": "1", **(master_key.OF_BALLASTD if self.HAS_MASTER_KEY else {})}

    def call(self, *command, status=0, **environment):
        """Standard output and error of a command that must exit with `status`."""
        done = subprocess.run(command, cwd=self.scratch, env={**self.environment, **environment}, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=CALL_SECONDS, check=False, umask=0o022)
        self.assertEqual(done.returncode, status, done.stdout[-4000:])
        return done.stdout

    def ballast(self, *arguments, status=0):
        return self.call("ballast", "--quiet", *arguments, status=status)

    def query(self, *arguments):
        return json.loads(self.ballast(*arguments, "--json"))

    def mount(self, name, mib=128):
        """A directory on a device of its own."""
        path = self.scratch / name
        path.mkdir()
        done = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m", "ballast", path],
                              capture_output=True, text=True, check=False)
        if done.returncode != 0:
            self.skipTest(f"cannot mount a tmpfs: {done.stderr.strip()}")
        self.addCleanup(subprocess.run, ["umount", "-l", path], check=True)
        return path

    def refusal(self, *arguments, **environment):
        return self.call(BALLASTD, *arguments, status=1, **environment)

    def start(self, *command, **environment):
        """Returns the greeting. `self.exported` holds the variables of its line to paste."""
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(command, cwd=self.scratch, env={**self.environment, **environment},
                                            text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log,
                                            process_group=0, umask=0)
        self.addCleanup(self.process.communicate)
        self.addCleanup(self.kill_and_explain, self.process)
        greeting = ""
        while "ballast status" not in greeting:
            line = self.process.stdout.readline()
            self.assertTrue(line, self.log.read_text()[-4000:])
            greeting += line
        pasted = self.call("sh", "-c", re.search(r"^  export .*", greeting, re.M).group() + "; env")
        self.exported = dict(re.findall(r"^AWS_(\w+)=(.*)", pasted, re.M))
        self.url = self.exported["ENDPOINT_URL"]
        return greeting

    def kill_and_explain(self, process):
        """A client sees only a refused connection if the server has ended by itself, so this prints the reason."""
        if process.poll() not in (None, 0, -signal.SIGKILL, -signal.SIGTERM):
            print(f"the server had ended with {process.returncode}:", self.log.read_text(errors="replace")[-4000:])
        process.kill()

    def stop(self):
        os.killpg(self.process.pid, signal.SIGTERM)
        self.assertEqual(self.process.wait(CALL_SECONDS), 0, self.log.read_text()[-4000:])

    def s3(self, key=None, secret=None):
        client = boto3.client("s3", endpoint_url=self.url, region_name=self.exported["DEFAULT_REGION"],
                              aws_access_key_id=key or self.exported["ACCESS_KEY_ID"],
                              aws_secret_access_key=secret or self.exported["SECRET_ACCESS_KEY"],
                              config=Config(signature_version="s3v4", proxies={}))
        self.addCleanup(client.close)
        return client

    def store_files(self, s3):
        s3.create_bucket(Bucket="files")
        for key, data in FILES.items():
            s3.put_object(Bucket="files", Key=key, Body=data)
        self.assert_files(s3)

    def assert_files(self, s3):
        for key, data in FILES.items():
            self.assertTrue(s3.get_object(Bucket="files", Key=key)["Body"].read() == data, key)

    def make_packages(self):
        """The .deb and the tarball."""
        if "/deps/conda/" in self.call("ldd", BALLASTD):
            self.skipTest("packages need a build with Debian's libraries")
        self.call(TOP / "packaging/make_packages.sh", BINARIES.parent, "packages", BALLAST_GZIP_LEVEL="1")
        return next(self.scratch.glob("packages/*.deb")), next(self.scratch.glob("packages/*.tar.gz"))
