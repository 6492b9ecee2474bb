# SPDX-License-Identifier: Apache-2.0
"""`ballast machine may-stop`, the maintenance check and the readiness gate on three identical nodes."""

import contextlib
import http.client
import json
import random
import re
import signal

import machines_case
from cluster_case import full_only, scaled
from machines import health
from machines_case import FOUNDER, MachinesCase, wipe
from s3_load import BUCKET, s3_client

GATE, MAINTENANCE = "ready?gate=true", "cluster?maintenance=true"
METRICS_PORT = 9740
# Inline, replicated or bundled, and striped.
OBJECTS = {f"{size}-{copy}": random.Random(size + copy).randbytes(size)
           for size in (100, 70_000, 2 << 20) for copy in range(3)}


def count_checks(machine):
    with contextlib.closing(http.client.HTTPConnection(machine.host, METRICS_PORT)) as connection:
        connection.request("GET", "/metrics")
        metrics = connection.getresponse().read().decode()
    return int(re.search(r'ballast_job_runs_total\{.*"stop_checks".*\} (\d+)', metrics)[1])


class MayStopTest(MachinesCase):
    def launch(self, *machines):
        peers = ",".join(machine.address for machine in self.machines.values())
        for machine in machines:
            machine.launch("--peers", peers, "--metrics-address", f":{METRICS_PORT}",
                           env={**FOUNDER, "BALLASTD_CLUSTER_SECRET": "the secret of this cluster"})

    def wait_ready(self, *machines):
        self.wait_for(f"{machines} are ready", lambda: {health(machine, GATE) for machine in machines} == {200})

    def assert_objects(self, machine):
        s3 = s3_client(machine)
        for key, data in OBJECTS.items():
            self.assertTrue(s3.get_object(Bucket=BUCKET, Key=key)["Body"].read() == data, key)

    def test_1_a_machine_of_a_healthy_cluster_may_stop(self):
        a, b, c = [self.machine(name) for name in "abc"]
        self.launch(a, b, c)
        self.wait_ready(a, b, c)
        a.output("ballast", "settings", "--heartbeat-interval", "2s")
        self.assertEqual(b.output("ballast", "machine", "may-stop", "--wait"), "b may stop\n")
        self.wait_for("new objects are striped", lambda: a.output("ballast", "protection"), lambda text: "2+1" in text)
        s3 = s3_client(a)
        for key, data in OBJECTS.items():
            s3.put_object(Bucket=BUCKET, Key=key, Body=data)
        self.wait_for("the maintenance check passes", lambda: health(c, MAINTENANCE) == 200)
        self.assert_one_line(a.run("ballast", "machine", "may-stop", "--wait", "z"), "there is no machine 'z'")

    def test_2_replacing_disks_as_fast_as_the_gate_allows_loses_nothing(self):
        a, b, c = self.named("abc")
        for machine in scaled([c], [c, a, b, c]):
            machine.kill()
            wipe(machine)
            self.launch(machine)
            self.wait_ready(machine)
        b.kill()
        self.wait_for("the others serve", lambda: health(a) == health(c) == 200)
        self.wait_ready(a)
        self.assert_objects(c)

    def test_3_no_second_machine_may_stop_until_the_first_is_back(self):
        a, b, c = self.named("abc")
        before = count_checks(a)
        self.assertEqual({health(a, MAINTENANCE) for _ in range(40)}, {412})
        self.assertLess(count_checks(a) - before, 30, "a refusal is reused")
        refused = a.run("ballast", "--json", "machine", "may-stop", "c")
        self.assertEqual((refused.returncode, json.loads(refused.stdout)["may_stop"]), (1, False))
        a.spawn("waiter", "ballast", "machine", "may-stop", "--wait")
        self.wait_for("the command waits", lambda: a.log("waiter"), lambda log: "lose their majority" in log)
        self.launch(b)
        self.assertEqual(a.wait_exit("waiter"), 0)

    @full_only
    def test_4_a_machine_that_is_stopping_is_not_counted_on(self):
        a, b = self.named("ab")
        b.stop()
        b.start("--shutdown-delay", "5m")
        a.output("ballast", "machine", "may-stop", "--wait")
        b.processes["ballastd"].terminate()
        self.wait_for("a must stay", lambda: a.run("ballast", "machine", "may-stop").stdout,
                      lambda text: "machine b is stopping" in text)

    @full_only
    def test_5_a_cluster_that_starts_degraded_becomes_ready(self):
        a, b, c = self.named("abc")
        a.output("ballast", "protection", "--wait")  # a replacement may have converted the stripes to replicas
        self.kill(a, b, c)
        self.launch(a, c)
        self.wait_ready(a, c)
        self.assert_objects(a)
        self.wait_for("the stripes need c", lambda: a.run("ballast", "machine", "may-stop", "c").stdout,
                      lambda text: "would have no readable copy" in text)
        self.assertEqual(a.run("ballast", "--timeout", "3s", "machine", "may-stop", "--wait").returncode, 1)

    @full_only
    def test_6_the_gate_fails_later_than_plain_readiness_without_a_leader(self):
        a, c = self.named("ac")
        c.processes["ballastd"].send_signal(signal.SIGSTOP)
        self.wait_for("readiness fails", lambda: health(a) == 503)
        self.assertEqual(health(a, GATE), 200)
        self.wait_for("the gate fails", lambda: health(a, GATE) == 503)
        c.processes["ballastd"].send_signal(signal.SIGCONT)
        self.wait_ready(a)

    @full_only
    def test_7_a_stopping_machine_without_a_seat_is_not_counted_on(self):
        a, b = self.named("ab")
        self.launch(b)
        for name in "defg":  # five voters, a learner and a spare
            self.machine(name).start("--join", a.invite(), "--shutdown-delay", "5m")
            self.wait_for_voters(list(self.machines.values()))
        self.wait_ready(*self.machines.values())
        a.output("ballast", "machine", "may-stop", "--wait")
        self.machines["g"].processes["ballastd"].terminate()
        self.wait_for("a must stay", lambda: a.run("ballast", "machine", "may-stop").stdout,
                      lambda text: "machine g is stopping" in text)


if __name__ == "__main__":
    machines_case.main()
