# SPDX-License-Identifier: Apache-2.0
"""A local HTTP proxy that lets a test change, delay or drop requests and responses."""

import contextlib
import http.client
import http.server
import threading
from dataclasses import dataclass
from urllib.parse import unquote


@dataclass
class Exchange:
    method: str
    path: str
    status: int
    headers: dict  # of the response, with names in lower case
    body: bytes
    dropped: bool = False  # the client gets no response
    request_headers: dict = None
    request_body: bytes = b""

    @property
    def key(self):
        return unquote(self.path.partition("?")[0]).lstrip("/").partition("/")[2]

    def writes(self):
        """Whether it changes an object."""
        return self.method not in ("GET", "HEAD") and bool(self.key) and not (
            self.path.startswith("/.ballast/") or "?ballast-source" in self.path)

    def reads(self, key):
        return self.method == "GET" and self.path.partition("?")[0].endswith("/" + key) and "=&" not in self.path + "&"


class FaultyProxy(http.server.ThreadingHTTPServer):
    """Calls `self.fault(exchange)` after the store has answered, and `self.intercept(exchange)` before the store
    gets the request. If that sets a status or drops the exchange, the store never gets it."""

    request_queue_size = 256

    def __init__(self, case, url, tls=None, host="127.0.0.1"):
        super().__init__((host, 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.store = url.removeprefix("http://")
        self.url = f"{'https' if tls else 'http'}://{host}:{self.server_port}"
        self.methods = set()
        self.fault = self.intercept = lambda exchange: None
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        case.addCleanup(self.server_close)
        case.addCleanup(self.shutdown)

    def handle_error(self, request, client_address):
        """Clients are killed and give up on purpose."""


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def forward(self):
        self.server.methods.add(self.command)
        length = int(self.headers.get("Content-Length", 0))
        exchange = Exchange(self.command, self.path, 0, {}, b"", request_headers=dict(self.headers),
                            request_body=self.rfile.read(length))
        if len(exchange.request_body) < length:
            raise ConnectionAbortedError
        self.server.intercept(exchange)
        if not exchange.status and not exchange.dropped:
            with contextlib.closing(http.client.HTTPConnection(self.server.store)) as store:
                store.request(self.command, self.path, exchange.request_body or None, exchange.request_headers)
                response = store.getresponse()
                exchange.status, exchange.body = response.status, response.read()
                exchange.headers = {name.lower(): value for name, value in response.getheaders()
                                    if name.lower() != "transfer-encoding"}
            self.server.fault(exchange)
        self.close_connection = exchange.dropped
        if exchange.dropped:
            return
        if self.command != "HEAD":
            exchange.headers["content-length"] = str(len(exchange.body))
        self.send_response_only(exchange.status)
        for name, value in exchange.headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(exchange.body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward

    def log_message(self, *arguments):
        pass
