# SPDX-License-Identifier: Apache-2.0
"""Each tarball has the client libraries, and connects to Vault, a directory, RabbitMQ and librdkafka's mock cluster."""

import re
import ssl
import unittest
from contextlib import closing
from pathlib import Path

from cluster_case import full_only
from kafka_server import MockKafka
from ldap_server import LdapServer
from rabbitmq_server import RabbitMq
from release_case import ReleaseCase
from vault_server import VaultServer

LIBRARIES = ("libldap", "librabbitmq")


@full_only
class IntegrationsTest(ReleaseCase):

    def start_services(self):
        """The settings of each entry. All use TLS, for which the libraries need further ones."""
        vault = self.enterContext(closing(VaultServer(self.scratch / "vault", tls=True)))
        directory = LdapServer(self.scratch).start()
        self.addCleanup(directory.stop)
        directory.add_group("staff", [directory.add_user("alice")])
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(vault.ca_file, vault.ca_file.with_suffix(".key"))
        trust = {"tls_ca": vault.ca_file.read_text()}

        def behind_tls(broker):
            self.addCleanup(broker.close)
            broker.create("events")
            return {**broker.settings("events", f"127.0.0.1:{self.enterContext(broker.relay(tls)).port}"), **trust}

        amqp = behind_tls(RabbitMq(self.scratch))
        return {"kms_vault": {"endpoint": vault.url, "key_name": "ballast", "token": vault.token(), **trust},
                "identity_ldap": {**directory.settings("tls"), "tls_ca": directory.authority.read_text()},
                "notify_kafka:events": {**behind_tls(MockKafka()), "tls": "on"},
                "notify_amqp:events": {**amqp, "url": amqp["url"].replace("amqp:", "amqps:")}}

    def add_integrations(self, programs):
        entries = self.start_services()
        self.start(programs / "ballastd", "disk")
        for entry, settings in entries.items():
            with self.subTest(entry=entry):
                self.call(programs / "ballast", "integration", "add", entry, *map("=".join, settings.items()))
                self.call(programs / "ballast", "integration", "test", entry)

    def check_tarball(self, processor):
        programs = self.runnable(processor)
        bundled = (programs.parent / "lib/ballast").resolve()
        for name in LIBRARIES:
            self.assertTrue(list(bundled.glob(f"{name}*.so*")), name)
        self.add_integrations(programs)
        # The machine has these libraries too, and must not supply them or any that they need.
        loaded = set(map(Path, re.findall(r"/\S+/lib[^/\s]+\.so\S*",
                                          Path(f"/proc/{self.process.pid}/maps").read_text())))
        self.assertEqual({path for path in loaded if path.parent != bundled}, set())
        for name in LIBRARIES:
            self.assertTrue(any(path.name.startswith(name) for path in loaded), name)
        self.stop()

    def test_x86_64(self):
        self.check_tarball("x86_64")

    def test_aarch64(self):
        self.check_tarball("aarch64")


if __name__ == "__main__":
    unittest.main(verbosity=2)
