# SPDX-License-Identifier: Apache-2.0
"""S3 load on many connections, which counts failures instead of stopping. Each connection has a thread."""

import collections
import contextlib
import dataclasses
import http.client
import itertools
import math
import socket
import struct
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable

from erasure_load import RECEIVE_BYTES, TAG_BYTES, LargeObjects, tag
from machines import TIMEOUT_SECONDS

OK, SLOW_DOWN = "OK", "SlowDown"
SLOW_DOWN_CODES = {SLOW_DOWN, "SlowDownRead", "SlowDownWrite", "TooManyRequests"}  # the others are MinIO's
PAUSE_AFTER_ERROR_SECONDS = 0.5
TCP_CONGESTION = 13  # mypy does not know socket.TCP_CONGESTION
UNSENT_BYTES_MAX = 256 << 10  # or 1,000 clients would use up the TCP memory of the kernel that the store shares


@dataclasses.dataclass(frozen=True)
class Response:
    outcome: str
    number: int
    begin: float
    end: float


class Responses(list[Response]):
    def outcomes(self) -> collections.Counter[str]:
        return collections.Counter(one.outcome for one in self)

    def rate(self) -> float:
        """Successes per second, from the first request to the last response."""
        return self.outcomes()[OK] / (max(one.end for one in self) - min(one.begin for one in self))

    def p99_ms(self) -> float:
        return 1000 * sorted(one.end - one.begin for one in self)[math.ceil(0.99 * len(self)) - 1]


class Clients(LargeObjects):
    """Each connection makes at least one request, and continues until `over` returns true."""

    def put(self, over: Callable[[], bool], pause_seconds: float = 0) -> Responses:
        return self._load("PUT", itertools.count().__next__, over, pause_seconds)

    def get(self, numbers: list[int], over: Callable[[], bool]) -> Responses:
        return self._load("GET", itertools.cycle(numbers).__next__, over, 0)

    def _load(self, method: str, next_number: Callable[[], int], over: Callable[[], bool], pause: float) -> Responses:
        responses, ready = Responses(), threading.Barrier(self.connections, timeout=TIMEOUT_SECONDS)

        def work(_: int) -> None:
            connection = None
            ready.wait()
            while True:
                number, begin = next_number(), time.monotonic()
                try:
                    connection = connection or self._connect()
                    outcome, keep = self._exchange(connection, method, number)
                except (OSError, http.client.HTTPException) as error:
                    outcome, keep = type(error).__name__, False
                responses.append(Response(outcome, number, begin, time.monotonic()))
                time.sleep(pause if outcome == OK else PAUSE_AFTER_ERROR_SECONDS)
                last = over()
                if connection and (last or not keep):
                    connection.close()
                    connection = None
                if last:
                    return

        with ThreadPoolExecutor(self.connections) as threads:
            list(threads.map(work, range(self.connections)))
        return responses

    def _connect(self) -> socket.socket:
        connection = super()._connect()
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, UNSENT_BYTES_MAX)
        connection.setsockopt(socket.IPPROTO_TCP, TCP_CONGESTION, self.store.arguments.congestion.encode())
        for option in (socket.SO_SNDTIMEO, socket.SO_RCVTIMEO):  # unlike Python's timeout, these cost no poll
            connection.setsockopt(socket.SOL_SOCKET, option, struct.pack("ll", TIMEOUT_SECONDS, 0))
        return connection

    def _exchange(self, connection: socket.socket, method: str, number: int) -> tuple[str, bool]:
        """Returns the outcome, and whether the connection can be used again."""
        if method == "GET":
            connection.sendall(self._head(method, number, 0))
        else:
            with contextlib.suppress(ConnectionError):  # a refusal may arrive before the body has been sent
                connection.sendall(self._head(method, number, self.size) + tag(number), socket.MSG_MORE)
                connection.sendall(self._content)
        with http.client.HTTPResponse(connection) as response:
            response.begin()
            if response.status != 200:
                code = response.read().partition(b"<Code>")[2].partition(b"<")[0].decode()
                return SLOW_DOWN if code in SLOW_DOWN_CODES else f"{response.status} {code}", False
            if method == "GET":
                start, buffer = response.read(TAG_BYTES), bytearray(RECEIVE_BYTES)
                if (start, sum(iter(lambda: response.readinto(buffer), 0))) != (tag(number), len(self._content)):
                    return "wrong content", False
            return OK, not response.will_close
