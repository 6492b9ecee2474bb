# SPDX-License-Identifier: Apache-2.0
"""A ballastd under a memory cap refuses what exceeds its limits, survives, and serves afterwards."""

import contextlib
import http.client
import resource
import select
import socket
import struct
import unittest
from urllib.parse import urlsplit

import grpc

from cluster_case import CALL_SECONDS, poll_until, without_sanitizers
from store_case import BALLASTD, StoreCase, http_status

MIB = 1 << 20
MEMORY_CAP = 1024 * MIB
DATA, HEADERS, RST_STREAM, SETTINGS, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 7, 8


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


class UnfinishedCall:
    """A gRPC call whose message lacks its last byte, so that the server has to keep the rest."""

    def __init__(self, connection, message_bytes):
        self.connection = connection
        self.refused = False
        self.windows = {0: 65535, 1: 65535}
        headers = {b":method": b"POST", b":scheme": b"http", b":authority": b"localhost", b"te": b"trailers",
                   b":path": b"/ballast.v1.ShardControl/Query", b"content-type": b"application/grpc"}
        block = b"".join(bytes([0, len(name)]) + name + bytes([len(value)]) + value for name, value in headers.items())
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0) + frame(HEADERS, 4, 1, block))
        self.send(struct.pack(">BI", 0, message_bytes))
        left = message_bytes - 1
        while left and not self.refused:
            if size := min(left, 16384, *self.windows.values()):
                self.send(bytes(size))
                left -= size
            else:
                self.receive()

    def send(self, data):
        self.windows = {stream: window - len(data) for stream, window in self.windows.items()}
        try:
            self.connection.sendall(frame(DATA, 0, 1, data))
        except ConnectionError:
            self.refused = True

    def read(self, size):
        data = b""
        while len(data) < size:
            if not (more := self.connection.recv(size - len(data))):
                raise ConnectionResetError
            data += more
        return data

    def receive(self):
        try:
            head = self.read(9)
            payload = self.read(int.from_bytes(head[:3], "big"))
        except ConnectionError:
            self.refused = True
            return
        if head[3] == WINDOW_UPDATE:
            self.windows[int.from_bytes(head[5:], "big")] += int.from_bytes(payload, "big")
        self.refused = head[3] in (HEADERS, RST_STREAM, GOAWAY)

    def was_refused(self):
        while not self.refused and readable([self.connection]):
            self.receive()
        return self.refused


def readable(connections):
    poller = select.poll()
    for connection in connections:
        poller.register(connection, select.POLLIN)
    ready = {descriptor for descriptor, _ in poller.poll(0)}
    return [connection for connection in connections if connection.fileno() in ready]


@without_sanitizers
class OverloadTest(StoreCase):

    def setUp(self):
        super().setUp()
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if hard < 4096:
            self.skipTest("needs 4096 file descriptors")
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        self.start("prlimit", f"--data={MEMORY_CAP}", BALLASTD, "disk")
        self.controller = self.addresses["BALLAST_CLUSTER"]
        self.open = self.enterContext(contextlib.ExitStack())

    def connect(self, address):
        host, port = address.split(":")
        return self.open.enter_context(socket.create_connection((host, int(port)), CALL_SECONDS))

    def assert_recovers(self):
        self.open.close()
        self.store_files(self.s3())
        self.call("ballast", "ls")
        self.stop()

    def test_silent_connections_and_calls_without_a_role(self):
        silent = [self.connect(self.controller) for _ in range(1500)]
        poll_until(lambda: len(readable(silent)) >= 1500 - 1024, 5, "the excess is closed")
        channel = self.open.enter_context(grpc.insecure_channel(self.controller, [("grpc.enable_http_proxy", 0)]))
        watch = channel.unary_stream("/grpc.health.v1.Health/Watch")
        watches = []
        with self.assertRaises(grpc.RpcError) as refusal:
            while len(watches) < 300:
                watches.append(watch(b""))
                next(watches[-1])
        self.assertEqual((refusal.exception.code(), len(watches)), (grpc.StatusCode.UNAVAILABLE, 257))
        channel.unary_unary("/grpc.health.v1.Health/Check")(b"")
        self.call("ballast", "ls")
        self.assert_recovers()

    def test_more_bytes_in_flight_than_there_is_memory(self):
        calls = [UnfinishedCall(self.connect(self.controller), 4 * MIB) for _ in range(300)]
        self.assertFalse(calls[0].refused, "the first was sent in full")
        poll_until(lambda: sum(not call.was_refused() for call in calls) * 4 * MIB <= MEMORY_CAP / 4, 5,
                   "the calls that remain fit into a quarter of the memory")
        self.assert_recovers()

    def test_one_message_that_is_larger_than_the_memory(self):
        self.assertTrue(UnfinishedCall(self.connect(self.controller), 2 * MEMORY_CAP - 8).refused)
        self.assert_recovers()


class AdmissionTest(StoreCase):

    def begin_upload(self, size):
        url = urlsplit(self.upload_url)
        connection = self.enterContext(socket.create_connection((url.hostname, url.port), CALL_SECONDS))
        connection.sendall(f"PUT {url.path}?{url.query} HTTP/1.1\r\nHost: {url.netloc}\r\n"
                           f"Content-Length: {size}\r\nExpect: 100-continue\r\n\r\n".encode())
        return connection

    def start_with_one_slot(self, **variables):
        """Returns an upload that has the slot and has sent nothing."""
        self.start(BALLASTD, "disk", MINIO_API_REQUESTS_MAX="1", **variables)
        s3 = self.s3()
        s3.create_bucket(Bucket="load")
        self.upload_url = s3.generate_presigned_url("put_object", {"Bucket": "load", "Key": "key"})
        paused = self.begin_upload(MIB)
        self.assertIn(b"100 Continue", paused.recv(100))
        return paused

    def finish_upload(self, connection):
        connection.sendall(bytes(MIB))
        with http.client.HTTPResponse(connection) as response:
            response.begin()
            self.assertEqual(response.status, 200)

    def test_a_paused_upload_gives_way_and_continues(self):
        paused = self.start_with_one_slot()
        self.finish_upload(self.begin_upload(MIB))
        self.finish_upload(paused)

    def test_slow_down_reaches_a_client_that_is_still_sending(self):
        self.start_with_one_slot(MINIO_API_REQUESTS_DEADLINE="0s")
        # Each is admitted only if the one before it already counts as paused.
        uploads = (self.begin_upload(32 * MIB) for _ in range(50))
        refused = next(one for one in uploads if b"100 Continue" not in one.recv(100, socket.MSG_PEEK))
        refused.sendall(bytes(32 * MIB))
        with refused.makefile("rb") as response:
            self.assertRegex(response.read(), rb"(?s)^HTTP/1.1 503 .*Retry-After: 1.*<Code>SlowDown</Code>")
        self.assertEqual(http_status(self.url, "/minio/health/live"), 200)

    def test_invalid_variables(self):
        for name in ("MINIO_API_REQUESTS_MAX", "MINIO_API_REQUESTS_DEADLINE"):
            self.assertIn(name + " must be", self.call(BALLASTD, "disk", status=2, **{name: "-1s"}))


if __name__ == "__main__":
    unittest.main()
