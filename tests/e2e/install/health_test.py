# SPDX-License-Identifier: Apache-2.0
"""The routes below /minio/health/ follow the state of the cluster."""

import os
import subprocess
import unittest
from pathlib import Path

from cluster_case import poll_until
from machine_faults import leave_free
from s3_case import S3Case
from store_case import BALLASTD, StoreCase, http_status

ROUTES = ("live", "ready", "cluster", "cluster/read")


class ClusterHealthTest(S3Case):
    SERVERS = 3

    def await_statuses(self, *wanted):
        poll_until(lambda: tuple(http_status(self.s3["endpoint_url"], f"/minio/health/{route}")
                                 for route in ROUTES) == wanted, 20, f"{ROUTES} respond with {wanted}")

    def test_each_route_fails_when_its_promise_does(self):
        self.put("object", os.urandom(100_000))
        self.await_statuses(200, 200, 200, 200)
        self.cluster.stop_process("chunkserver1")
        self.cluster.stop_process("chunkserver2")
        self.await_statuses(200, 200, 503, 200)
        self.cluster.stop_process("chunkserver3")
        self.await_statuses(200, 200, 503, 503)
        self.cluster.start_process("chunkserver1")
        self.cluster.start_process("chunkserver2")
        self.await_statuses(200, 200, 200, 200)
        self.cluster.pause_process("master1")
        self.await_statuses(200, 503, 503, 503)
        self.cluster.kill_process("shardctl")  # objects do not need it
        self.cluster.resume_process("master1")
        self.await_statuses(200, 200, 200, 200)


class StandaloneHealthTest(StoreCase):

    def test_a_full_store_is_ready_but_not_writable(self):
        unshare = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() else [])]
        if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs a mount namespace")
        self.start(*unshare, "sh", "-ec", "mkdir d; mount -t tmpfs -o size=256m none d; cd d; exec ballastd disk")
        self.assertEqual(http_status(self.url, "/minio/health/cluster"), 200)
        mount = f"/proc/{self.process.pid}/cwd"
        # What remains is less than the chunk server keeps free for metadata.
        leave_free(Path(mount, "filler"), 16 << 20)
        poll_until(lambda: http_status(self.url, "/minio/health/cluster") == 503, 10, "not writable")
        self.assertEqual(http_status(self.url, "/minio/health/ready"), 200)
        os.remove(f"{mount}/filler")
        poll_until(lambda: http_status(self.url, "/minio/health/cluster") == 200, 10, "writable again")

    def test_a_bucket_named_minio_keeps_working(self):
        self.start(BALLASTD, "d", "--buckets", "minio", "--domain", "localhost")
        s3 = self.s3()
        for route in ROUTES:
            name = {"Bucket": "minio", "Key": f"health/{route}"}
            presigned = s3.generate_presigned_url("get_object", name).removeprefix(self.url)
            self.assertEqual(http_status(self.url, presigned), 404)
            s3.put_object(**name, Body=b"mine")
            self.assertEqual(s3.get_object(**name)["Body"].read(), b"mine")
            self.assertEqual(http_status(self.url, f"/minio/health/{route}", "HEAD"), 200)
            self.assertEqual(http_status(self.url, f"/minio/health/{route}", "DELETE"), 403)
            self.assertEqual(http_status(self.url, f"/health/{route}", Host="minio.localhost"), 403)
        self.assertEqual(http_status(self.url, "/minio/health/other"), 403)
        self.assertEqual(http_status(self.url, "/minio/health/cluster?maintenance=true"), 412)

    def test_a_single_machine_passes_the_gate_but_may_not_stop(self):
        self.start(BALLASTD, "d")
        poll_until(lambda: http_status(self.url, "/minio/health/ready?gate=true") == 200, 10, "the gate opens")
        self.assertIn("must not stop", self.call("ballast", "machine", "may-stop", "--wait", status=1))


if __name__ == "__main__":
    unittest.main(verbosity=2)
