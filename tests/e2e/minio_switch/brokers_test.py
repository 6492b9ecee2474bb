# SPDX-License-Identifier: Apache-2.0
"""A real MinIO sends events to RabbitMQ and to librdkafka's mock cluster, and then Ballast takes over its volume."""

import unittest

from conda_tools import find, needs
from kafka_server import PARTITIONS, MockKafka
from rabbitmq_server import RabbitMq
from switch_case import ROOT, SwitchCase, root_variables

KEYS = ["é b+c/d&e", *(f"key-{number}" for number in range(30))]


def comparable(message):
    """Without what differs between two requests."""
    [record] = message.body["Records"]
    stored = {**record["s3"]["object"], "sequencer": None}
    return message._replace(body=({**message.body, "Records": sorted(record)}, stored, record["s3"]["bucket"]["arn"],
                                  [record[name] for name in ("eventVersion", "eventSource", "userIdentity")]))


@needs("mc")
@needs("minio")
class BrokersTest(SwitchCase):

    def mc(self, *arguments):
        return self.call(find("mc"), *arguments, MC_HOST_m=self.url.replace("//", f"//{ROOT[0]}:{ROOT[1]}@"))

    def changes(self, brokers):
        """For each broker, the messages about new changes."""
        s3, before = self.client(), [broker.messages("events") for broker in brokers]
        for key in KEYS:
            s3.put_object(Bucket="files", Key=key, Body=b"12345", ContentType="text/plain", Metadata={"a": "b"})
            s3.delete_object(Bucket="files", Key=key)
        count = len(before[0]) + 2 * len(KEYS)
        self.wait_until(lambda: all(broker.count("events") == count for broker in brokers), "the events")
        return [{(one.body["Key"], one.body["EventName"]): comparable(one)
                 for one in broker.messages("events") if one not in old} for broker, old in zip(brokers, before)]

    def test_targets_and_rules_are_converted_and_keys_keep_their_partitions(self):
        kafka, rabbit = brokers = MockKafka(), RabbitMq(self.scratch)
        for broker in brokers:
            self.addCleanup(broker.close)
            broker.create("events")
        relay = self.enterContext(kafka.relay())
        relay.login = ("SCRAM-SHA-512", "store", "the-brokers-password")
        entries = {"kafka": {**kafka.settings("events", f"127.0.0.1:{relay.port}"), "sasl": "on", "version": "2.1.0",
                             "sasl_mechanism": "sha512", "sasl_username": "store", "sasl_password": relay.login[2]},
                   "amqp": {**rabbit.settings("events"), "delivery_mode": "2"}}
        self.environment.update(root_variables())
        self.run_minio(*self.server("data"))
        for kind, values in entries.items():
            self.mc("admin", "config", "set", "m", f"notify_{kind}:Main", *map("=".join, values.items()))
        self.stop()
        self.run_minio(*self.server("data"))
        self.mc("mb", "m/files")
        for kind in entries:
            self.mc("event", "add", "m/files", f"arn:minio:sqs::Main:{kind}", "--event", "put,delete")
        expected = self.changes(brokers)
        self.assertEqual(len({one.partition for one in expected[0].values()}), PARTITIONS)
        self.stop()

        self.run_ballastd(*self.server("data"))
        for ours, minios in zip(self.changes(brokers), expected):
            for change, message in minios.items():
                self.assertEqual(ours[change], message)
        shown = "".join(self.mc("admin", "config", "get", "m", f"notify_{kind}") for kind in entries)
        self.assertIn("topic=events", shown)
        self.assertNotIn("brokers-password", shown + self.output.read_text())


if __name__ == "__main__":
    unittest.main()
