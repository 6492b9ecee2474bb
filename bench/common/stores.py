# SPDX-License-Identifier: Apache-2.0
"""The stores of ./dev bench scale and erasure, each on machines of its own. All sync before they acknowledge."""

import argparse
import contextlib
import http.client
import os
import re
import shlex
import ssl
import subprocess
import time
from pathlib import Path
from typing import Iterator
from xml.etree import ElementTree

from local_cluster import poll_until
from machines import TIMEOUT_SECONDS, Machine, Word, start_s3gateway, start_separate_programs
from namespaces import new_machines, wait_settled
from paths import BINARIES, TOP
from s3_requests import presigned

KEYS = ("GK" + "0123456789ab" * 2, "0123456789abcdef" * 4)  # Garage accepts only this form
PREVIOUS_BINARIES = Path(os.environ.get("BALLAST_RELEASE_02_BIN", TOP / "build/releases/a0fa220/build/release/bin"))
BUCKET = "bench"
GARAGE_CONFIGURATION = """metadata_dir = "{disk}/metadata"
data_dir = "{disk}/data"
metadata_fsync = true
data_fsync = true
replication_factor = {copies}
rpc_bind_addr = "{host}:3901"
rpc_public_addr = "{host}:3901"
rpc_secret = "{secret}"
[s3_api]
api_bind_addr = "{host}:9000"
s3_region = "us-east-1"
"""


def memory_bytes(pid: int) -> int:
    """The anonymous resident memory of a process."""
    return 1024 * sum(map(int, re.findall(r"RssAnon:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())))


class Store:
    """All requests go to the first machine, with HTTPS if `tls` is set."""

    name: str
    binaries: Path
    tls: ssl.SSLContext | None = None

    def __init__(self, machines: list[Machine], arguments: argparse.Namespace) -> None:
        self.machines = machines
        self.arguments = arguments
        self.address = f"{machines[0].host}:9000"
        for machine in machines:
            machine.environment["PATH"] = f"{self.binaries.resolve()}:/usr/bin:/usr/sbin"

    def launch(self, machine: Machine) -> None:
        """Starts the machine's process and does not wait for it."""
        raise NotImplementedError

    def set_up(self) -> None:
        """Starts a new store."""
        for machine in self.machines:
            self.launch(machine)

    def reclaim(self) -> None:
        """Ends the grace period of deleted objects, if the store has a command for that."""

    def request(self, method: str, path: str, body: bytes = b"", **query: str) -> bytes:
        url = presigned(self.address, method, path, KEYS, **query).removeprefix(f"http://{self.address}")
        connection = (http.client.HTTPSConnection(self.address, timeout=TIMEOUT_SECONDS, context=self.tls) if self.tls
                      else http.client.HTTPConnection(self.address, timeout=TIMEOUT_SECONDS))
        with contextlib.closing(connection):
            connection.request(method, url, body)
            response = connection.getresponse()
            content = response.read()
        if response.status != 200:
            raise http.client.HTTPException(f"{self.name}: {method} {path}: {response.status} {content[:500]!r}")
        return content

    def retry(self, method: str, path: str, body: bytes = b"", **query: str) -> bytes:
        """Repeats a request until the store has started."""
        end = time.monotonic() + self.arguments.start_seconds
        while True:
            try:
                return self.request(method, path, body, **query)
            except (OSError, http.client.HTTPException):
                if time.monotonic() > end or any(process.poll() is not None for process in self._processes()):
                    raise
                time.sleep(0.005)

    def count(self, bucket: str) -> int:
        count, query = 0, {"list-type": "2"}
        while True:
            page = ElementTree.fromstring(self.request("GET", f"/{bucket}", b"", **query))
            count += len(page.findall("{*}Contents"))
            if page.findtext("{*}IsTruncated") != "true":
                return count
            query["continuation-token"] = page.findtext("{*}NextContinuationToken", "")

    def check_count(self, bucket: str, expected: int) -> None:
        if (count := self.count(bucket)) != expected:
            raise RuntimeError(f"{self.name}: bucket {bucket} has {count:,} objects instead of {expected:,}")

    def restart_seconds(self, path: str) -> float:
        """From kill -9 to the first successful GET of `path`."""
        begin = time.monotonic()
        for machine in self.machines:
            machine.kill()
            self.launch(machine)
        self.retry("GET", path)
        return time.monotonic() - begin

    def memory_bytes(self) -> int:
        """The anonymous resident memory of all processes."""
        return sum(memory_bytes(process.pid) for process in self._processes())

    def disk_bytes(self) -> dict[str, int]:
        """The allocated bytes of the first disk under ".", and those of each directory in it."""
        # du also fails if a file is deleted while it runs, so its status is ignored.
        lines = subprocess.run(["du", "--block-size=1", "--max-depth=1"], cwd=self.machines[0].disks[0],
                               capture_output=True, text=True).stdout.splitlines()
        return {name.removeprefix("./"): int(size) for size, name in (line.split("\t") for line in lines)}

    def _processes(self) -> list[subprocess.Popen[bytes]]:
        return [process for machine in self.machines for process in machine.processes.values()]


class PreviousBallast(Store):
    name, binaries = "a0fa220", PREVIOUS_BINARIES

    def launch(self, machine: Machine, *flags: Word) -> None:
        machine.launch("--access-key", KEYS[0], "--secret-key", KEYS[1], *flags)

    def reclaim(self) -> None:
        self.machines[0].output("ballast", "free")


class Ballast(PreviousBallast):
    name, binaries = "ballast", BINARIES

    def launch(self, machine: Machine, *flags: Word) -> None:
        super().launch(machine, *flags, *shlex.split(self.arguments.ballastd_flags))

    def set_up(self) -> None:
        first, *others = self.machines
        if others and self.arguments.separate_programs:
            start_separate_programs(self.machines)
            first.output("ballast", "key", "create", "--id", KEYS[0], "--secret", KEYS[1])
            start_s3gateway(first)
            return
        self.launch(first)
        first.wait_serving()
        for machine in others:
            machine.start("--join", first.invite(), *shlex.split(self.arguments.ballastd_flags))
        if others:
            wait_settled(self.machines)

    def count(self, bucket: str) -> int:
        """From the usage counters, because listing millions of objects takes minutes."""
        return int(self.machines[0].query("bucket", "usage", bucket)["buckets"][0].get("objects", 0))


class Minio(Store):
    """It uses 2+1 erasure coding on three disks, and 4+2 on six."""

    name, binaries = "minio", Path(os.environ.get("BALLAST_MINIO_BIN", TOP / "build/deps/minio/bin"))

    def launch(self, machine: Machine, *flags: Word) -> None:
        scheme = "https" if self.tls else "http"
        disks = [f"{scheme}://{peer.host}:9000{disk}" if self.machines[1:] else str(disk)
                 for peer in self.machines for disk in peer.disks]
        environment = {"MINIO_ROOT_USER": KEYS[0], "MINIO_ROOT_PASSWORD": KEYS[1], "MINIO_UPDATE": "off",
                       "MINIO_BROWSER": "off"}
        if disks[1:]:
            # Without MINIO_CI_CD, it refuses directories on the root file system.
            environment |= {"MINIO_CI_CD": "1", "MINIO_STORAGE_CLASS_STANDARD": f"EC:{len(disks) // 3}"}
        machine.spawn("minio", "minio", "server", *flags, *disks, env=environment)

    def set_up(self) -> None:
        super().set_up()
        for machine in self.machines:
            poll_until(lambda: "API: " in machine.log("minio") + (machine.home / "minio.out").read_text(),
                       TIMEOUT_SECONDS, f"MinIO serves on {machine}")
        if self.machines[2:]:
            # It serves as soon as it has a quorum. This succeeds when the other machines have one without it.
            self.retry("GET", "/minio/health/cluster", maintenance="true")


class Garage(Store):
    """With one copy on each machine, and with fsync, which is off by default."""

    name, binaries = "garage", TOP / "build/deps/garage/bin"

    def launch(self, machine: Machine) -> None:
        machine.spawn("garage", "garage", "server", env={"RUST_LOG": "warn"})  # by default it logs every request

    def set_up(self) -> None:
        for machine in self.machines:
            configuration = machine.home / "garage.toml"
            configuration.write_text(GARAGE_CONFIGURATION.format(
                disk=machine.disks[0], host=machine.host, copies=len(self.machines), secret=KEYS[1]))
            machine.environment["GARAGE_CONFIG_FILE"] = str(configuration)
        super().set_up()
        first = self.machines[0]
        for machine in self.machines:
            poll_until(lambda: machine.run("garage", "status").returncode == 0, TIMEOUT_SECONDS, "Garage serves")
            node = machine.output("garage", "node", "id", "--quiet").strip()
            if machine is not first:
                first.output("garage", "node", "connect", node)
            first.output("garage", "layout", "assign", "--zone", machine.name, "--capacity", "1T", node.split("@")[0])
        first.output("garage", "layout", "apply", "--version", "1")
        first.output("garage", "key", "import", "--yes", *KEYS)
        first.output("garage", "key", "allow", "--create-bucket", KEYS[0])


STORES: dict[str, type[Store]] = {kind.name: kind for kind in (Ballast, PreviousBallast, Minio, Garage)}


@contextlib.contextmanager
def running(store: Store) -> Iterator[Store]:
    """Starts a new store with the empty bucket BUCKET. After a failure, the exception has the end of its logs."""
    try:
        store.set_up()
        store.retry("PUT", "/ready")
        store.retry("PUT", "/ready/object", bytes(16 << 10))
        store.request("PUT", f"/{BUCKET}")
        yield store
    except Exception as error:
        for program in store.machines[0].processes:
            error.add_note(store.machines[0].log(program)[-2000:])
        raise


@contextlib.contextmanager
def new_store(name: str, arguments: argparse.Namespace, hosts: int = 1) -> Iterator[Store]:
    """A running store with one disk on each machine."""
    with new_machines(arguments, "abc"[:hosts]) as machines, running(STORES[name](machines, arguments)) as store:
        yield store
