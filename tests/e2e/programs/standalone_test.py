# SPDX-License-Identifier: Apache-2.0
"""ballastd: a whole store in one process, on folders that the separate programs can go on with."""

import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster_case import BINARIES, CALL_SECONDS, poll_until
from local_cluster import free_ports

PORTS = 8  # in a row: shard controller, master, chunk servers


class StandaloneTest(unittest.TestCase):

    def setUp(self):
        self.scratch = Path(tempfile.mkdtemp(prefix="ballast-e2e-",
                                             dir=os.environ.get("BALLAST_SCRATCH")))
        self.addCleanup(shutil.rmtree, self.scratch, ignore_errors=True)
        self.disks = [self.scratch / "disk1", self.scratch / "disk2"]
        self.ports = free_ports(PORTS)[0]
        self.cluster = None  # instead of the first port

    def address(self, behind=0):
        return f"127.0.0.1:{self.ports + behind}"

    def begin(self, program, *arguments, **options):
        """A program that runs until it is told to end, or until the test is over."""
        with open(self.scratch / "log", "ab") as log:
            process = subprocess.Popen([BINARIES / program, *map(str, arguments)], text=True,
                                       stderr=log, **options)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def start(self, *disks, flags=()):
        """A running store, and what it says."""
        process = self.begin("ballastd", "--listen", "127.0.0.1:0", "--cluster-address",
                             self.address(), *flags, *disks, stdout=subprocess.PIPE)
        self.addCleanup(process.stdout.close)
        said = []
        while not said or "ballast status" not in said[-1]:
            line = process.stdout.readline()
            self.assertTrue(line, (self.scratch / "log").read_text())
            said.append(line)
        return process, "".join(said)

    def stop(self, process):
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(CALL_SECONDS), 0)

    def ballast(self, *arguments, data=None):
        done = subprocess.run([BINARIES / "ballast", "--cluster", self.cluster or self.address(), *arguments],
                              input=data, capture_output=True, timeout=CALL_SECONDS, check=False,
                              env={**os.environ, "XDG_CACHE_HOME": str(self.scratch)})
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def refused(self, *arguments):
        """The only line of error."""
        done = subprocess.run([BINARIES / "ballastd", "--listen", "127.0.0.1:0",
                               *map(str, arguments)], text=True, capture_output=True,
                              timeout=CALL_SECONDS, check=False)
        self.assertIn(done.returncode, (1, 2))
        errors = [line for line in done.stderr.splitlines() if line.startswith("ballastd: ")]
        self.assertEqual(len(errors), 1, done.stderr)
        return errors[0]

    def test_what_was_stored_outlives_the_process_and_its_being_one(self):
        large, small = os.urandom(3_000_000), b"a few bytes"
        process, said = self.start(*self.disks)
        self.assertIn("2 copies of each object, on 2 disks", said)
        self.ballast("put", "-", "large", data=large)
        self.ballast("put", "-", "small", data=small)
        self.assertEqual(self.ballast("ls"), b"large\nsmall\n")
        self.assertEqual({server["name"] for server in json.loads(self.ballast("disk", "list", "--json"))},
                         set(map(str, self.disks)))

        process.kill()
        process.wait()
        process, said = self.start(*reversed(self.disks))
        self.assertNotIn("secret key", said)
        self.assertEqual(self.ballast("get", "large", "-"), large)
        self.assertEqual(self.ballast("get", "small", "-"), small)
        self.stop(process)

        self.ports = free_ports(PORTS)[0]
        process, said = self.start(*self.disks)
        self.assertEqual(self.ballast("get", "large", "-"), large, "under another address")
        self.stop(process)

        self.begin("shardctl", "run", "--folder", self.disks[0] / "shardctl")
        self.begin("master", "run", "--folder", self.disks[0] / "master",
                   "--shardctl", self.address())
        self.begin("chunkserver", "run", "--folder", self.disks[1] / "chunkserver",
                   "--shardctl", self.address(), "--listen", self.address(7))
        self.assertEqual(self.ballast("get", "large", "-"), large)
        self.assertEqual(self.ballast("get", "small", "-"), small)

    def test_it_grows_to_three_masters_and_outlives_its_first_machine(self):
        data = os.urandom(200_000)
        process, _ = self.start(self.disks[0])
        self.ballast("put", "-", "small", data=b"in the masters' log")
        cluster_id = json.loads(self.ballast("status", "--json"))["cluster_id"]
        self.stop(process)
        ports = free_ports(6)
        others = [f"127.0.0.1:{port}" for port in ports]
        controllers = [self.address(), *others[:2]]
        voters = {"shardctl": controllers, "master": [self.address(1), *others[2:4]]}
        for service, addresses in voters.items():
            named = ",".join(f"{node}={address}" for node, address in enumerate(addresses, 1))
            subprocess.run([BINARIES / service, "grow", "--folder", self.disks[0] / service, "--voters", named],
                           check=True, capture_output=True)
            for node in (2, 3):
                folder = self.scratch / f"{service}{node}"
                subprocess.run([BINARIES / service, "format", "--folder", folder, "--cluster-id", cluster_id,
                                "--node-id", str(node), "--voters", named], check=True, capture_output=True)
        shardctl = ["--shardctl", ",".join(controllers)]
        for node in (2, 3):
            self.begin("shardctl", "run", "--folder", self.scratch / f"shardctl{node}")
            self.begin("master", "run", "--folder", self.scratch / f"master{node}", *shardctl)
        for number in (4, 5):
            folder = self.scratch / f"chunks{number}"
            subprocess.run([BINARIES / "chunkserver", "format", "--folder", folder, "--cluster-id", cluster_id,
                            *shardctl], check=True, capture_output=True)
            self.begin("chunkserver", "run", "--folder", folder, "--listen", others[number], *shardctl)
        process, _ = self.start(self.disks[0])

        def alive():
            return [one["liveness"] for one in json.loads(self.ballast("disk", "list", "--json"))].count("alive")
        poll_until(lambda: alive() == 3, 30, "the chunk servers do not come")
        self.ballast("put", "--replicas", "3", "-", "large", data=data)
        self.assertEqual(self.ballast("get", "small", "-"), b"in the masters' log")
        process.kill()
        process.wait()
        self.cluster = ",".join(controllers)
        self.assertEqual(self.ballast("get", "large", "-"), data)
        self.assertEqual(self.ballast("get", "small", "-"), b"in the masters' log")
        self.ballast("put", "--replicas", "2", "-", "new", data=data)

    def test_the_first_key_is_shown_once_and_others_are_made_and_removed(self):
        _, said = self.start(self.disks[0], flags=("--access-key", "first", "--secret-key", "known-to-all"))
        self.assertIn("1 copy of each object, on 1 disk: what a disk holds is lost with it", said)
        self.assertRegex(said, r"access key +first\n")
        self.assertNotIn("known-to-all", said)
        made = json.loads(self.ballast("key", "create", "--read-only", "--bucket", "a", "--bucket",
                                       "b", "--json"))
        self.assertEqual((made["read_only"], made["buckets"]), (True, ["a", "b"]))
        self.assertEqual(len(made["secret"]), 40)
        listed = json.loads(self.ballast("key", "list", "--json"))
        self.assertEqual({key["id"] for key in listed}, {"first", made["id"]})
        self.assertNotIn("secret", "".join(listed[0]))
        self.ballast("key", "remove", made["id"])
        self.assertNotIn(made["id"].encode(), self.ballast("key", "list"))
        self.assertEqual(self.ballast("ls"), b"")
        self.assertIn(b"first", self.ballast("ls", ".ballast/"))

    def test_a_disk_that_is_missing_is_named_and_may_be_done_without(self):
        data = os.urandom(100_000)
        process, _ = self.start(*self.disks)
        self.ballast("put", "-", "key", data=data)
        self.assertIn("another process is using the directory",
                      self.refused("--cluster-address", self.address(), *self.disks))
        self.stop(process)
        self.disks[1].rename(self.scratch / "away")
        self.assertIn(f"{self.disks[1]} was a disk of this store",
                      self.refused("--cluster-address", self.address(), self.disks[0]))
        process, _ = self.start(self.disks[0], flags=["--degraded"])
        self.assertEqual(self.ballast("get", "key", "-"), data)
        self.stop(process)
        self.assertIn(f"{self.disks[0]} was a disk of this store", self.refused(self.scratch / "away"))

    def test_a_port_that_is_taken_and_a_disk_of_another_store_are_named(self):
        with socket.create_server(("127.0.0.1", self.ports)):
            self.assertIn(f"{self.address()}: the port is in use",
                          self.refused("--cluster-address", self.address(), self.disks[0]))
        process, _ = self.start(self.disks[0])
        self.stop(process)
        process, _ = self.start(self.disks[1])
        self.stop(process)
        self.assertIn(f"{self.disks[1]} belongs to a different store",
                      self.refused("--cluster-address", self.address(), *self.disks))


if __name__ == "__main__":
    unittest.main(verbosity=2)
