# SPDX-License-Identifier: Apache-2.0
"""The backlog of a broker that variables define. The broker is librdkafka's mock."""

import itertools
import json
import os
import re
import shutil
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from admin_case import HttpCaller
from cluster_case import full_only
from conda_tools import find, needs
from kafka_server import MockKafka
from receiver import ALL_EVENTS, subscribe
from s3_errors import error_code
from switch_case import BALLASTD, ROOT, SwitchCase, root_variables


class BrokerBacklogTest(SwitchCase):

    def test_each_object_has_an_event_after_a_crash_a_start_without_variables_and_a_restore(self):
        kafka = MockKafka()
        self.addCleanup(kafka.close)
        kafka.create("events")
        kafka.stop()
        variables = {f"MINIO_NOTIFY_KAFKA_{key.upper()}": value
                     for key, value in {"enable": "on", **kafka.settings("events")}.items()}
        self.environment.update(root_variables())
        self.run_ballastd(*self.server("data"), **variables)
        s3, written = self.client(attempts=1), []
        s3.create_bucket(Bucket="files")
        subscribe(s3, "files", {"QueueArn": "arn:minio:sqs::_:kafka", "Events": ALL_EVENTS})

        def upload_until_failure(prefix):
            for number in itertools.count():
                written.append(s3.put_object(Bucket="files", Key=f"{prefix}{number}", Body=b"x"))
        with ThreadPoolExecutor(2) as writers:
            writers.map(upload_until_failure, "ab")
            try:
                self.wait_until(lambda: len(written) >= 20, "the uploads")
            finally:
                self.process.kill()
        self.process.wait()

        self.run_ballastd(*self.server("data"))
        self.client().put_object(Bucket="files", Key="unconfigured", Body=b"x")
        self.wait_until(lambda: "notify_kafka is disabled" in self.call("ballast", "webhook", "list"), "the error")
        self.call("ballast", "backup", "store.backup")
        self.stop()
        for name in ("master", "shardctl"):
            shutil.rmtree(self.scratch / "data" / name)
        self.call("ballast", "restore", "store.backup", "data")
        kafka.start()
        self.run_ballastd(*self.server("data"), **variables)
        self.call("ballast", "confirm-copy")
        self.wait_until(lambda: "backlog  none" in self.call("ballast", "webhook", "list"), "the delivery")
        self.assertEqual({message.key for message in kafka.messages("events")},
                         {f"files/{one['Key']}" for one in self.client().list_objects_v2(Bucket="files")["Contents"]})

        self.stop()
        self.run_ballastd(*self.server("data"))
        self.assertIn("rules from: files", self.call("ballast", "integration", "remove", "notify_kafka", "--force"))
        self.client().put_object(Bucket="files", Key="retired", Body=b"x")
        self.assertIn("no webhooks", self.call("ballast", "webhook", "list"))

    @full_only
    def test_a_full_queue_refuses_writes_until_its_broker_is_removed(self):
        unshare = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() else [])]
        if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs a mount namespace")
        kafka = MockKafka()
        self.addCleanup(kafka.close)
        kafka.stop()
        key = "admin", "the-secret"  # not MinIO's root user, with which a missing key gets no delete marker
        self.serve(*unshare, "sh", "-ec", 'mkdir small; mount -t tmpfs -o size=256m none small; exec "$@"', "sh",
                   BALLASTD, "--listen", self.address, "small/data", "--access-key", key[0], "--secret-key", key[1])
        s3, root = self.client(key, attempts=1), HttpCaller(self.url, *key)
        values = [{"key": key, "value": value} for key, value in kafka.settings("events").items()]
        root.admin("PutIntegration", {"entry": "notify_kafka", "values": values, "skip_test": True})
        for bucket in ("files", "other"):
            s3.create_bucket(Bucket=bucket)
        s3.put_bucket_versioning(Bucket="files", VersioningConfiguration={"Status": "Enabled"})
        subscribe(s3, "files", {"QueueArn": "arn:minio:sqs::_:kafka", "Events": ALL_EVENTS})

        def is_full():
            error_code(s3.delete_objects, Bucket="files", Delete={"Objects": [{"Key": f"{n:900}"} for n in range(500)]})
            return error_code(s3.put_object, Bucket="files", Key="k") == "SlowDown"
        self.wait_until(is_full, "the refusal")
        self.assertIn("its queue is full, and writes are refused", str(root.admin("GetStatus", {}).responses))
        s3.put_object(Bucket="other", Key="k")
        self.assertEqual(root.admin("RemoveIntegration", {"entry": "notify_kafka", "force": True}).code, "OK")
        s3.put_object(Bucket="files", Key="k")
        self.assertEqual(root.admin("ListWebhooks", {}).responses[0]["webhooks"], [])


@needs("mc")
@needs("minio")
class ConversionTest(SwitchCase):

    def configure(self, name, *values):
        self.call(find("mc"), "admin", "config", "set", "m", f"notify_kafka:{name}", *values,
                  MC_HOST_m=self.url.replace("//", f"//{ROOT[0]}:{ROOT[1]}@"))

    def assert_names_the_unused_rules(self, report):
        self.assertEqual(set(re.findall(r"bucket (\w+): arn:minio:sqs:[^:]*:(\w+):kafka [^(\n]*\(its broker", report)),
                         {("files", "disabled"), ("files", "overridden"), ("files", "missing"), ("other", "missing")},
                         report)

    def test_rules_of_a_disabled_or_missing_broker_are_named_and_queue_nothing(self):
        kafka = MockKafka()
        self.addCleanup(kafka.close)
        kafka.create("events")
        relay = self.enterContext(kafka.relay())
        settings = {"enable": "on", "version": "2.1.0", **kafka.settings("events", f"127.0.0.1:{relay.port}")}
        rules = {name: {"QueueArn": f"arn:minio:sqs::{name}:kafka", "Events": ["s3:ObjectCreated:*"]}
                 for name in ("stored", "disabled", "overridden", "variable", "missing")}

        def variables(name):
            return {f"MINIO_NOTIFY_KAFKA_{key.upper()}_{name}": value for key, value in settings.items()}
        self.environment.update(root_variables())
        self.run_minio(*self.server("data"))
        for name in ("stored", "disabled", "overridden"):
            self.configure(name, *map("=".join, settings.items()))
        self.stop()
        self.environment.update(variables("variable"))
        self.run_minio(*self.server("data"), **variables("missing"))
        for bucket, selected in (("files", rules.values()), ("other", [rules["missing"]])):
            self.client().create_bucket(Bucket=bucket)
            subscribe(self.client(), bucket, *selected)
        self.configure("disabled", "enable=off")
        self.stop()

        self.environment["MINIO_NOTIFY_KAFKA_ENABLE_overridden"] = "off"
        kafka.stop()
        self.assert_names_the_unused_rules(self.call(BALLASTD, *self.server("data", "--minio-data", "check")))
        self.assert_names_the_unused_rules(self.run_ballastd(*self.server("data")))
        for bucket in ("files", "other"):
            self.client().put_object(Bucket=bucket, Key="k", Body=b"x")
        targets = json.loads(self.call("ballast", "webhook", "list", "--json"))["webhooks"]
        self.assertEqual({one["name"]: one["backlog_events"] for one in targets},
                         {"kafka:stored": 1, "kafka:variable": 1})


if __name__ == "__main__":
    unittest.main()
