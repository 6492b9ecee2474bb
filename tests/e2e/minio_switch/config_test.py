# SPDX-License-Identifier: Apache-2.0
"""Stored configuration: through the admin API, through mc, and from the disks of a MinIO."""

import base64
import json
import shutil
import subprocess
import time
import unittest
from pathlib import Path

from admin_case import HttpCaller
from cluster_case import CALL_SECONDS, full_only, poll_until
from conda_tools import find, needs
from local_cluster import free_ports
from receiver import Receiver, rule, subscribe
from switch_case import BALLASTD, ROOT, SwitchCase, root_variables
from system_records import fields_of

RECORD = ".ballast/access_keys/.config/server"
TOKEN = "token-of-the-receiver"
ADMIN = ("operator", "operator-secret")
EVENTS = {("s3:ObjectCreated:Put", "a"), ("s3:ObjectAccessed:Get", "a"), ("s3:ObjectRemoved:Delete", "a")}


class ConfigCase(SwitchCase):

    def setUp(self):
        super().setUp()
        self.environment.update(root_variables())
        self.command = self.server("data")
        self.events, self.audit = self.enterContext(Receiver()), self.enterContext(Receiver())
        self.lines = ["site region=eu-west-7", "api cors_allow_origin=https://app.test",
                      f"notify_webhook:hook endpoint={self.events.url} auth_token={TOKEN}",
                      f"audit_webhook:siem endpoint={self.audit.url} auth_token={TOKEN}"]

    def admin(self, method, code="OK", pair=ROOT, **request):
        outcome = HttpCaller(self.url, *pair).admin(method, request)
        self.assertEqual(outcome.code, code, f"{request}: {outcome.text}")
        return outcome.responses[0] if code == "OK" else outcome.text

    def webhooks(self):
        return [webhook["name"] for webhook in self.admin("ListWebhooks")["webhooks"]]

    def await_restart(self):
        self.wait_until(lambda: self.output.read_text().count("shows the store's health") == 2, "the restart")

    def allows(self, origin):
        s3 = self.client()
        s3.meta.events.register("before-send.s3", lambda request, **_: request.headers.update(Origin=origin))
        return "access-control-allow-origin" in s3.head_bucket(Bucket="files")["ResponseMetadata"]["HTTPHeaders"]

    def assert_in_force(self):
        s3 = self.client()
        self.assertEqual(s3.get_bucket_location(Bucket="files")["LocationConstraint"], "eu-west-7")
        self.assertEqual([self.allows("https://app.test"), self.allows("https://other.test")], [True, False])
        s3.put_object(Bucket="files", Key="a", Body=b"12345")
        read = s3.get_object(Bucket="files", Key="a")
        read["Body"].read()
        s3.delete_object(Bucket="files", Key="a")
        self.wait_until(lambda: set(self.events.summary(0)) >= EVENTS, "the events")
        self.assertEqual(set(self.events.summary(0)), EVENTS)
        self.assertIn(5, [one["s3"]["object"]["size"] for one in self.events.records() if "Get" in one["eventName"]])

        def entries():
            return {(one["api"]["name"], one["api"]["object"], one["api"]["tx"], one["accessKey"])
                    for one in self.audit.bodies if one.get("requestID") == read["ResponseMetadata"]["RequestId"]}

        self.wait_until(entries, "the audit entry")
        self.assertEqual(entries(), {("GetObject", "a", 5, ROOT[0])})
        self.assertEqual([receiver.attempts[-1][1]["Authorization"] for receiver in (self.events, self.audit)],
                         [f"Bearer {TOKEN}", TOKEN])
        self.assertNotIn(TOKEN, self.output.read_text())
        self.assertGreater(self.events.records()[0]["s3"]["object"]["sequencer"], f"{time.time_ns():016X}")
        self.events.bodies.clear()

    def configure(self):
        self.assertTrue(self.admin("ChangeConfig", set_lines="\n".join(self.lines))["needs_restart"])
        self.client().create_bucket(Bucket="files")
        subscribe(self.client(), "files", rule("hook", [name for name, _ in EVENTS]))


class ConfigTest(ConfigCase):

    def test_settings_are_sealed_and_survive_a_restart_and_a_restore(self):
        self.run_ballastd(*self.command)
        self.audit.respond_with(503)
        self.configure()
        self.wait_until(lambda: self.audit.attempts, "a refused audit entry")
        self.audit.respond_with(200)
        self.wait_until(lambda: "changed api audit_webhook:siem" in json.dumps(self.audit.bodies), "its repetition")
        self.assertNotIn(TOKEN, json.dumps(self.audit.bodies))
        self.assertEqual([name for name in fields_of(self.call("ballast", "get", RECORD, "-")) if "secret" in name],
                         ["sealed_secrets"])
        self.call("ballast", "backup", "store.backup")
        self.admin("RestartNodes")
        self.await_restart()
        self.assert_in_force()
        self.admin("ChangeConfig", all_lines="site region=")
        self.assertEqual(self.webhooks(), [])
        self.stop()
        for name in ("master", "shardctl"):
            shutil.rmtree(self.scratch / "data" / name)
        self.call("ballast", "restore", "store.backup", "data")
        self.run_ballastd(*self.command)
        self.call("ballast", "confirm-copy")
        self.assert_in_force()

    def test_undelivered_entries_and_events_outlast_a_restart_and_a_disabled_webhook(self):
        self.run_ballastd(*self.command)
        self.audit.respond_with(503)
        self.events.respond_with(503)
        self.configure()
        s3 = self.client()
        requests = [s3.put_object(Bucket="files", Key=key) for key in "abcde"]
        names = [f"{number}{'k' * 200}" for number in range(1000)]
        requests.append(s3.delete_objects(Bucket="files", Delete={"Objects": [{"Key": name} for name in names]}))
        self.admin("ChangeConfig", set_lines="notify_webhook:hook enable=off")
        self.stop()
        self.events.respond_with(200)
        self.run_ballastd(*self.command)
        self.assertEqual(self.webhooks(), ["hook", "audit:siem"])
        self.audit.respond_with(200)
        ids = {one["ResponseMetadata"]["RequestId"] for one in requests}
        self.wait_until(lambda: self.webhooks() == ["hook"], "the delivery of the entries")
        self.assertLessEqual(ids, {one.get("requestID") for one in self.audit.bodies})
        self.assertEqual({entry["objectName"] for one in self.audit.bodies for entry in one["api"].get("objects", [])},
                         set(names))
        self.assertEqual(self.events.bodies, [])
        self.admin("ChangeConfig", set_lines="notify_webhook:hook enable=on")
        self.assertCountEqual([key for _, key in self.events.summary(5)], "abcde")

    def test_bad_input_and_missing_rights_change_nothing(self):
        self.run_ballastd(*self.command, MINIO_CONFIG_ENV_FILE="variables", MINIO_IDENTITY_OPENID_CLIENT_ID="web",
                          MINIO_IDENTITY_OPENID_CONFIG_URL=f"{self.url}/discovery")
        (self.scratch / "variables").write_text("a typing error")
        self.assertIn("would not start again", self.admin("RestartNodes", "FAILED_PRECONDITION"))
        self.admin("AddWebhook", name="own", url=self.events.url)
        provider = f"identity_openid:sso config_url={self.url}/discovery client_id=web"
        for name, minio_rules in (("native", False), (ADMIN[0], True)):
            self.admin("CreateUser", name=name, secret=ADMIN[1], minio_rules=minio_rules)
            self.admin("SetPolicy", user=name,
                       policy=json.dumps({"Statement": [{"Effect": "Allow", "Action": "admin:ConfigUpdate"}]}))
        before = self.admin("ShowConfig")
        for line, text in (("site region=a b", "a region has"), ("site regoin=a", "no key"), ("sight a=b", "unknown"),
                           ('site region="a', "open quote"), ("api root_access=maybe", "on or off"),
                           ("api requests_max=-1", "number"), ("notify_webhook:a endpoint=ftp://a", "URL"),
                           ("notify_nats:a address=a", "notify_webhook"), ("identity_plugin url=a", "openid"),
                           (f"notify_webhook:own endpoint={self.url}", "remove that first"),
                           ("identity_openid:a client_id=a", "CONFIG_URL")):
            self.assertIn(text, self.admin("ChangeConfig", "INVALID_ARGUMENT", set_lines=f"{self.lines[2]}\n{line}"))
        for line in (provider, "api root_access=off", *self.lines[2:]):
            self.admin("ChangeConfig", "PERMISSION_DENIED", ("native", ADMIN[1]), set_lines=line)
        self.assertEqual((self.admin("ShowConfig"), self.webhooks()), (before, ["own"]))

        self.admin("ChangeConfig", pair=ADMIN, set_lines=f"{provider}\napi root_access=off\ncompression enable=off")
        self.admin("ShowConfig", "PERMISSION_DENIED", ("native", ADMIN[1]))
        self.assertRegex(self.admin("ShowConfig", pair=ADMIN)["text"], r"(?s)root_access=off.*compression enable=off")
        self.assertEqual(self.working(ROOT), [])
        self.assertIn("role/sso", self.call("ballast", "openid", "list"))
        self.admin("ChangeConfig", pair=ADMIN, reset_lines="api\nidentity_openid:sso")
        self.assertEqual([one["name"] for one in self.admin("ListOpenIdProviders")["providers"]], ["default"])

    def test_variables_take_precedence_and_no_stored_setting_stops_a_start(self):
        def restart(record=None, **variables):
            if record:
                (self.scratch / "record").write_text(record)
                self.call("ballast", "put", "record", RECORD)
            self.stop()
            return self.run_ballastd(*self.command, **variables)

        self.run_ballastd(*self.command, "--buckets", "files", MINIO_NOTIFY_WEBHOOK_ENABLE="on",
                          MINIO_NOTIFY_WEBHOOK_ENDPOINT=self.events.url)
        self.events.respond_with(503)
        subscribe(self.client(), "files", rule("_"))
        self.client().put_object(Bucket="files", Key="a")
        self.assertIn("stays because it has undelivered events", restart())
        self.events.respond_with(200)
        self.wait_until(lambda: self.admin("ListWebhooks")["webhooks"][0]["backlog_events"] == 0, "the delivery")
        self.assertEqual(self.events.summary(1), [("s3:ObjectCreated:Put", "a")])
        content = (b'{"declared":[],"settings":{"site":{"region":"stored"},"api":{"requests_max":"many"},'
                   b'"identity_openid":{"config_url":"nowhere"},"identity_ldap":{"server_addr":"a"},"later":{"a":"b"},'
                   b'"notify_webhook:bad":{"enable":"on"},"notify_webhook:half":{"enable":"on"}}}')
        greeting = restart(json.dumps({"entries": "7", "secrets": base64.b64encode(content).decode()}),
                           MINIO_NOTIFY_WEBHOOK_ENDPOINT_half=self.events.url, MINIO_SITE_REGION="given")
        for text in ("NOT applied: api requests_max", "NOT applied: identity_openid", "NOT applied: notify_webhook:bad",
                     "NOT applied: identity_ldap", "no effect: later", "AWS_DEFAULT_REGION=given"):
            self.assertIn(text, greeting)
        self.assertEqual(self.webhooks(), ["half"])
        self.assertIn("mc admin config import", restart("damaged"))
        self.assertEqual((self.webhooks(), self.allows("https://other.test")), (["half"], False))
        self.admin("ChangeConfig", all_lines=self.lines[2])
        self.assertEqual(self.webhooks(), ["hook"])

    def test_a_conversion_does_not_end_a_replication_unasked(self):
        self.call("tar", "--no-same-owner", "-xf", Path(__file__).parent / "fixtures/replicated.tar.xz")
        command = self.server("replicated")
        self.assertIn("files: its replication", self.call(BALLASTD, *command, status=1))
        self.run_ballastd(*command, "--skip-unconvertible")
        self.assertEqual(self.client().get_object(Bucket="files", Key="plain")["Body"].read(), b"content\n")

    def test_a_conversion_ends_no_event_target_and_drops_no_queue_unasked(self):
        self.unpack("closed")
        command = self.server("closed")
        self.assertIn("notify_nats", self.call(BALLASTD, *command, status=1, MINIO_NOTIFY_NATS_ADDRESS_a="127.0.0.1:1"))
        waiting = self.scratch / "queue/minio-webhook-a/1.event"
        waiting.parent.mkdir(parents=True)
        waiting.touch()
        queue = {"MINIO_NOTIFY_WEBHOOK_QUEUE_DIR_a": str(self.scratch / "queue")}
        self.assertIn("undelivered", self.call(BALLASTD, *command, status=1, **queue))
        waiting.unlink()
        self.run_ballastd(*command, **queue)

    def test_a_conversion_that_is_given_up_keeps_the_settings(self):
        self.unpack("closed")
        command = self.server("closed", "--buckets", "files")
        self.assertIn("policy_plugin", self.call(BALLASTD, *command, status=1, MINIO_POLICY_PLUGIN_URL=self.url))
        self.crash_at("conversion_begun", *command)
        self.run_ballastd(*command, "--minio-data", "ignore", MINIO_API_ROOT_ACCESS="on")
        self.assertEqual([self.allows("https://app.test"), self.allows("https://other.test")], [True, False])

    @full_only
    def test_a_gateway_applies_them(self):
        self.run_ballastd(*self.command)
        self.configure()
        address = f"127.0.0.1:{free_ports(1)[0]}"
        self.url, self.output = f"http://{address}", self.scratch / "gateway.output"
        self.serve(BALLASTD.with_name("s3gateway"), "--cluster", self.environment["BALLAST_CLUSTER"],
                   "--listen", address, "--console-address", "off")
        self.assert_in_force()

    @full_only
    def test_a_joined_node_restarts_and_applies_them(self):
        self.run_ballastd(*self.command, MINIO_NOTIFY_WEBHOOK_ENABLE="on", MINIO_NOTIFY_WEBHOOK_ENDPOINT=self.audit.url)
        token = json.loads(self.call("ballast", "machine", "add", "--json"))["token"]
        first, ports = HttpCaller(self.url, *ROOT), free_ports(4)
        self.url, self.output = f"http://127.0.0.1:{ports[3]}", self.scratch / "second.output"
        self.serve(BALLASTD, "second", "--join", token, "--listen", f"127.0.0.1:{ports[3]}", "--node-name", "second",
                   "--cluster-address", f"127.0.0.1:{ports[0]}", "--admin-api", "on")
        self.configure()
        self.assertEqual(first.admin("RestartNodes").code, "OK")
        self.await_restart()
        self.assert_in_force()
        self.assertEqual(self.webhooks(), ["_", "hook"])


@needs("mc")
@needs("minio")
class McTest(ConfigCase):

    def setUp(self):
        super().setUp()
        self.environment["MC_HOST_m"] = self.url.replace("//", f"//{ROOT[0]}:{ROOT[1]}@")

    def mc(self, line, status=0):
        return self.call("sh", "-c", f'"$0" {line}', find("mc"), status=status)

    def run_script(self, await_restart):
        for line in (*self.lines, "scanner speed=slow"):
            self.mc(f"admin config set m {line}")
        self.mc("admin service restart m --json")
        await_restart()
        self.mc("mb m/files")
        self.mc("pipe m/files/old")
        self.mc("event add m/files arn:minio:sqs:eu-west-7:hook:webhook")
        self.mc("admin config export m > exported")

    def follow(self, what, text):
        with open(self.scratch / what, "wb") as output:
            process = subprocess.Popen([find("mc"), "admin", what, "m"], env=self.environment, stdout=output)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        poll_until(lambda: self.buckets() and text in (self.scratch / what).read_text(), CALL_SECONDS, text)

    def test_the_settings_of_a_minio_outlive_its_files(self):
        self.run_minio(*self.command)
        self.run_script(lambda: self.wait_until(lambda: self.output.read_text().count("Docs:") == 2, "the restart"))
        self.stop()
        self.events.bodies.clear()
        self.assertRegex(self.run_ballastd(*self.command), r"have no effect: scanner speed \([^,]*\n")
        self.assert_in_force()
        self.stop()
        shutil.rmtree(self.scratch / "data/.minio.sys")
        self.run_ballastd(*self.command)
        self.assert_in_force()
        converted = self.mc("admin config export m")
        self.mc("admin config reset m notify_webhook:hook")
        self.mc("admin config import m < exported")
        self.assertEqual(self.mc("admin config export m"), converted)

    def test_a_policy_plugin_stops_the_conversion(self):
        self.run_minio(*self.command)
        (self.scratch / "lines").write_text(f"policy_plugin url={self.url}/plugin\n")
        self.mc("admin config import m < lines")
        self.stop()
        self.assertIn("policy_plugin is not supported", self.call(BALLASTD, *self.command, status=1))
        self.assertIn("no effect: policy_plugin", self.run_ballastd(*self.command, "--skip-unconvertible"))

    def test_mc_configures_restarts_and_follows(self):
        self.run_ballastd(*self.command)
        self.run_script(self.await_restart)
        self.mc("admin config import m < exported")
        self.assert_in_force()
        shown = self.mc("admin config get m notify_webhook:hook --json")
        self.assertEqual((self.events.url in shown, TOKEN in shown), (True, False))
        self.assertIn("auth_token", self.mc("admin config set m notify_webhook"))
        self.assertIn(":hook:webhook", self.mc("admin info m --json"))
        self.assertNotIn("restart", self.mc("admin config reset m notify_webhook:hook"))
        self.follow("trace", "[200 OK] s3.ListBuckets")
        self.follow("logs", "config.webhook_removed")
        for line, advice in (("admin heal m/files", "ballast fsck"), ("ilm tier ls m", "ballast replicate"),
                             ("batch list m", "ballast import"),
                             ("--debug admin cluster bucket export m", "ballast backup"),
                             ("admin service stop m", "SIGTERM"), ("admin trace --call os m", "--call s3"),
                             ("admin config set m notify_redis:a address=a", "notify_webhook")):
            with self.subTest(line):
                self.assertIn(advice, self.mc(line, status=1))


if __name__ == "__main__":
    unittest.main()
