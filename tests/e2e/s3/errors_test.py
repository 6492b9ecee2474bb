# SPDX-License-Identifier: Apache-2.0
"""Invalid bytes in a header are 4xx, a temporary fault is 503, and only a client that stalls is disconnected."""

import contextlib
import hashlib
import http.client
import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock
from urllib.parse import quote, urlsplit

from botocore.auth import SigV4Auth

from cluster_case import CALL_SECONDS, poll_until
from raw_client import RawClient
from request_case import RequestCase, parse

# Latin-1, an overlong encoding, a surrogate, a code point above U+10FFFF, a truncated sequence, and NUL.
INVALID_TEXTS = [b"caf\xe9s", b"a\xc0\xafb", b"a\xed\xb0\x80b", b"a\xf4\x90\x80\x80b", b"a\xe2\x82", b"a\0b"]
DOWNLOAD_BYTES = 48 << 20  # More than the socket buffers hold.


@contextlib.contextmanager
def exact_bytes():
    """Within it, each character of a header is sent and signed as one byte."""
    def string_to_sign(signer, request, canonical):
        return "\n".join(("AWS4-HMAC-SHA256", request.context["timestamp"], signer.credential_scope(request),
                          hashlib.sha256(canonical.encode("latin-1")).hexdigest()))

    with mock.patch.object(SigV4Auth, "string_to_sign", string_to_sign):
        yield


class ErrorsTest(RequestCase):

    def assert_well_formed_client_error(self, response):
        self.assert_client_error(response)
        if response.body:
            self.assertEqual(parse(response).tag, "Error")

    # --- the client's faults -------------------------------------------------------------------

    def test_invalid_text_in_a_header_is_a_client_error(self):
        writers = self.writers()
        for data in INVALID_TEXTS:
            text = data.decode("latin-1")
            for headers in ({"x-amz-meta-a": text}, {"Content-Type": text}, {"Content-Disposition": text},
                            {"x-amz-tagging": f"a={text}"}, {"x-amz-tagging": f"a={quote(data)}"},
                            {"x-amz-acl": text}, {"x-amz-storage-class": text}):
                for way in ("put", "copy", "multipart"):
                    with self.subTest(way=way, headers=headers), exact_bytes():
                        self.assert_well_formed_client_error(writers[way]("k", headers))
            for source in (text, quote(data)):
                with self.subTest(source=source), exact_bytes():
                    self.assert_well_formed_client_error(self.copy(source, "k"))
        self.assertEqual(self.keys(), ["source"])

    def test_valid_text_in_a_header_is_stored(self):
        text = "café €".encode().decode("latin-1")
        with exact_bytes():
            self.store("k", headers={"Content-Disposition": text, "x-amz-meta-a": text})
        self.assertEqual(self.ok("HEAD", "k").headers["Content-Disposition"], text)

    # --- temporary faults ----------------------------------------------------------------------

    def test_without_a_master_every_request_may_be_retried(self):
        self.store("k")
        upload = self.begin("k")
        unused = self.client_with_new_key()
        cold = RawClient(self.start_endpoint().raw.endpoint_url)  # This endpoint has cached no access key.
        requests = {
            "get": lambda: self.send("GET", "k"), "put": lambda: self.send("PUT", "k", body=b"old"),
            "list": lambda: self.send("GET", None), "buckets": lambda: self.raw.send("GET", "/"),
            "delete": lambda: self.send("DELETE", "other"), "copy": lambda: self.copy("k", "copy"),
            "part": lambda: self.send("PUT", "k", {**upload, "partNumber": 1}, body=b"new"),
            "uncached key": lambda: unused.send("GET", self.path("k")),
            "uncached key, presigned": lambda: unused.send("GET", self.path("k"), presigned=True),
            "uncached key, form": lambda: self.form("form", url=cold.endpoint_url),
            "uncached bucket, anonymous": lambda: cold.send("GET", "/uncached/k"),
            "uncached bucket, preflight": lambda: cold.send("OPTIONS", "/uncached/k", None, {
                "Origin": "https://a.example", "Access-Control-Request-Method": "GET"})}
        self.cluster.stop_process("master1")
        try:
            with ThreadPoolExecutor(len(requests)) as pool:
                responses = dict(zip(requests, pool.map(lambda request: request(), requests.values())))
        finally:
            self.cluster.start_process("master1")
        for name, response in responses.items():
            with self.subTest(name):
                self.assert_error(response, 503)
                self.assertRegex(response.headers["Retry-After"] or "", r"^\d+$")
        poll_until(lambda: unused.send("GET", self.path("k")).status == 200, 10, "the new key works")

    # --- slow clients --------------------------------------------------------------------------

    def connect_and_send(self, endpoint, method, headers=None):
        """A connection with a small receive buffer, on which the head of a request for "k" has been sent."""
        url = urlsplit(endpoint.raw.endpoint_url)
        connection = http.client.HTTPConnection(url.netloc)
        self.addCleanup(connection.close)
        connection.sock = socket.socket()
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
        connection.sock.settimeout(CALL_SECONDS)
        connection.sock.connect((url.hostname, url.port))
        target, signed = endpoint.raw.sign(method, self.path("k"), None,
                                           {"x-amz-content-sha256": "UNSIGNED-PAYLOAD", **(headers or {})})
        connection.putrequest(method, target)
        for name, value in signed:
            connection.putheader(name, value)
        connection.endheaders()
        return connection

    def test_a_stalled_download_is_cut_and_logged(self):
        endpoint = self.start_endpoint("--send-timeout", "500ms")
        self.store("k", bytes(DOWNLOAD_BYTES))
        response = self.connect_and_send(endpoint, "GET").getresponse()
        self.assertEqual(response.status, 200)
        poll_until(lambda: "s3.client_timeout" in endpoint.log.read_text(), 5, "the timeout is logged")
        with self.assertRaises((http.client.IncompleteRead, ConnectionResetError)):
            response.read()
        self.assert_ok(endpoint.raw.send("HEAD", self.path("k")))

    def test_a_download_may_pause_for_longer_than_the_receive_timeout(self):
        endpoint = self.start_endpoint("--send-timeout", "10m", "--receive-timeout", "500ms")
        data = self.random_bytes(DOWNLOAD_BYTES, 1)
        self.store("k", data)
        response = self.connect_and_send(endpoint, "GET").getresponse()
        first = response.read(1 << 20)
        time.sleep(3)
        self.assert_same(first + response.read(), data)
        self.assertNotIn("s3.client_timeout", endpoint.log.read_text())

    def test_a_stalled_upload_is_cut_and_stores_nothing(self):
        endpoint = self.start_endpoint("--receive-timeout", "500ms")
        connection = self.connect_and_send(endpoint, "PUT", {"Content-Length": 100})
        connection.send(b"the beginning")
        with contextlib.suppress(ConnectionResetError):  # The endpoint may close the connection without a response.
            self.assertIn(connection.getresponse().status, (400, 408))
        self.assert_missing("k")


if __name__ == "__main__":
    unittest.main(verbosity=2)
