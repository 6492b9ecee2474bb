# SPDX-License-Identifier: Apache-2.0
"""The stores between which the tests replicate, each a process on loopback ports."""

import base64
import hashlib
import json
import os
import subprocess
import urllib.request
from urllib.parse import unquote_plus
from xml.etree import ElementTree

import boto3
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError
from botocore.handlers import add_expect_header

import master_key
from cluster_case import BINARIES, CALL_SECONDS, poll_until
from conda_tools import OFFLINE, find
from local_cluster import free_ports

COMPARED = ("ContentType", "CacheControl", "ContentEncoding", "ContentDisposition", "ContentLanguage", "ObjectLockMode",
            "ObjectLockRetainUntilDate")
MARKER = "marker"
# From version 1.36, boto3 sends checksum headers that some of these stores refuse.
NO_DEFAULT_CHECKSUMS = {name: "when_required" for name in Config.OPTION_DEFAULTS
                        if name in ("request_checksum_calculation", "response_checksum_validation")}
WAIT_LIMIT = os.environ.get("BALLAST_WAIT_LIMIT", "5m")


class Store:
    features = {"versions", "tags", "locks", "parts"}

    def __init__(self, directory, host="127.0.0.1"):
        self.directory = directory
        directory.mkdir()
        self.ports = free_ports(16, host)
        self.address = f"{host}:{self.ports[0]}"
        self.url = f"http://{self.address}"
        self.keys = ("GK" + os.urandom(12).hex(), os.urandom(32).hex())  # Garage accepts only this form
        self.environment = {"HOME": str(directory), "PATH": f"{BINARIES}:/usr/bin:/usr/sbin"}
        self.process = None
        self.s3 = self.client(*self.keys)

    def client(self, key, secret):
        """It never retries, because that could write a second version."""
        s3 = boto3.client("s3", endpoint_url=self.url, region_name="us-east-1", aws_access_key_id=key,
                          aws_secret_access_key=secret,
                          config=Config(signature_version="s3v4", proxies={}, retries={"total_max_attempts": 1},
                                        read_timeout=CALL_SECONDS, **NO_DEFAULT_CHECKSUMS))
        s3.meta.events.unregister("before-call.s3", add_expect_header)  # stalls MinIO after an empty upload
        return s3

    def spawn(self, *command):
        with open(self.directory / "log", "ab") as log:
            self.process = subprocess.Popen(list(map(str, command)), cwd=self.directory, env=self.environment,
                                            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=log)

    def wait_until(self, call):
        def succeeds():
            assert self.process.poll() is None, self.log()[-4000:]
            try:
                return call()
            except (BotoCoreError, ClientError):
                return False
        poll_until(succeeds, 60, f"{self.directory.name} serves")

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
        self.s3.close()

    def log(self):
        return (self.directory / "log").read_text(errors="replace")

    def call(self, *command, status=0, **environment):
        """The finished command. `status` None accepts any."""
        done = subprocess.run(list(map(str, command)), cwd=self.directory, env={**self.environment, **environment},
                              text=True, stdin=subprocess.DEVNULL, capture_output=True, timeout=CALL_SECONDS,
                              check=False)
        assert status in (None, done.returncode), f"{command}: {done.returncode}: {done.stdout}{done.stderr}"
        return done

    def create_bucket(self, bucket, versioned=True, locks=False):
        self.s3.create_bucket(Bucket=bucket, **({"ObjectLockEnabledForBucket": True} if locks else {}))
        if versioned and not locks and "versions" in self.features:
            self.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})

    def entries(self, bucket):
        """{key: [(version id, ETag or MARKER)]}, oldest first. boto3 would separate the markers from the versions."""
        found, query = {}, {"Bucket": bucket, "EncodingType": "url"}
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        while True:
            with opener.open(self.s3.generate_presigned_url("list_object_versions", query)) as response:
                page = ElementTree.fromstring(response.read())
            decode = unquote_plus if page.findtext("{*}EncodingType") else str
            for entry in page.findall("*[{*}Key]"):
                found.setdefault(decode(entry.findtext("{*}Key")), []).insert(
                    0, (entry.findtext("{*}VersionId"), entry.findtext("{*}ETag") or MARKER))
            if page.findtext("{*}IsTruncated") != "true":
                return found
            query.update(KeyMarker=decode(page.findtext("{*}NextKeyMarker")),
                         VersionIdMarker=page.findtext("{*}NextVersionIdMarker"))

    def describe(self, features, **version):
        read = self.s3.get_object(**version)
        facts = {name: read[name] for name in COMPARED if read.get(name)}
        facts.update(body=hashlib.md5(read["Body"].read()).hexdigest(),
                     held=read.get("ObjectLockLegalHoldStatus") == "ON",
                     metadata={name.lower(): value for name, value in read["Metadata"].items()
                               if "ballast" not in name.lower()})
        if "tags" in features:
            facts["tags"] = {tag["Key"]: tag["Value"] for tag in self.s3.get_object_tagging(**version)["TagSet"]}
        if "parts" in features:
            facts["etag"] = read["ETag"]
        return facts

    def history(self, bucket, features):
        return {key: [MARKER if etag == MARKER else self.describe(features, Bucket=bucket, Key=key, VersionId=version)
                      for version, etag in entries] for key, entries in self.entries(bucket).items()}

    def listing(self, bucket):
        pages = self.s3.get_paginator("list_objects_v2").paginate(Bucket=bucket)
        return [entry["Key"] for page in pages for entry in page.get("Contents", [])]

    def uploads(self, bucket, key):
        """The ids of the incomplete ones. Without a prefix, MinIO lists those of all buckets."""
        return [one["UploadId"] for one in self.s3.list_multipart_uploads(Bucket=bucket, Prefix=key).get("Uploads", [])]

    def bodies(self, bucket):
        """Of the current objects."""
        return {key: self.s3.get_object(Bucket=bucket, Key=key)["Body"].read() for key in self.listing(bucket)}


class Ballast(Store):

    def __init__(self, directory, *flags, host="127.0.0.1"):
        super().__init__(directory, host)
        self.flags = flags
        cluster = f"127.0.0.1:{self.ports[8]}"
        self.environment.update(BALLASTD_LISTEN=self.address, BALLASTD_CLUSTER_ADDRESS=cluster, BALLAST_CLUSTER=cluster,
                                BALLASTD_ACCESS_KEY=self.keys[0], BALLASTD_SECRET_KEY=self.keys[1],
                                BALLASTD_CONSOLE_ADDRESS="127.0.0.1:0", BALLAST_TIMEOUT="3m", **master_key.OF_BALLASTD)

    def start(self):
        self.spawn("ballastd", "disk", *self.flags)
        self.wait_until(self.s3.list_buckets)

    def run(self, *arguments, status=0):
        done = self.call("ballast", *arguments, status=status)
        return done.stdout + done.stderr

    def query(self, *arguments, status=0):
        return json.loads(self.call("ballast", "--json", *arguments, status=status).stdout)

    def add_destination(self, name, url, keys, *flags):
        (self.directory / "secret").write_text(keys[1])
        self.run("destination", "add", name, url, "--key", keys[0], "--secret-file", self.directory / "secret", *flags)

    def wait(self, *selection):
        done = self.call("ballast", "replicate", "wait", *selection, "--limit", WAIT_LIMIT, status=None)
        assert done.returncode == 0, done.stderr + self.run("replicate", "status", *selection, status=None)


class Minio(Store):

    def start(self):
        self.environment.update(OFFLINE, MINIO_ROOT_USER=self.keys[0], MINIO_ROOT_PASSWORD=self.keys[1],
                                MINIO_BROWSER="off",
                                MINIO_KMS_SECRET_KEY="key:" + base64.b64encode(bytes(32)).decode())
        self.spawn(find("minio"), "server", "--address", self.address, "disk")
        self.wait_until(self.s3.list_buckets)


class Garage(Store):
    features = {"parts"}

    def start(self):
        configuration = self.directory / "garage.toml"
        is_new = not configuration.exists()
        configuration.write_text(
            f'metadata_dir = "metadata"\ndata_dir = "data"\nreplication_factor = 1\nrpc_secret = "{self.keys[1]}"\n'
            f'rpc_bind_addr = "127.0.0.1:{self.ports[1]}"\nrpc_public_addr = "127.0.0.1:{self.ports[1]}"\n'
            f'[s3_api]\napi_bind_addr = "{self.address}"\ns3_region = "us-east-1"\n')
        self.environment.update(GARAGE_CONFIG_FILE=str(configuration), RUST_LOG="warn")
        garage = find("garage")
        self.spawn(garage, "server")
        self.wait_until(lambda: self.call(garage, "status", status=None).returncode == 0)
        if is_new:
            node = self.call(garage, "node", "id", "--quiet").stdout.split("@")[0]
            self.call(garage, "layout", "assign", "--zone", "a", "--capacity", "1T", node)
            self.call(garage, "layout", "apply", "--version", "1")
            self.call(garage, "key", "import", "--yes", *self.keys)
            self.call(garage, "key", "allow", "--create-bucket", self.keys[0])
        self.wait_until(self.s3.list_buckets)


class SeaweedFs(Store):

    def start(self):
        (self.directory / "disk").mkdir(exist_ok=True)
        (self.directory / "s3.json").write_text(json.dumps({"identities": [{
            "name": "admin", "credentials": [{"accessKey": self.keys[0], "secretKey": self.keys[1]}],
            "actions": ["Admin", "Read", "List", "Tagging", "Write"]}]}))
        names = ("s3.port", "s3.port.grpc", "master.port", "master.port.grpc", "volume.port", "volume.port.grpc",
                 "filer.port", "filer.port.grpc")
        self.spawn(find("weed"), "server", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-dir=disk", "-s3",
                   "-s3.config=s3.json", "-s3.port.iceberg=0", "-volume.max=1000", "-master.volumeSizeLimitMB=64",
                   "-master.telemetry=false", *(f"-{name}={port}" for name, port in zip(names, self.ports)))
        self.wait_until(lambda: self.s3.list_buckets()["Buckets"] or self.s3.create_bucket(Bucket="ready"))
        self.wait_until(lambda: self.s3.put_object(Bucket="ready", Key="ready", Body=bytes(100_000)))
