# SPDX-License-Identifier: Apache-2.0
"""Programs that speak S3, each doing its day's work while the leading master and a chunk server are killed.
Those that are not there are passed over; ./dev test gets them all."""

import hashlib
import json
import os
import shutil
import subprocess
import threading
import unittest
import urllib.error
import urllib.request

import yaml

from chunk_replicas import CHUNK_FILES
from cluster_case import CALL_SECONDS, FULL, TOP, full_only, poll_until
from local_cluster import free_ports
from manual_blocks import marked
from s3_case import S3Case

os.environ.update(CHUNK_FILES)

NODE_CLIENTS = TOP / "build/deps/s3_clients/node_modules"
REGISTRY = (shutil.which("docker-registry") or
            shutil.which(TOP / "build/deps/docker-registry/usr/bin/docker-registry"))


class ClientsTest(S3Case):
    SERVERS = 4
    MASTERS = 3
    CONTROLLERS = 1

    def setUp(self):
        super().setUp()
        self.folder = self.scratch / self.id().rsplit(".", 1)[1]
        (self.folder / "data/sub").mkdir(parents=True)
        for number, (name, size) in enumerate((("a", 300_000), ("sub/b", 12 << 20), ("c ü +~", 2))):
            (self.folder / "data" / name).write_bytes(self.random_bytes(size, number))
        self.environment = {**os.environ, "HOME": str(self.folder), "TMPDIR": str(self.folder),
                            "AWS_ACCESS_KEY_ID": self.s3["access_key"],
                            "AWS_SECRET_ACCESS_KEY": self.s3["secret_key"],
                            "AWS_DEFAULT_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true"}
        self.environment.pop("AWS_CA_BUNDLE", None)
        self.ended = threading.Event()
        self.killer = threading.Thread(target=self.kill_when_bytes_arrive,
                                       args=(self.cluster.leading_master(), self.chunk_files()))
        self.killer.start()

    def tearDown(self):
        self.ended.set()
        self.killer.join()
        super().tearDown()

    def chunk_files(self):
        return {name: {file for _, _, files in os.walk(self.cluster.path(name) / "chunks") for file in files}
                for name in self.cluster.names("chunkserver")}

    def kill_when_bytes_arrive(self, master, before):
        """The first server that stores a new chunk, so one that the client is at work with."""
        known = set().union(*before.values())
        while not self.ended.wait(0.02):
            for server, files in self.chunk_files().items():
                if files - known:
                    self.cluster.kill_process(server)
                    self.cluster.kill_process(master)
                    return

    def run_client(self, *command):
        done = subprocess.run([str(word) for word in command], env=self.environment,
                              cwd=self.folder, timeout=CALL_SECONDS, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, 0, f"{command}: {done.stdout}")
        return done.stdout

    def settings_of(self, program):
        """Its block in the manual, with the address of this store."""
        host = self.s3["endpoint_url"].removeprefix("http://")
        return marked("docs/s3/applications.md", program).replace("HOST:9000", host)

    def assert_same_folder(self, folder):
        self.run_client("diff", "-r", "data", folder)

    def test_boto3(self):
        self.client.create_bucket(Bucket="boto3")
        for file in filter(os.path.isfile, (self.folder / "data").rglob("*")):
            self.client.upload_file(str(file), "boto3", file.name)
            self.client.copy({"Bucket": "boto3", "Key": file.name}, "boto3", "copy")
            self.client.download_file("boto3", "copy", str(self.folder / "back"))
            self.assert_same((self.folder / "back").read_bytes(), file.read_bytes())
        self.killer.join(CALL_SECONDS)
        self.assertFalse(self.killer.is_alive(), "nothing was killed")

    @unittest.skipUnless(shutil.which("rclone"), "rclone is not installed")
    def test_rclone(self):
        (self.folder / "rclone.conf").write_text(self.settings_of("rclone"))
        self.environment["RCLONE_CONFIG"] = str(self.folder / "rclone.conf")
        self.run_client("rclone", "sync", "data", "store:rclone/dir")
        self.run_client("rclone", "check", "data", "store:rclone/dir")
        self.run_client("rclone", "copy", "store:rclone/dir", "back")
        self.assert_same_folder("back")
        self.run_client("rclone", "purge", "store:rclone")

    @full_only
    @unittest.skipUnless(shutil.which("s3cmd"), "s3cmd is not installed")
    def test_s3cmd(self):
        (self.folder / "s3cfg").write_text(self.settings_of("s3cmd"))
        s3cmd = ["s3cmd", "--config=s3cfg"]
        self.run_client(*s3cmd, "mb", "s3://s3cmd")
        self.run_client(*s3cmd, "sync", "data/", "s3://s3cmd/dir/")
        self.run_client(*s3cmd, "mv", "s3://s3cmd/dir/a", "s3://s3cmd/dir/moved")
        self.run_client(*s3cmd, "mv", "s3://s3cmd/dir/moved", "s3://s3cmd/dir/a")
        self.run_client(*s3cmd, "sync", "s3://s3cmd/dir/", "back/")
        self.assert_same_folder("back")
        self.run_client(*s3cmd, "rb", "--recursive", "--force", "s3://s3cmd")

    @unittest.skipUnless(shutil.which("restic"), "restic is not installed")
    @full_only
    def test_restic(self):
        self.environment.update(RESTIC_PASSWORD="secret",
                                RESTIC_REPOSITORY=f"s3:{self.s3['endpoint_url']}/restic/repo")
        self.run_client("restic", "init")
        self.run_client("restic", "backup", "data")
        (self.folder / "data/a").write_bytes(b"changed")
        self.run_client("restic", "backup", "data")
        self.run_client("restic", "forget", "--keep-last", "1", "--prune")
        self.run_client("restic", "check", "--read-data")
        self.run_client("restic", "restore", "latest", "--target", "back")
        self.assert_same_folder("back/data")

    @unittest.skipUnless(shutil.which("aws"), "awscli is not installed")
    def test_awscli(self):
        programs = {shutil.which("aws"), "/usr/bin/aws"}  # the user's own and Debian's frame bodies differently
        for number, aws in enumerate(sorted(one for one in programs if one and os.path.exists(one))):
            with self.subTest(program=aws):
                aws = [aws, "--endpoint-url", self.s3["endpoint_url"]]
                bucket, back = f"s3://awscli{number}", f"back{number}"
                self.run_client(*aws, "s3", "mb", bucket)
                self.run_client(*aws, "s3", "sync", "data", f"{bucket}/dir")
                if FULL:
                    self.run_client(*aws, "s3", "cp", f"{bucket}/dir/sub/b", f"{bucket}/copy")
                    self.run_client(*aws, "s3", "mv", f"{bucket}/copy", f"{bucket}/dir/sub/b")
                    self.assertEqual(self.run_client(*aws, "s3", "sync", "data", f"{bucket}/dir", "--delete"), "")
                self.run_client(*aws, "s3", "sync", f"{bucket}/dir", back)
                self.assert_same_folder(back)
                if FULL:
                    self.run_client(*aws, "s3", "rb", "--force", bucket)

    @unittest.skipUnless(shutil.which("duplicity"), "duplicity is not installed")
    @full_only
    def test_duplicity(self):
        self.client.create_bucket(Bucket="duplicity")
        flags = ["--no-encryption", "--s3-endpoint-url", self.s3["endpoint_url"],
                 "--s3-region-name", "us-east-1"]
        store = "boto3+s3://duplicity/dir"
        self.run_client("duplicity", "full", *flags, "data", store)
        (self.folder / "data/a").write_bytes(b"changed")
        self.run_client("duplicity", "incremental", *flags, "data", store)
        self.run_client("duplicity", "verify", "--compare-data", *flags, store, "data")
        self.run_client("duplicity", "restore", *flags, store, "back")
        self.assert_same_folder("back")
        self.run_client("duplicity", "remove-older-than", "0s", "--force", *flags, store)

    @unittest.skipUnless(shutil.which("node") and NODE_CLIENTS.exists(),
                         "no Node, or not the packages of s3_clients.package.json")
    @full_only
    def test_clients_for_node(self):
        self.environment["NODE_PATH"] = str(NODE_CLIENTS)
        for client in ("aws-sdk", "minio"):
            with self.subTest(client=client):
                self.run_client("node", TOP / "tests/e2e/tools/s3_clients.js", client, self.s3["endpoint_url"], "data")

    @full_only
    @unittest.skipUnless(REGISTRY, "docker-registry is not there")
    def test_docker_registry(self):
        self.client.create_bucket(Bucket="registry")
        address = f"127.0.0.1:{free_ports(1)[0]}"
        settings = yaml.safe_load(self.settings_of("registry"))
        settings["http"]["addr"] = address
        settings["storage"]["s3"]["bucket"] = "registry"
        (self.folder / "registry.yml").write_text(json.dumps(settings))
        with open(self.folder / "registry.log", "wb") as log:
            registry = subprocess.Popen([REGISTRY, "serve", "registry.yml"], cwd=self.folder,
                                        env=self.environment, stdout=log, stderr=log)
        self.addCleanup(registry.wait)
        self.addCleanup(registry.kill)

        def call(method, url, body=None, **headers):
            if url.startswith("/"):
                url = f"http://{address}{url}"
            request = urllib.request.Request(url, body, {k.replace("_", "-"): v for k, v in headers.items()},
                                             method=method)
            with urllib.request.urlopen(request, timeout=CALL_SECONDS) as answer:
                return answer.headers, answer.read()

        def answers():
            try:
                return call("GET", "/v2/")
            except OSError:
                return None
        poll_until(answers, 10, "docker-registry does not answer")

        def push(blob):
            digest = f"sha256:{hashlib.sha256(blob).hexdigest()}"
            place = call("POST", "/v2/image/blobs/uploads/", b"")[0]["Location"]
            place = call("PATCH", place, blob, Content_Type="application/octet-stream")[0]["Location"]
            call("PUT", f"{place}&digest={digest}", b"")
            return {"mediaType": "application/octet-stream", "size": len(blob), "digest": digest}
        layer = self.random_bytes(23 << 20, 5)
        kind = "application/vnd.docker.distribution.manifest.v2+json"
        manifest = json.dumps({"schemaVersion": 2, "mediaType": kind, "config": push(b"{}"),
                               "layers": [push(layer)]}).encode()
        call("PUT", "/v2/image/manifests/latest", manifest, Content_Type=kind)
        head, pulled = call("GET", "/v2/image/manifests/latest", Accept=kind)
        self.assertEqual(pulled, manifest)
        digest = json.loads(pulled)["layers"][0]["digest"]
        self.assert_same(call("GET", f"/v2/image/blobs/{digest}")[1], layer)  # from a presigned URL
        call("DELETE", f"/v2/image/manifests/{head['Docker-Content-Digest']}")
        with self.assertRaises(urllib.error.HTTPError):
            call("GET", "/v2/image/manifests/latest", Accept=kind)


if __name__ == "__main__":
    unittest.main(verbosity=2)
