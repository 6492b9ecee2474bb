# SPDX-License-Identifier: Apache-2.0
"""No S3 request fails when one of three machines is killed or falls silent. Prints the slowest request
of each kind, and asserts nothing about it."""

import collections
import threading
import time
import unittest

from cluster_case import full_only, poll_until, scaled
from hosts import HostCluster, Network, enter_namespaces, run
from s3_case import S3Case

BUCKET = "bucket"
SMALL, LARGE = b"s" * 100, S3Case.random_bytes(3 << 20, 1)


class ThreeMachines(HostCluster):
    """Each has a controller, a master and its share of the chunk servers, and is a zone."""

    def __init__(self, folder):
        super().__init__(folder, Network())
        self.machines = [self.network.add() for _ in range(3)]
        self._made = collections.Counter()

    def _next_address(self, kind):
        if kind == "s3gateway":
            return "127.0.0.1:9000"
        self._made["all"] += 1
        self._made[kind] += 1
        return f"{self.machines[(self._made[kind] - 1) % 3]}:{7000 + self._made['all']}"

    def _command(self, name):
        command = super()._command(name)
        return command[command.index("setpriv"):] if name == "s3gateway" else command

    def add_chunkserver(self, number, start=True, zone="", capacity=""):
        return super().add_chunkserver(number, start, f"m{(number - 1) % 3 + 1}", capacity)

    def set_link(self, machine, state):
        run("ip", "link", "set", f"port{self.network.hosts.index(machine)}", state)


class MachineLossTest(S3Case):
    SERVERS = 9
    MASTERS = 3
    without_hosts = "the file is not run as a program"

    @classmethod
    def setUpClass(cls):
        if cls.without_hosts:
            raise unittest.SkipTest(f"no network namespaces: {cls.without_hosts}")
        super().setUpClass()
        cls.client = cls.connect(cls.s3["access_key"], cls.s3["secret_key"], retries={"total_max_attempts": 1})
        cls.client.create_bucket(Bucket=BUCKET)
        for number in range(6):
            cls.client.put_object(Bucket=BUCKET, Key=f"old{number}", Body=LARGE)

    @classmethod
    def make_cluster(cls, folder):
        return ThreeMachines(folder)

    def wait_until_healthy(self):
        poll_until(lambda: self.cluster.ballast("status", "--check", check=False).returncode == 0,
                   30, "the cluster is degraded")

    def leading_machine(self):
        self.wait_until_healthy()
        return self.cluster.host(self.cluster.leading_master())

    def serve_during(self, what, fault):
        """Every kind of request succeeds ten more times after `fault`."""
        def get(number):
            self.assert_same(self.client.get_object(Bucket=BUCKET, Key=f"old{number % 6}")["Body"].read(), LARGE)
        requests = {"small PUT": lambda _: self.client.put_object(Bucket=BUCKET, Key="small", Body=SMALL),
                    "large PUT": lambda _: self.client.put_object(Bucket=BUCKET, Key="large", Body=LARGE),
                    "GET": get,
                    "LIST": lambda _: self.client.list_objects_v2(Bucket=BUCKET)}
        done, slowest, errors, stop = collections.Counter(), collections.Counter(), [], threading.Event()

        def repeat(kind):
            try:
                while not stop.wait(scaled(0.15, 0.02)):
                    begin = time.monotonic()
                    requests[kind](done[kind])
                    slowest[kind] = max(slowest[kind], time.monotonic() - begin)
                    done[kind] += 1
            except Exception as error:
                errors.append((kind, error))

        def advance(count):
            before = done.copy()
            poll_until(lambda: errors or all(done[kind] >= before[kind] + count for kind in requests),
                       30, "requests do not complete")
        threads = [threading.Thread(target=repeat, args=(kind,)) for kind in requests]
        for thread in threads:
            thread.start()
        try:
            advance(2)
            fault()
            advance(10)
        finally:
            stop.set()
            for thread in threads:
                thread.join()
        print(f"{what}: " + ", ".join(f"{kind} {slowest[kind]:.2f} s" for kind in requests))
        self.assertEqual(errors, [])

    def silence(self, what, machine):
        try:
            self.serve_during(what, lambda: self.cluster.set_link(machine, "down"))
        finally:
            self.cluster.set_link(machine, "up")

    def test_1_status_counts_machines(self):
        self.wait_until_healthy()
        self.assertRegex(self.cluster.ballast("status", "-v").stdout, "^survives the loss of any 1 machine; ")

    def test_2_the_leading_machine_is_killed(self):
        machine = self.leading_machine()
        names = [name for name in self.cluster.names() if self.cluster.host(name) == machine]
        only = next(self.cluster.address(name) for name in names if name.startswith("shardctl"))
        self.cluster.ballast("--cluster", only, "status", "-v")
        try:
            self.serve_during("leader killed", lambda: [self.cluster.kill_process(name) for name in names])
            # The command remembers the other controllers.
            self.assertRegex(self.cluster.ballast("--cluster", only, "status", "-v").stdout, "shardctl +leader")
        finally:
            self.cluster.start_all()

    def test_3_the_leading_machine_falls_silent(self):
        self.silence("leader silent", self.leading_machine())

    @full_only
    def test_4_another_machine_falls_silent(self):
        leading = self.leading_machine()
        self.silence("follower silent", next(host for host in self.cluster.machines if host != leading))


if __name__ == "__main__":
    MachineLossTest.without_hosts = enter_namespaces()
    unittest.main()
