# SPDX-License-Identifier: Apache-2.0
"""A source of three machines, whose leader is killed during a backlog."""

import time

import machines_case
from cluster_case import full_only, poll_until
from faulty_proxy import FaultyProxy
from hosts import Network
from machines_case import MachinesCase
from replication_case import put_in_parts
from s3_load import s3_client
from s3_stores import MARKER, WAIT_LIMIT, Ballast

BUCKETS = ("ballast", "other")  # the proxy makes the second look like a bucket of another store
KEYS = 6
HISTORY = "vxxvvxxxpx" * 4  # versions, markers and uploads in parts
KILLS = 2
LATENCY_SECONDS = 0.3  # of a write, so that two endpoints that worked on one key would overlap


@full_only
class MachinesTest(MachinesCase):

    def write_backlog(self, machines):
        """Returns each key's ETags and markers, which are the same in both buckets."""
        clients = [s3_client(machine) for machine in machines]
        wanted = {f"key{number}": [] for number in range(KEYS)}
        for step, kind in enumerate(HISTORY):
            s3 = clients[step % len(clients)]
            for key, entries in wanted.items():
                for bucket in BUCKETS:
                    if kind == "x":
                        s3.delete_object(Bucket=bucket, Key=key)
                        entry = MARKER
                    elif kind == "v":
                        entry = s3.put_object(Bucket=bucket, Key=key, Body=key.encode())["ETag"]
                    else:
                        entry = put_in_parts(s3, bucket, key, [key.encode()])["ETag"]
                entries.append(entry)
        return wanted

    def test_histories_end_equal_when_the_leader_is_killed(self):
        a = self.found("a")
        self.load.finish()
        machines = [a, self.machine("b"), self.machine("c")]
        for machine in machines[1:]:
            machine.start("--join", a.invite())
        self.wait_for_voters(machines)
        copy = Ballast(self.scratch / "copy")
        self.addCleanup(copy.kill)
        copy.start()
        proxy = FaultyProxy(self, copy.url, host=Network.CLIENTS)
        proxy.fault = lambda exchange: exchange.path.startswith("/other") and exchange.headers.pop(
            "x-amz-ballast-bucket-id", None)
        (a.home / "secret").write_text(copy.keys[1])
        a.output("ballast", "destination", "add", "copy", proxy.url, "--key", copy.keys[0], "--secret-file", "secret")
        for bucket in BUCKETS:
            s3_client(a).create_bucket(Bucket=bucket)
            s3_client(a).put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        wanted = self.write_backlog(machines)
        total = len(BUCKETS) * KEYS * len(HISTORY)
        proxy.intercept = lambda exchange: exchange.writes() and time.sleep(LATENCY_SECONDS)
        for bucket in BUCKETS:
            a.output("ballast", "replicate", "add", bucket, "copy")

        def copied():
            return sum(len(entries) for bucket in BUCKETS for entries in copy.entries(bucket).values())
        for kill in range(KILLS):
            leader = self.machines[self.wait_for("there is a leader", a.leader)]
            goal = min(copied() + total // 10, total)
            poll_until(lambda goal=goal: copied() >= goal, 120, "the copy advances")
            leader.kill()
            if kill == 0:
                self.assertLess(copied(), total, "the backlog was too short")
            goal = min(copied() + total // 10, total)
            poll_until(lambda goal=goal: copied() >= goal, 120, "the others go on")
            leader.start()
            self.wait_for_voters(machines)
        proxy.intercept = lambda exchange: None
        a.output("ballast", "replicate", "wait", "--limit", WAIT_LIMIT)
        for bucket in BUCKETS:
            self.assertEqual({key: [etag for _, etag in entries] for key, entries in copy.entries(bucket).items()},
                             wanted)
            a.output("ballast", "replicate", "verify", bucket)


if __name__ == "__main__":
    machines_case.main()
