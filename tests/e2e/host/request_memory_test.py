# SPDX-License-Identifier: Apache-2.0
"""The requests that take the most memory, many at once, against a ballastd with the least that it needs."""

import base64
import contextlib
import hashlib
import re
import resource
import socket
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import urlsplit

import grpc

from cluster_case import CALL_SECONDS, FULL, full_only, scaled, without_sanitizers
from control_group import ControlGroup
from raw_client import RawClient
from store_case import BALLASTD, StoreCase

MIB = 1 << 20


def deletion(key):
    return ("<Delete>" + "".join(f"<Object><Key>{i}{key}</Key></Object>" for i in range(1000)) + "</Delete>").encode()


@without_sanitizers
class LimitedCase(StoreCase):

    def start_under(self, *prefix):
        # A busy test machine needs longer for the whole queue than a client would wait.
        self.start(*prefix, BALLASTD, "disk", BALLASTD_REQUESTS_DEADLINE="4m")
        self.send("PUT", "/bucket", 200)

    def send(self, method, path, status, query=None, body=b"", headers=(), signed=True):
        key = (self.exported["ACCESS_KEY_ID"], self.exported["SECRET_ACCESS_KEY"]) if signed else ()
        md5 = base64.b64encode(hashlib.md5(body).digest()).decode()
        response = RawClient(self.url, *key, timeout=300).send(method, path, query,
                                                               {"Content-MD5": md5, **dict(headers)}, body)
        self.assertEqual(response.status, status, response.body[:300])

    def send_many(self, count, *request, clients=None, **options):
        with ThreadPoolExecutor(clients or count) as pool:
            futures = [pool.submit(self.send, *request, **options) for _ in range(count)]
        self.assertIsNone(self.process.poll(), self.log.read_text()[-2000:])
        for future in futures:
            future.result()

    def assert_serves(self):
        self.assertIsNone(self.process.poll(), self.log.read_text()[-2000:])
        peak = re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.process.pid}/status").read_text())[0]
        print(f"at most {int(peak) // 1024} MiB were resident", file=sys.stderr)
        self.store_files(self.s3())
        self.stop()


class ControlGroupTest(LimitedCase):

    def setUp(self):
        super().setUp()
        group = ControlGroup("memory")
        self.addCleanup(group.remove)
        group.limit_memory(256 * MIB)
        self.start_under(*group.prefix)

    def send_unfinished_heads(self, stack):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        address = urlsplit(self.url)
        for _ in range(min(9000, hard - 500)):
            connection = stack.enter_context(socket.create_connection((address.hostname, address.port), CALL_SECONDS))
            with contextlib.suppress(ConnectionError):
                connection.sendall(b"GET / HTTP/1.1\r\nHost: h\r\nx: " + b"x" * 31_000)

    def test_unfinished_heads(self):
        with contextlib.ExitStack() as stack:
            self.send_unfinished_heads(stack)
            self.assert_serves()

    def test_messages_that_expand(self):
        with grpc.insecure_channel(self.addresses["BALLAST_CLUSTER"], [("grpc.enable_http_proxy", 0)]) as channel:
            check = channel.unary_unary("/grpc.health.v1.Health/Check")
            for compression in [grpc.Compression.Gzip, grpc.Compression.Deflate][:scaled(1, 2)]:
                with self.assertRaises(grpc.RpcError) as refusal:
                    check(bytes(scaled(8, 400) * MIB), compression=compression, timeout=CALL_SECONDS)
                self.assertEqual(refusal.exception.code(), grpc.StatusCode.UNIMPLEMENTED)
            check(b"", timeout=CALL_SECONDS)
            with self.assertRaisesRegex(grpc.RpcError, "at most 100000 values"):
                channel.unary_unary("/ballast.v1.admin.Admin/ListUsers")(b"\x78\0" * 400_000, timeout=CALL_SECONDS)
        self.assert_serves()

    def test_large_bodies(self):
        self.send_many(32, "POST", "/bucket", 400, "delete=", b"<Delete>" + b"<a/> " * 99_000 + b"</Delete>")
        self.send_many(scaled(4, 64), "POST", "/bucket", 200, "delete=", deletion("&amp;" * 1000))
        self.send_many(scaled(32, 128), "POST", "/bucket", 200, "delete=", deletion("k" * 1000))
        self.send_many(scaled(16, 200), "POST", "/.ballast/admin/v1/ListUsers", 403, body=bytes(MIB), signed=False)
        self.assert_serves()

    @full_only
    def test_a_client_that_holds_up_a_body_gives_way(self):
        client = RawClient(self.url, self.exported["ACCESS_KEY_ID"], self.exported["SECRET_ACCESS_KEY"])
        target, headers = client.sign("POST", "/bucket", "delete=", {"Content-Length": MIB, "Expect": "100-continue"})
        address = urlsplit(self.url)
        with socket.create_connection((address.hostname, address.port), CALL_SECONDS) as slow:
            lines = [f"POST {target} HTTP/1.1", f"Host: {address.netloc}", *map(": ".join, headers), "", ""]
            slow.sendall("\r\n".join(lines).encode())
            self.assertIn(b"100 Continue", slow.recv(100))
            self.send("GET", "/bucket", 200)
            self.send("POST", "/bucket", 200, "delete=", deletion("k"))
            self.assertEqual(slow.recv(100), b"", "it was disconnected, and not refused for its silence")

    @full_only
    def test_listings_bodies_transfers_and_heads_together(self):
        metadata = {"x-amz-meta-text": "&" * 5000}
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda i: self.send("PUT", f"/bucket/{i}", 200, headers=metadata), range(1000)))
        rule = "<Rule><Status>Enabled</Status><Prefix>%d%s</Prefix><Expiration><Days>9</Days></Expiration></Rule>"
        rules = "".join(rule % (i, "p" * 200) for i in range(1000))
        self.send("PUT", "/bucket", 200, "lifecycle=",
                  f"<LifecycleConfiguration>{rules}</LifecycleConfiguration>".encode())
        with contextlib.ExitStack() as stack:
            self.send_unfinished_heads(stack)
            with ThreadPoolExecutor(4) as pool:
                loads = [pool.submit(self.send_many, 48, "GET", "/bucket", 200, "list-type=2"),
                         pool.submit(self.send_many, 48, "GET", "/bucket", 200, "list-type=2&metadata=true"),
                         pool.submit(self.send_many, 48, "POST", "/bucket", 200, "delete=", deletion("k" * 1000)),
                         pool.submit(self.send_many, 48, "PUT", "/bucket/large", 200, body=bytes(8 * MIB))]
            for load in loads:
                load.result()
        self.send_many(200, "GET", "/bucket", 403, "location=", signed=False)
        self.assert_serves()


class ResourceLimitTest(LimitedCase):

    def run_under(self, limit):
        self.start_under("prlimit", limit)
        clients = scaled(64, 200)
        self.send_many(4 * clients, "PUT", "/bucket/key", 200, body=bytes(20_000), clients=clients)
        if FULL:
            self.send_many(32, "POST", "/bucket", 200, "delete=", deletion("&amp;" * 1000))
            self.send_many(64, "PUT", "/bucket/large", 200, body=bytes(8 * MIB))
        self.assert_serves()

    def test_data(self):
        self.run_under(f"--data={1024 * MIB}")

    def test_address_space(self):
        self.run_under(f"--as={1024 * MIB}")


if __name__ == "__main__":
    unittest.main()
