# SPDX-License-Identifier: Apache-2.0
"""A broker's queue while the broker, its settings, endpoints and masters change. The broker is librdkafka's mock."""

import itertools
import json
import unittest
from concurrent.futures import ThreadPoolExecutor

from botocore.exceptions import ClientError

from cluster_case import full_only, poll_until, scaled
from endpoints_case import ENDPOINTS, EndpointsCase
from kafka_server import MockKafka
from receiver import ALL_EVENTS, Receiver, rule, subscribe

NUMBERS = itertools.count(1)
READS = ["s3:ObjectAccessed:*"]


class BrokerCase(EndpointsCase):

    def setUp(self):
        super().setUp()
        self.s3, self.other = self.clients
        self.name = f"events-{next(NUMBERS)}"  # of the bucket, the entry and the topic
        self.target = f"kafka:{self.name}"
        self.entry = f"notify_{self.target}"
        self.kafka = MockKafka()
        self.addCleanup(self.kafka.close)
        self.configure(self.name)
        self.s3.create_bucket(Bucket=self.name)
        self.s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Enabled"})
        subscribe(self.s3, self.name, self.rule("kafka"))

    def configure(self, topic):
        self.kafka.create(topic)
        self.cluster.ballast("integration", "add", self.entry, "--skip-test", "enable=on",
                             *map("=".join, self.kafka.settings(topic).items()))

    def disable(self):
        self.cluster.ballast("integration", "add", self.entry, "enable=off", "--force")

    def remove(self, command, *flags, check=True):
        name = self.entry if command == "integration" else self.target
        done = self.cluster.ballast(command, "remove", name, *flags, check=check)
        return done.stderr + done.stdout

    def rules(self, bucket):
        return self.other.get_bucket_notification_configuration(Bucket=bucket).get("QueueConfigurations", [])

    def assert_is_retired(self):
        self.change("z")
        self.assertNotIn(self.target, self.cluster.ballast("webhook", "list").stdout.split())
        self.assertEqual(self.rules(self.name), [])

    def rule(self, kind, events=ALL_EVENTS):
        return {"QueueArn": f"arn:minio:sqs:eu:{self.name}:{kind}", "Events": events}

    def listed(self, name=None):
        targets = json.loads(self.cluster.ballast("webhook", "list", "--json").stdout)["webhooks"]
        return next(one for one in targets if one["name"] == (name or self.target))

    def await_backlog(self, count, name=None):
        poll_until(lambda: self.listed(name)["backlog_events"] == count, 40, f"the backlog is not {count}", 0.2)

    def change(self, keys):
        """One event for each."""
        done = self.other.delete_objects(Bucket=self.name, Delete={"Objects": [{"Key": str(key)} for key in keys],
                                                                   "Quiet": True})
        self.assertNotIn("Errors", done)

    def assert_arrive_in_order(self, keys, each, topic=None):
        self.await_backlog(0)
        arrived = {}
        for message in self.kafka.messages(topic or self.name):
            arrived.setdefault(message.key, {})[message.body["Records"][0]["s3"]["object"]["sequencer"]] = None
        self.assertEqual({key: len(seen) for key, seen in arrived.items()},
                         {f"{self.name}/{key}": each for key in keys})
        for sequencers in arrived.values():
            self.assertEqual(list(sequencers), sorted(sequencers))


class BrokerQueueTest(BrokerCase):

    def test_a_rule_needs_a_target_of_its_own_kind(self):
        self.assertEqual([self.listed()[field] for field in ("arn", "buckets")],
                         [f"arn:minio:sqs::{self.name}:kafka", [self.name]])
        for kind, error in (("webhook", "no webhook"), ("amqp", f"notify_amqp:{self.name}"), ("nats", "kind 'nats'")):
            with self.assertRaisesRegex(ClientError, f"InvalidArgument.*{error}"):
                subscribe(self.s3, self.name, self.rule(kind))

    def test_an_outage_delays_few_keys_and_the_backlog_drains(self):
        count = scaled(3000, 100000)
        self.kafka.stop()
        for first in range(0, count, 1000):
            self.change(range(first, first + 1000))
        poll_until(lambda: "cannot connect" in self.listed()["error"], 20, "the error is not shown", 0.2)
        self.assertLess(self.listed()["failing_keys"], count / 10)
        self.await_backlog(count)
        self.kafka.start()
        self.await_backlog(0)
        self.assertGreaterEqual(self.kafka.count(self.name), count)

    def test_a_forced_removal_takes_the_brokers_rules_out_of_its_buckets(self):
        second, deleted = f"{self.name}-second", f"{self.name}-deleted"
        self.cluster.ballast("webhook", "add", self.name, self.enterContext(Receiver()).url)
        kept = {**rule(self.name, prefix="a&b "), "Id": "kept"}
        for bucket in (second, deleted):
            self.s3.create_bucket(Bucket=bucket)
            subscribe(self.s3, bucket, self.rule("kafka"), kept, self.rule("kafka", READS))
        self.s3.delete_bucket(Bucket=deleted)
        self.kafka.stop()
        self.change("xy")
        self.assertIn("rules for it would be removed", self.remove("integration", check=False))
        self.assertIn("is configured", self.remove("webhook", "--force", check=False))
        self.assertEqual(len(self.rules(second)), 3)
        self.assertRegex(self.remove("integration", "--force"), f"rules from: {self.name}, {second}\n.*2 event")
        self.assertRegex(self.cluster.ballast("undelete", deleted).stderr, f"not restored: .*{self.name}:kafka")
        self.assertEqual([self.rules(second), self.rules(deleted)], [[kept], [kept]])
        self.assert_is_retired()
        self.assertIn("there is no integration", self.remove("integration", "--force", check=False))

    def test_the_rules_of_a_disabled_broker_are_removed_only_by_force(self):
        self.disable()
        self.change("x")
        self.assertIn("1 undelivered", self.remove("webhook", check=False))
        self.assertRegex(self.remove("webhook", "--force"), f"rules from: {self.name}\n.*1 event")
        self.assert_is_retired()

    def test_a_disabled_entry_keeps_its_backlog_for_its_successor(self):
        self.disable()
        self.change("abc" * 70)
        poll_until(lambda: "not configured" in self.listed()["error"], 10, "the error is not shown", 0.2)
        self.configure("successor")
        self.assert_arrive_in_order("abc", 70, "successor")

    def test_reads_wait_in_the_backlog_and_survive_a_stop(self):
        receiver = self.enterContext(Receiver(status=503))
        self.cluster.ballast("webhook", "add", self.name, receiver.url)
        subscribe(self.s3, self.name, self.rule("kafka", READS), rule(self.name, READS))
        self.s3.put_object(Bucket=self.name, Key="k", Body=b"12345", Metadata={"a": "b"})

        def read(times):
            return {self.s3.head_object(Bucket=self.name, Key="k")["ResponseMetadata"]["RequestId"]
                    for _ in range(times)}
        requests = read(1)
        poll_until(lambda: self.kafka.count(self.name), 10, "the read is not published")
        self.kafka.stop()
        requests |= read(10)
        self.await_backlog(11, self.name)
        poll_until(lambda: self.listed()["backlog_events"] >= 10, 20, "the reads stay in memory", 0.2)
        requests |= read(10)
        self.cluster.stop_process(ENDPOINTS[0])
        self.kafka.start()
        receiver.respond_with(200)
        self.await_backlog(0)
        self.await_backlog(0, self.name)
        for records in (receiver.records(), [one.body["Records"][0] for one in self.kafka.messages(self.name)]):
            self.assertEqual({one["responseElements"]["x-amz-request-id"] for one in records}, requests)
            self.assertEqual([one["s3"] for one in records], [records[0]["s3"]] * len(records))


@full_only
class BrokerFailoverTest(BrokerCase):
    MASTERS = 3

    def test_keys_stay_in_order_through_an_outage_a_migration_a_failover_and_a_takeover(self):
        cluster, keys = self.cluster, range(30)
        self.kafka.stop()
        self.change(keys)
        poll_until(lambda: f"broker '{self.target}' has 30" in cluster.ballast("status", "-v", check=False).stdout, 30,
                   "there is no finding", 0.5)
        steps = [self.kafka.start, lambda: cluster.ballast("group", "join", 2, *cluster.add_group(2), "--no-wait"),
                 self.kafka.stop, self.kafka.start, lambda: cluster.kill_process(cluster.leading_master()),
                 lambda: cluster.kill_process(ENDPOINTS[0])]
        with ThreadPoolExecutor(2) as writers:
            for step in steps:
                changes = writers.map(self.change, [keys] * 20)
                step()
                list(changes)
        self.assert_arrive_in_order(keys, 1 + 20 * len(steps))
        self.assertNotIn(self.target, cluster.ballast("status", "-v", check=False).stdout)


if __name__ == "__main__":
    unittest.main()
