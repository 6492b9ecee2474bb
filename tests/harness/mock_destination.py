# SPDX-License-Identifier: Apache-2.0
"""A destination of replication that passes the test of a new rule, and is unavailable for objects."""

import http.server
import threading

_DOCUMENT = b"<R><Status>Enabled</Status><ObjectLockEnabled>Enabled</ObjectLockEnabled><UploadId>1</UploadId></R>"


class _Handler(http.server.BaseHTTPRequestHandler):

    def respond(self):
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        path, _, query = self.path.partition("?")
        accepted = "/.ballast-probe-" in path or (path.count("/") == 1 and "prefix=" not in query)
        body = _DOCUMENT if accepted and self.command != "HEAD" else b""
        self.send_response(200 if accepted else 503)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = respond

    def log_message(self, *arguments):
        pass


class MockDestination:

    def __init__(self):
        self._server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self._server.server_port}"
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self._server.shutdown()
        self._server.server_close()
