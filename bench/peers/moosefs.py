# SPDX-License-Identifier: Apache-2.0
"""MooseFS 3 on this machine: a master and its chunk servers below one folder, with the settings that
it comes with, but for addresses, folders and the user, and that it does not raise its own priority."""

import contextlib
import grp
import os
import pwd
import socket
import subprocess
import sys
from pathlib import Path

from local_cluster import free_ports, poll_until


def own_address():
    """An address of this machine that is not 127.0.0.1, which MooseFS refuses. Nothing is sent."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.connect(("192.0.2.1", 9))
        return probe.getsockname()[0]


class MooseFs:
    """`root` is where its packages were unpacked."""

    def __init__(self, folder, root, servers):
        self.folder = Path(folder)
        self.library = next(Path(root).glob("usr/lib/*/libmfsio.so.1"))
        self.processes = {}
        address = own_address()
        ports = free_ports(3 + servers, address)
        self.master = f"{address}:{ports[0]}"
        (self.folder / "exports").write_text(f"{address} / rw,alldirs,maproot=0:0\n")
        (self.folder / "topology").touch()
        state = self.folder / "master"
        state.mkdir()
        (state / "metadata.mfs").write_text("MFSM NEW")
        try:
            self._start("master", Path(root) / "usr/sbin/mfsmaster", {
                "DATA_PATH": state, "EXPORTS_FILENAME": self.folder / "exports",
                "TOPOLOGY_FILENAME": self.folder / "topology",
                "MATOCL_LISTEN_HOST": address, "MATOCL_LISTEN_PORT": ports[0],
                "MATOCS_LISTEN_HOST": address, "MATOCS_LISTEN_PORT": ports[1],
                "MATOML_LISTEN_HOST": address, "MATOML_LISTEN_PORT": ports[2],
                # Copies are not begun in the first minute: nobody wants to wait for that.
                "REPLICATIONS_DELAY_INIT": 0})
            self._wait_for_log("master", "daemon initialized properly", 1)
            for number, port in enumerate(ports[3:], 1):
                name = f"chunkserver{number}"
                (self.chunks(name)).mkdir(parents=True)
                (self.folder / f"{name}.disks").write_text(f"{self.chunks(name)}\n")
                self._start(name, Path(root) / "usr/sbin/mfschunkserver", {
                    "DATA_PATH": self.folder / name,
                    "HDD_CONF_FILENAME": self.folder / f"{name}.disks",
                    "MASTER_HOST": address, "MASTER_PORT": ports[1],
                    "MASTER_RECONNECTION_DELAY": 1,  # the first try comes too early
                    "CSSERV_LISTEN_HOST": address, "CSSERV_LISTEN_PORT": port})
            self._wait_for_log("master", "chunkserver register end", servers)
        except BaseException:
            self.stop()
            raise

    def chunks(self, name):
        return self.folder / name / "chunks"

    def chunk_servers(self):
        return [name for name in self.processes if name != "master"]

    def kill(self, name):
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def stop(self):
        for name in list(self.processes):
            self.kill(name)

    def whole_copies(self, size):
        """How many chunk files of living servers hold at least so many bytes; a copy under way holds
        fewer."""
        while True:
            with contextlib.suppress(FileNotFoundError):  # a copy is renamed when it is whole
                return sum(file.stat().st_blocks * 512 >= size for name in self.chunk_servers()
                           for file in self.chunks(name).rglob("chunk_*.mfs"))

    def _start(self, name, program, settings):
        lines = {"WORKING_USER": pwd.getpwuid(os.geteuid()).pw_name,
                 "WORKING_GROUP": grp.getgrgid(os.getegid()).gr_name,
                 "NICE_LEVEL": os.nice(0), **settings}
        configuration = self.folder / f"{name}.cfg"
        configuration.write_text("".join(f"{key} = {value}\n" for key, value in lines.items()))
        with open(self.folder / f"{name}.log", "wb") as log:
            self.processes[name] = subprocess.Popen(
                [program, "-f", "-c", configuration, "start"], stdout=log, stderr=log)

    def _wait_for_log(self, name, text, count):
        log = self.folder / f"{name}.log"

        def there():
            if self.processes[name].poll() is not None:
                sys.exit(f"MooseFS: {name} has ended:\n{log.read_text()}")
            return log.read_text().count(text) >= count
        poll_until(there, 60, f"MooseFS: {name}: {text}")
