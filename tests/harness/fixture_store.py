# SPDX-License-Identifier: Apache-2.0
"""Runs, describes, packs and unpacks the stores in fixtures/."""

import contextlib
import errno
import hashlib
import json
import os
import socket
import subprocess
import tempfile
from pathlib import Path

import boto3
from botocore.config import Config

from cluster_case import CALL_SECONDS, FULL, Cluster, poll_until

FIXTURES = Path(__file__).resolve().parents[1] / "e2e/upgrade/fixtures"
# A store records its addresses, so fixtures use fixed ones on a loopback address of their own.
HOST = "127.25.0.1"
FIRST_PORT = 17400
PORT_COUNT = 32
S3_PORT = FIRST_PORT + PORT_COUNT - 1
ADMIN_KEY = ("fixtureadmin", "fixture-admin-secret")
READER_KEY = ("fixturereader", "fixture-reader-secret")
BUCKET = "photos"
PREFIX = "native/"


@contextlib.contextmanager
def fixture_addresses():
    """Waits until no other test on this machine uses the fixed addresses, and holds them."""
    with socket.socket(socket.AF_UNIX) as lock:
        def acquired():
            with contextlib.suppress(OSError):
                lock.bind("\0ballast-fixture-addresses")
                return True
            return False
        poll_until(acquired, 25, "another test holds the fixtures' addresses")
        for port in range(FIRST_PORT, FIRST_PORT + PORT_COUNT):
            socket.create_server((HOST, port)).close()  # raises if another program has it
        yield


def content_of(name, size):
    """Compresses well, yet differs between objects and from one KiB to the next."""
    return b"".join(f"{name}@{offset}".encode().ljust(1024, b".") for offset in range(0, size, 1024))[:size]


def digest(data):
    return hashlib.sha256(data).hexdigest()


def trim_preallocation(segment):
    """Keeps 1 MiB of the hole at the end of a log segment, which a start reads and compares in full."""
    with open(segment, "r+b", buffering=0) as file:
        end = 0
        try:
            while True:
                end = file.seek(file.seek(end, os.SEEK_DATA), os.SEEK_HOLE)
        except OSError as error:
            if error.errno != errno.ENXIO:  # no further data
                raise
        file.truncate(min(end + (1 << 20), segment.stat().st_size))


class FixtureStore(Cluster):
    """Separate programs, or one process named ballastd."""

    def __init__(self, folder, binaries=None):
        super().__init__(folder, binaries, die_with_parent=True)
        self._unused_ports = iter(range(FIRST_PORT, S3_PORT))

    def _next_address(self, kind):
        return f"{HOST}:{next(self._unused_ports)}"

    def add_endpoint(self, program, *arguments):
        """Adds ballastd or s3gateway, and starts it."""
        address = f"{HOST}:{S3_PORT}"
        self._add_process(program, address, [program, *map(str, arguments), "--listen", address])
        self.serve()

    def has_s3(self):
        return "ballastd" in self.processes or "s3gateway" in self.processes

    def serve(self):
        def listens():
            self._check_alive()
            with socket.socket() as probe:
                return probe.connect_ex((HOST, S3_PORT)) == 0
        self.start_all()
        if self.has_s3():
            poll_until(listens, 20, "the S3 endpoint does not listen")
        self.wait_ready()

    def stop(self):
        return [name for name in self.names("ballastd") if not self.stop_process(name)] + super().stop()

    def query(self, *arguments):
        return json.loads(self.ballast(*arguments, "--json", timeout=CALL_SECONDS).stdout)

    def write(self, key, data, *flags):
        self.path("transfer").write_bytes(data)
        self.ballast("put", self.path("transfer"), key, *flags, timeout=CALL_SECONDS)

    def read(self, key):
        self.path("transfer").unlink(missing_ok=True)
        self.ballast("get", key, self.path("transfer"), timeout=CALL_SECONDS)
        return self.path("transfer").read_bytes()

    def s3(self, key=ADMIN_KEY):
        return boto3.client("s3", endpoint_url=f"http://{HOST}:{S3_PORT}", region_name="us-east-1",
                            aws_access_key_id=key[0], aws_secret_access_key=key[1],
                            config=Config(signature_version="s3v4", proxies={}))

    def member_directories(self):
        return sorted(wal.parents[1] for wal in self.folder.glob("**/log/wal"))

    def describe(self):
        """What clients see, as JSON values."""
        keys = self.ballast("ls", PREFIX).stdout.splitlines()
        with tempfile.TemporaryDirectory(dir=self.folder) as files:
            self.ballast("get", "-r", PREFIX, files, timeout=CALL_SECONDS)
            digests = {key: digest(Path(files, key.removeprefix(PREFIX)).read_bytes()) for key in keys}
        content = {"objects": [{**self.query("stat", key), "sha256": digests[key]} for key in keys],
                   "settings": self.query("settings"), "pool": self.query("pool", "show", "caches"),
                   "servers": sorted(server["server_id"] for server in self.query("disk", "list"))}
        for item in content["objects"]:
            if "layouts" in item:  # bundles form in the background
                item["layouts"] = sorted({layout.replace("bundle", "replicas") for layout in item["layouts"]})
        if self.has_s3():
            content.update(s3=self._describe_s3(), keys=self.query("key", "list"), shards=self.query("shards"))
        return json.loads(json.dumps(content, default=str))

    def _describe_s3(self):
        with contextlib.closing(self.s3()) as s3:
            def call(operation, **arguments):
                response = getattr(s3, operation)(Bucket=BUCKET, **arguments)
                del response["ResponseMetadata"]
                if "Body" in response:
                    response["Body"] = digest(response["Body"].read())
                return response
            return {
                "buckets": s3.list_buckets()["Buckets"],
                "settings": [call(f"get_bucket_{name}") for name in ("acl", "cors", "lifecycle_configuration",
                                                                     "tagging")],
                "objects": [{**item, **call("get_object", Key=item["Key"]),
                             **call("get_object_tagging", Key=item["Key"])}
                            for item in call("list_objects_v2")["Contents"]],
                "uploads": [call("list_parts", Key=item["Key"], UploadId=item["UploadId"])
                            for item in call("list_multipart_uploads")["Uploads"]]}

    def pack(self, name, content):
        """Saves the stopped store as NAME.tar.xz, with its description as manifest.json."""
        for process in self.processes.values():
            process.update(pid=0, started=None, made=None)
        self.path("layout.json").write_text(json.dumps(self.state).replace(str(self.folder), "@ROOT@"))
        self.path("manifest.json").write_text(json.dumps(content, indent=1, sort_keys=True) + "\n")
        directories = sorted(path.name for path in self.folder.iterdir() if path.is_dir() and path.name != "cache")
        # tar looks for holes only in files that have some, and preallocated logs are slow to unpack.
        subprocess.run(["find", *directories, "-type", "f", "-size", "+64k", "-exec", "fallocate", "--dig-holes", "{}",
                        ";"], cwd=self.folder, check=True)
        subprocess.run(["tar", "--create", "--xz", "--sparse", "--hole-detection=raw", "--sort=name", "--owner=0",
                        "--group=0", "--numeric-owner", "--mtime=2020-01-01", "--file", FIXTURES / f"{name}.tar.xz",
                        "--directory", self.folder, "layout.json", *directories, "manifest.json"], check=True)

    def unpack(self, name, exact=FULL):
        """Returns the description that the writing release gave. Unless `exact`, logs have less preallocated space."""
        subprocess.run(["tar", "--extract", "--file", FIXTURES / f"{name}.tar.xz", "--directory", self.folder],
                       check=True)
        if not exact:
            for segment in self.folder.glob("**/log/wal/*.log"):
                if "file-holds" not in segment.parts:  # a hold's manifest has their lengths
                    trim_preallocation(segment)
        self.state = json.loads(self.path("layout.json").read_text().replace("@ROOT@", str(self.folder)))
        self._save()
        return json.loads(self.path("manifest.json").read_text())
