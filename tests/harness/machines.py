# SPDX-License-Identifier: Apache-2.0
"""Machines for tests and benchmarks of clusters. Each has its own network namespace, host name and disks,
so that programs run on it with their default ports and names. Call hosts.enter_namespaces() first."""

import functools
import http.client
import json
import re
import shutil
import signal
import subprocess
import uuid
from pathlib import Path
from typing import Any

import master_key
from hosts import Network, run
from local_cluster import ClusterError, poll_until

TIMEOUT_SECONDS = 240
LOCALHOST = "127.0.0.1 localhost\n"
Word = str | Path


@functools.cache
def network() -> Any:
    """The switch of all machines of this process. Only the names given to `publish` resolve."""
    switch = Network()
    for name, text in (("hosts", LOCALHOST), ("resolv.conf", "nameserver 127.0.0.1\n")):
        Path("/run", name).write_text(text)
        if Path("/etc", name).exists():
            run("mount", "--bind", f"/run/{name}", f"/etc/{name}")
    return switch


def publish(hosts: dict[str, str]) -> None:
    """Replaces the table from host name to IP address that all machines use."""
    network()
    text = LOCALHOST + "".join(f"{address} {name}\n" for name, address in hosts.items())
    # One write of a constant length, so that no lookup sees a truncated file.
    with open("/run/hosts", "r+") as table:
        table.write(text.ljust(4000, "\n"))


class Machine:
    """Its processes are killed when the thread that started them ends. `directory` gets its logs, its home
    directory and its disks; with `in_memory`, each disk is a tmpfs and thus a device of its own."""

    def __init__(self, name: str, directory: Path, binaries: Path, disk_count: int = 1, in_memory: bool = True,
                 disk_size: str = "4G"):
        self.name = name
        self.home = directory / name
        self.home.mkdir(parents=True)
        self.host: str = network().add()
        self.address = f"{self.host}:7400"
        self.url = f"http://{self.host}:9000"
        # By default, `ballast` gives a controller only 5 s, which a busy machine can exceed.
        self.environment = {"PATH": f"{binaries}:/usr/bin:/usr/sbin", "HOME": str(self.home), "BALLAST_TIMEOUT": "3m",
                            **master_key.OF_BALLASTD, **master_key.OF_S3GATEWAY}
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.server_prefix: list[Word] = []  # a command that runs each server, as that of a ControlGroup
        private = Path("/run/machines", self.host)
        private.mkdir(parents=True)
        self._uts = private / "uts"
        self._uts.touch()
        run("unshare", f"--uts={self._uts}", "hostname", name)
        run("ip", "-n", self.host, "route", "add", "default", "via", Network.CLIENTS)
        self._disk_parent, self._in_memory = private if in_memory else self.home, in_memory
        self.disks: list[Path] = []
        for _ in range(disk_count):
            self.add_disk(disk_size)

    def new_directory(self, name: str, size: str) -> Path:
        """An empty directory of the kind that its disks are."""
        path = self._disk_parent / name
        path.mkdir()
        if self._in_memory:
            run("mount", "-t", "tmpfs", "-o", f"size={size},mode=755", "none", path)
        return path

    def add_disk(self, size: str) -> Path:
        """One more for its next start."""
        self.disks.append(self.new_directory(f"disk{len(self.disks) + 1}", size))
        return self.disks[-1]

    def __repr__(self) -> str:
        return self.name

    def _command(self, words: tuple[Word, ...], user: int | None) -> list[Word]:
        identity = [] if user is None else [f"--reuid={user}", f"--regid={user}", "--clear-groups"]
        return ["nsenter", f"--net=/run/netns/{self.host}", f"--uts={self._uts}", "--",
                "setpriv", *identity, "--pdeathsig=KILL", "--", *words]

    def run(self, *words: Word, user: int | None = None, env: dict[str, str] | None = None,
            stdin: str = "") -> subprocess.CompletedProcess[str]:
        """Runs a command to its end, whatever its exit status."""
        return subprocess.run(self._command(words, user), env={**self.environment, **(env or {})}, cwd=self.home,
                              input=stdin, text=True, errors="replace", capture_output=True, timeout=TIMEOUT_SECONDS)

    def output(self, *words: Word, user: int | None = None, env: dict[str, str] | None = None, stdin: str = "") -> str:
        """The standard output of a command that must succeed."""
        done = self.run(*words, user=user, env=env, stdin=stdin)
        if done.returncode != 0:
            raise ClusterError(f"{self.name}: {' '.join(map(str, words))} exited with {done.returncode}: "
                               f"{done.stdout[-2000:]}{done.stderr[-2000:]}")
        return done.stdout

    def query(self, *arguments: Word) -> Any:
        """The JSON that a subcommand of `ballast` prints."""
        return json.loads(self.output("ballast", "--json", *arguments))

    def status(self) -> Any:
        """The status, which `ballast` also prints when it fails because a group has no leader."""
        done = self.run("ballast", "--json", "status")
        if not done.stdout:
            raise ClusterError(f"{self.name}: ballast status exited with {done.returncode}: {done.stderr[-2000:]}")
        return json.loads(done.stdout)

    def spawn(self, name: str, *words: Word, user: int | None = None, env: dict[str, str] | None = None) -> None:
        """Starts a server. NAME.out gets its standard output, and NAME.log the standard error of all its runs."""
        if name in self.processes and self.processes[name].poll() is None:
            raise ClusterError(f"{self.name}: {name} is already running")
        with open(self.home / f"{name}.out", "wb") as out, open(self.home / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(
                self.server_prefix + self._command(words, user), env={**self.environment, **(env or {})}, cwd=self.home,
                stdin=subprocess.DEVNULL, stdout=out, stderr=log)

    def log(self, name: str = "ballastd") -> str:
        return (self.home / f"{name}.log").read_text(errors="replace")

    def greeting(self) -> str:
        return (self.home / "ballastd.out").read_text()

    def launch(self, *flags: Word, env: dict[str, str] | None = None) -> None:
        """Starts ballastd on the machine's disks and does not wait for it."""
        self.spawn("ballastd", "ballastd", *flags, *self.disks, env=env)

    def start(self, *flags: Word, env: dict[str, str] | None = None) -> None:
        self.launch(*flags, env=env)
        self.wait_serving()

    def wait_serving(self) -> None:
        def serves() -> bool:
            if (status := self.processes["ballastd"].poll()) is not None:
                raise ClusterError(f"{self.name}: ballastd exited with {status}: {self.log()[-2000:]}")
            return "ballast status" in self.greeting()
        poll_until(serves, TIMEOUT_SECONDS, f"{self.name} serves")

    def wait_exit(self, name: str = "ballastd") -> int:
        return self.processes[name].wait(TIMEOUT_SECONDS)

    def stop(self, name: str = "ballastd") -> None:
        """A clean shutdown."""
        self.processes[name].send_signal(signal.SIGTERM)
        if (status := self.wait_exit(name)) != 0:
            raise ClusterError(f"{self.name}: {name} exited with {status}: {self.log(name)[-2000:]}")

    def kill(self) -> None:
        """kill -9 of all its processes."""
        for process in self.processes.values():
            process.kill()
        for process in self.processes.values():
            process.wait()

    def set_link(self, up: bool) -> None:
        network().set_link(self.host, up)

    def move_to(self, host: str) -> None:
        """Gives the machine another IP address. `host` stays the name of its namespace."""
        run("ip", "-n", self.host, "addr", "flush", "dev", "eth0")
        run("ip", "-n", self.host, "addr", "add", f"{host}/24", "dev", "eth0")
        run("ip", "-n", self.host, "route", "replace", "default", "via", Network.CLIENTS)
        run("ip", "neigh", "flush", "dev", "hub")  # the address may have been another machine's
        self.address, self.url = f"{host}:7400", f"http://{host}:9000"

    def invite(self, *flags: Word) -> str:
        """A token, taken from the line that `ballast machine add` prints."""
        line = self.output("ballast", "machine", "add", *flags)
        if not (match := re.fullmatch(r"ballastd --join (ballast1-\S+) /srv/disk1\n", line)):
            raise ClusterError(f"{self.name}: ballast machine add printed {line!r}")
        return match[1]

    def nodes(self) -> dict[str, Any]:
        """`ballast machine list`, by name."""
        return {node["name"]: node for node in self.query("machine", "list")["nodes"]}

    def master_groups(self) -> Any:
        """The groups of masters and their steps in progress."""
        return self.query("machine", "list").get("master_groups") or {}

    def leader(self, group: str = "master") -> str | None:
        """The name of the machine that leads the masters, or with "controller" the controllers."""
        return next((name for name, node in self.nodes().items() if node[group] == "leader"), None)


def has_designed_voters(nodes: dict[str, Any]) -> bool:
    """Whether all these nodes are alive, and both groups have a leader and the voters for so many machines."""
    voters = 5 if len(nodes) >= 5 else 3 if len(nodes) >= 3 else 1
    learners = int(len(nodes) in (2, 4))
    roles = [[node[group] for node in nodes.values()] for group in ("controller", "master")]
    return (all(node["alive"] and node["state"] == "active" for node in nodes.values()) and
            all((own.count("leader"), own.count("voter")) == (1, voters - 1) and own.count("learner") >= learners
                for own in roles))


def has_settled_groups(master_groups: Any, count: int) -> bool:
    """Whether there are so many groups of masters, each has a leader, and no step is in progress."""
    return bool(master_groups.get("settled")) and len(master_groups["groups"]) == count


def start_separate_programs(machines: list[Machine], left_open: bool = False) -> None:
    """A cluster with a shardctl, a master and a chunkserver on each machine, and no S3 endpoint. With `left_open`, its
    directories are like those of an earlier release, which needs several machines."""
    def voters(port: int) -> str:
        return ",".join(f"{node}={machine.host}:{port}" for node, machine in enumerate(machines, 1))

    controllers = ",".join(machine.address for machine in machines)
    cluster_id = ["--cluster-id", str(uuid.uuid4())] if left_open else []
    for node, machine in enumerate(machines, 1):
        machine.environment["BALLAST_CLUSTER"] = controllers
        created = machine.output("shardctl", "format", "--folder", machine.disks[0] / "shardctl", *cluster_id,
                                 "--node-id", str(node), "--voters", voters(7400))
        cluster_id = ["--cluster-id", created.strip()]
        machine.output("master", "format", "--folder", machine.disks[0] / "master", *cluster_id,
                       "--node-id", str(node), "--voters", voters(7500))
        machine.output("chunkserver", "format", "--folder", machine.disks[0] / "chunkserver", *cluster_id)
        if left_open:
            leave_open(machine)
        elif node > 1:
            shutil.move(machines[0].disks[0] / f"shardctl/credentials/shardctl-{node}",
                        machine.disks[0] / "shardctl/security")
        run_separate_programs(machine)
    machines[0].output("ballast", "group", "join", "1", *voters(7500).split(","))
    alive = ["alive"] * len(machines)
    poll_until(lambda: [server["liveness"] for server in machines[0].query("disk", "list")] == alive, TIMEOUT_SECONDS,
               "all chunk servers are alive")


def leave_open(machine: Machine) -> None:
    """Makes its directories look like those of an earlier release."""
    for disk in machine.disks:
        for marker in disk.glob("*/closed"):
            marker.unlink()


def run_separate_programs(machine: Machine) -> None:
    controllers = ["--shardctl", machine.environment["BALLAST_CLUSTER"]]
    programs: dict[str, list[str]] = {
        "shardctl": [], "master": controllers,
        "chunkserver": [*controllers, "--listen", f"{machine.host}:7600", "--zone", machine.name]}
    for program, flags in programs.items():
        machine.spawn(program, program, "run", "--folder", machine.disks[0] / program, *flags)


def health(machine: Machine, route: str = "ready") -> int:
    """The HTTP status of a health route of the machine's S3 endpoint, or 0 without a response."""
    connection = http.client.HTTPConnection(machine.host, 9000, timeout=TIMEOUT_SECONDS)
    try:
        connection.request("GET", f"/minio/health/{route}")
        return connection.getresponse().status
    except OSError:
        return 0
    finally:
        connection.close()


def start_s3gateway(machine: Machine, *flags: Word) -> None:
    machine.spawn("s3gateway", "s3gateway", "--cluster", machine.environment["BALLAST_CLUSTER"], *flags)
    poll_until(lambda: health(machine) == 200, TIMEOUT_SECONDS, f"the s3gateway of {machine.name} is ready")
