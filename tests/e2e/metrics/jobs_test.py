# SPDX-License-Identifier: Apache-2.0
"""A background job that fails and recovers, in ballastd and in a separate endpoint."""

import datetime
import json
import subprocess
import unittest

import boto3
from botocore.config import Config

from cluster_case import CALL_SECONDS, poll_until
from disk_case import KEY, SECRET, DiskCase
from scrapes import Scrape, metrics_url
from system_records import fields_of

FLAGS = ("--lifecycle-interval", "20ms", "--metrics-address", "127.0.0.1:0")
RECORD = ".ballast/s3/buckets/blocked"
EXPIRE_ALL = {"Rules": [{"Status": "Enabled", "Filter": {}, "Expiration": {"Date": datetime.datetime(2020, 1, 1)}}]}


class JobsTest(DiskCase):

    def findings(self):
        return [one for one in json.loads(self.ask("status", "--json"))["findings"] if "JOB_FAILING" in one["code"]]

    def await_findings(self, count):
        poll_until(lambda: len(self.findings()) == count, 15, f"{count} failing jobs")

    def metric(self, name):
        [value] = Scrape(metrics_url(self.log.read_text())).values(f"ballast_job_{name}", name="lifecycle")
        return value

    def start_gateway(self):
        gateway = subprocess.Popen(["s3gateway", "--cluster", self.addresses["BALLAST_CLUSTER"], *FLAGS,
                                    "--listen", "127.0.0.1:0"], env=self.environment, stderr=subprocess.DEVNULL)
        self.addCleanup(gateway.wait)
        self.addCleanup(gateway.kill)
        return gateway

    def store_record(self, record):
        (self.scratch / "record").write_text(json.dumps(record))
        self.call("ballast", "put", "record", RECORD)

    def test_lifecycle_is_reported_while_it_cannot_apply_the_rules_of_a_bucket(self):
        self.run_on(*self.paths(1), *FLAGS, "--access-key", KEY, "--secret-key", SECRET)
        s3 = boto3.client("s3", "us-east-1", endpoint_url=self.url, aws_access_key_id=KEY, aws_secret_access_key=SECRET,
                          config=Config(retries={"total_max_attempts": 1}, proxies={}))
        self.addCleanup(s3.close)
        for bucket in ("blocked", "healthy"):
            s3.create_bucket(Bucket=bucket)
        s3.put_object(Bucket="healthy", Key="k")
        self.assertEqual(self.findings(), [])

        record = fields_of(self.call("ballast", "get", RECORD, "-"))
        self.store_record({**record, "rules_pending": True, "notification": "<malformed"})
        s3.put_bucket_lifecycle_configuration(Bucket="healthy", LifecycleConfiguration=EXPIRE_ALL)
        gateways = [self.start_gateway() for _ in range(2)]
        self.await_findings(3)
        for process in ("", r"s3gateway 127\.0\.0\.1:\d+ on \S+: "):
            self.assertRegex(self.call("ballast", "status", "-v", "--check"),
                             f"warning +{process}the background job lifecycle .* bucket blocked: .+; correct")
        self.assertEqual(s3.list_objects_v2(Bucket="healthy")["KeyCount"], 0)
        self.assertEqual(self.metric("failing"), 1)
        self.assertGreaterEqual(self.metric("failures_total"), 60)
        last_success = self.metric("last_success_timestamp_seconds")

        gateways[0].terminate()
        self.assertEqual(gateways[0].wait(CALL_SECONDS), 0)
        self.await_findings(2)
        self.store_record(record)
        self.await_findings(0)
        self.assertEqual(self.metric("failing"), 0)
        self.assertGreater(self.metric("last_success_timestamp_seconds"), last_success)


if __name__ == "__main__":
    unittest.main()
