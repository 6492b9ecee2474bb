# SPDX-License-Identifier: Apache-2.0
"""The tarball of this machine's architecture, in roots that are not Debian."""

import re
import shutil
import ssl
import unittest
from pathlib import Path

from cluster_case import full_only
from console_case import Page, console_url
from name_server import NameServer
from receiver import Receiver, rule, subscribe
from release_case import DEPS, KEY, NATIVE, SECRET, ReleaseCase, inside, needs_root

OLD_GLIBC = DEPS / f"glibc-2.28/{NATIVE}-conda-linux-gnu/sysroot"
USER = 1234  # who has no entry in /etc/passwd

# As on a machine in FIPS mode, whose provider the bundled OpenSSL cannot load.
OPENSSL_CONFIG = """openssl_conf = start
[start]
alg_section = algorithms
[algorithms]
default_properties = fips=yes
"""


@full_only
@needs_root
class TarballTest(ReleaseCase):

    def setUp(self):
        super().setUp()
        self.root = self.scratch / "root"
        self.unpack(NATIVE, self.root / "opt/ballast")
        (self.root / "data").mkdir()
        shutil.chown(self.root / "data", USER)

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def command(self, program, *arguments):
        return inside(self.root, f"/opt/ballast/bin/{program}", *arguments, user=USER)

    def serve(self, *flags):
        """An S3 round trip, and a change through the console."""
        greeting = self.start(*self.command("ballastd", "/data", "--console-address=127.0.0.1:0", *flags))
        self.client = self.s3(KEY, SECRET)
        self.store_files(self.client)
        page = Page(console_url(greeting))
        page.log_in(KEY, SECRET)
        self.assertEqual(page.admin("StopRebalance").status, 200)
        libraries = re.findall(r"/\S+\.so\S*", Path(f"/proc/{self.process.pid}/maps").read_text())
        self.assertEqual({Path(library).parent for library in libraries}, {self.root / "opt/ballast/lib/ballast"})

    def assert_resolves_names(self):
        self.write("etc/hosts", "127.0.0.1 in-hosts.test\n")
        cluster = self.addresses["BALLAST_CLUSTER"]
        self.assertIn("files/large", self.ballast("ls", BALLAST_CLUSTER=cluster.replace("127.0.0.1", "in-hosts.test")))
        self.write("etc/resolv.conf", f"nameserver {self.enterContext(NameServer()).address}\n")
        self.assertIn("files/large", self.ballast("ls", BALLAST_CLUSTER=cluster.replace("127.0.0.1", "in-dns.test")))

    def ballast(self, *arguments, **options):
        return self.call(*self.command("ballast", *arguments), **options)

    def test_serves_in_a_root_that_has_nothing_else(self):
        self.assertRegex(self.call("chroot", self.root, "/opt/ballast/bin/ballastd", "--version"), r"^ballast \d")
        self.serve()
        self.assertCountEqual([path.name for path in self.root.iterdir()], ["data", "dev", "opt", "proc"])
        self.assert_resolves_names()
        self.stop()

    @unittest.skipUnless(OLD_GLIBC.exists(), "needs micromamba, to install glibc 2.28")
    def test_serves_on_glibc_2_28_with_the_settings_of_rhel(self):
        shutil.copytree(OLD_GLIBC / "lib64", self.root / "lib64")
        (self.root / "lib").symlink_to("lib64")
        self.assertIn("version 2.28", self.call(*inside(self.root, "/lib64/libc.so.6")))
        self.environment["LD_LIBRARY_PATH"] = "/lib64"
        self.write("etc/nsswitch.conf", "passwd: sss files\nhosts: files myhostname resolve [!UNAVAIL=return] dns\n")
        self.write("usr/lib/ssl/openssl.cnf", OPENSSL_CONFIG)
        self.serve()
        self.assert_resolves_names()
        self.stop()

    def test_https_trusts_the_authorities_of_any_distribution(self):
        self.call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                  "/CN=test", "-addext", "subjectAltName=DNS:peer.test", "-keyout", "key.pem", "-out", "root/ca.pem")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.root / "ca.pem", self.scratch / "key.pem")
        receiver = self.enterContext(Receiver(tls=tls))
        url = receiver.url.replace("127.0.0.1", "peer.test")
        self.write("etc/hosts", "127.0.0.1 peer.test\n")
        self.write("etc/ssl/ca-bundle.pem", (self.root / "ca.pem").read_text())
        self.serve()
        self.ballast("webhook", "add", "peer", url)
        subscribe(self.client, "files", rule("peer"))
        self.client.put_object(Bucket="files", Key="new", Body=b"")
        self.assertEqual(receiver.summary(1), [("s3:ObjectCreated:Put", "new")])

        def import_error(**environment):
            """The receiver has no GET, so an import that trusts it is told 501."""
            return self.ballast("import", url, "--destination", self.url, "--retries=0", "--source-key", KEY,
                                "--source-secret", SECRET, status=1, **environment)

        bundle = self.root / "etc/ssl/ca-bundle.pem"
        for path in ("etc/pki/tls/certs/ca-bundle.crt", "etc/ssl/cert.pem"):
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            bundle = bundle.rename(self.root / path)
            self.assertIn("501", import_error().replace(url, ""))
        bundle.unlink()
        self.assertIn("--source-ca", import_error())
        self.assertIn("501", import_error(SSL_CERT_FILE="/ca.pem").replace(url, ""))
        self.stop()


if __name__ == "__main__":
    unittest.main(verbosity=2)
