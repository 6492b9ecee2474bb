# SPDX-License-Identifier: Apache-2.0
"""A cluster of --peers forms without false alarms, and its machines stop and leave without a failed request."""

import contextlib
import http.client
import os
import signal
import time

import machines_case
from cluster_case import full_only, scaled
from machines import health
from machines_case import FOUNDER, MachinesCase
from paused_writes import LARGE_BYTES, PausedRequest
from raw_client import RawClient
from s3_load import ACCESS_KEY, BUCKET, SECRET_KEY, SIZES_WITH_STRIPES, s3_client

CONTENT = os.urandom(LARGE_BYTES)
SETTINGS = {**FOUNDER, "BALLASTD_CLUSTER_SECRET": "a secret of the three peers", "BALLASTD_SHUTDOWN_TIMEOUT": "1h",
            "BALLASTD_RECEIVE_TIMEOUT": "1h"}


class StopTest(MachinesCase):

    def launch(self, machine):
        machine.launch("--peers", ",".join(peer.address for peer in self.named("abc")), "--node-name", machine.name,
                       env=SETTINGS)

    def begin_upload(self, machine):
        url = RawClient(machine.url, ACCESS_KEY, SECRET_KEY).sign("PUT", f"/{BUCKET}/{machine}", presigned=True)[0]
        return self.enterContext(contextlib.closing(PausedRequest("PUT", machine.url + url, CONTENT)))

    def assert_uploaded(self, machine, reader):
        self.assertTrue(s3_client(reader).get_object(Bucket=BUCKET, Key=machine.name)["Body"].read() == CONTENT)

    def stop_during_uploads(self, machine):
        other = next(peer for peer in self.named("abc") if peer is not machine)
        own, foreign = self.begin_upload(machine), self.begin_upload(other)
        machine.processes["ballastd"].terminate()
        self.wait_for("others lead", lambda: {other.leader(), other.leader("controller")},
                      lambda leaders: not leaders & {machine.name, None})
        self.assertEqual(health(other, "cluster?maintenance=true"), 412)
        self.assertEqual(own.finish(), "ok")
        self.assertEqual(machine.wait_exit(), 0)
        self.assertEqual(foreign.finish(), "ok")
        self.assert_uploaded(machine, other)
        self.assert_uploaded(other, other)
        self.launch(machine)
        machine.wait_serving()

    def test_1_the_messages_say_that_the_cluster_is_forming(self):
        a, b, c = (self.machine(name, disk_count=scaled(1, 2)) for name in "abc")
        self.launch(a)
        self.wait_for("it waits", a.log)
        waiting = a.run("ballast", "status")
        self.launch(b)
        self.launch(c)
        for machine in (a, b, c):
            machine.wait_serving()
        self.wait_for_voters([a, b, c])
        self.assert_one_line(waiting, "waiting for its peers")
        for machine in (a, b, c):
            self.assertIn("still forming", machine.greeting())
            self.assertNotRegex(machine.greeting(), "unfinished|one copy|DEGRADED")

    def test_2_the_leader_hands_over_while_its_upload_continues(self):
        self.stop_during_uploads(self.machines[self.machines["a"].leader()])

    @full_only
    def test_2b_status_does_not_call_the_masters_without_its_certificate(self):
        a = self.machines["a"]
        self.wait_for_voters(self.named("abc"))
        a.run("ballast", "status")
        servers = [machine.processes["ballastd"] for machine in self.named("abc")]
        for server in servers:
            server.send_signal(signal.SIGSTOP)
            self.addCleanup(server.send_signal, signal.SIGCONT)
        status = a.run("ballast", "--timeout", "2s", "status")
        self.assertIn("no shard controller responds", status.stderr)
        self.assertNotIn("last known masters", status.stderr)

    @full_only
    def test_3_a_rolling_restart_fails_no_request_of_the_other_machines(self):
        self.load.sizes = SIZES_WITH_STRIPES
        for machine in self.named("abcabc"):
            self.wait_for_redundancy(machine)
            self.load.add(*(peer for peer in self.named("abc") if peer is not machine))
            self.stop_during_uploads(machine)
            self.load.verify(machine)

    def test_4_a_removed_machine_is_locked_out_after_its_upload(self):
        a, c = self.named("ac")
        a.output("ballast", "settings", "--default-replicas", "2", "--min-replicas", "1")
        self.wait_for_voters(self.named("abc"))
        upload = self.begin_upload(c)
        idle = [http.client.HTTPConnection(c.url.removeprefix("http://")) for _ in range(40)]
        for connection in idle:
            self.addCleanup(connection.close)
            connection.request("GET", "/minio/health/live")
            connection.getresponse().read()
        a.output("ballast", "machine", "remove", "c", "--no-wait")
        self.wait_for("its port is closed", lambda: health(c) == 0)
        self.assertEqual(a.nodes()["c"]["state"], "leaving")
        self.assertEqual(upload.finish(), "ok")
        url = RawClient(c.url, ACCESS_KEY, SECRET_KEY).sign("HEAD", f"/{BUCKET}/c", presigned=True)[0]
        with contextlib.suppress(ConnectionError):  # as long as a connection is open, it is served
            for connection in idle:
                connection.request("HEAD", url)
                self.assertEqual(connection.getresponse().status, 200)
                time.sleep(0.05)
        self.assertEqual(c.wait_exit(), 2)
        self.assert_uploaded(c, a)


if __name__ == "__main__":
    machines_case.main()
