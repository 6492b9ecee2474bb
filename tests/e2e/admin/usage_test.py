# SPDX-License-Identifier: Apache-2.0
"""`ballast usage`. The rules of counting are in tests/integration/s3/handlers/usage_test.cc."""

import csv
import unittest
import urllib.request

from admin_case import AdminCase, fill, message_class, pool
from cluster_case import CALL_SECONDS
from polling import poll_until

SECRET = "a-secret-of-the-test"
PUT = pool().FindServiceByName("ballast.v1.objects.Objects").methods_by_name["Put"]


class UsageTest(AdminCase):
    def serve(self, *flags):
        self.start_store("--access-key", "usage-test", "--secret-key", SECRET, *flags)

    def rows(self, *flags):
        return {row["name"]: row for row in self.query("usage", *flags)["rows"]}

    def test_a_table_json_and_csv_show_what_a_stopped_server_has_counted(self):
        self.serve()
        s3 = self.s3("usage-test", SECRET)
        for bucket, tag in (("photos", "=1+1"), ("007", "team")):
            s3.create_bucket(Bucket=bucket)
            s3.put_bucket_tagging(Bucket=bucket, Tagging={"TagSet": [{"Key": tag, "Value": "a b"}]})
        requests = [fill(message_class(PUT.input_type)(), fields).SerializeToString()
                    for fields in ({"key": "photos/k"}, {"data": bytes(2048)}, {"last": True})]
        self.assertEqual(self.grpc().send(PUT, requests).code, "OK")
        s3.get_object(Bucket="photos", Key="k")["Body"].read()
        self.stop()
        self.serve()

        self.assertRegex(self.call("ballast", "usage"), r"photos +ballast +3 +0 .* STANDARD 2(\.0)? KiB")
        self.assertEqual(self.rows("--since", "1h")["photos"]["traffic"]["sent_bytes"], 2048)
        self.assertEqual(self.rows("--by", "user")["ballast"]["traffic"]["requests"], 6)
        for by, names in (("bucket", ["'007", "photos"]), ("tag", ["'=1+1=a b", "team=a b"])):
            rows = list(csv.DictReader(self.call("ballast", "usage", "--by", by, "--csv").splitlines()))
            self.assertEqual([row[by] for row in rows], names)
            self.assertCountEqual([row["STANDARD_bytes"] for row in rows], ["0", "2048"])
        for flags in (("--by", "colour"), ("--since", "soon"), ("--tag", "team"), ("--csv", "--json"),
                      ("--since", "1h", "--until", "2h")):
            self.call("ballast", "usage", *flags, status=2)

    def test_counts_survive_a_crash_without_a_stop(self):
        self.serve("--public-metrics")
        s3 = self.s3("usage-test", SECRET)
        s3.create_bucket(Bucket="photos")
        s3.put_object(Bucket="photos", Key="k", Body=b"x")
        poll_until(lambda: self.rows()["photos"]["traffic"]["requests"] == 1, 60 + CALL_SECONDS, "the job has run")
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                f"{self.url}/minio/v2/metrics/bucket", timeout=CALL_SECONDS) as page:
            self.assertRegex(page.read().decode(),
                             r'minio_bucket_requests_total\{bucket="photos",api="putobject".*\} 1')
        self.process.kill()
        self.process.wait()
        self.serve("--no-usage")
        self.s3("usage-test", SECRET).get_object(Bucket="photos", Key="k")
        self.stop()
        self.serve()
        self.assertEqual(self.rows()["photos"]["traffic"]["requests"], 1)


if __name__ == "__main__":
    unittest.main()
