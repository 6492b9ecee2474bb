# SPDX-License-Identifier: Apache-2.0
"""Clusters whose processes are hosts of their own, so that the network between them can be cut. Network
namespaces joined by a switch are the hosts; they belong to namespaces of this process and vanish with
it, however it ends, and nobody else sees their names and addresses.

  without = enter_namespaces()               # first of all: it starts the program again
  cluster = HostCluster(folder, Network())
"""

import collections
import os
import shutil
import subprocess
import sys

from local_cluster import Cluster, ClusterError

INSIDE = "BALLAST_INSIDE_NAMESPACES"
TOOLS = ("unshare", "nsenter", "setpriv", "mount", "umount", "ip")
NOWHERE = "02:00:00:00:00:01"  # a hardware address that no host has


def run(*command):
    done = subprocess.run([str(word) for word in command], text=True, capture_output=True, timeout=30)
    if done.returncode != 0:
        raise ClusterError(f"{' '.join(map(str, command))}: {done.stderr.strip()}")


def enter_namespaces():
    """Starts this program again in network and mount namespaces of its own; returns only there, with
    "", or here, with the reason why there are none. Without root a user namespace may do."""
    if os.environ.get(INSIDE):
        return ""
    missing = [tool for tool in TOOLS if not shutil.which(tool)]
    if missing:
        return f"{', '.join(missing)} not installed"
    enter = ["unshare", "--mount", "--net"]
    if os.geteuid() != 0:
        enter += ["--user", "--map-root-user"]
    probe = subprocess.run(
        [*enter, "sh", "-c", "mount -t tmpfs none /run && ip link add hub type bridge && "
                             "ip netns add probe && nsenter --net=/run/netns/probe true"],
        capture_output=True, text=True)
    if probe.returncode != 0:
        return (probe.stderr.strip().splitlines() or ["no namespaces here"])[-1]
    sys.stdout.flush()
    os.environ[INSIDE] = "yes"
    os.execvp("unshare", [*enter, "--", sys.executable, "-B", *sys.argv])


class Network:
    """Hosts at one switch; the clients are one of them. What A sends to B is lost while A believes that
    B has a hardware address that nobody has: silently and in one direction, as in a bad switch."""

    CLIENTS = "10.77.0.254"

    def __init__(self):
        run("mount", "-t", "tmpfs", "none", "/run")  # where the names of namespaces lie
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "hub", "type", "bridge")
        run("ip", "addr", "add", f"{self.CLIENTS}/24", "dev", "hub")
        run("ip", "link", "set", "hub", "up")
        self.hosts = [self.CLIENTS]
        self._cuts = collections.Counter()  # (sender, receiver): how many faults want it so

    def add(self):
        """A new host: its address, which is also the name of its namespace."""
        number = len(self.hosts)
        host = f"10.77.0.{number}"
        run("ip", "netns", "add", host)
        run("ip", "link", "add", f"port{number}", "type", "veth", "peer", "name", "eth0",
            "netns", host)
        run("ip", "link", "set", f"port{number}", "master", "hub", "up")
        run("ip", "-n", host, "addr", "add", f"{host}/24", "dev", "eth0")
        run("ip", "-n", host, "link", "set", "lo", "up")
        run("ip", "-n", host, "link", "set", "eth0", "up")
        self.hosts.append(host)
        return host

    def set_link(self, host, up):
        """Plugs or unplugs the host's cable at the switch."""
        run("ip", "link", "set", f"port{self.hosts.index(host)}", "up" if up else "down")

    def cut(self, sender, receiver):
        self._cuts[sender, receiver] += 1
        self._neighbour(sender, receiver, "replace", "lladdr", NOWHERE, "nud", "permanent")

    def mend(self, sender, receiver):
        self._cuts[sender, receiver] -= 1
        if not self._cuts[sender, receiver]:
            self._neighbour(sender, receiver, "del")

    def _neighbour(self, sender, receiver, verb, *rest):
        place = ["ip"] if sender == self.CLIENTS else ["ip", "-n", sender]
        run(*place, "neigh", verb, receiver, *rest, "dev",
            "hub" if sender == self.CLIENTS else "eth0")


class HostCluster(Cluster):
    """Each process gets a host of `network`; without one, ports of this machine. On hosts, each has its credentials in
    FOLDER/credentials/NAME, where they outlive its disk."""

    def __init__(self, folder, network):
        super().__init__(folder, die_with_parent=network is None)
        self.network = network

    def host(self, name):
        return self.address(name).rsplit(":", 1)[0]

    def environment(self):
        credentials = {"BALLAST_CREDENTIALS": str(self._credentials("administrator"))} if self.network else {}
        return {**super().environment(), **credentials}

    def start_process(self, name, **environment):
        if self.network and not self._credentials(name).exists():
            if name.startswith("shardctl"):
                node = name.removeprefix("shardctl")
                shutil.move(self.path(name) / "security" if node in ("", "1") else self._credentials(f"shardctl-{node}"),
                            self._credentials(name))
            else:
                self.ballast("--timeout=3m", "credentials", "--role", "node", "--name", name,
                             "--out", self._credentials(name))
        super().start_process(name, **environment)

    def _credentials(self, name):
        return self.folder / "credentials" / name

    def _run_format(self, binary, *arguments):
        founds = self.network and binary == "shardctl" and not self.state["cluster_id"]
        return super()._run_format(binary, *arguments, *(["--out", self.folder / "credentials"] if founds else []))

    def _next_address(self, kind):
        if not self.network:
            return super()._next_address(kind)
        return f"{self.network.add()}:7000"

    def _command(self, name):
        command = super()._command(name)
        if not self.network:
            return command
        return ["nsenter", f"--net=/run/netns/{self.host(name)}", "--",
                "setpriv", "--pdeathsig", "KILL", "--", *command, "--credentials", self._credentials(name)]
