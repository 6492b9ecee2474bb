# SPDX-License-Identifier: Apache-2.0
"""A server that others could not reach says so at its start, with the flag that mends it."""

import contextlib
import shutil
import socket
import subprocess
import threading
import unittest

from cluster_case import CALL_SECONDS, ClusterCase, poll_until

ELSEWHERE = "192.0.2.77:7400"  # for documentation: no machine has it


class PortMapping(threading.Thread):
    """As a container engine does it: a port that leads to another one. With no target it is closed."""

    def __init__(self, target):
        super().__init__(daemon=True)
        self.target = target
        self.door = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.door.getsockname()[1]

    def run(self):
        with contextlib.suppress(OSError):
            while True:
                here = self.door.accept()[0]
                host, port = self.target.rsplit(":", 1)
                there = socket.create_connection((host, int(port)))
                for one, other in ((here, there), (there, here)):
                    threading.Thread(target=self.pump, args=(one, other), daemon=True).start()

    @staticmethod
    def pump(source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)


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

    @staticmethod
    def free_port():
        with socket.create_server(("127.0.0.1", 0)) as free:
            return free.getsockname()[1]

    def test_masters_that_nobody_could_reach(self):
        port = self.free_port()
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
        listen = f"127.0.0.1:{self.free_port()}"
        mapping = PortMapping(listen)
        mapping.start()
        with open(self.scratch / "log", "wb") as log:
            server = subprocess.Popen(
                [self.cluster.binaries / "chunkserver", "run", "--folder", self.new_folder(),
                 "--listen", listen, "--advertise", mapping.address, "--shardctl",
                 self.cluster.shardctl], stdout=log, stderr=log)
        try:
            poll_until(lambda: self.cluster.alive_servers() == self.SERVERS + 1, 30, "it is in use")
            self.assertIn(mapping.address, self.cluster.ballast("servers").stdout)
        finally:
            server.terminate()
            server.wait()
            mapping.door.close()


if __name__ == "__main__":
    unittest.main(verbosity=2)
