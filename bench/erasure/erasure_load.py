# SPDX-License-Identifier: Apache-2.0
"""S3 load with large objects. Requests are signed beforehand, so that the timed part only uses sockets."""

import concurrent.futures
import hashlib
import os
import random
import re
import socket
import time
from typing import Callable, Iterator

from machines import TIMEOUT_SECONDS
from s3_requests import presigned
from stores import BUCKET, KEYS

TAG_BYTES = 16
RECEIVE_BYTES = 256 << 10


class LargeObjects:
    """`count` objects of random bytes. Each begins with its number, which every GET checks, as it does the length."""

    def __init__(self, address: str, size: int, count: int, connections: int) -> None:
        self.address, self.size, self.count, self.connections = address, size, count, connections
        self.content = os.urandom(size - TAG_BYTES)
        self.etags: dict[int, bytes] = {}

    def put_rate(self) -> float:
        """Writes each object once."""
        heads = [self._head("PUT", number, self.size) + self._tag(number) for number in range(self.count)]

        def put(connection: socket.socket, number: int, buffer: memoryview) -> None:
            connection.sendall(heads[number], socket.MSG_MORE)
            connection.sendall(self.content)
            self.etags[number] = receive(connection, buffer, b"", 0)

        os.sync()
        rate = self._run(put, iter(range(self.count)))
        if hashlib.md5(self._tag(0) + self.content).hexdigest().encode() not in self.etags[0]:
            raise RuntimeError("the ETag is not the MD5 of the object")
        return rate

    def get_rate(self, seconds: float) -> float:
        """Reads objects at random."""
        heads = [self._head("GET", number, 0) for number in range(self.count)]

        def get(connection: socket.socket, number: int, buffer: memoryview) -> None:
            connection.sendall(heads[number])
            receive(connection, buffer, self._tag(number), self.size)

        end = time.monotonic() + seconds
        return self._run(get, iter(lambda: random.randrange(self.count) if time.monotonic() < end else -1, -1))

    def _tag(self, number: int) -> bytes:
        return b"%0*d" % (TAG_BYTES, number)

    def _head(self, method: str, number: int, length: int) -> bytes:
        url = presigned(self.address, method, f"/{BUCKET}/{self.size}-{number}", KEYS)
        target = url.removeprefix(f"http://{self.address}")
        return f"{method} {target} HTTP/1.1\r\nHost: {self.address}\r\nContent-Length: {length}\r\n\r\n".encode()

    def _run(self, request: Callable[[socket.socket, int, memoryview], None], numbers: Iterator[int]) -> float:
        host, port = self.address.split(":")

        def work(_: int) -> int:
            buffer, done = memoryview(bytearray(RECEIVE_BYTES)), 0
            with socket.create_connection((host, int(port)), TIMEOUT_SECONDS) as connection:
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                connection.settimeout(None)  # a timeout would cost a poll for each call, and forbid MSG_WAITALL
                for done, number in enumerate(numbers, 1):
                    request(connection, number, buffer)
            return done

        begin = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(self.connections) as threads:
            return sum(threads.map(work, range(self.connections))) / (time.monotonic() - begin)


def receive(connection: socket.socket, buffer: memoryview, start: bytes, length: int) -> bytes:
    """Reads a successful response whose body has this start and length. Returns its header."""
    data = b""
    while (end := data.find(b"\r\n\r\n")) < 0 or len(data) < end + 4 + len(start):
        if not (more := connection.recv(4096)) or not (data := data + more).startswith(b"HTTP/1.1 200"):
            raise RuntimeError(f"unexpected response: {data[:1000]!r}")
    header, body = data[:end], data[end + 4:]
    if not re.search(rb"(?im)^content-length: *%d\b" % length, header) or not body.startswith(start):
        raise RuntimeError(f"unexpected response: {data[:1000]!r}")
    left = length - len(body)
    while left > 0:
        if not (count := connection.recv_into(buffer, min(left, len(buffer)), socket.MSG_WAITALL)):
            raise RuntimeError("the response was cut short")
        left -= count
    return header
