# SPDX-License-Identifier: Apache-2.0
"""ballastd within the limits of a control group. The load is large enough to get it killed without a budget."""

import contextlib
import functools
import http.client
import os
import re
import socket
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

import machines_case
from cluster_case import full_only, without_sanitizers
from control_group import ControlGroup, own_group
from machines import TIMEOUT_SECONDS
from machines_case import FOUNDER, MachinesCase, wipe
from raw_client import RawClient
from s3_load import ACCESS_KEY, BUCKET, SECRET_KEY

MIB = 1 << 20
UNSIGNED = {"x-amz-content-sha256": "UNSIGNED-PAYLOAD"}
ENCRYPTED = {"x-amz-server-side-encryption": "AES256"}
METRICS_PORT = 9100


@functools.cache
def content():
    return os.urandom(64 * MIB)


def client_of(machine):
    return RawClient(machine.url, ACCESS_KEY, SECRET_KEY, timeout=TIMEOUT_SECONDS)


def metric(machine, name):
    text = RawClient(f"http://{machine.host}:{METRICS_PORT}").send("GET", "/metrics").body.decode()
    return float(re.search(rf"^{re.escape(name)} (\S+)", text, re.M)[1])


class LookupTest(unittest.TestCase):
    def test_finds_the_group_below_the_root_of_each_mount(self):
        process = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (process / "cgroup").write_text("2:cpu,cpuacct:/pod/job\n0::/user\n")
        (process / "mountinfo").write_text("1 0 0:1 /pod /v1 rw - cgroup cgroup rw,cpu,cpuacct\n"
                                           "2 0 0:2 / /v2 rw - cgroup2 cgroup2 rw\n")
        self.assertEqual(own_group("cpu", process), (Path("/v1"), Path("/v1/job")))
        self.assertEqual(own_group("", process), (Path("/v2"), Path("/v2/user")))
        self.assertIsNone(own_group("memory", process))


@full_only
@without_sanitizers
class ControlGroupTest(MachinesCase):
    STEPS = False
    TIMEOUT_SECONDS = 1200
    SCRATCH = "/var/tmp"  # files in memory would count against the limit

    def setUp(self):
        self.groups = {}
        self.open = self.enterContext(contextlib.ExitStack())

    def start_limited(self, name, *flags, disk_count=1):
        group = ControlGroup("memory")
        self.addCleanup(group.remove)
        group.limit_memory(256 * MIB)
        machine = self.machine(name, disk_count=disk_count, in_memory=False)
        self.addCleanup(wipe, machine)
        self.addCleanup(machine.kill)
        self.groups[machine] = group
        # A busy test machine needs longer for the whole queue than a client would wait.
        machine.spawn("ballastd", *group.prefix, "ballastd", "--metrics-address", f"{machine.host}:{METRICS_PORT}",
                      *flags, *machine.disks, env={**FOUNDER, "BALLASTD_REQUESTS_DEADLINE": "4m"})
        machine.wait_serving()
        return machine

    def run_all(self, tasks, threads=200):
        """No request is retried, and no machine may be killed."""
        peak = 0
        with ThreadPoolExecutor(threads) as pool:
            futures = [pool.submit(*task) for task in tasks]
            while wait(futures, 0.05).not_done:
                peak = max(peak, *(group.anonymous_bytes() for group in self.groups.values()))
        print(f"{len(futures)} tasks, at most {peak // MIB} MiB of anonymous memory", file=sys.stderr)
        self.assertEqual([machine.processes["ballastd"].poll() for machine in self.groups], [None] * len(self.groups))
        return [future.result() for future in futures]

    def send(self, machine, method, key, query=None, headers=(), body=b"", bucket=BUCKET):
        response = client_of(machine).send(method, f"/{bucket}/{key}", query, {**UNSIGNED, **dict(headers)}, body)
        self.assertEqual((response.status, response.code), (200, None), response.body[:500])
        return response

    def begin(self, machine, method, key, headers=()):
        """A connection on which the request's head has been sent."""
        target, signed = client_of(machine).sign(method, f"/{BUCKET}/{key}", None, {**UNSIGNED, **dict(headers)})
        connection = http.client.HTTPConnection(machine.host, 9000, timeout=TIMEOUT_SECONDS)
        self.open.callback(connection.close)
        connection.request(method, target, headers=dict(signed))
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 128 << 10)
        return connection

    def assert_content(self, response, size):
        self.assertEqual((response.status, response.length), (200, size))
        for at in range(0, size, MIB):
            self.assertTrue(response.read(MIB) == content()[at:at + MIB], at)

    def get(self, machine, key, size):
        self.assert_content(self.begin(machine, "GET", key).getresponse(), size)

    def put(self, machine, key, size, headers=()):
        self.send(machine, "PUT", key, None, headers, memoryview(content())[:size])

    def put_as_part(self, machine, key, size, headers):
        created = self.send(machine, "POST", key, "uploads=", headers).body.decode()
        upload = {"uploadId": re.search("<UploadId>(.*)</UploadId>", created)[1]}
        part = self.send(machine, "PUT", key, {**upload, "partNumber": 1}, body=memoryview(content())[:size])
        self.send(machine, "POST", key, upload, body="<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>"
                  f"<ETag>{part.headers['ETag']}</ETag></Part></CompleteMultipartUpload>")

    def copy(self, machine, key, size, headers):
        self.send(machine, "PUT", key, None, {**headers, "x-amz-copy-source": f"/{BUCKET}/source{size}"})

    def run_transfers(self, machines):
        """200 clients at once, each of which writes an object and reads it back."""
        sizes = [(64 if i % 25 == 0 else 16 if i % 7 == 0 else 4) * MIB for i in range(200)]
        for size in set(sizes):
            self.put(machines[0], f"source{size}", size)

        def transfer(i, size):
            write = (self.put, self.put_as_part, self.put, self.copy)[i % 4]
            write(machines[i % len(machines)], f"key{i}", size, ENCRYPTED if i % 11 < 4 else {})
            self.get(machines[(i + 1) % len(machines)], f"key{i}", size)
        self.run_all((transfer, i, size) for i, size in enumerate(sizes))
        self.assertEqual(metric(machines[0], "ballast_memory_limit_bytes"), 256 * MIB)
        # On a busy machine, some of the test's own threads look like paused clients.
        spooled = sum(metric(machine, "ballast_transfer_spooled_bytes_total") for machine in machines)
        print(f"{spooled // MIB} MiB spooled", file=sys.stderr)
        self.assertLess(spooled, sum(sizes) / 10)

    def test_one_disk_with_many_small_objects(self):
        machine = self.start_limited("one", "--buckets", f"{BUCKET},small:public")
        value = content()[:3000]

        def fill(first):
            with contextlib.closing(http.client.HTTPConnection(machine.host, 9000, TIMEOUT_SECONDS)) as connection:
                for i in range(first, 60_000, 32):
                    connection.request("PUT", f"/small/{i}", value)
                    response = connection.getresponse()
                    self.assertEqual((response.status, response.read()), (200, b""))
        self.run_all((fill, first) for first in range(32))
        self.run_transfers([machine])

    def test_six_disks(self):
        self.run_transfers([self.start_limited("six", "--erasure", "4+2", disk_count=6)])

    def test_three_machines(self):
        machines = [self.start_limited("a")]
        machines += [self.start_limited(name, "--join", machines[0].invite()) for name in "bc"]
        self.wait_for_voters(machines)
        self.run_transfers(machines)

    def test_paused_clients_leave_memory_for_others(self):
        machine = self.start_limited("paused")
        self.put(machine, "source", 8 * MIB)
        others = [(self.put, machine, "other", 8 * MIB), (self.get, machine, "source", 8 * MIB)] * 10
        downloads = self.run_all([(lambda: self.begin(machine, "GET", "source").getresponse(),)] * 150)
        self.run_all(others)
        self.run_all((self.assert_content, response, 8 * MIB) for response in downloads)

        def begin_upload(i):
            connection = self.begin(machine, "PUT", f"paused{i}", {"Content-Length": 5 * MIB})
            connection.send(memoryview(content())[:3 * MIB])
            return connection

        def end_upload(i, connection):
            connection.send(memoryview(content())[3 * MIB:5 * MIB])
            self.assertEqual(connection.getresponse().status, 200)
            self.get(machine, f"paused{i}", 5 * MIB)
        uploads = self.run_all((begin_upload, i) for i in range(150))
        self.run_all(others)
        self.run_all((end_upload, i, connection) for i, connection in enumerate(uploads))

    def test_slow_start_with_many_versioned_buckets(self):
        cpu = ControlGroup("cpu")
        self.addCleanup(cpu.remove)
        machine = self.start_limited("slow")

        def create(bucket):
            self.send(machine, "PUT", "", bucket=bucket)
            self.send(machine, "PUT", "", "versioning=", bucket=bucket,
                      body="<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
            self.send(machine, "PUT", "key", body=bucket, bucket=bucket)
        self.run_all(((create, f"bucket{i}") for i in range(3000)), threads=8)
        for cores in (0.25, 0.05):
            machine.stop()
            cpu.limit_cpu(cores)
            machine.spawn("ballastd", *cpu.prefix, *self.groups[machine].prefix, "ballastd", *machine.disks)
            self.run_all([(machine.wait_serving,)])
            cpu.limit_cpu(1)
            self.assertEqual(self.send(machine, "GET", "key", bucket="bucket2999").body, b"bucket2999")


if __name__ == "__main__":
    machines_case.main()
