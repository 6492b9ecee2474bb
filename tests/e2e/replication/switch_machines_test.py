# SPDX-License-Identifier: Apache-2.0
"""`replicate switch`, `return` and `takeover` between two clusters of three machines."""

import concurrent.futures
import itertools
import os
import threading

import machines_case
from admin_case import HttpCaller
from cluster_case import full_only
from machine_faults import leave_free
from machines_case import FOUNDER, MachinesCase
from s3_errors import error_code
from s3_load import ACCESS_KEY, BUCKET, SECRET_KEY, s3_client
from s3_stores import WAIT_LIMIT
from whole_store import SECRET

AWAY_KEYS = ("away-root", "the-copys-secret")
AWAY_FLAGS = ("--key", AWAY_KEYS[0], "--secret-file", "secret")


@full_only
class SwitchMachinesTest(MachinesCase):
    DISK_SIZE = "256M"
    written = {}

    def form(self, names, environment):
        machines = [self.machine(name) for name in names]
        machines[0].start(env=environment)
        for machine in machines[1:]:
            machine.start("--join", machines[0].invite())
        self.wait_for_voters(machines)
        return machines

    def apps(self, names):
        return [s3_client(machine, "app", SECRET) for machine in self.named(names)]

    def write(self, s3):
        key, body = os.urandom(8).hex(), os.urandom(20_000)
        if (code := error_code(s3.put_object, Bucket=BUCKET, Key=key, Body=body)) == "ok":
            self.written[key] = body
        return code

    def move_under_load(self, command, name):
        """The application keeps trying all six endpoints."""
        apps, stop = itertools.cycle(self.apps("axbycz")), threading.Event()

        def write():
            while not stop.wait(0.05):
                self.write(next(apps))
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writing = pool.submit(write)
            try:
                # A busy machine may not catch up in time, which leaves the writes where they were.
                done = self.wait_for("the copy catches up", lambda: self.machines[name].run(
                    "ballast", "replicate", command, *AWAY_FLAGS, "--url", self.machines["a"].url),
                    lambda done: "does not catch up" not in done.stderr)
            finally:
                stop.set()
            writing.result()
        self.assertEqual(done.returncode, 0, done)

    def assert_has_all(self, names):
        for s3, (key, body) in zip(itertools.cycle(self.apps(names)), self.written.items()):
            self.assertTrue(s3.get_object(Bucket=BUCKET, Key=key)["Body"].read() == body, key)

    def assert_moved(self, names, retired, *retired_keys):
        self.assertEqual({self.write(s3) for s3 in self.apps(names)}, {"ok"})
        self.assertNotIn("ok", {self.write(s3) for s3 in self.apps(retired)})
        self.assertEqual({self.write(s3_client(one, *retired_keys)) for one in self.named(retired)}, {"StoreMoved"})
        self.assert_has_all(names)

    def test_1_a_switch_loses_no_write_of_any_endpoint(self):
        home = self.form("abc", FOUNDER)
        away = self.form("xyz", {"BALLASTD_ACCESS_KEY": AWAY_KEYS[0], "BALLASTD_SECRET_KEY": AWAY_KEYS[1]})
        for machine in home:
            (machine.home / "secret").write_text(AWAY_KEYS[1])
        HttpCaller(home[0].url, ACCESS_KEY, SECRET_KEY).admin("ImportIdentities", {"identities": {"users": [
            {"name": "app", "secret": SECRET, "minio_rules": True, "policies": {"names": ["readwrite"]}}]}})
        home[0].output("ballast", "destination", "add", "away", away[1].url, *AWAY_FLAGS, "--allow-plaintext")
        home[0].output("ballast", "replicate", "add", "--all", "away")
        home[0].output("ballast", "replicate", "wait", "--limit", WAIT_LIMIT)
        self.assertEqual({self.write(s3) for s3 in self.apps("abc")}, {"ok"})
        self.move_under_load("switch", "b")
        self.assert_moved("xyz", "abc")

    def test_2_another_machine_runs_the_return(self):
        self.move_under_load("return", "c")
        self.assert_moved("abc", "xyz", *AWAY_KEYS)

    def test_3_a_full_copy_takes_over_without_its_leader(self):
        self.machines["a"].output("ballast", "replicate", "wait", "--limit", WAIT_LIMIT)
        for machine in self.named("xyz"):
            leave_free(machine.disks[0] / "other-files", 30 << 20)  # less than chunk servers keep free
        self.wait_for("the copy is full", lambda: self.machines["x"].run("ballast", "status").stdout,
                      lambda status: "is full" in status)
        leader = self.wait_for("there is a leader", self.machines["x"].leader)
        for machine in self.named("abc" + leader):
            machine.kill()
        others = "xyz".replace(leader, "")
        self.machines[others[0]].output("ballast", "replicate", "takeover")
        self.assert_has_all(others)


if __name__ == "__main__":
    machines_case.main()
