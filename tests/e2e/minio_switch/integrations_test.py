# SPDX-License-Identifier: Apache-2.0
"""Setting up integrations: by `ballast`, the admin API, variables, a file, mc and a conversion."""

import json
import re
import socket
import ssl
import unittest

from admin_case import HttpCaller
from cluster_case import ClusterCase, full_only
from conda_tools import find, needs
from kafka_server import MockKafka
from ldap_server import LdapServer, available
from local_cluster import ClusterError, free_ports
from receiver import Receiver, rule, subscribe
from s3_errors import error_code
from switch_case import BALLASTD, ROOT, SwitchCase, root_variables
from vault_server import VaultServer

SECRET = "secret-of-the-service"
GROUP = "cn=staff,dc=example,dc=com"


class IntegrationCase(SwitchCase):

    def setUp(self):
        super().setUp()
        self.environment.update(root_variables(), SECRET=SECRET)
        self.command = self.server("data", "--buckets", "files", "--audit-log", "audit")
        (self.scratch / "secret").write_text(SECRET + "\n")
        closed = self.enterContext(socket.socket())  # it refuses connections
        closed.bind(("127.0.0.1", 0))
        self.down = f"127.0.0.1:{closed.getsockname()[1]}"
        self.unreachable = {
            "kms_vault": {"endpoint": f"http://{self.down}", "key_name": "ballast", "token": SECRET},
            "identity_ldap": {"server_addr": self.down, "lookup_bind_dn": "cn=a", "lookup_bind_password": SECRET,
                              "user_dn_search_base_dn": "dc=com", "user_dn_search_filter": "(uid=%s)"},
            "notify_amqp:a": {"url": f"amqp://user:{SECRET}@{self.down}/", "exchange": "events"},
            "notify_kafka:a": {"brokers": self.down, "topic": "events", "sasl": "on", "sasl_username": "user",
                               "sasl_password": SECRET}}

    def admin(self, method, code="OK", pair=ROOT, **request):
        if "values" in request:
            request["values"] = [{"key": key, "value": value} for key, value in request["values"].items()]
        result = HttpCaller(self.url, *pair).admin(method, request)
        self.assertEqual(result.code, code, f"{request}: {result.text}")
        self.assertNotIn(SECRET, f"{result.responses} {result.text}")
        return result.responses[0] if code == "OK" else result.text

    def integration(self, *words, status=0):
        output = self.call("ballast", "integration", *words, status=status)
        self.assertNotIn(SECRET, output)
        return output

    def listed(self):
        return {one["entry"]: one for one in self.admin("ListIntegrations")["integrations"]}

    def await_health(self, entry, health):
        self.wait_until(lambda: self.listed()[entry]["health"] == f"HEALTH_{health}", f"{entry} is {health}")

    def tls_receiver(self):
        self.call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                  "/CN=receiver", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "key.pem", "-out", "ca.pem")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.scratch / "ca.pem", self.scratch / "key.pem")
        return self.enterContext(Receiver(tls=context))

    def kafka(self):
        kafka = MockKafka()
        self.addCleanup(kafka.close)
        kafka.create("events")
        return kafka

    def assert_delivers(self, receiver):
        self.client().put_object(Bucket="files", Key="a")
        self.assertEqual(receiver.summary(1), [("s3:ObjectCreated:Put", "a")])
        self.assertEqual(receiver.attempts[0][1]["Authorization"], f"Bearer {SECRET}")

    def assert_secret_is_in_no_file(self):
        self.stop()
        self.assertEqual(self.call("grep", "-rl", SECRET, "data", "audit", "output", status=1), "")

    def write_file(self, **sections):
        (self.scratch / "store.json").write_text(json.dumps(sections, indent=1))

    def apply(self, *flags, status=0):
        return self.call("ballast", "apply", "store.json", *flags, status=status)


class IntegrationTest(IntegrationCase):

    def test_the_command_adds_tests_and_removes(self):
        receiver, entry = self.tls_receiver(), "notify_webhook:hook"
        self.run_ballastd(*self.command)
        add = ("add", entry, f"endpoint={receiver.url}/{SECRET}", "--from-env", "auth_token=SECRET")
        self.assertRegex(self.integration(*add, status=1), "test failed.*certificate.*tls_ca")
        self.assertEqual(self.listed(), {})
        self.assertIn("arn:minio:sqs::hook:webhook", self.integration(*add, "--from-file", "tls_ca=ca.pem"))
        self.assertIn("unchanged", self.integration("add", entry, "--from-file", "auth_token=secret"))
        self.assertIn("not set", self.integration("add", entry, "--from-env", "auth_token=UNSET", status=1))
        tested = json.loads(self.integration("test", entry, "--json"))
        self.assertEqual((tested["ok"], tested.get("warnings", [])), (True, []))
        moved = (entry, f"endpoint=http://{self.down}")
        for verb in ("add", "test"):
            self.assertIn("auth_token must be given again", self.integration(verb, *moved, status=1))
        self.assertIn("FAILED", self.integration("test", *moved, "auth_token=", status=1))
        subscribe(self.client(), "files", rule("hook"))
        self.assert_delivers(receiver)
        listed = self.integration("list")
        self.assertRegex(listed, r"(?s)health +no errors reported.*buckets +files.*auth_token +\(secret\)")
        for words in (("remove", entry), ("add", entry, "enable=off")):
            self.assertIn("used by files", self.integration(*words, status=1))
        self.integration("remove", entry, "--force")
        self.assertEqual((self.listed(), self.admin("ListWebhooks")["webhooks"]), ({}, []))
        self.assertIn("ballast integration test", (self.scratch / "audit").read_text())  # so the server ran it
        self.assert_secret_is_in_no_file()

    def test_every_kind_is_tested_guarded_and_reported(self):
        self.run_ballastd(*self.command)
        user = ("operator", "operator-secret")
        self.admin("CreateUser", name=user[0], secret=user[1])
        self.admin("SetPolicy", user=user[0],
                   policy=json.dumps({"Statement": [{"Effect": "Allow", "Action": "admin:ConfigUpdate"}]}))
        for kind in self.admin("ListIntegrations")["kinds"]:
            self.assertCountEqual([field["key"] for field in kind["fields"]],
                                  re.findall(r" (\w+)=", self.admin("ShowConfig", entry=kind["kind"])["text"]))
        for entry, values, text in (("notify_nats:a", {}, "not support notify_nats"), ("kes", {}, "use kms_vault"),
                                    ("site", {}, "the kind"), ("identity_ldap:a", {}, "omit the name"),
                                    ("notify_kafka", {"topic": "a"}, "brokers"), ("kms_vault", {"a": "b"}, "no key"),
                                    ("kms_vault", {"token_file": "secret"}, "only their variable"),
                                    ("notify_kafka", {"client_tls_key": "secret"}, "PEM")):
            self.assertIn(text, self.admin("PutIntegration", "INVALID_ARGUMENT", entry=entry, values=values))
        lines = []
        for entry, values in self.unreachable.items():
            lines.append(" ".join([entry, *map("=".join, values.items())]))
            for refusal in (self.admin("PutIntegration", "FAILED_PRECONDITION", entry=entry, values=values),
                            self.admin("ChangeConfig", "FAILED_PRECONDITION", set_lines=lines[-1])):
                self.assertRegex(refusal, f"the connection test failed: {entry}: .*{next(iter(values))}")  # the address
            for method in ("PutIntegration", "TestIntegration", "RemoveIntegration"):
                self.admin(method, "PERMISSION_DENIED", user, entry=entry)
        self.assertEqual(self.listed(), {})
        self.assertEqual(len(self.admin("ChangeConfig", all_lines="\n".join(lines))["warnings"]), len(lines))
        self.admin("ShowConfig")
        self.assertEqual(self.admin("ListIntegrations", pair=user)["integrations"], [])
        self.admin("PutIntegration", "ALREADY_EXISTS", entry="kms_vault", create_only=True)

        subscribe(self.client(), "files", {**rule("a"), "QueueArn": self.listed()["notify_amqp:a"]["arn"]})
        self.client().put_object(Bucket="files", Key="a")
        for entry in ("kms_vault", "identity_ldap", "notify_amqp:a"):
            self.await_health(entry, "FAILING")
        self.assertIn("1 undelivered", self.admin("RemoveIntegration", "FAILED_PRECONDITION", entry="notify_amqp:a"))
        for entry in self.unreachable:
            self.admin("RemoveIntegration", entry=entry, force=entry == "notify_amqp:a")
        self.wait_until(lambda: not re.search("_UNAVAILABLE|BACKLOG", str(self.admin("GetStatus")["findings"])) and
                        not self.admin("ListWebhooks")["webhooks"], "the findings and the events are gone")
        self.assert_secret_is_in_no_file()

    def test_variables_name_files_and_other_kinds_are_refused(self):
        receiver = self.tls_receiver()
        variables = {f"MINIO_NOTIFY_WEBHOOK_{key}_FILE_UPLOADS": value for key, value in (
            ("ENABLE", "on"), ("ENDPOINT", receiver.url), ("AUTH_TOKEN_FILE", "secret"), ("TLS_CA", "ca.pem"))}
        entry = "notify_webhook:FILE_UPLOADS"
        self.assertIn("_PASSWORD_FILE", self.call(BALLASTD, *self.command, status=2,
                                                  MINIO_IDENTITY_LDAP_LOOKUP_BIND_PASSWORD_FILE="missing"))
        self.write_file(buckets=[{"name": "files", "events": [{"target": entry}]}])
        greeting = self.run_ballastd(*self.command, "--provision", "store.json", **variables,
                                     MINIO_NOTIFY_NATS_ADDRESS_a=self.down, MINIO_KMS_KES_ENDPOINT=self.down,
                                     MINIO_NOTIFY_KAFKA_ENABLE="on")
        for text in ("Ballast does not support notify_nats", "Ballast does not support kms_kes", "notify_kafka"):
            self.assertIn(f"NOT applied: {text}", greeting)
        self.assert_delivers(receiver)
        self.assertEqual(self.listed()[entry]["from_variables"], ["auth_token", "enable", "endpoint", "tls_ca"])
        self.assertEqual(self.listed()["notify_kafka"]["health"], "HEALTH_INVALID")
        self.admin("ShowConfig", with_secrets=True)
        self.assertIn("variables", self.admin("RemoveIntegration", "FAILED_PRECONDITION", entry=entry, force=True))
        self.assert_secret_is_in_no_file()

    @full_only
    @unittest.skipUnless(available(), "needs slapd")
    def test_a_directory_whose_users_have_keys_is_removed_only_by_force(self):
        directory = LdapServer(self.scratch / "ldap")
        directory.start()
        self.addCleanup(directory.stop)
        user = directory.add_user("alice")
        self.run_ballastd(*self.command)
        add = ("add", "identity_ldap", *map("=".join, directory.settings("tls").items()))
        self.assertIn("certificate", self.integration(*add, status=1))
        self.integration(*add, "--from-file", f"tls_ca={directory.authority}")
        self.admin("AttachLdapPolicies", user=user, attach=["readonly"])
        self.admin("CreateLdapKey", user=user)
        self.assertIn("1 access key", self.integration("remove", "identity_ldap", status=1))
        self.integration("remove", "identity_ldap", "--force")

    @full_only
    def test_a_gateway_gets_the_variables_of_a_node_and_reports_the_outage(self):
        self.run_ballastd(*self.command, **{f"MINIO_{entry}_{key}".upper(): value
                                            for entry in ("kms_vault", "identity_ldap")
                                            for key, value in self.unreachable[entry].items()})
        self.launch(BALLASTD.with_name("s3gateway"), "--cluster", self.environment["BALLAST_CLUSTER"],
                    "--listen", f"127.0.0.1:{free_ports(1)[0]}", "--console-address", "off")
        self.wait_until(lambda: {one["code"] for one in self.admin("GetStatus")["findings"]
                                 if "s3gateway" in one["text"]} ==
                        {"CODE_KEY_SERVICE_UNAVAILABLE", "CODE_DIRECTORY_UNAVAILABLE"}, "the gateway's findings")


@full_only
class OpenClusterTest(ClusterCase):

    def test_without_a_sealing_key_no_password_is_stored(self):
        kafka = MockKafka()
        self.addCleanup(kafka.close)
        kafka.create("events")
        add = ("integration", "add", "notify_kafka", *map("=".join, kafka.settings("events").items()))
        with self.assertRaisesRegex(ClusterError, "no sealing key"):
            self.cluster.ballast(*add, "sasl=on", "sasl_username=user", f"sasl_password={SECRET}")
        self.assertIn("not from a server", str(self.cluster.ballast(*add, "--json")))


class FileTest(IntegrationCase):

    def test_a_file_is_checked_as_a_whole_and_can_be_repeated(self):
        receiver, kafka = self.tls_receiver(), self.kafka()
        self.run_ballastd(*self.command)
        sections = {
            "buckets": [{"name": "files", "events": [
                {"target": "notify_webhook:hook"}, {"target": "notify_kafka", "events": "put", "prefix": "a"}]}],
            "ldap": [{"group": GROUP, "policies": ["readonly"]}],
            "integrations": [{"name": "notify_webhook:hook", "endpoint": receiver.url, "auth_token_env": "SECRET",
                              "tls_ca_file": "ca.pem"}, {"name": "notify_kafka", **kafka.settings("events")},
                             {"name": "identity_ldap", "skip_test": True, **self.unreachable["identity_ldap"]}]}
        for section, entry, text in (
                ("integrations", {"name": "notify_redis"}, "not support notify_redis"),
                ("integrations", {"name": "notify_kafka:b", "broker": "a"}, "did you mean 'brokers'"),
                ("integrations", {"name": "kms_vault", **self.unreachable["kms_vault"]}, "connection test failed"),
                ("ldap", {"user": "uid=a,dc=com", "policies": ["missing"]}, "missing"),
                ("buckets", {"name": "other", "events": [{"target": "notify_amqp"}]}, "store has notify_amqp")):
            self.write_file(**{**sections, section: [*sections[section], entry]})
            self.assertRegex(self.apply(status=1), rf"store.json:\d+: .*{text}")
        self.write_file(**sections)
        self.assertIn("4 created, 1 updated", self.apply("--dry-run"))
        self.assertEqual((self.listed(), self.admin("ListLdapPolicies")["mappings"]), ({}, []))
        self.assertIn("4 created, 1 updated", self.apply())
        self.assertIn("0 created, 0 updated, 5 unchanged", self.apply())
        self.assert_delivers(receiver)
        self.wait_until(lambda: kafka.count("events") == 1, "the event")
        self.assertEqual([one["dn"] for one in self.admin("ListLdapPolicies")["mappings"]], [GROUP])
        self.write_file(buckets=[{"name": "files", "events": []}], ldap=[{"group": GROUP, "policies": []}])
        self.assertIn("2 updated", self.apply())
        self.assertIn("2 unchanged", self.apply())

    def test_a_node_starts_with_its_file_while_the_services_are_down(self):
        vault = VaultServer(self.scratch / "vault")
        self.addCleanup(vault.close)
        tokens = [vault.token(), vault.token()]
        services = {**self.unreachable, "kms_vault": {"endpoint": vault.url, "key_name": "ballast", "token_env": "T"}}
        self.write_file(integrations=[{"name": entry, **values} for entry, values in services.items()],
                        ldap=[{"group": GROUP, "policies": ["readonly"]}],
                        buckets=[{"name": "safe", "encryption": {"kms_key": "ballast"},
                                  "events": [{"target": "notify_amqp:a"}]}])
        command, s3 = (*self.command, "--provision", "store.json"), self.client(attempts=1)
        vault.seal()
        self.assertIn("6 created", self.run_ballastd(*command, T=tokens[0]))
        self.assertEqual(error_code(s3.put_object, Bucket="safe", Key="a"), "ServiceUnavailable")
        vault.unseal()
        self.wait_until(lambda: error_code(s3.put_object, Bucket="safe", Key="a", Body=SECRET) == "ok", "a write")
        self.await_health("kms_vault", "OK")
        self.assertIn("--force", self.integration("remove", "kms_vault", status=1))
        self.admin("ChangeConfig", "FAILED_PRECONDITION", reset_lines="kms_vault")
        self.assert_secret_is_in_no_file()
        vault.seal()
        self.assertIn("0 created", self.run_ballastd(*command, T=tokens[1]))
        vault.unseal()
        self.wait_until(lambda: error_code(self.client().get_object, Bucket="safe", Key="a") == "ok", "a read")

    @full_only
    def test_the_first_bucket_key_is_wrapped_by_the_vault_of_the_same_file(self):
        vault = VaultServer(self.scratch / "vault", tls=True)
        self.addCleanup(vault.close)
        self.run_ballastd(*self.command)
        self.write_file(buckets=[{"name": "files", "encryption": "kms"}], integrations=[
            {"name": "kms_vault", "endpoint": vault.url, "key_name": "ballast", "token": vault.token(),
             "tls_ca_file": str(vault.ca_file)}])
        self.apply()
        self.assertIn("2 unchanged", self.apply())
        self.assertEqual(self.client().put_object(Bucket="files", Key="a")["SSEKMSKeyId"], "arn:aws:kms:ballast")
        self.assertEqual({key["source"] for key in self.admin("ListKmsKeys")["keys"]}, {"vault"})


@needs("mc")
@needs("minio")
class MinioTest(IntegrationCase):

    def mc(self, line, status=0):
        return self.call("sh", "-c", f'"$0" {line}', find("mc"), status=status,
                         MC_HOST_m=self.url.replace("//", f"//{ROOT[0]}:{ROOT[1]}@"))

    def test_an_import_names_them_and_a_conversion_keeps_them(self):
        self.tls_receiver()
        self.run_minio(*self.server("data"))
        self.mc("mb m/files")
        (self.scratch / "lines").write_text(
            f"notify_kafka:a brokers={self.down} topic=events tls=on client_tls_cert=ca.pem client_tls_key=key.pem "
            f"queue_dir={self.scratch}/queue\nnotify_amqp:a url={self.unreachable['notify_amqp:a']['url']} "
            f"exchange=events queue_dir={self.scratch}/queue\n")
        self.mc("admin config import m < lines")
        self.stop()
        self.run_minio(*self.server("data"))
        minio, source = self.process, self.url
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        self.url, self.output = f"http://{self.address}", self.scratch / "second.output"
        self.run_ballastd(*self.server("other"))
        self.admin("PutIntegration", entry="notify_amqp:a", values=self.unreachable["notify_amqp:a"], skip_test=True)
        lack = "lacks the integrations notify_kafka:a;"
        self.assertIn(lack, self.call("ballast", "import", source, "--destination", self.url,
                                      BALLAST_SOURCE_KEY=ROOT[0], BALLAST_SOURCE_SECRET=ROOT[1]))
        minio.terminate()
        minio.wait()
        self.assertRegex(self.call("ballast", "import", "--from-disks", "data", "--destination", self.url),
                         "not applied.*notify_kafka:a")
        self.stop()

        self.run_ballastd(*self.server("data"))
        listed = self.listed()
        self.assertEqual({entry: (one["health"], one["secrets_set"]) for entry, one in listed.items()},
                         {"notify_kafka:a": ("HEALTH_OK", ["client_tls_key"]), "notify_amqp:a": ("HEALTH_OK", ["url"])})
        self.assertNotIn(SECRET, self.mc("admin config get m notify_amqp"))
        self.assertIn("Topic (required)", self.mc("admin config set m notify_kafka"))
        self.assertIn("connection test failed", self.mc("admin config set m notify_kafka:a topic=other", status=1))
        self.mc("admin config export m > exported")
        self.mc("admin config reset m notify_kafka:a")
        self.mc("admin config import m < exported")
        self.assertEqual(self.listed(), listed)


if __name__ == "__main__":
    unittest.main()
