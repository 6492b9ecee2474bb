# SPDX-License-Identifier: Apache-2.0
"""Brokers, LDAP and a standby beside version 1.0, from BALLAST_PREVIOUS_BIN. Part of ./dev test --full."""

import json
import os
import tempfile
import unittest
from pathlib import Path

from admin_case import HttpCaller
from cluster_case import BINARIES, Cluster, poll_until
from endpoints_case import ENDPOINTS, EndpointsCase, error_code
from kafka_server import MockKafka
from ldap_server import LdapServer, assume_role
from receiver import ALL_EVENTS, Receiver, rule, subscribe
from releases import MixedCluster, all_upgraded

NEW, OLD = ENDPOINTS
BROKER_RULE = {"QueueArn": "arn:minio:sqs::main:kafka", "Events": ALL_EVENTS}


class UpgradeCase(EndpointsCase):

    @classmethod
    def make_cluster(cls, folder):
        return MixedCluster(folder, Path(os.environ["BALLAST_PREVIOUS_BIN"]))

    def setUp(self):
        super().setUp()
        self.cluster.switch(NEW, BINARIES)
        self.new, self.old = (self.connect(name) for name in ENDPOINTS)
        self.new.create_bucket(Bucket="files")

    def ballast(self, *arguments):
        return json.loads(Cluster(self.cluster.folder, BINARIES).ballast(*arguments, "--json").stdout)

    def upgrade_all_but_one_endpoint(self):
        for name in self.cluster.names(("chunkserver", "shardctl", "master")):
            self.cluster.switch(name, BINARIES)
        poll_until(lambda: all_upgraded(self.cluster), 60, "the feature level is not raised")


class BrokerUpgradeTest(UpgradeCase):

    def backlogs(self):
        return {one["name"]: one["backlog_events"] for one in self.ballast("webhook", "list")["webhooks"]}

    def test_an_old_endpoint_neither_discards_events_nor_drops_rules(self):
        kafka, receiver = MockKafka(), self.enterContext(Receiver())
        self.addCleanup(kafka.close)
        kafka.create("events")
        self.ballast("webhook", "add", "main", receiver.url)
        self.ballast("integration", "add", "notify_kafka:main", *map("=".join, kafka.settings("events").items()))
        self.assertEqual(error_code(lambda: subscribe(self.new, "files", BROKER_RULE)), "ServiceUnavailable")
        self.upgrade_all_but_one_endpoint()
        subscribe(self.new, "files", BROKER_RULE, rule("main"))
        rules = self.new.get_bucket_notification_configuration(Bucket="files")["QueueConfigurations"]
        self.cluster.stop_process(NEW)

        for change, arguments in (
                (self.old.put_bucket_versioning, {"VersioningConfiguration": {"Status": "Enabled"}}),
                (self.old.put_bucket_tagging, {"Tagging": {"TagSet": [{"Key": "a", "Value": "b"}]}}),
                (self.old.put_bucket_notification_configuration, {"NotificationConfiguration": {}}),
                (self.old.create_bucket, {}), (self.old.delete_bucket, {})):
            self.assertEqual(error_code(change, Bucket="files", **arguments), "InternalError", change)
        # Each delivery to the webhook shows that the old endpoint has looked at the queues again.
        keys = ["files/a", "files/b", "files/c"]
        for count, key in enumerate(keys, 1):
            self.put(key, b"x")
            poll_until(lambda: len(receiver.records()) >= count and self.backlogs()["main"] == 0, 30,
                       "the old endpoint does not deliver")
        self.assertEqual((self.backlogs()["kafka:main"], kafka.count("events")), (len(keys), 0))
        self.assertNotIn("events_discarded", self.cluster.log(OLD))

        new = self.connect(NEW)
        self.assertEqual(new.get_bucket_notification_configuration(Bucket="files")["QueueConfigurations"], rules)
        poll_until(lambda: self.backlogs()["kafka:main"] == 0, 30, "the backlog stays")
        self.assertEqual({message.key for message in kafka.messages("events")}, set(keys))
        self.ballast("integration", "remove", "notify_kafka:main", "--force")
        self.old.put_object(Bucket="files", Key="d", Body=b"x")


class StandbyUpgradeTest(UpgradeCase):

    def test_a_promotion_warns_of_a_transfer_that_was_applied_in_part(self):
        endpoint = self.cluster.start_s3(NEW)
        caller = HttpCaller(endpoint["endpoint_url"], endpoint["access_key"], endpoint["secret_key"])
        middle = {"kind": "user", "name": "alice"}
        first, last = {"through": middle, "identities": {"users": [{"name": "alice"}]}}, {"after": middle}

        def warns_after(page):
            done = caller.admin("ReceiveSettings", {"source": "home", **page})
            self.assertEqual(done.code, "OK", done.text)
            return "was interrupted" in str(caller.admin("PromoteCopy", {"dry_run": True}).responses[0])
        self.assertEqual(list(map(warns_after, (first, last, first))), [True, False, True])
        self.assertIn('"partial":{"home":true}', self.cluster.ballast("get", ".ballast/s3/standby/state", "-").stdout)
        self.upgrade_all_but_one_endpoint()
        self.assertEqual(list(map(warns_after, (first, last, first))), [True, False, False])


class LdapUpgradeTest(UpgradeCase):

    def test_an_old_endpoint_refuses_the_keys_and_sessions_of_a_directory_user(self):
        ldap = LdapServer(self.enterContext(tempfile.TemporaryDirectory()))
        # This cluster has no sealing key for the password of a lookup account, so its lookups are anonymous.
        with open(ldap.directory / "slapd.conf", "a") as configuration:
            configuration.write(" by anonymous read\n")
        self.addCleanup(ldap.start().stop)
        group = ldap.add_group("readers", [ldap.add_user("alice")])
        self.upgrade_all_but_one_endpoint()
        self.ballast("integration", "add", "identity_ldap",
                     *(f"{key}={value}" for key, value in ldap.settings().items() if "lookup" not in key))
        # Only a policy of the group forbids writes, and version 1.0 does not know of that.
        everything = {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::files/*"}
        self.new.put_bucket_policy(Bucket="files", Policy=json.dumps({"Statement": [everything]}))
        policy = ldap.directory / "policy.json"
        policy.write_text(json.dumps({"Statement": [
            {"Effect": effect, "Action": action, "Resource": everything["Resource"]}
            for effect, action in (("Allow", "s3:GetObject"), ("Deny", "s3:PutObject"))]}))
        self.ballast("policy", "create", "no-writes", policy)
        self.ballast("ldap", "attach", "no-writes", "--group", group)
        key = self.ballast("ldap", "create-key", "--user", "alice")
        self.old.put_object(Bucket="files", Key="k", Body=b"x")
        new, old = self.new.meta.endpoint_url, self.old.meta.endpoint_url
        poll_until(lambda: assume_role(new, "alice")[0] == 200, 10, "the login fails")
        session = assume_role(new, "alice")[1]
        self.assertNotIn("AccessKeyId", assume_role(old, "alice")[1])

        def statuses(url):
            callers = (HttpCaller(url, key["id"], key["secret"]),
                       HttpCaller(url, session["AccessKeyId"], session["SecretAccessKey"], session["SessionToken"]))
            return {tuple(one.client.send(method, path, headers=one.headers).status
                          for method, path in (("GET", "/files/k"), ("PUT", "/files/k"), ("PUT", "/own")))
                    + (one.admin("ListUsers", {}).code,) for one in callers}
        self.assertEqual(statuses(new), {(200, 403, 403, "PERMISSION_DENIED")})
        self.assertEqual(statuses(old), {(403, 403, 403, "UNAUTHENTICATED")})
        self.cluster.switch(OLD, BINARIES)
        self.assertEqual(statuses(old), statuses(new))


if __name__ == "__main__":
    unittest.main(verbosity=2)
