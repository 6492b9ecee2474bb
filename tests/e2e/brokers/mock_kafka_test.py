# SPDX-License-Identifier: Apache-2.0
"""Events to Kafka, against librdkafka's mock cluster. A relay in front of it adds TLS and SASL."""

import unittest

from broker_case import DELETE, PUT, SECRET, BrokerCase, BrokerTests
from cluster_case import full_only
from kafka_server import NOT_AUTHORIZED, NOT_ENOUGH_REPLICAS, UNKNOWN_TOPIC, MockKafka
from local_cluster import free_ports


class MockKafkaTest(BrokerCase, BrokerTests):

    BROKER = MockKafka

    def tls_settings(self, relay, **changes):
        return self.settings(relay, tls="on", **changes)

    def test_events_wait_while_the_broker_is_down_at_the_start_or_restarts(self):
        self.check_outages()

    def test_messages_are_keyed_compressed_and_acknowledged_by_all_replicas(self):
        relay = self.enterContext(self.broker.relay())
        self.run_store()
        key = "é b+" * 50
        for number, codec in enumerate(("none", "gzip", "snappy", "lz4", "zstd")):
            self.configure(self.settings(relay, compression_codec=codec, compression_level="22"))
            relay.writes.clear()
            self.put(key)
            self.client.delete_object(Bucket="files", Key=key)
            self.assertEqual([(one.key, one.body["EventName"]) for one in self.delivered()[2 * number:]],
                             [(f"files/{key}", PUT), (f"files/{key}", DELETE)])
            self.assertEqual(relay.writes, {(-1, number)})

    def test_each_login_needs_the_right_password(self):
        relay = self.enterContext(self.broker.relay())
        self.run_store()
        for name, mechanism in (("plain", "PLAIN"), ("sha256", "SCRAM-SHA-256"), ("sha512", "SCRAM-SHA-512")):
            relay.login = (mechanism, "store", SECRET)
            right = self.settings(relay, sasl="on", sasl_mechanism=name, sasl_username="store", sasl_password=SECRET)
            wrong = {**right, "sasl_password": f"not-the-{SECRET}"}
            self.assertRegex(self.problem(wrong), "refused the credentials.*sasl_password")
            self.assertIn(f"logged in with {mechanism}", self.configure(right))
        self.assertIn("sasl_mechanism", self.problem({**right, "sasl_mechanism": "plain"}))
        self.configure(wrong, skip_test=True)
        self.put("a")
        self.await_failure("refused the credentials", events=1)
        self.configure(right)
        self.assertEqual(self.sizes(), {"a": [0]})

    @full_only
    def test_the_connection_test_names_what_is_wrong(self):
        relay = self.enterContext(self.broker.relay())
        relay.advertised_port = free_ports(1)[0]
        self.run_store()
        self.assertIn("cannot connect", self.problem(self.settings(brokers=f"127.0.0.1:{relay.advertised_port}")))
        self.assertRegex(self.problem(self.settings(relay)), f"advertised.listeners.*{relay.advertised_port}")
        self.assertRegex(self.problem(self.tls_settings(relay)), "check.* tls")
        relay.login = ("PLAIN", "store", SECRET)
        self.assertRegex(self.problem(self.settings(relay)), "check.* sasl")
        several = f"127.0.0.1:{relay.advertised_port}, localhost:{self.broker.port}"
        self.assertEqual(self.problem(self.settings(brokers=several)), "")
        for error, text in ((UNKNOWN_TOPIC, "does not exist"), (NOT_AUTHORIZED, "no right")):
            self.broker.fail_topic(self.name, error)
            self.assertIn(text, self.problem(self.settings()))

    @full_only
    def test_refused_writes_stay_in_the_queue(self):
        self.addCleanup(self.broker.fail_writes)
        self.run_store()
        self.configure(self.settings())
        for size, error, text in ((1, NOT_ENOUGH_REPLICAS, "in-sync replicas"), (2, NOT_AUTHORIZED, "no right")):
            self.broker.fail_writes(*[error] * 1000)
            self.put("a", size=size)
            self.await_failure(text, events=size)
        self.broker.fail_writes()
        self.assertEqual(self.sizes(), {"a": [1, 2]})

    @full_only
    def test_an_event_that_is_too_large_holds_back_only_its_key(self):
        relay = self.enterContext(self.broker.relay())
        relay.batch_bytes_max = 1800
        self.run_store()
        self.configure(self.settings(relay))
        self.client.put_object(Bucket="files", Key="large", Metadata={"text": "x" * 1800})
        others = [str(number) for number in range(60)]
        self.put("large", *others, size=1)
        self.await_failure("max.message.bytes", events=2)
        relay.batch_bytes_max = 1 << 20
        self.assertEqual(self.sizes(), {"large": [0, 1], **dict.fromkeys(others, [1])})


if __name__ == "__main__":
    unittest.main()
