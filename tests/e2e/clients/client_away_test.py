# SPDX-License-Identifier: Apache-2.0
"""What the clients do while a part of the cluster is away: they go on with the rest, for as long as they
were told."""

import json
import re
import shutil
import signal
import subprocess
import sys
import unittest

from cluster_case import TOP, ClusterCase

PYTHON = sys.executable


class AwayTest(ClusterCase):
    SERVERS = 2
    SETTINGS = {"heartbeat-interval": "1s", "min-replicas": "1", "default-replicas": "2"}

    def begin(self, *arguments, **environment):
        return subprocess.Popen([self.cluster.binaries / "ballast", *map(str, arguments)],
                                env={**self.cluster.environment(), **environment}, text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def run_ballast(self, *arguments):
        return self.cluster.ballast(*arguments, check=False, timeout=120)

    def test_objects_are_there_while_the_shard_controller_is_not(self):
        data = self.random_bytes(3 << 20, 1)
        self.put("here/k", data)
        for stop in (self.cluster.kill_process, self.cluster.pause_process):
            stop("shardctl")
            self.assert_same(self.get("here/k"), data)
            self.put("here/new", data)
            self.assert_same(self.get("here/new"), data)
            self.assertEqual(self.cluster.ballast("ls", "here/").stdout, "here/k\nhere/new\n")
            self.cluster.ballast("stat", "here/new")
            self.cluster.ballast("explain", "here/new")
            self.cluster.ballast("rm", "here/new")
            self.assertEqual(len(json.loads(self.cluster.ballast("disk", "list", "--json").stdout)), 2)
            status = self.run_ballast("status", "-v")
            self.assertEqual(status.returncode, 1)
            self.assertIn("shardctl  NO ANSWER", status.stdout)
            self.assertIn("2 alive", status.stdout)
            self.assertIn("no shard controller responds", status.stderr)
            refused = self.run_ballast("settings", "--grace", "9m", "--timeout", "1s")
            self.assertEqual(refused.returncode, 1)
            self.cluster.resume_process("shardctl")
            self.cluster.start_all()
            self.cluster.wait_ready()

    def test_whoever_has_never_seen_the_cluster_waits_as_long_as_told(self):
        self.put("new/k", b"x")
        self.cluster.kill_process("shardctl")
        waiting = self.begin("ls", "new/", "--timeout", "60s",
                             XDG_CACHE_HOME=str(self.scratch / "empty"))
        # It says that it waits, and would have given up after 5 s if it had not been told otherwise.
        self.assertIn("no shard controller responds", waiting.stderr.readline())
        unpatient = self.begin("ls", XDG_CACHE_HOME=str(self.scratch / "empty"))
        self.assertEqual(unpatient.wait(60), 1)
        unpatient.communicate()
        self.cluster.start_process("shardctl")
        out, err = waiting.communicate(timeout=60)
        self.assertEqual((waiting.returncode, out), (0, "new/k\n"), err)

    def test_a_cluster_that_took_the_addresses_over_is_not_touched(self):
        cache = self.scratch / "foreign"
        shutil.copytree(self.cluster.folder / "cache", cache, dirs_exist_ok=True)
        (file,) = (cache / "ballast").iterdir()
        text = file.read_bytes()
        self.assertIn(self.cluster.state["cluster_id"].encode(), text)
        file.write_bytes(text[:-1] + bytes([text[-1] ^ 1]))
        self.cluster.kill_process("shardctl")
        damaged = self.begin("ls", "--timeout", "1s", XDG_CACHE_HOME=str(cache))
        self.assertIn("no shard controller responds", damaged.communicate()[1])
        self.assertEqual(damaged.returncode, 1)

    def test_the_time_that_was_given_is_used(self):
        self.put("late/k", b"x")
        self.cluster.kill_process("master1")
        failed = self.run_ballast("stat", "late/k", "--timeout", "6s")
        self.assertEqual(failed.returncode, 1)
        tried = re.search(r"after \d+ tries in ([\d.]+)s", failed.stderr)
        self.assertGreater(float(tried[1]), 5, failed.stderr)
        self.assertNotIn("retrying for 0", failed.stderr)
        status = self.run_ballast("status", "-v")
        self.assertEqual(status.returncode, 1)
        self.assertIn("NO LEADER", status.stdout)
        self.assertIn("group 1 has no leader", status.stderr)
        self.assertEqual(self.run_ballast("status", "--json").returncode, 1)
        summary = self.run_ballast("status")
        self.assertEqual(summary.returncode, 1)
        self.assertRegex(summary.stdout, r"(?s)\AFAILING: .*\nstored +not known.*\ncritical .*start or reconnect")

    def test_an_interrupt_ends_the_wait_for_a_cluster(self):
        self.cluster.kill_process("shardctl")
        waiting = self.begin("ls", "--timeout", "10m", XDG_CACHE_HOME=str(self.scratch / "none"))
        waiting.stderr.readline()
        waiting.send_signal(signal.SIGINT)
        self.assertEqual(waiting.wait(60), 130)
        waiting.communicate()

    @unittest.skipUnless(shutil.which("grpc_python_plugin"), "needs ./dev setup")
    def test_python_notices_soon_that_a_master_is_back(self):
        """A client that has seen the master go is not far behind programs that begin when it is back. Slow
        machines are slow for both: what is counted is how many of these come first."""
        library = f"import sys; sys.path.insert(0, {str(TOP / 'examples/python')!r})\n"
        connect = f"from ballast_client import Client\nwith Client({self.cluster.shardctl!r}) as client:\n"
        script = (library + connect +
                  "    client.put('back/k', b'x')\n"
                  "    print('ready', flush=True)\n"
                  "    sys.stdin.readline()\n"
                  "    client.stat('back/k')\n")
        environment = {**self.cluster.environment(),
                       "BALLAST_PYTHON_STUBS": str(self.scratch / "stubs")}
        with subprocess.Popen([PYTHON, "-B", "-c", script], env=environment, text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
            self.assertEqual(client.stdout.readline(), "ready\n")
            self.cluster.kill_process("master1")
            client.stdin.write("\n")
            client.stdin.flush()
            self.run_ballast("stat", "back/k", "--timeout", "500ms")
            self.cluster.start_process("master1")
            first = 0
            while client.poll() is None:
                subprocess.run([PYTHON, "-B", "-c", library + connect + "    client.stat('back/k')"],
                               env=environment, check=True)
                first += 1
            self.assertEqual(client.returncode, 0)
        self.assertLess(first, 10)


if __name__ == "__main__":
    unittest.main(verbosity=2)
