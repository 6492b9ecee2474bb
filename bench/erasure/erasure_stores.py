# SPDX-License-Identifier: Apache-2.0
"""The stores of ./dev bench erasure: 4+2 on six disks of one machine, or 2+1 on three machines, without TLS."""

import argparse
import contextlib
import tempfile
from pathlib import Path
from typing import Iterator

from local_cluster import poll_until
from machines import TIMEOUT_SECONDS, Machine
from paths import BINARIES
from stores import BUCKET, KEYS, Ballast, Minio, Store


class CodedBallast(Ballast):
    def set_up(self) -> None:
        super().set_up()
        first = self.machines[0]
        if self.machines[1:]:
            first.output("ballast", "protection", "--erasure", "2+1")
        expected = "2+1" if self.machines[1:] else "4+2"
        poll_until(lambda: first.query("protection")["rules"][0]["layout"] == expected, TIMEOUT_SECONDS, expected)


class CodedMinio(Minio):
    def launch(self, machine: Machine) -> None:
        if self.machines[1:]:
            return super().launch(machine)
        machine.spawn("minio", "minio", "server", *machine.disks, env={
            "MINIO_ROOT_USER": KEYS[0], "MINIO_ROOT_PASSWORD": KEYS[1], "MINIO_UPDATE": "off", "MINIO_BROWSER": "off",
            "MINIO_CI_CD": "1", "MINIO_STORAGE_CLASS_STANDARD": "EC:2"})


STORES: dict[str, type[Store]] = {"ballast": CodedBallast, "minio": CodedMinio}


@contextlib.contextmanager
def new_coded_store(name: str, arguments: argparse.Namespace, hosts: int, disks: int) -> Iterator[Store]:
    """A running store with the empty bucket BUCKET."""
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir=arguments.directory) as directory:
        machines = [Machine(host, Path(directory), BINARIES, disks, in_memory=False) for host in "abc"[:hosts]]
        store = STORES[name](machines, arguments)
        try:
            store.set_up()
            store.retry("PUT", f"/{BUCKET}")
            store.retry("PUT", f"/{BUCKET}/ready", bytes(16 << 10))
            yield store
        except Exception as error:
            for program in machines[0].processes:
                error.add_note(machines[0].log(program)[-2000:])
            raise
        finally:
            for machine in machines:
                machine.kill()
