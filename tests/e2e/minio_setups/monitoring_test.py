# SPDX-License-Identifier: Apache-2.0
"""Prometheus with the configuration that `mc` has generated for MinIO, before and after the switch."""

import contextlib
import json
import os
import re
import signal

import yaml

from cluster_case import poll_until
from image_case import WAIT_SECONDS, bearer, request
from setup_case import SetupCase, main, needs_prometheus

ROOT = {"MINIO_ROOT_USER": "admin", "MINIO_ROOT_PASSWORD": "password"}
QUERIES = """
    sum(up) == 5
    minio_bucket_usage_total_bytes{bucket="files"} == 3000
    minio_bucket_usage_object_total{bucket="files"} == 2
    minio_bucket_quota_total_bytes{bucket="files"} == 1e9
    minio_cluster_usage_buckets_total_bytes{bucket="files"} == 3000
    minio_cluster_usage_total_bytes == 3000
    minio_cluster_bucket_total == 1
    minio_cluster_drive_online_total == 1
    minio_cluster_drive_offline_total == 0
    minio_cluster_nodes_online_total == 1
    minio_cluster_nodes_offline_total == 0
    minio_cluster_health_erasure_set_status{pool="0", set="0"} == 1
    minio_cluster_erasure_set_health{pool_id="0", set_id="0"} == 1
    (minio_cluster_capacity_usable_free_bytes > 0) <= minio_cluster_capacity_usable_total_bytes
    minio_s3_requests_4xx_errors_total{api="getobject"} == 1
    minio_api_requests_4xx_errors_total{name="GetObject", type="s3"} == 1
    minio_s3_traffic_sent_bytes > 0
    minio_node_drive_used_bytes > 0
    minio_node_io_rchar_bytes > 0
    minio_node_process_starttime_seconds < time()
""".strip().splitlines()


class MonitoringTest(SetupCase):

    def observe(self, jobs):
        """Returns the names of the series that are not 0; MinIO omits some others."""
        def usage():
            found = json.loads(self.job("mc stat --json store/files"))["Usage"]
            return found["size"], found["objectsCount"], found["versionsCount"]
        poll_until(lambda: usage() == (3000, 2, 0), 30, "mc stat")
        self.assertEqual(request(self.url + "/files/a").status, 403)
        self.assertEqual(request(self.url + jobs[0]["metrics_path"], headers=bearer("app", "app-secret")).status, 403)
        with self.prometheus(jobs) as await_result:
            for query in QUERIES:
                await_result(query)
        pages = {job["metrics_path"]: request(self.url + job["metrics_path"], headers=bearer("admin", "password")).text
                 for job in jobs}
        return {name for text in pages.values()
                for name, value in re.findall(r"^(\w+).* (\S+)$", text, re.M) if float(value)}

    @needs_prometheus
    def test_tokens_queries_and_mc_stat_survive_the_switch(self):
        self.use_image("minio")
        with self.server("minio server data", **ROOT, MINIO_SCANNER_SPEED="fastest"):
            self.job("""mc alias set store http://127.0.0.1:9000 admin password
                        mc mb store/files
                        mc quota set store/files --size 1GB
                        mc admin user add store app app-secret
                        mc admin policy attach store readwrite --user app
                        mc admin user add store scraper scraper-secret
                        mc admin policy attach store diagnostics --user scraper
                        mc alias set scraper http://127.0.0.1:9000 scraper scraper-secret""")
            for key, size in (("a", 1000), ("b", 2000)):
                self.client("admin", "password").put_object(Bucket="files", Key=key, Body=bytes(size))
            jobs = [{**yaml.safe_load(self.job(f"mc admin prometheus generate scraper {page}"))["scrape_configs"][0],
                     "job_name": page} for page in ("cluster", "node", "bucket", "resource", "--api-version v3")]
            theirs = self.observe(jobs)
        self.use_image("ballast")
        with self.server("minio server data", **ROOT):
            ours = self.observe(jobs)
        # Reads that reach a disk may be none on one side, and MinIO's version has the value 0.
        # It has the requests of a bucket only on that bucket's own page.
        self.assertEqual({name for name in ours - theirs if not re.search("_io_|_bucket_api_", name)},
                         {"minio_software_version_info"})

    def test_a_known_scraper_sees_a_lost_node_and_then_the_outage(self):
        def value(name):
            with contextlib.suppress(ConnectionError):
                text = request(self.url + "/minio/v2/metrics/cluster", headers=bearer("admin", "password")).text
                return [float(one) for one in re.findall(rf"^minio_cluster_{name}\{{.* (\S+)$", text, re.M)]

        def expect(**values):
            poll_until(lambda: all(value(name) == [one] for name, one in values.items()), WAIT_SECONDS, str(values))
        peers = [f"127.0.0.{number}:7400" for number in (1, 2, 3)]
        nodes = [self.enterContext(self.running(
            "minio", "server", f"data{number}", "--address", f"127.0.0.{number}:9000", "--cluster-address", peer,
            "--node-name", f"node{number}", "--peers", ",".join(peers), "--cluster-secret", "the secret of this test",
            log=self.scratch / f"log{number}", **ROOT)) for number, peer in enumerate(peers, 1)]
        expect(nodes_online_total=3, drive_online_total=3, health_status=1)

        def survives():
            report = self.call("sh", "-c", "ballast status || true", BALLAST_CLUSTER=peers[0])
            return "survives the loss of any 1 machine" in report
        poll_until(survives, WAIT_SECONDS, "three voters")
        os.kill(nodes[2].pid, signal.SIGKILL)
        expect(nodes_offline_total=1, drive_offline_total=1, health_status=1)
        os.kill(nodes[1].pid, signal.SIGKILL)
        expect(health_erasure_set_status=0, health_status=0)
        self.assertEqual(value("bucket_total"), [])
        self.assertIn(request(self.url + "/minio/v2/metrics/cluster", headers=bearer("admin", "wrong")).status,
                      (403, 503))


if __name__ == "__main__":
    main()
