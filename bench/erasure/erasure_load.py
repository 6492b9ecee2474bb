# SPDX-License-Identifier: Apache-2.0
"""S3 load with large objects. Requests are signed beforehand, and each connection has a process of its own, so that
the timed part only uses sockets."""

import contextlib
import hashlib
import itertools
import multiprocessing
import os
import random
import re
import socket
import ssl
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.connection import Connection, wait
from typing import Callable
from xml.etree import ElementTree

from machines import TIMEOUT_SECONDS
from paths import TOP
from report import MIB
from s3_requests import presigned
from stores import BUCKET, KEYS, Store

TAG_BYTES = 16
RECEIVE_BYTES = 256 << 10
KEYS_PER_PREFIX = 1000
DISTINCT_RANGES = 16384
PROCESSES = multiprocessing.get_context("fork")
SERIES = itertools.count()
Request = Callable[[socket.socket, int, memoryview], None]


class LargeObjects:
    """Objects of random bytes or of text, of which `count` are stored. Each begins with its number, which every GET
    checks, as it does the length. Rates are in MiB/s."""

    def __init__(self, store: Store, size: int, connections: int, text: bool = False, bucket: str = BUCKET) -> None:
        self.store, self.size, self.connections, self.bucket = store, size, connections, bucket
        self.count = 0
        self._series = next(SERIES)
        self._content = source_text(size - TAG_BYTES) if text else os.urandom(size - TAG_BYTES)

    def path(self, number: int) -> str:
        return f"/{self.bucket}/{self._series}-{number // KEYS_PER_PREFIX}/{number}"

    def put_rate(self, count: int, seconds: float = float("inf"), syncs: bool = True) -> float:
        """Writes so many more objects, or fewer if the time is over."""
        numbers = range(self.count, self.count + count)
        heads = [self._head("PUT", number, self.size) + tag(number) for number in numbers]
        first_etag = hashlib.md5(tag(numbers[0]) + self._content).hexdigest().encode()

        def put(connection: socket.socket, turn: int, buffer: memoryview) -> None:
            connection.sendall(heads[turn], 0 if self.store.tls else socket.MSG_MORE)
            connection.sendall(self._content)
            if first_etag not in receive(connection, buffer, b"", 0) and turn == 0:
                raise RuntimeError("the ETag is not the MD5 of the object")

        if syncs:
            os.sync()
        done, rate = self._run(put, count, seconds, self.connections)
        self.count += done
        return rate

    def get_rate(self, seconds: float, once: bool = False) -> float:
        """Reads the objects in a random order, repeatedly or at most once."""
        numbers = random.sample(range(self.count), self.count)
        requests = [(self._head("GET", number, 0), tag(number)) for number in numbers]

        def get(connection: socket.socket, turn: int, buffer: memoryview) -> None:
            head, start = requests[turn % self.count]
            connection.sendall(head)
            receive(connection, buffer, start, self.size)

        return self._run(get, self.count if once else float("inf"), seconds, self.connections)[1]

    def ranges_per_second(self, length: int, connections: int, seconds: float) -> float:
        """Reads ranges at random offsets of random objects, and checks the first bytes of each."""
        heads = [self._head("GET", number, 0).removesuffix(b"\r\n") for number in range(self.count)]
        requests = [(random.choice(heads) + b"Range: bytes=%d-%d\r\n\r\n" % (first, first + length - 1),
                     self._content[first - TAG_BYTES:first])
                    for first in random.choices(range(TAG_BYTES, self.size - length + 1), k=DISTINCT_RANGES)]

        def get(connection: socket.socket, turn: int, buffer: memoryview) -> None:
            head, start = requests[turn % DISTINCT_RANGES]
            connection.sendall(head)
            receive(connection, buffer, start, length, status=206)

        return self._run(get, float("inf"), seconds, connections)[1] * MIB / self.size

    def _head(self, method: str, number: int, length: int) -> bytes:
        address = self.store.address
        target = presigned(address, method, self.path(number), KEYS).removeprefix(f"http://{address}")
        return f"{method} {target} HTTP/1.1\r\nHost: {address}\r\nContent-Length: {length}\r\n\r\n".encode()

    def _connect(self) -> socket.socket:
        host, port = self.store.address.split(":")
        connection = socket.create_connection((host, int(port)), TIMEOUT_SECONDS)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connection.settimeout(None)  # a timeout would cost a poll for each call, and forbid MSG_WAITALL
        return self.store.tls.wrap_socket(connection, server_hostname=host) if self.store.tls else connection

    def _run(self, request: Request, turns_max: float, seconds: float, connections: int) -> tuple[int, float]:
        """Makes the requests 0, 1, ... until either limit. Returns their number and their rate."""
        turns = PROCESSES.Value("q", 0)
        ready = PROCESSES.Barrier(connections, timeout=TIMEOUT_SECONDS)

        def started() -> int:
            return int(turns.get_obj().value)

        def take_turn(end: float) -> int | None:
            with turns.get_lock():
                turn = started()
                if turn >= turns_max or (turn > 0 and time.monotonic() > end):
                    return None
                turns.get_obj().value = turn + 1
                return turn

        def work(results: Connection) -> None:
            connection, buffer = self._connect(), memoryview(bytearray(RECEIVE_BYTES))
            ready.wait()
            begin = time.monotonic()
            while (turn := take_turn(begin + seconds)) is not None:
                request(connection, turn, buffer)
            results.send((begin, time.monotonic()))
            ready.wait()  # an exit would take CPU time from the requests that still run

        with contextlib.ExitStack() as cleanup:
            pipes = [start_worker(work, cleanup) for _ in range(connections)]
            begins, ends = zip(*collect(pipes, started))
        return started(), started() * self.size / MIB / (max(ends) - min(begins))


def source_text(length: int) -> bytes:
    """The masters' and servers' C++, repeated. A repeat is further away than any compressor of a store looks."""
    text = b"".join(path.read_bytes() for path in sorted((TOP / "services").rglob("*.cc")))
    return (text * (length // len(text) + 1))[:length]


def multipart_rate(store: Store, parts: int, part_bytes: int, uploads: int) -> float:
    """The median in MiB/s of uploads in turn, each of which sends its parts at once."""
    part = os.urandom(part_bytes)
    etag = hashlib.md5(part).hexdigest()
    listed = "".join(f"<Part><PartNumber>{n + 1}</PartNumber><ETag>{etag}</ETag></Part>" for n in range(parts))

    def upload(path: str) -> float:
        begin = time.monotonic()
        upload_id = ElementTree.fromstring(store.request("POST", path, uploads="")).findtext("{*}UploadId", "")
        with ThreadPoolExecutor(parts) as pool:
            list(pool.map(lambda n: store.request("PUT", path, part, uploadId=upload_id, partNumber=str(n + 1)),
                          range(parts)))
        result = store.request("POST", path, f"<CompleteMultipartUpload>{listed}</CompleteMultipartUpload>".encode(),
                               uploadId=upload_id)
        if b"<Error>" in result:
            raise RuntimeError(f"the upload failed: {result[:500]!r}")
        return parts * part_bytes / MIB / (time.monotonic() - begin)

    return statistics.median(upload(f"/{BUCKET}/multipart/{number}") for number in range(uploads))


def tag(number: int) -> bytes:
    return b"%0*d" % (TAG_BYTES, number)


def start_worker(work: Callable[[Connection], None], cleanup: contextlib.ExitStack) -> Connection:
    reader, writer = PROCESSES.Pipe(duplex=False)
    with writer:
        worker = PROCESSES.Process(target=work, args=(writer,))
        worker.start()
    cleanup.callback(worker.join)
    cleanup.callback(worker.kill)
    return cleanup.enter_context(reader)


def collect(pipes: list[Connection], progress: Callable[[], int]) -> list[tuple[float, float]]:
    """The result of each worker. Raises as soon as one fails, or if there is no progress for a long time."""
    results: dict[object, tuple[float, float]] = {}
    while waiting := [pipe for pipe in pipes if pipe not in results]:
        before = progress()
        ready = wait(waiting, TIMEOUT_SECONDS)
        if not ready and progress() == before:
            raise RuntimeError("the store does not respond")
        try:
            results.update({pipe: pipe.recv() for pipe in waiting if pipe in ready})
        except EOFError:
            raise RuntimeError("a request failed") from None
    return list(results.values())


def receive(connection: socket.socket, buffer: memoryview, start: bytes, length: int, status: int = 200) -> bytes:
    """Reads a successful response whose body has this start and length. Returns its header."""
    data = b""
    while (end := data.find(b"\r\n\r\n")) < 0 or len(data) < end + 4 + len(start):
        if not (more := connection.recv(4096)) or not (data := data + more).startswith(b"HTTP/1.1 %d" % status):
            raise RuntimeError(f"unexpected response: {data[:1000]!r}")
    header, body = data[:end], data[end + 4:]
    if not re.search(rb"(?im)^content-length: *%d\b" % length, header) or not body.startswith(start):
        raise RuntimeError(f"unexpected response: {data[:1000]!r}")
    left = length - len(body)
    flags = 0 if isinstance(connection, ssl.SSLSocket) else socket.MSG_WAITALL
    while left > 0:
        if not (count := connection.recv_into(buffer, min(left, len(buffer)), flags)):
            raise RuntimeError("the response was cut short")
        left -= count
    return header
