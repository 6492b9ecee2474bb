# SPDX-License-Identifier: Apache-2.0
"""S3 load for ./dev bench scale: runs wrk with wrk_load.lua, which signs requests and checks every response."""

import dataclasses
import json
import os
import subprocess
import sys
import threading
from pathlib import Path

from paths import WRK
from stores import KEYS, Store

PAGE = 1000
PREFIXES = 10_000
CONNECTIONS, LIST_CONNECTIONS, LOAD_CONNECTIONS = 32, 4, 128
DAY_SECONDS, STALL_SECONDS, PROGRESS_SECONDS = 86_400, 120, 20


@dataclasses.dataclass(frozen=True)
class Result:
    requests: int
    seconds: float

    @property
    def rate(self) -> float:
        return self.requests / self.seconds


@dataclasses.dataclass(frozen=True)
class Objects:
    """Numbered objects of one size in a bucket. Object n has the key f"{n % prefixes:05}/{n:010}". With `shuffled`,
    ranges select positions in a fixed random order of that many objects."""

    store: Store
    bucket: str
    size: int
    prefixes: int = PREFIXES
    shuffled: int = 0
    compressible: bool = False

    def put(self, numbers: range, connections: int = LOAD_CONNECTIONS, seconds: float = DAY_SECONDS) -> Result:
        """Writes each object once, in order, until the time is over."""
        return self._run("put", numbers, connections, seconds)

    def delete(self, numbers: range) -> Result:
        return self._run("delete", numbers, LOAD_CONNECTIONS, DAY_SECONDS)

    def get_rate(self, numbers: range, seconds: float, connections: int = CONNECTIONS) -> float:
        return self._run("get", numbers, connections, seconds).rate

    def page_rate(self, page: str, seconds: float) -> float:
        """Full pages per second: "first_page", or "key_page" or "prefix_page" from a random prefix on."""
        return self._run(page, range(0), LIST_CONNECTIONS, seconds).rate

    def _run(self, operation: str, numbers: range, connections: int, seconds: float) -> Result:
        options = {"operation": operation, "address": self.store.address, "access_key": KEYS[0], "secret_key": KEYS[1],
                   "bucket": self.bucket, "bytes": self.size, "prefixes": self.prefixes, "shuffled": self.shuffled,
                   "first": numbers.start, "last": numbers.stop, "connections": connections, "seconds": seconds,
                   "compressible": int(self.compressible)}
        command = [str(WRK / "bin/wrk"), "--threads=1", f"--connections={connections}", f"--duration={DAY_SECONDS}s",
                   f"--script={Path(__file__).with_suffix('.lua')}", f"http://{self.store.address}", "--",
                   *(f"{name}={value}" for name, value in options.items())]
        os.sync()
        return follow(f"{self.store.name}: {operation}", command,
                      {"LD_LIBRARY_PATH": ":".join(map(str, WRK.glob("lib/*-linux-*")))})


def put_in_batches(objects: Objects, numbers: range) -> Result:
    """As Objects.put, but through gRPC, for small objects of a Ballast."""
    machine = objects.store.machines[0]
    command = ["nsenter", f"--net=/run/netns/{machine.host}", sys.executable, "-B",
               Path(__file__).with_name("batch_load.py"),
               objects.bucket, objects.size, objects.prefixes, numbers.start, numbers.stop]
    return follow(f"{objects.store.name}: batches", list(map(str, command)), machine.environment)


def follow(what: str, command: list[str], environment: dict[str, str]) -> Result:
    """Runs a load generator that reports its progress in lines of JSON. Raises if it fails or stalls."""
    shown = Result(0, 0)
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout
        try:
            while True:
                watchdog = threading.Timer(STALL_SECONDS, process.kill)
                watchdog.daemon = True
                watchdog.start()
                line = process.stdout.readline()
                watchdog.cancel()
                if not line:
                    raise RuntimeError(f"{what} failed or stalled; its exit status is {process.wait()}")
                if not line.startswith("{"):
                    continue
                report = json.loads(line)
                result = Result(report["requests"], report["seconds"])
                if report["finished"]:
                    return result
                if result.seconds - shown.seconds >= PROGRESS_SECONDS:
                    rate = (result.requests - shown.requests) / (result.seconds - shown.seconds)
                    print(f"({what}: {result.requests:,} done, now {rate:,.0f}/s)", file=sys.stderr, flush=True)
                    shown = result
        finally:
            process.kill()
