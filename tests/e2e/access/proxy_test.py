# SPDX-License-Identifier: Apache-2.0
"""What ballastd believes of a reverse proxy, and its TLS."""

import http.client
import os
import socket
import ssl
import subprocess
import sys
import unittest
from urllib.parse import urlsplit

from access_case import policy, statement
from cluster_case import CALL_SECONDS, poll_until
from console_case import Page, console_url, fetch
from store_case import BALLASTD, StoreCase

PROXY, STRANGER = "127.0.0.2", "127.0.0.3"
CONDITIONS = {"office": {"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}},
              "tls": {"Bool": {"aws:SecureTransport": "true"}},
              "modern": {"NumericGreaterThan": {"s3:TlsVersion": "1.2"}}}
GET_STATUS = """import http.client, sys
connection = http.client.HTTPConnection(sys.argv[1])
connection.request("GET", "/metrics")
print(connection.getresponse().status)"""


class ProxyTest(StoreCase):

    def serve(self, *flags):
        self.console = console_url(self.start(BALLASTD, "disk", "--buckets", "b", *flags))
        for key in CONDITIONS:
            self.call("ballast", "put", "/dev/null", f"b/{key}")
        (self.scratch / "policy").write_text(policy(*[
            statement("Allow", "s3:GetObject", f"b/{key}", Principal="*", Condition=condition)
            for key, condition in CONDITIONS.items()]))
        self.call("ballast", "policy", "set", "--bucket", "b", "policy")

    def test_only_a_trusted_proxy_names_the_client_for_policies_logs_and_logins(self):
        self.serve("--trusted-proxies", f"{PROXY},10.0.0.0/8", "--access-log", "access.log")
        office = {"X-Forwarded-For": "192.0.2.7"}
        poll_until(lambda: fetch(f"{self.url}/b/office", headers=office, source=PROXY).status == 200, 10, "no policy")
        for source, key, headers, status in (
                (PROXY, "office", {"X-Forwarded-For": "198.51.100.1, 192.0.2.7, 10.1.1.1"}, 200),
                (PROXY, "office", {"X-Forwarded-For": "192.0.2.7, 198.51.100.1"}, 403),
                (PROXY, "office", {"X-Forwarded-For": "192.0.2.7, unknown"}, 403),
                (STRANGER, "office", office, 403),
                (PROXY, "tls", {"X-Forwarded-Proto": "https"}, 200),
                (PROXY, "tls", {"X-Forwarded-Proto": "https, http"}, 403),
                (STRANGER, "tls", {"X-Forwarded-Proto": "https"}, 403)):
            self.assertEqual(fetch(f"{self.url}/b/{key}", headers=headers, source=source).status, status, headers)
        log = self.scratch / "access.log"
        poll_until(lambda: '"peer":"192.0.2.7:0"' in log.read_text(), 10, "the log does not name the client")

        def log_in(client):
            page = Page(self.console, PROXY)
            page.headers["X-Forwarded-For"] = client
            return page.log_in("key", "wrong").status

        poll_until(lambda: log_in("192.0.2.7") == 429, 10, "logins are limited", pause_seconds=0)
        self.assertEqual(log_in("192.0.2.8"), 401)
        self.assertEqual(fetch(self.console + "/metrics", source=PROXY).status, 403)
        self.assertIn("--trusted-proxies", self.call(BALLASTD, "other", "--trusted-proxies", "proxy", status=2))

    def test_a_proxy_that_adds_no_header_does_not_publish_the_metrics(self):
        console = urlsplit(console_url(self.start(BALLASTD, "disk")))
        self.assertEqual(fetch(console.geturl() + "/metrics").status, 200)
        with socket.create_connection((console.hostname, console.port), CALL_SECONDS) as connection:
            connection.sendall(f"GET /metrics HTTP/1.0\r\nHost: {console.netloc}\r\n\r\n".encode())
            self.assertIn(b" 403 ", connection.makefile("rb").readline())
        if os.geteuid() != 0 or not sys.executable.startswith("/usr/"):
            self.skipTest("connecting as another user needs root and the system's Python")
        other = subprocess.run([sys.executable, "-c", GET_STATUS, console.netloc], user=65534, cwd="/", env={},
                               capture_output=True, text=True, timeout=CALL_SECONDS, check=True)
        self.assertEqual(other.stdout, "403\n")

    def test_tls_needs_ecdhe_with_aead_and_policies_see_its_version(self):
        self.call("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "key", "-out", "certificate",
                  "-subj", "/CN=localhost", PATH=os.environ["PATH"])
        self.serve("--tls-certificate", "certificate", "--tls-key", "key")

        def status(version, ciphers="DEFAULT"):
            context = ssl.create_default_context(cafile=self.scratch / "certificate")
            context.check_hostname, context.maximum_version = False, version
            context.set_ciphers(ciphers)
            connection = http.client.HTTPSConnection(urlsplit(self.url).netloc, timeout=CALL_SECONDS, context=context)
            self.addCleanup(connection.close)
            connection.request("GET", "/b/modern")
            return connection.getresponse().status

        poll_until(lambda: status(ssl.TLSVersion.TLSv1_3) == 200, 10, "no policy")
        self.assertEqual(status(ssl.TLSVersion.TLSv1_2), 403)
        for weak in ("ECDHE-RSA-AES128-SHA256", "AES128-GCM-SHA256"):
            self.assertRaises((ssl.SSLError, ConnectionError), status, ssl.TLSVersion.TLSv1_2, weak)


if __name__ == "__main__":
    unittest.main()
