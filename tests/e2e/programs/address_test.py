# SPDX-License-Identifier: Apache-2.0
"""A server that others could not reach says so at its start, with the flag that mends it."""

import shutil
import subprocess
import unittest

from cluster_case import CALL_SECONDS, ClusterCase, poll_until
from local_cluster import free_ports
from tcp_relay import TcpRelay

ELSEWHERE = "192.0.2.77:7400"  # for documentation: no machine has it


class AddressTest(ClusterCase):
    SERVERS = 2

    def refused(self, program, *arguments):
        """Its only line of error; misuse is exit code 2."""
        done = subprocess.run([self.cluster.binaries / program, *map(str, arguments)], text=True,
                              capture_output=True, timeout=CALL_SECONDS, check=False)
        self.assertEqual(done.returncode, 2, done.stderr)
        errors = [line for line in done.stderr.splitlines() if line.startswith(f"{program}: ")]
        self.assertEqual(len(errors), 1, done.stderr)
        return errors[0]

    def new_folder(self):
        folder = self.scratch / "new"
        shutil.rmtree(folder, ignore_errors=True)
        subprocess.run([self.cluster.binaries / "chunkserver", "format", "--folder", folder,
                        "--cluster-id", self.cluster.state["cluster_id"]], check=True,
                       capture_output=True)
        return folder

    def test_chunk_servers_that_nobody_could_reach(self):
        other = self.cluster.address("chunkserver1")
        here = self.cluster.shardctl
        for listen, advertise, shardctl, why in (
                ("0.0.0.0:0", "", here, "wildcard address"),
                ("[::]:0", "", here, "wildcard address"),
                ("127.0.0.1:0", "0.0.0.0:7600", here, "wildcard address"),
                ("127.0.0.1:0", "", ELSEWHERE, ELSEWHERE),
                ("127.0.0.1:0", "no-such-host.invalid:7600", here, "cannot be resolved"),
                ("127.0.0.1:0", other, here, "a different server"),
                ("127.0.0.1:0", "127.0.0.1:1", here, "nothing responds")):
            with self.subTest(listen=listen, advertise=advertise, shardctl=shardctl):
                line = self.refused("chunkserver", "run", "--folder", self.new_folder(), "--listen",
                                    listen, "--shardctl", shardctl,
                                    *(["--advertise", advertise] if advertise else []))
                self.assertIn(why, line)
                self.assertIn("--advertise HOST:PORT", line)

    def test_masters_that_nobody_could_reach(self):
        port = free_ports(1)[0]
        for voter, shardctl, why in (
                (f"0.0.0.0:{port}", self.cluster.shardctl, "wildcard address"),
                (f"no-such-host.invalid:{port}", self.cluster.shardctl, "cannot be resolved"),
                (f"127.0.0.1:{port}", ELSEWHERE, ELSEWHERE)):
            with self.subTest(voter=voter, shardctl=shardctl):
                folder = self.scratch / "master"
                shutil.rmtree(folder, ignore_errors=True)
                form = ["format", "--folder", folder, "--cluster-id", self.cluster.state["cluster_id"],
                        "--shards", self.SHARDS, "--group", 2, "--voters", f"1={voter}"]
                subprocess.run([self.cluster.binaries / "master", *map(str, form)], check=True)
                line = self.refused("master", "run", "--folder", folder, "--listen",
                                    f"127.0.0.1:{port}", "--shardctl", shardctl)
                self.assertIn(why, line)
                self.assertIn("--voters", line)

    def test_a_mapped_port_is_fine(self):
        port = free_ports(1)[0]
        mapped = f"127.0.0.1:{self.enterContext(TcpRelay(port)).port}"
        with open(self.scratch / "log", "wb") as log:
            server = subprocess.Popen(
                [self.cluster.binaries / "chunkserver", "run", "--folder", self.new_folder(),
                 "--listen", f"127.0.0.1:{port}", "--advertise", mapped, "--shardctl",
                 self.cluster.shardctl], stdout=log, stderr=log)

        def is_in_use():
            self.assertIsNone(server.poll(), (self.scratch / "log").read_text())
            return self.cluster.alive_servers() == self.SERVERS + 1

        try:
            poll_until(is_in_use, 30, "it is in use")
            self.assertIn(mapped, self.cluster.ballast("disk", "list").stdout)
        finally:
            server.terminate()
            server.wait()


if __name__ == "__main__":
    unittest.main(verbosity=2)
