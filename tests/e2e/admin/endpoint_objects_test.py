# SPDX-License-Identifier: Apache-2.0
"""put, get, ls, stat, rm and cp work through an S3 endpoint, and print what they print at the cluster."""

import contextlib
import datetime
import hashlib
import http.client
import http.server
import json
import os
import signal
import subprocess
import threading
import unittest

from cluster_case import CALL_SECONDS
from polling import poll_until
from store_case import BALLASTD, StoreCase

MIB = 1 << 20
PART = 16 * MIB
LARGE = os.urandom(PART + 12345)
ODD_KEYS = ["a b+c%20&=?#", "ü/日本", "../up/./x", "/two//slashes", "line\nbreak", "<&>\"'", "marker/"]
HIDDEN = {"generation", "source_generation", "crc32c", "inline", "chunk_count", "wanted_replicas", "least_replicas"}


class Relay(http.server.BaseHTTPRequestHandler):
    """Passes requests to the store. `server.fault(request)` may change one, or name a fault."""

    protocol_version = "HTTP/1.1"

    def relay(self):
        self.body = self.rfile.read(int(self.headers.get("content-length", 0)))
        fault = self.server.fault(self)
        self.close_connection = True
        if fault == "drop request":
            return
        del self.headers["expect"]
        with contextlib.closing(http.client.HTTPConnection(self.server.store, timeout=CALL_SECONDS)) as store:
            store.request(self.command, self.path, self.body, dict(self.headers))
            response = store.getresponse()
            body = response.read()
        if fault == "drop response":
            return
        self.send_response_only(response.status)
        for name, value in response.getheaders():
            self.send_header(name, "5368709121" if (fault, name.lower()) == ("enlarge", "content-length") else value)
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body[:len(body) // 2] if fault == "cut" else body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = relay


class EndpointObjectsTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.store = StoreCase()  # shared, because its start takes longer than a test
        cls.addClassCleanup(cls.store.doCleanups)
        cls.store.setUp()
        cls.store.start(BALLASTD, "data")
        cls.client, cls.url = cls.store.s3(), cls.store.url

    def setUp(self):
        self.scratch = self.store.scratch / self._testMethodName
        self.scratch.mkdir()
        self.client.create_bucket(Bucket="files")
        self.endpoint = self.url
        self.key = (self.store.exported["ACCESS_KEY_ID"], self.store.exported["SECRET_ACCESS_KEY"])

    def tearDown(self):
        for bucket in (bucket["Name"] for bucket in self.client.list_buckets()["Buckets"]):
            listed = self.client.list_object_versions(Bucket=bucket)
            for entry in listed.get("Versions", []) + listed.get("DeleteMarkers", []):
                self.client.delete_object(Bucket=bucket, Key=entry["Key"], VersionId=entry["VersionId"],
                                          BypassGovernanceRetention=True)
            self.client.delete_bucket(Bucket=bucket)

    def spawn(self, *arguments):
        environment = {"HOME": str(self.scratch), "PATH": self.store.environment["PATH"],
                       "AWS_ACCESS_KEY_ID": self.key[0], "AWS_SECRET_ACCESS_KEY": self.key[1]}
        process = subprocess.Popen(["ballast", "--endpoint", self.endpoint, *arguments], cwd=self.scratch,
                                   env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def remote(self, *arguments, data=b"", status=0):
        """Standard output; of a command that is to fail, standard error."""
        process = self.spawn(*arguments)
        out, error = process.communicate(data, CALL_SECONDS)
        self.assertEqual(process.returncode, status, error)
        return error.decode() if status else out

    def direct(self, *arguments):
        return self.store.call("ballast", "--cluster", self.store.addresses["BALLAST_CLUSTER"], *arguments)

    def assert_fails(self, text, *arguments, data=b""):
        self.assertIn(text, self.remote(*arguments, data=data, status=1))

    def assert_stored(self, key, data):
        self.assertTrue(self.client.get_object(Bucket="files", Key=key)["Body"].read() == data, key)

    def uploads(self):
        return self.client.list_multipart_uploads(Bucket="files").get("Uploads", [])

    def use_relay(self, fault):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Relay)
        server.fault, server.store = fault, self.url.removeprefix("http://")
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.endpoint = f"http://127.0.0.1:{server.server_port}"

    def test_objects_make_the_round_trip(self):
        for key in ODD_KEYS:
            if key.endswith("/"):  # put takes it for a prefix
                self.client.put_object(Bucket="files", Key=key, Body=key.encode())
            else:
                self.remote("put", "-", f"files/{key}", data=key.encode())
            self.remote("cp", f"files/{key}", "files/copy")
            self.assert_stored("copy", key.encode())
            self.assertEqual(self.remote("get", f"files/{key}", "-"), key.encode())
        self.assertEqual(self.remote("ls", "-0", "s3://files").decode().split("\0")[:-1],
                         sorted(f"files/{key}" for key in [*ODD_KEYS, "copy"]))
        removed = [f"files/{key}" for key in [ODD_KEYS[0], *ODD_KEYS, "none", "nor this"]]
        lines = self.spawn("rm", "--json", *(f"s3://{key}" for key in removed)).communicate(b"", CALL_SECONDS)[0]
        self.assertEqual([(line["key"], line["removed"]) for line in map(json.loads, lines.splitlines())],
                         [(key, index not in (1, 8, 9)) for index, key in enumerate(removed)])
        self.assertEqual(self.remote("ls"), b"files/copy\n")

        for data in b"", LARGE[:PART], LARGE:
            (self.scratch / "in").write_bytes(data)
            for source in "in", "-":
                stored = json.loads(self.remote("put", source, "files/k", "--json", "--meta", f"from={source}",
                                                data=data if source == "-" else b""))
                self.assertEqual({**stored, "seconds": 0}, {"key": "files/k", "size_bytes": len(data), "seconds": 0})
                self.assert_stored("k", data)
                self.assertEqual(self.client.head_object(Bucket="files", Key="k")["Metadata"], {"from": source})
            self.remote("get", "files/k")
            self.assertTrue((self.scratch / "k").read_bytes() == data)
            self.assertEqual(self.remote("get", "files/k", "-", "--length", "5"), data[:5])
        self.assertRegex(self.client.head_object(Bucket="files", Key="k")["ETag"], '-2"$')
        self.assertEqual(self.remote("get", "files/k", "-", "--range", "3-9"), LARGE[3:10])
        self.assertEqual(self.remote("get", "files/k", "-", "--offset", str(PART)), LARGE[PART:])
        self.assertEqual(self.remote("get", "files/k", "-", "--offset", "7", "--length", "0"), b"")
        self.assert_fails("InvalidRange", "get", "files/k", "-", "--offset", "1GiB")

        tree = {"a": b"1", "empty": b"", "sub/dir/b c": b"2"}
        for name, data in tree.items():
            (self.scratch / "tree" / name).parent.mkdir(parents=True, exist_ok=True)
            (self.scratch / "tree" / name).write_bytes(data)
        self.assertEqual(len(self.remote("put", "-r", "tree", "s3://files/t", "--json").splitlines()), len(tree))
        self.client.put_object(Bucket="files", Key="t/../escape", Body=b"x")
        self.assert_fails("not a valid file name", "get", "-r", "files/t", "back")
        self.assertEqual({name: (self.scratch / "back" / name).read_bytes() for name in tree}, tree)
        self.assertFalse((self.scratch / "escape").exists())

    def test_output_is_that_of_the_cluster(self):
        for bucket in "files-2", "vacant":
            self.client.create_bucket(Bucket=bucket)
        self.client.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
        for key in "files/a", "files/d/1", "files/d/2", "files/e-1", "files-2/x/y", "locked/v", "locked/v":
            self.remote("put", "-", key, "--meta", "lang=en", "--meta", "Content-Type=text/plain", data=b"old")
        for arguments in ("", "fi", "files/d", "--limit 2", "--delimiter /", "files/ --delimiter /", "--delimiter -",
                          "--delimiter s/d", "--start-after files/d/1", "--start-after files.", "none",
                          "--delimiter / --start-after files/a", "files/ --delimiter / --start-after files/d/",
                          "--versions", "locked/ --versions --limit 1", "files/ --versions --delimiter /"):
            self.assertEqual(self.remote("ls", *arguments.split()).decode(), self.direct("ls", *arguments.split()),
                             arguments)
        columns = self.direct("ls", "-l", "files/a").split()
        self.assertEqual(self.remote("ls", "-l", "files/a").decode().split(), [*columns[:2], "-", *columns[3:]])

        until = datetime.datetime(2100, 1, 1, tzinfo=datetime.timezone.utc)
        version = self.client.put_object(Bucket="locked", Key="v", Body=b"kept", ObjectLockMode="GOVERNANCE",
                                         ObjectLockRetainUntilDate=until)["VersionId"]
        self.assertEqual(self.remote("stat", "locked/v").decode().split(),
                         [word for row in self.direct("stat", "locked/v").splitlines() for word in row.split()
                          if not row.startswith(("generation", "crc32c", "stored", "meta.x-amz"))])
        described = json.loads(self.remote("stat", "files/a", "--json"))
        self.assertEqual(set(described), set(json.loads(self.direct("stat", "files/a", "--json"))) - HIDDEN)
        self.assertEqual(described["metadata"], {"content-type": "text/plain", "lang": "en",
                                                 "etag": hashlib.md5(b"old").hexdigest()})
        self.assertEqual(json.loads(self.remote("rm", "locked/v", "--json")), {"key": "locked/v", "removed": True})
        listed = ("ls", "locked/", "--versions", "--json")
        entries = [json.loads(line) for line in self.remote(*listed).splitlines()]
        absent = HIDDEN | {"metadata", "retention"}
        self.assertEqual(entries, [{name: value for name, value in json.loads(line).items() if name not in absent}
                                   for line in self.direct(*listed).splitlines()])
        self.assertEqual(self.remote("get", "locked/v", "-", "--version-id", version), b"kept")
        self.assert_fails("403", "rm", "locked/v", "--version-id", version)
        self.remote("rm", "locked/v", "--version-id", version, "--bypass-governance")
        self.assert_fails("no such version", "stat", "locked/v", "--version-id", version)
        self.remote("rm", "locked/v", "--version-id", entries[0]["version_id"])
        self.assertEqual(self.remote("get", "locked/v", "-"), b"old")

    def test_refusals_change_nothing(self):
        self.client.create_bucket(Bucket="other")
        self.remote("put", "-", "files/k", "--if-generation-match", "0", data=b"first")
        (self.scratch / "out").write_bytes(b"before")
        for text, commands in {
            "needs --cluster": ["put - files/k --replicas 2", "put - files/k --chunk-size 1MiB", "rm files/k --now",
                                "put - files/k --if-generation-match 1", "rm files/k --if-generation-match 0",
                                "get files/k out --spread", "cp files/k files/c --replicas 1"],
            "no such object": ["get files/none out", "stat files/none", "rm files/none", "cp files/none files/k",
                               "get -r files/none dir"],
            "NoSuchBucket": ["put - none/k", "stat none/k", "ls none/"],
            "BUCKET/KEY": ["put - new", "rm other/", "rm s3://other", "stat /k"],
            "exists": ["put - files/k --if-generation-match 0"],
            "onto itself": ["cp s3://files/k s3://files/k"],
            "--meta": ["put - files/k --meta a:b=c", "put - files/k --meta a=1 --meta A=2"],
        }.items():
            for command in commands:
                self.assert_fails(text, *command.split())
        self.assertIn("BUCKET/KEY", self.remote("put", "-", "new/", status=2))
        self.assert_fails("exists", "put", "-", "files/k", "--if-generation-match", "0", data=LARGE)

        key = json.loads(self.direct("key", "create", "--read-only", "--bucket", "files", "--json"))
        self.key = (key["id"], key["secret"])
        for command in "put - files/k", "rm files/k", "cp files/k files/c", "ls other/", "stat other/k":
            self.assert_fails("AccessDenied", *command.split())
        self.assertEqual(self.remote("ls"), b"files/k\n")
        self.assertEqual(self.remote("get", "files/k", "-"), b"first")
        self.assertEqual((self.scratch / "out").read_bytes(), b"before")
        self.assertEqual([bucket["Name"] for bucket in self.client.list_buckets()["Buckets"]], ["files", "other"])
        self.assertEqual(self.uploads(), [])

    def test_faults_leave_no_wrong_object_or_file(self):
        faults = []  # (part of the request line, action), each used once

        def fault(request):
            return faults.pop(0)[1](request) if faults and faults[0][0] in request.requestline else None

        def damage(request):
            request.body = bytes([request.body[0] ^ 1]) + request.body[1:]

        def replace(_):
            self.client.put_object(Bucket="files", Key="k", Body=LARGE[::-1])

        self.use_relay(fault)
        faults[:] = [("partNumber=2", lambda _: "drop request"), ("POST", lambda _: "drop response")]
        self.remote("put", "-", "files/k", data=LARGE)
        self.assertEqual(faults, [])
        for request, data in ("PUT", b"small"), ("partNumber=2", LARGE):
            faults[:] = [(request, damage)]
            self.assert_fails("BadDigest", "put", "-", "files/k", data=data)
        self.assertEqual(self.uploads(), [])

        faults[:] = [("GET", lambda _: "cut")] * 2
        self.assertTrue(self.remote("get", "files/k", "-", "--offset", "9") == LARGE[9:])
        faults[:] = [("GET", lambda _: "cut"), ("GET", replace)]
        self.assert_fails("replaced while being read", "get", "files/k", "out")
        self.assertEqual(list(self.scratch.glob("*out*")), [])

        # The source seems larger than 5 GiB, so the store refuses the ranges of the parts.
        faults[:] = [("HEAD", lambda _: "enlarge"), ("?uploads", lambda _: None)]
        self.assert_fails("within the source", "cp", "files/k", "files/c")
        self.assertEqual((faults, self.uploads()), ([], []))

        self.endpoint = self.url
        process = self.spawn("put", "-", "files/interrupted")
        process.stdin.write(LARGE)
        process.stdin.flush()
        poll_until(lambda: any(self.client.list_parts(Bucket="files", Key=upload["Key"], UploadId=upload["UploadId"])
                               .get("Parts") for upload in self.uploads()), 60, "a stored part")
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(CALL_SECONDS), 130)
        process.communicate()
        self.assertEqual((self.uploads(), self.remote("ls")), ([], b"files/k\n"))


if __name__ == "__main__":
    unittest.main()
