# SPDX-License-Identifier: Apache-2.0
"""The metrics of ballastd, which has every component."""

import os
import socket
import ssl
import unittest

from botocore.exceptions import ClientError

from console_case import console_url
from disk_case import KEY, SECRET, DiskCase, destroy, flip_bit
from receiver import Receiver, rule, subscribe
from store_case import BALLASTD, FILES, http_status
from scrapes import Scrape, await_scrape, documented, metrics_url, needs_promtool, promtool

EXPIRY = "ballast_certificate_expiry_timestamp_seconds"
REQUESTS = "ballast_s3_requests_total"


class BallastdMetricsTest(DiskCase):

    def serve(self, disks, *flags):
        greeting = self.run_on(*disks, "--metrics-address", "127.0.0.1:0", "--console-address", "127.0.0.1:0",
                               "--access-key", KEY, "--secret-key", SECRET, *flags)
        self.console = console_url(greeting)
        self.metrics = metrics_url(self.log.read_text())

    def until(self, holds):
        try:
            return await_scrape(self.metrics, holds)
        except ConnectionError:
            self.fail(f"ballastd exited with {self.process.wait(10)}: {self.log.read_text()[-4000:]}")

    def test_a_large_event_backlog_fails_the_health_check(self):
        self.serve([self.scratch / "disk"])
        self.call("ballast", "webhook", "add", "hook", self.enterContext(Receiver(status=503)).url)
        self.client.create_bucket(Bucket="files")
        self.client.put_bucket_versioning(Bucket="files", VersioningConfiguration={"Status": "Enabled"})
        subscribe(self.client, "files", rule("hook"))
        self.put("k")
        self.client.delete_objects(Bucket="files", Delete={"Objects": [{"Key": "k"}] * 1000, "Quiet": True})
        self.until(lambda scrape: scrape.values("ballast_health_findings", code="event_backlog") == [1] and
                   scrape.values("ballast_health_check_ok") == [0])

    @needs_promtool
    def test_exactly_the_documented_metrics_are_exported_and_follow_the_conventions(self):
        odd = self.scratch / 'a "quoted\\" disk é'
        self.serve([self.scratch / "plain", odd], "--bucket-metrics")
        self.store_files(self.client)
        self.call("ballast", "bucket", "quota", "files", "1GiB")
        self.call("ballast", "class", "set", "GLACIER")
        self.call("ballast", "secure")
        (self.scratch / "secret").write_text(SECRET)
        self.call("ballast", "destination", "add", "here", self.url, "--key", KEY, "--secret-file", "secret")
        self.call("ballast", "replicate", "add", "files", "here/copy")
        self.call("ballast", "replicate", "wait", "files")
        scrape = self.until(lambda scrape: scrape.values(EXPIRY) and scrape.values("ballast_health_usable_bytes") and
                            scrape.values("ballast_replication_complete_timestamp_seconds", bucket="files") and
                            scrape.values("ballast_copy_complete_timestamp_seconds", bucket="copy") and
                            scrape.values("ballast_bucket_quota_bytes", bucket="files") and
                            set(scrape.values("ballast_collector_success")) == {1})
        self.maxDiff = None
        self.assertEqual(scrape.metrics(), documented())
        self.assertEqual(scrape.values("ballast_health_findings", code="disk_failed"), [0])
        promtool("check", "metrics", stdin=scrape.text)
        await_scrape(f"{self.console}/metrics", lambda own: own.metrics() == {
            name: metric for name, metric in documented().items() if not name.startswith("exposer_")})
        self.assertEqual(scrape.values("ballast_disk_health", disk=str(odd), state="ok"), [1])
        self.assertEqual(scrape.values("ballast_build_info", program="ballastd",
                                       version=self.call(BALLASTD, "--version").split()[1]), [1])
        [expiry] = scrape.values(EXPIRY, certificate="node")
        self.assertAlmostEqual((expiry - scrape.sum("process_start_time_seconds")) / 86400, 3 * 365, delta=2)
        self.until(lambda own: abs(own.sum("process_open_fds") - len(os.listdir(f"/proc/{self.process.pid}/fd"))) <= 5)
        self.stop()

    def test_the_first_scrape_has_the_gauges_of_buckets(self):
        self.serve([self.scratch / "disk"], "--bucket-metrics")
        self.client.create_bucket(Bucket="files")
        self.put("key", bytes(100))
        scrape = Scrape(self.metrics)
        self.assertEqual(scrape.values("ballast_bucket_objects", bucket="files"), [1])
        self.assertEqual(scrape.values("ballast_bucket_size_bytes", bucket="files"), [100])

    def test_requests_are_counted_without_their_names(self):
        self.serve(self.paths(2))
        self.client.create_bucket(Bucket="files")
        before = self.until(lambda scrape: scrape.values("ballast_master_objects"))
        for number in range(3):
            self.put(f"private-{number}", os.urandom(100_000))
        self.get("private-0")
        with self.assertRaises(ClientError):
            self.get("private-missing")
        self.assertEqual(http_status(self.url, "/files/private-0"), 403)
        self.assertEqual(http_status(self.url, "/minio/health/live"), 200)
        # A request is counted after its response was sent.
        scrape = self.until(lambda scrape: scrape.sum(REQUESTS, operation="GetObject") == 3 and
                            scrape.values(REQUESTS, operation="Health", code="200") == [1] and
                            scrape.sum("ballast_s3_request_duration_seconds_count", operation="GetObject") == 3 and
                            scrape.sum("ballast_s3_sent_bytes_total", operation="GetObject") >= 100_000)
        for operation, code, count in (("PutObject", "200", 3), ("GetObject", "200", 1), ("GetObject", "404", 1),
                                       ("GetObject", "403", 1)):
            self.assertEqual(scrape.values(REQUESTS, operation=operation, code=code), [count], (operation, code))
        self.assertEqual(scrape.values("ballast_s3_received_bytes_total", operation="PutObject"), [300_000])
        for name, added in (("master_objects", 3), ("master_chunks", 3), ("disk_chunks", 6), ("disk_writes_total", 6),
                            ("disk_written_bytes_total", 600_000)):
            self.assertEqual(scrape.sum(f"ballast_{name}") - before.sum(f"ballast_{name}"), added, name)
        self.assertGreaterEqual(scrape.sum("ballast_disk_reads_total"), 1)
        self.assertNotRegex(scrape.text, f"private|files(?!_held)|{KEY}")

    def test_damage_and_lost_disks_show_with_their_repair(self):
        disks = self.paths(3)
        self.serve(disks, "--replicas", "2", "--compression", "off")  # the backlog counts stored bytes
        self.call("ballast", "settings", "--heartbeat-interval", "1s")
        self.store_files(self.client)
        self.assertEqual(Scrape(self.metrics).values("ballast_node_disk_up"), [1, 1, 1])
        large = {disk: path for disk in disks for path in disk.glob("chunkserver/chunks/*/*")
                 if path.stat().st_size > len(FILES["large"])}
        first, second = large

        # The third disk replaces the first.
        destroy(first)
        self.until(lambda scrape: scrape.values("ballast_node_disk_up", disk=str(first)) == [0] and
                   scrape.values("ballast_master_servers", state="dead") == [1] and
                   scrape.sum("ballast_master_copied_bytes_total", purpose="repair") >= len(FILES["large"]) and
                   scrape.values("ballast_master_degraded_chunks") == [0, 0, 0])

        flip_bit(large[second], 1_000_000)
        self.ask("fsck", "--deep")
        self.until(lambda scrape: scrape.values("ballast_disk_errors_total", disk=str(second), kind="checksum") == [1])

        # Nothing can replace the second, and it must not hold the last copy of the metadata.
        self.until(lambda scrape: scrape.values("ballast_node_metadata_copies") == [2])
        destroy(second)
        self.until(lambda scrape: scrape.values("ballast_master_degraded_chunks", copies="1") == [2] and
                   scrape.values("ballast_master_unavailable_chunks") == [0] and
                   scrape.values("ballast_master_backlog_bytes", purpose="repair") ==
                   [len(FILES["large"]) + len(FILES["LICENSE"])])

    def test_the_expiry_is_that_of_the_s3_certificate_in_use(self):
        def make_certificate(days):
            self.call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                      "-keyout", "key", "-out", "certificate", "-days", str(days), "-subj", "/CN=s3.test")
            end = self.call("openssl", "x509", "-in", "certificate", "-noout", "-enddate")
            return ssl.cert_time_to_seconds(end.strip().removeprefix("notAfter="))
        first = make_certificate(2)
        self.serve(self.paths(1), "--tls-certificate", "certificate", "--tls-key", "key")
        self.assertEqual(Scrape(self.metrics).values(EXPIRY, certificate="s3"), [first])
        second = make_certificate(90)
        self.until(lambda scrape: scrape.values(EXPIRY, certificate="s3") == [second])

    def test_request_metrics_can_be_turned_off(self):
        self.serve(self.paths(1), "--no-request-metrics")
        self.store_files(self.client)
        scrape = self.until(lambda scrape: scrape.values("ballast_disk_writes_total"))
        self.assertNotIn("ballast_s3_", scrape.text)

    def test_a_bad_or_taken_address_is_refused(self):
        [disk] = self.paths(1)
        for address in ("9740", "127.0.0.1:", "127.0.0.1:65536", "127.0.0.1:0s", "127.0.0.1:0,127.0.0.1:0"):
            self.assertIn("--metrics-address", self.call(BALLASTD, disk, "--metrics-address", address, status=2))
        with socket.create_server(("127.0.0.1", 0)) as taken:
            self.assertIn("the port is taken",
                          self.refusal(disk, "--metrics-address", f"127.0.0.1:{taken.getsockname()[1]}"))
        self.assertFalse(disk.exists())


if __name__ == "__main__":
    unittest.main()
