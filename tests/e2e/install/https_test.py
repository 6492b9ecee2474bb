# SPDX-License-Identifier: Apache-2.0
"""HTTPS with the store's own authority, and with certbot's files."""

import re
import subprocess
import unittest

from cluster_case import CALL_SECONDS
from polling import poll_until
from store_case import BALLASTD, StoreCase


class HttpsTest(StoreCase):

    def curl(self, url, *flags, status=0):
        return self.call("curl", "--silent", "--show-error", "--noproxy", "*", *flags, url, status=status)

    def assert_trusted(self, authority, host="127.0.0.1", status=0):
        port = self.url.rpartition(":")[2]
        self.curl(f"https://{host}:{port}/", "--cacert", authority,
                  "--resolve", f"{host}:{port}:127.0.0.1", status=status)

    def test_one_flag_and_the_printed_lines_are_enough(self):
        command = (BALLASTD, "disk", "--tls-name", "nas.example.org", "--domain", "s3.test")
        greeting = self.start(BALLASTD, "disk", "--tls", "--console-address", "127.0.0.1:0")
        lines = "\n".join(re.findall(r"^  (?:ballast|export) .*", greeting, re.M))
        self.assertEqual(self.call("sh", "-ec", lines + """
            unset BALLAST_CLUSTER; ballast --quiet --endpoint $AWS_ENDPOINT_URL bucket create files >/dev/null
            echo sent | ballast --endpoint $AWS_ENDPOINT_URL cp - s3://files/k"""), "")
        self.assertEqual(self.curl(self.ballast("presign", "files/k").strip(), "--cacert", "ballast-ca.pem"), "sent\n")
        console = re.search(r"console +(https\S+)", greeting)[1]
        self.assertIn("<html", self.curl(console, "--cacert", "ballast-ca.pem"))
        for url in self.url, console:
            self.assertIn("Use https://", self.curl(url.replace("https", "http")))
        self.assert_trusted("ballast-ca.pem", "nas.example.org", status=60)
        self.stop()

        self.start(*command)
        for host in "localhost", "nas.example.org", "files.s3.test":
            self.assert_trusted("ballast-ca.pem", host)
        self.ballast("secure")
        self.ballast("secure", "--rotate")
        (self.scratch / "both.pem").write_text(self.ballast("certificate"))
        self.assert_trusted("both.pem")
        self.stop()
        self.start(*command)
        self.assert_trusted("both.pem")
        self.assert_trusted("ballast-ca.pem", status=60)

    def test_commands_on_the_machine_find_the_endpoint(self):
        self.start(BALLASTD, "disk", "--tls")
        output = self.scratch / "trace"
        with open(output, "wb") as file:
            trace = self.enterContext(
                subprocess.Popen(["ballast", "trace"], env=self.environment, stdout=file, stderr=file))
        self.addCleanup(trace.kill)
        poll_until(lambda: self.curl(f"{self.url}/missing", "--insecure") and "missing" in output.read_text(),
                   CALL_SECONDS, "the request is traced")

    def test_a_name_that_no_certificate_can_have_is_refused(self):
        self.assertIn("no host name", self.call(BALLASTD, "disk", "--tls-name", "a,IP:192.0.2.1", status=2))

    def test_certbots_links_are_followed_after_a_renewal(self):
        (self.scratch / "archive").mkdir()
        (self.scratch / "live").mkdir()

        def renew(number):
            self.call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                      "-keyout", f"archive/privkey{number}.pem", "-out", f"archive/fullchain{number}.pem",
                      "-subj", f"/CN={number}", "-addext", "subjectAltName=IP:127.0.0.1")
            for name in "privkey", "fullchain":
                self.call("ln", "-sf", f"../archive/{name}{number}.pem", f"live/{name}.pem")

        renew(1)
        self.start(BALLASTD, "disk", "--certs-dir", "live")
        self.assert_trusted("archive/fullchain1.pem")
        renew(2)
        poll_until(lambda: "CN=2" in self.curl(self.url, "--verbose", "--insecure"), CALL_SECONDS, "it is renewed")
        self.assertIn("--tls", self.ballast("certificate", status=1))


if __name__ == "__main__":
    unittest.main()
