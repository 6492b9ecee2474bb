# SPDX-License-Identifier: Apache-2.0
"""A proxy that refuses every request for a while after every third part, and counts the bytes that it receives."""

import contextlib
import http.client
import http.server
import io
import math
import socket
import threading
import time
from typing import Any, Callable

THROTTLE_SECONDS = 2


class ThrottlingProxy(http.server.ThreadingHTTPServer):
    """If it `buffers`, it accepts each body before it refuses the request, and sends no Retry-After.
    `loses_part` is called when a part has been received; if it returns true, the store never gets that."""

    def __init__(self, host: str, store: str, buffers: bool, loses_part: Callable[[], bool]) -> None:
        super().__init__((host, 0), Handler)
        self.store, self.buffers, self.loses_part = store, buffers, loses_part
        self.address = f"{host}:{self.server_port}"
        self.lock = threading.Lock()
        self.received_bytes = self.parts = self.refusals = 0
        self.throttled_until = 0.0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


class CountingReader(io.RawIOBase):

    def __init__(self, connection: socket.socket, proxy: ThrottlingProxy) -> None:
        self.connection, self.proxy = connection, proxy

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        size = self.connection.recv_into(buffer)
        with self.proxy.lock:
            self.proxy.received_bytes += size
        return size


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: ThrottlingProxy

    def handle(self) -> None:
        self.rfile = io.BufferedReader(CountingReader(self.connection, self.server))
        with contextlib.suppress(ConnectionError):  # the source is killed
            super().handle()
            self.rfile.read()  # counts a body that is sent despite a refusal

    def handle_expect_100(self) -> bool:
        return True  # `forward` decides

    def respond(self, status: int, headers: dict[str, str], body: bytes) -> None:
        self.send_response_only(status)
        headers.pop("transfer-encoding", None)
        for name, value in {"content-length": str(len(body)), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def refuse(self, seconds: float) -> None:
        with self.server.lock:
            self.server.refusals += 1
        advice = {} if self.server.buffers else {"retry-after": str(math.ceil(seconds))}
        self.respond(503, {"connection": "close", **advice}, b"<Error><Code>SlowDown</Code></Error>")

    def forward(self) -> None:
        proxy = self.server
        seconds = proxy.throttled_until - time.monotonic()
        if "Expect" in self.headers:
            if seconds > 0 and not proxy.buffers:
                return self.refuse(seconds)
            super().handle_expect_100()
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        if seconds > 0:
            return self.refuse(seconds)
        is_part = "partNumber=" in self.path
        if len(body) < length or (is_part and proxy.loses_part()):
            raise ConnectionAbortedError
        with contextlib.closing(http.client.HTTPConnection(proxy.store)) as store:
            store.request(self.command, self.path, body or None, dict(self.headers))
            response = store.getresponse()
            content = response.read()
        with proxy.lock:
            proxy.parts += is_part
            if is_part and proxy.parts % 3 == 0:
                proxy.throttled_until = time.monotonic() + THROTTLE_SECONDS
        self.respond(response.status, {name.lower(): value for name, value in response.getheaders()}, content)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward
