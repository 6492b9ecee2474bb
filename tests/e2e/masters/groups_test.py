# SPDX-License-Identifier: Apache-2.0
"""Three masters and three shard controllers, on real processes: any one may go, and nobody notices."""

import json
import subprocess
import threading
import unittest

from cluster_case import ClusterCase, full_only, poll_until, scaled

MIB = 1 << 20
PAUSE_SECONDS = scaled(0.5, 0)


class Clients:
    """Put, overwrite and get objects of both kinds, each client its own, until stopped. What was
    acknowledged is compared at once, and every call must succeed."""

    def __init__(self, case, count=scaled(2, 3)):
        self.case = case
        self.failures = []
        self.calls = 0
        self.last = {}
        self._stopped = threading.Event()
        self._threads = [threading.Thread(target=self._work, args=(number,))
                         for number in range(count)]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._stopped.set()
        for thread in self._threads:
            thread.join()

    def run(self, *arguments, data=None):
        cluster = self.case.cluster
        done = subprocess.run([cluster.binaries / "ballast", *arguments], input=data,
                              env=cluster.environment(), capture_output=True, timeout=900)
        self.calls += 1
        if done.returncode != 0:
            self.failures.append((arguments, done.stderr.decode(errors="replace")))
        return done.stdout

    def _work(self, client):
        turn = 0
        while not self._stopped.wait(turn and PAUSE_SECONDS):
            turn += 1
            key = f"clients/{client}-{turn % 5}"
            data = self.case.random_bytes(100 if turn % 2 else MIB, client * 1000 + turn)
            self.run("put", "--quiet", "-", key, data=data)
            self.last[key] = data
            if self.run("get", key, "-") != data:
                self.failures.append((key, "other bytes"))


class GroupsTest(ClusterCase):
    SERVERS = 3
    MASTERS = 3

    def leader(self):
        found = []
        poll_until(lambda: found.append(self.cluster.leading_master()) or found[-1], 10,
                   "no master leads")
        return found[-1]

    def check(self, clients):
        self.assertEqual(clients.failures, [])
        self.assert_stored(clients.last)

    def torment(self, *faults):
        """Each fault takes the leading master away while clients work; it comes back after the next
        one leads and has been used."""
        with Clients(self) as clients:
            for fault in faults:
                poll_until(lambda: clients.calls > 6, 10, "clients do nothing")
                leader = self.leader()
                fault(leader)
                self.assertNotEqual(self.leader(), leader)
                clients.calls = 0
                poll_until(lambda: clients.calls > 6, 10, "clients do nothing")
                if self.cluster.pid(leader):
                    self.cluster.resume_process(leader)
                else:
                    self.cluster.start_process(leader)
        self.check(clients)

    def test_a_leading_master_that_dies(self):
        self.torment(*[self.cluster.kill_process] * scaled(1, 2))
        for name in self.cluster.names("master"):
            self.assertNotIn("to=dead", self.cluster.log(name), "no chunk server was away")

    @full_only
    def test_a_leading_master_that_stops_or_freezes(self):
        self.torment(self.cluster.stop_process, self.cluster.pause_process)

    def test_shard_controllers_that_die(self):
        with Clients(self) as clients:
            for name in self.cluster.names("shardctl"):
                self.cluster.kill_process(name)
                self.cluster.ballast("settings", "--grace", "5m", "--timeout", "300s")
                self.cluster.start_process(name)
            # Objects need none of them.
            for name in self.cluster.names("shardctl"):
                self.cluster.kill_process(name)
            clients.calls = 0
            poll_until(lambda: clients.calls > 6, 30, "clients do nothing")
            self.cluster.start_all()
        self.check(clients)
        settings = json.loads(self.cluster.ballast("settings", "--json").stdout)
        self.assertEqual(settings["grace_ms"], 300_000)

    def test_a_master_without_its_majority_invents_nothing(self):
        self.put("kept", b"before")
        leader = self.leader()
        others = [name for name in self.cluster.names("master") if name != leader]
        for name in others:
            self.cluster.kill_process(name)
        source = self.scratch / "new"
        source.write_bytes(b"after")
        done = self.cluster.ballast("put", source, "kept", "--timeout", "3s", check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("leader", done.stderr)
        done = self.cluster.ballast("get", "kept", "-", "--timeout", "3s", check=False)
        self.assertEqual(done.returncode, 1, "it may be an old value")
        self.cluster.start_process(others[0])
        self.assertIn(self.get("kept"), (b"before", b"after"))

    def test_a_master_whose_disk_is_lost(self):
        objects = {f"disk/{number}": self.random_bytes(MIB if number % 4 == 0 else 50, number)
                   for number in range(12)}
        self.put_all(objects)
        for lost in self.cluster.names("master"):
            self.cluster.kill_process(lost)
            self.cluster.replace_folder(lost)
            self.cluster.start_process(lost)
            poll_until(lambda: "raft.caught_up" in self.cluster.log(lost), 30,
                       f"{lost} does not come back")
        # None of the folders of the beginning is left.
        self.cluster.kill_process(self.leader())
        self.assert_stored(objects)

    def test_all_at_once(self):
        self.put("all", b"here")
        for name in self.cluster.names():
            self.cluster.kill_process(name)
        self.cluster.start_all()
        self.assertEqual(self.get("all"), b"here")


@full_only
class GrowthTest(ClusterCase):
    SERVERS = 3

    def test_one_master_becomes_three(self):
        objects = {f"objects/{number}": self.random_bytes(MIB if number % 4 == 0 else 50, number)
                   for number in range(12)}
        self.put_all(objects)
        self.cluster.grow(3)
        for name in (*self.cluster.names("shardctl"), *self.cluster.names("master")):
            poll_until(lambda: "raft.caught_up" in self.cluster.log(name), 30, name)
        self.assert_stored(objects)
        for name in ("shardctl", "master1"):  # who had everything
            self.cluster.kill_process(name)
        self.put("after", b"it")
        self.assert_stored(objects)


if __name__ == "__main__":
    unittest.main()
