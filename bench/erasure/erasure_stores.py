# SPDX-License-Identifier: Apache-2.0
"""The stores of ./dev bench erasure."""

import ssl
from pathlib import Path

from local_cluster import poll_until
from machines import TIMEOUT_SECONDS, Machine, Word
from paths import helper_program
from stores import Ballast, Minio, Store

DISKS = 6


def make_certificate(machines: list[Machine]) -> tuple[Path, Path]:
    """One self-signed certificate for all these machines, and its key, with the file names that MinIO expects."""
    directory = machines[0].home / "certificates"
    directory.mkdir()
    certificate, key = directory / "public.crt", directory / "private.key"
    machines[0].output("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                       "-subj", "/CN=bench", "-out", certificate, "-keyout", key,
                       "-addext", "subjectAltName=" + ",".join(f"IP:{machine.host}" for machine in machines))
    return certificate, key


class CodedBallast(Ballast):
    """It chooses its profile by itself."""

    def launch(self, machine: Machine, *flags: Word) -> None:
        super().launch(machine, *flags, *self._https_flags)

    def set_up(self) -> None:
        self._https_flags: list[Word] = []
        if self.arguments.https:
            certificate, key = make_certificate(self.machines)
            self.tls = ssl.create_default_context(cafile=certificate)
            self._https_flags = ["--tls-certificate", certificate, "--tls-key", key]
        super().set_up()
        disks = sum(len(machine.disks) for machine in self.machines)
        poll_until(lambda: self.count_disks("alive") == disks, TIMEOUT_SECONDS, "all disks are alive")

    def count_disks(self, liveness: str) -> int:
        return sum(server["liveness"] == liveness for server in self.machines[0].query("disk", "list"))


class TlsMinio(Minio):
    """MinIO has one port for its peers and its clients, so both use TLS."""

    name = "minio-tls"

    def launch(self, machine: Machine, *flags: Word) -> None:
        super().launch(machine, *flags, "--certs-dir", self._certificate.parent)

    def set_up(self) -> None:
        self._certificate: Path = make_certificate(self.machines)[0]
        self.tls = ssl.create_default_context(cafile=self._certificate)
        super().set_up()


class Reference(Store):
    """reference_server. It forgets its objects when it ends."""

    name, binaries = "limit", helper_program("reference_server").parent

    def launch(self, machine: Machine, *flags: Word) -> None:
        role = "front" if machine is self.machines[0] else "peer"
        disks = ",".join(str(disk.relative_to(machine.home)) for disk in machine.disks)
        machine.spawn("limit", "reference_server", role, machine.host, disks, *flags)

        def ready() -> bool:
            if machine.processes["limit"].poll() is not None:
                raise RuntimeError(f"reference_server exited on {machine}: {machine.log('limit')}")
            return bool((machine.home / "limit.out").read_text())
        poll_until(ready, TIMEOUT_SECONDS, f"reference_server serves on {machine}")

    def set_up(self) -> None:
        front, *peers = self.machines
        flags: list[Word] = []
        if peers:
            certificate, key = make_certificate(self.machines)
            for peer in peers:
                self.launch(peer, certificate, key)
            flags = [certificate, ",".join(peer.host for peer in peers)]
        self.launch(front, *flags)


STORES: dict[str, type[Store]] = {kind.name: kind for kind in (CodedBallast, Minio, TlsMinio, Reference)}
