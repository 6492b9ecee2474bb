# SPDX-License-Identifier: Apache-2.0
"""The backlog of a broker that variables define. The broker is librdkafka's mock."""

import itertools
import shutil
import unittest
from concurrent.futures import ThreadPoolExecutor

from kafka_server import MockKafka
from receiver import ALL_EVENTS, subscribe
from switch_case import SwitchCase, root_variables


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
        self.wait_until(lambda: "backlog  none" in self.call("ballast", "webhook", "list"), "the delivery")
        self.assertEqual({message.key for message in kafka.messages("events")},
                         {f"files/{one['Key']}" for one in self.client().list_objects_v2(Bucket="files")["Contents"]})


if __name__ == "__main__":
    unittest.main()
