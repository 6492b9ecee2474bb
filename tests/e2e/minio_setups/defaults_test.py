# SPDX-License-Identifier: Apache-2.0
"""MinIO's defaults and metrics after `server`, and the image's `minio` and `mc`."""

import hashlib
import json
import re
import signal
import unittest

from cluster_case import TOP, poll_until
from image_case import WAIT_SECONDS, ImageCase, bearer, request
from local_cluster import free_ports

KEY, SECRET = "storage-admin", 'a "quoted" \\ secret'
PAGE = "https://app.example.test"
ALLOWED = "Access-Control-Allow-Origin"
BUCKETS = "/minio/v2/metrics/bucket"


class DefaultsTest(ImageCase):

    def setUp(self):
        super().setUp()
        s3, console, metrics = (f"127.0.0.1:{port}" for port in free_ports(3))
        self.url, self.console, self.metrics = f"http://{s3}", f"http://{console}", f"http://{metrics}/metrics"
        self.environment.update(BALLASTD_LISTEN=s3, BALLASTD_CONSOLE_ADDRESS=console, BALLASTD_METRICS_ADDRESS=metrics,
                                MINIO_ROOT_USER=KEY, MINIO_ROOT_PASSWORD=SECRET)
        self.root = self.client(KEY, SECRET)

    def buckets(self):
        return [bucket["Name"] for bucket in self.root.list_buckets()["Buckets"]]

    def preflight(self, path, origin=PAGE):
        response = request(self.url + path, "OPTIONS", headers={
            "Origin": origin, "Access-Control-Request-Method": "PUT", "Access-Control-Request-Headers": "x-amz-acl"})
        return response.status, response.getheader(ALLOWED)

    def test_directories_become_buckets_at_the_first_start_even_if_it_is_killed(self):
        self.call("sh", "-c", "mkdir -p data/photos data/filled/x data/lost+found data/.cache; touch data/file")
        self.call("minio", "server", "data", status=-signal.SIGKILL, BALLAST_TEST_CRASH_AT="provisioning")
        with self.server("minio server data") as greeting:
            self.assertEqual(self.buckets(), ["photos"])
            self.assertIn("their files would not be served: filled\n", greeting)
            self.root.delete_bucket(Bucket="photos")
        with self.server("docker-entrypoint.sh minio server data") as greeting:
            self.assertEqual(self.buckets(), [])
            self.assertIn("use --buckets to create photos\n", greeting)

    def test_an_empty_directory_on_most_of_minios_disks_is_converted_to_a_bucket(self):
        self.call("tar", "--no-same-owner", "-xf", TOP / "tests/e2e/minio_switch/fixtures/disks.tar.xz")
        self.call("bash", "-c", "mkdir four{1,2,3}/empty four{1,2}/deleted four{1,2,3,4}/'no name'")
        with self.server("minio server 'four{1...4}' --skip-unconvertible"):
            self.assertEqual(self.buckets(), ["empty", "files"])

    def test_every_origin_is_allowed_except_by_the_console_and_by_buckets_with_rules(self):
        with self.server("minio server data --buckets open:download,ruled"):
            self.root.put_bucket_cors(Bucket="ruled", CORSConfiguration={"CORSRules": [
                {"AllowedOrigins": ["https://other.test"], "AllowedMethods": ["PUT"], "AllowedHeaders": ["*"]}]})
            for path in ("/open/key", "/missing", "/"):
                self.assertEqual(self.preflight(path), (204, PAGE))
            poll_until(lambda: self.preflight("/ruled/key") == (403, None), WAIT_SECONDS, "the rules apply")
            self.assertEqual(self.preflight("/ruled/key", "https://other.test"), (200, "https://other.test"))
            missing = request(self.url + "/open/key", headers={"Origin": PAGE})
            self.assertEqual((missing.status, missing.getheader(ALLOWED)), (404, PAGE))
            self.assertEqual(request(self.url + "/open/key").getheader("Vary"), "Origin, Accept-Encoding")
            headers = {"Origin": PAGE, "Access-Control-Request-Method": "GET"}
            for path, method in (("/api/session", "GET"), ("/api/s3", "GET"), ("/api/s3", "OPTIONS")):
                self.assertIsNone(request(self.console + path, method, headers=headers).getheader(ALLOWED))

    def test_the_variables_count_only_after_server(self):
        self.environment.update(MINIO_API_CORS_ALLOW_ORIGIN="https://a.test,https://*.example.test",
                                MINIO_PROMETHEUS_AUTH_TYPE="public")
        with self.server("mkdir -p data/photos; ballastd data --buckets files"):
            self.assertEqual(self.buckets(), ["files"])
            self.assertEqual(self.preflight("/files/key"), (403, None))
            self.assertEqual(request(self.url + BUCKETS).status, 403)
        with self.server("minio server data"):
            self.assertEqual(self.preflight("/files/key"), (204, PAGE))
            self.assertEqual(self.preflight("/files/key", "https://example.test"), (403, None))
            poll_until(lambda: '"files"' in request(self.url + BUCKETS).text, WAIT_SECONDS, "public metrics")

    def test_only_authorized_callers_see_the_usage_of_buckets(self):
        with self.server("minio server data --buckets payroll,minio"):
            self.root.put_bucket_versioning(Bucket="payroll", VersioningConfiguration={"Status": "Enabled"})
            for key in "aab":
                self.root.put_object(Bucket="payroll", Key=key, Body=bytes(100))
            self.root.delete_object(Bucket="payroll", Key="b")
            self.call("ballast", "bucket", "quota", "payroll", "5000")

            def usage():
                text = request(self.url + BUCKETS, headers=bearer(KEY, SECRET)).text
                return {name: float(value)
                        for name, value in re.findall(r'minio_bucket_(\w+)\{bucket="payroll".* (\S+)', text)
                        if name.startswith(("usage", "quota"))}
            poll_until(usage, 15, "the usage")
            self.assertEqual(usage(), {"usage_total_bytes": 300, "usage_object_total": 1, "usage_version_total": 4,
                                       "usage_deletemarker_total": 1, "quota_total_bytes": 5000})
            self.assertIn('ballast_bucket_size_bytes{bucket="payroll"} 300', request(self.console + "/metrics").text)
            self.assertNotIn("payroll", request(self.metrics).text)
            stat = self.call("curl", "-s", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", f"{KEY}:{SECRET}", "-A",
                             "madmin-go", "-H", f"x-amz-content-sha256: {hashlib.sha256().hexdigest()}",
                             self.url + "/minio/admin/v3/datausageinfo")
            self.assertEqual(json.loads(stat)["bucketsUsageInfo"]["payroll"],
                             {"size": 300, "objectsCount": 1, "versionsCount": 4, "deleteMarkersCount": 1})

            def status(headers):
                return request(self.url + BUCKETS, headers=headers).status
            self.call("ballast", "key", "create", "--id", "limited", "--secret", "limited-secret", "--bucket", "minio")
            self.call("ballast", "key", "create", "--id", "reader", "--secret", "reader-secret", "--read-only")
            for headers in ({}, bearer(KEY, "wrong"), bearer("nobody", SECRET), bearer("limited", "limited-secret")):
                self.assertEqual(status(headers), 403)
            self.assertEqual(status(bearer("reader", "reader-secret")), 200)
            self.call("ballast", "key", "disable", "reader")
            poll_until(lambda: status(bearer("reader", "reader-secret")) == 403, WAIT_SECONDS, "the token is refused")

            name = {"Bucket": "minio", "Key": "v2/metrics/bucket"}
            self.root.put_object(**name, Body=b"an object")
            self.assertEqual(self.root.get_object(**name)["Body"].read(), b"an object")
            self.assertEqual(request(self.root.generate_presigned_url("get_object", name)).text, "an object")

    def test_mc_waits_for_the_store_creates_buckets_and_refuses_the_rest(self):
        waited = self.scratch / "waited"
        with self.running("mc", "ready", "local", log=waited, MC_HOST_local=self.url) as ready:
            poll_until(lambda: "not ready" in waited.read_text(), WAIT_SECONDS, "a failed check")
            with self.server("minio server data"):
                self.assertEqual(ready.wait(10 * WAIT_SECONDS), 0)
                self.assertIn("SignatureDoesNotMatch", self.call("mc", "alias", "set", "s3", self.url, KEY, "wrong",
                                                                 status=1))
                self.assertIn("no alias", self.call("mc", "mb", "s3/one", status=1))
                self.call("mc", "alias", "set", "s3", self.url, KEY, SECRET, "--api", "S3v4")
                self.call("mc", "mb", "--with-lock", "s3/one")
                self.call("mc", "mb", "s3/one", "s3/two", status=1)
                self.call("mc", "mb", "--ignore-existing", "s3/one")
                self.assertEqual(self.buckets(), ["one", "two"])
                self.assertEqual(self.root.get_bucket_versioning(Bucket="one")["Status"], "Enabled")
        self.assertIn("a container of its own", self.call("mc", "cp", "a", "s3/one", status=1))
        self.assertIn("usage", self.call("minio", "gateway", "nas", status=2))


if __name__ == "__main__":
    unittest.main()
