# SPDX-License-Identifier: Apache-2.0
"""Events to AMQP, against a real RabbitMQ. A relay in front of it terminates TLS."""

import unittest

from admin_case import HttpCaller
from broker_case import PUT, SECRET, BrokerCase, BrokerTests, pairs
from cluster_case import CALL_SECONDS, full_only, poll_until
from local_cluster import free_ports
from rabbitmq_server import RabbitMq


class RabbitMqTest(BrokerCase, BrokerTests):

    BROKER = RabbitMq

    def with_url(self, old, new, relay=None, **changes):
        return self.settings(url=self.settings(relay)["url"].replace(old, new), **changes)

    def tls_settings(self, relay, **changes):
        return self.with_url("amqp:", "amqps:", relay, **changes)

    @full_only
    def test_events_wait_while_the_broker_is_down_at_the_start_or_restarts(self):
        self.check_outages()

    def test_the_exchange_is_declared_and_unroutable_events_wait_for_a_queue(self):
        self.name += "-new"
        self.run_store()
        for method, more in ("TestIntegration", {}), ("PutIntegration", {"dry_run": True}):
            response = self.admin(method, entry=self.entry, values=pairs(self.settings()), **more)
            self.assertIn("does not exist yet", response["verified"][-1])
        self.assertIn("created the exchange", self.configure(self.settings(exchange_type="topic", mandatory="off")))
        self.broker.declare_exchange(self.name, "topic")
        self.put("é b+")
        self.await_failure("unroutable", events=1)
        self.broker.bind_queue(self.name)
        [message] = self.delivered()
        self.assertEqual((message.body["Key"], *message[1:]),
                         ("files/é b+", "events", "application/json", {"minio-bucket": "files", "minio-event": PUT}, 2))
        self.configure({"routing_key": "unbound", "discard_unroutable": "on"})
        self.put("discarded")
        self.assertEqual(len(self.delivered()), 1)
        self.configure({"exchange": "", "routing_key": self.name, "delivery_mode": "1"})
        self.put("transient")
        self.assertEqual([one.delivery_mode for one in self.delivered()], [2, 1])

    def test_wrong_settings_and_missing_rights_are_named_and_lose_nothing(self):
        self.run_store()
        port = f":{self.broker.port}"
        for settings, text in ((self.with_url(SECRET, f"{SECRET}2"), "refused the credentials"),
                               (self.with_url(port, f"{port}/other"), "virtual host"),
                               (self.with_url(port, f":{free_ports(1)[0]}"), "cannot connect"),
                               (self.with_url("amqp:", "amqps:"), "scheme and port")):
            self.assertIn(text, self.problem(settings))
        caller = HttpCaller(self.url, "tester", "secret-of-the-tester")
        for settings, text in ((self.with_url("store:", "writer:", exchange="missing"), "cannot declare"),
                               (self.settings(exchange="missing", exchange_type="other"), "exchange_type")):
            self.assertIn(text, caller.admin("PutIntegration", {"entry": self.entry, "values": pairs(settings)}).text)
        self.configure(self.with_url("store:", "reader:"))
        self.put("a")
        self.await_failure("user's rights", events=1)
        self.assertIn("found the exchange", self.configure(self.with_url("store:", "writer:", durable="off")))
        self.assertEqual(self.sizes(), {"a": [0]})

    @full_only
    def test_events_that_a_full_queue_rejects_are_sent_again_in_order(self):
        self.name += "-short"
        self.run_store()
        self.configure(self.settings())
        self.broker.bind_queue(self.name, {"x-max-length": 2, "x-overflow": "reject-publish"})
        for size in range(6):
            self.put("a", size=size)
        self.await_failure("nack", events=4)
        poll_until(lambda: len(self.broker.messages(self.name)) == 6, CALL_SECONDS, "all events")
        self.assertEqual(self.sizes(), {"a": list(range(6))})

    @full_only
    def test_unroutable_events_do_not_hold_back_routable_ones(self):
        self.name += "-headers"
        self.run_store()
        self.configure(self.settings(exchange_type="headers"))
        self.broker.bind_queue(self.name, headers={"minio-bucket": "files"})
        self.subscribe(bucket="unbound")
        for number in range(400):
            self.client.put_object(Bucket="unbound", Key=str(number))
        self.put(*"abcdefgh")
        self.await_failure("unroutable", events=400)
        self.assertEqual(self.broker.count(self.name), 8)

    @full_only
    def test_a_broker_that_blocks_publishers_is_named(self):
        self.broker.stop()
        self.broker.start(disk_alarm=True)
        self.addCleanup(self.broker.stop)
        self.run_store()
        self.configure(self.settings())
        for size in range(3):
            self.put("a", size=size)
        self.await_failure("blocks publishers (low on disk)", events=3)
        self.broker.stop()
        self.broker.start()
        self.assertEqual(self.sizes(), {"a": [0, 1, 2]})


if __name__ == "__main__":
    unittest.main()
