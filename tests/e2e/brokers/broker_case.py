# SPDX-License-Identifier: Apache-2.0
"""A store with a broker, and the tests that hold for both kinds."""

import contextlib
import itertools
import os
import shutil
import ssl
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor

from botocore.exceptions import BotoCoreError

from admin_case import HttpCaller
from cluster_case import CALL_SECONDS, full_only, poll_until
from receiver import Receiver, rule, subscribe
from store_case import BALLASTD, StoreCase

PUT, DELETE = "s3:ObjectCreated:Put", "s3:ObjectRemoved:Delete"
SECRET = "brokers-password"  # part of every password here
_NUMBERS = itertools.count()


def pairs(settings):
    return [{"key": key, "value": value} for key, value in settings.items()]


class BrokerCase(StoreCase):

    BROKER = None

    @classmethod
    def setUpClass(cls):
        directory = tempfile.mkdtemp(prefix="ballast-e2e-", dir=os.environ.get("BALLAST_SCRATCH"))
        cls.addClassCleanup(shutil.rmtree, directory, ignore_errors=True)
        cls.broker = cls.BROKER(directory)
        cls.addClassCleanup(cls.broker.close)

    def setUp(self):
        super().setUp()
        self.name = f"events{next(_NUMBERS)}"
        self.entry = f"{self.broker.SUBSYSTEM}:main"
        self.rule = {"QueueArn": f"arn:minio:sqs::main:{self.broker.SUBSYSTEM[7:]}", "Events": [PUT, DELETE]}
        self.broker.start()
        self.broker.create(self.name)

    def tearDown(self):
        self.assertNotRegex(self.log.read_text(), f"{SECRET}|PRIVATE KEY")

    def settings(self, relay=None, **changes):
        return {**self.broker.settings(self.name, relay and f"127.0.0.1:{relay.port}"), **changes}

    def run_store(self, variables=None):
        """`variables` has the keys of the entry."""
        self.start(BALLASTD, "data", **{f"MINIO_{self.broker.SUBSYSTEM}_{key}_".upper() + "main": value
                                        for key, value in (variables or {}).items()}, MINIO_ROOT_USER="tester",
                   MINIO_ROOT_PASSWORD="secret-of-the-tester")
        self.client = self.s3("tester", "secret-of-the-tester")

    def admin(self, method, **request):
        outcome = HttpCaller(self.url, "tester", "secret-of-the-tester").admin(method, request)
        self.assertEqual(outcome.code, "OK", outcome.text)
        self.assertNotRegex(str(outcome.responses), f"{SECRET}|PRIVATE KEY-")
        return outcome.responses[0]

    def subscribe(self, *other_rules, bucket="files"):
        with contextlib.suppress(self.client.exceptions.BucketAlreadyOwnedByYou):
            self.client.create_bucket(Bucket=bucket)
        subscribe(self.client, bucket, self.rule, *other_rules)

    def configure(self, settings, **options):
        response = self.admin("PutIntegration", entry=self.entry, values=pairs(settings), **options)
        self.subscribe()
        return "\n".join(response["verified"])

    def problem(self, settings):
        return self.admin("TestIntegration", entry=f"{self.entry}2", values=pairs(settings))["problem"]

    def put(self, *keys, size=0):
        for key in keys:
            self.client.put_object(Bucket="files", Key=key, Body=bytes(size))

    def queue(self):
        return next(one for one in self.admin("ListWebhooks")["webhooks"] if one["name"].endswith(":main"))

    def await_failure(self, text, events):
        def holds():
            queue = self.queue()
            return text in queue["error"] and int(queue["backlog_events"]) == events
        poll_until(holds, CALL_SECONDS, f"{events} events wait because of '{text}'")

    def delivered(self):
        """All messages, once the store's queue is empty."""
        poll_until(lambda: int(self.queue()["backlog_events"]) == 0, CALL_SECONDS, "the queue is empty")
        return self.broker.messages(self.name)

    def sizes(self):
        """Of each key's delivered events, in their order and without direct repetitions."""
        found = defaultdict(list)
        for message in self.delivered():
            found[message.body["Key"].removeprefix("files/")].append(message.body["Records"][0]["s3"]["object"]["size"])
        return {key: [size for size, _ in itertools.groupby(sizes)] for key, sizes in found.items()}

    def certify(self, name, host="IP:127.0.0.1", issuer=None):
        """Writes NAME.crt, which it returns, and NAME.key."""
        self.call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                  "-subj", f"/CN={name}", "-addext", f"subjectAltName={host}", "-keyout", f"{name}.key",
                  "-addext", "keyUsage=digitalSignature,keyCertSign",  # Python 3.13 requires it of an authority
                  "-out", f"{name}.crt", *(("-CA", f"{issuer}.crt", "-CAkey", f"{issuer}.key") if issuer else ()))
        return (self.scratch / f"{name}.crt").read_text()

    def tls_relay(self, host):
        self.certify("server", host, "authority")
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=self.scratch / "authority.crt")
        context.load_cert_chain(self.scratch / "server.crt", self.scratch / "server.key")
        return self.enterContext(self.broker.relay(context))


class BrokerTests:
    """For a BrokerCase with tls_settings()."""

    def test_tls_verifies_the_chain_and_the_host_and_presents_a_client_certificate(self):
        authority = self.certify("authority")
        other, relay = self.tls_relay("DNS:other.test"), self.tls_relay("IP:127.0.0.1")
        self.run_store()
        self.assertRegex(self.problem(self.tls_settings(relay)), "cannot verify the broker's certificate.*tls_ca")
        self.assertIn("cannot verify", self.problem(self.tls_settings(other, tls_ca=authority)))
        self.assertEqual(self.problem(self.tls_settings(other, tls_skip_verify="on")), "")
        relay.tls.verify_mode = ssl.CERT_REQUIRED
        settings = self.tls_settings(relay, tls_ca=authority)
        self.assertIn("client_tls_cert", self.problem(settings))
        intermediate = self.certify("intermediate", issuer="authority")
        settings.update(client_tls_cert=self.certify("client", issuer="intermediate") + intermediate,
                        client_tls_key=(self.scratch / "server.key").read_text())
        self.assertIn("client_tls_key", self.problem(settings))
        settings["client_tls_key"] = (self.scratch / "client.key").read_text()
        self.assertIn("the certificate was verified", self.configure(settings))
        self.put("a")
        self.assertEqual(self.sizes(), {"a": [0]})
        self.assertIn("client_tls_key", self.admin("ListIntegrations")["integrations"][0]["secrets_set"])

    def test_keys_stay_in_order_when_connections_break(self):
        relay = self.enterContext(self.broker.relay())
        self.run_store()
        self.configure(self.settings(relay))
        for size in range(12):
            if size % 4 == 2:
                self.delivered()
                relay.hangs, relay.discarded_bytes = True, 0
            self.put("a", "b", size=size)
            if size % 4 == 3:
                poll_until(lambda: relay.discarded_bytes, CALL_SECONDS, "a message is lost")
                relay.hangs = False
                relay.cut()
        self.assertEqual(self.sizes(), dict.fromkeys("ab", list(range(12))))

    def check_outages(self):
        """minio#4480, #5973 and #8178."""
        self.broker.stop()
        self.run_store(self.settings(enable="on"))
        self.subscribe()
        for size in (1, 3):
            self.broker.stop()
            self.put("a", "b", size=size)
            self.put("a", size=size + 1)
            self.await_failure("cannot connect", events=3)
            self.broker.start()
            poll_until(lambda: int(self.queue()["backlog_events"]) == 0, CALL_SECONDS, "delivery resumes")
        self.assertEqual(self.sizes(), {"a": [1, 2, 3, 4], "b": [1, 3]})
        self.assertLess(self.log.read_text().count(str(self.broker.port)), 30)

    @full_only
    def test_a_hanging_broker_delays_neither_other_targets_nor_a_stop(self):
        relay, receiver = self.enterContext(self.broker.relay()), self.enterContext(Receiver())
        self.run_store()
        self.configure(self.settings(relay))
        self.call("ballast", "webhook", "add", "other", receiver.url)
        self.subscribe(rule("other"))
        self.put("a")
        self.delivered()
        relay.hangs = True
        for size in (1, 2):
            self.put("a", size=size)
            poll_until(lambda: relay.discarded_bytes and len(receiver.bodies) > size, CALL_SECONDS, "the webhook")
        self.stop()
        self.assertNotIn("no response", self.log.read_text())
        self.run_store()
        self.assertIn("timeout", self.problem(self.settings(relay)))
        self.await_failure("timeout", events=2)
        relay.hangs = False
        self.assertEqual(self.sizes(), {"a": [0, 1, 2]})

    @full_only
    def test_each_stored_object_has_an_event_after_the_store_is_killed(self):
        """minio#18404."""
        def upload(prefix):
            with contextlib.suppress(BotoCoreError):
                for number in itertools.count():
                    self.put(f"{prefix}/{number}", size=1024)

        self.run_store()
        self.configure(self.settings())
        with ThreadPoolExecutor(4) as pool:
            uploads = pool.map(upload, range(4))
            try:
                poll_until(lambda: self.broker.count(self.name) > 200, CALL_SECONDS, "events arrive")
            finally:
                self.process.kill()
            list(uploads)
        self.process.wait()
        self.run_store()
        stored = self.client.get_paginator("list_objects_v2").paginate(Bucket="files").search("Contents[].Key")
        self.assertEqual(self.sizes(), dict.fromkeys(stored, [1024]))
