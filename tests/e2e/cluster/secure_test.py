# SPDX-License-Identifier: Apache-2.0
"""`ballast secure` converts open clusters under load, and certificates are renewed without a restart."""

import datetime
import subprocess

import machines_case
from cluster_case import full_only
from machines import leave_open, run_separate_programs, start_s3gateway, start_separate_programs
from machines_case import FOUNDER, MachinesCase
from s3_load import ACCESS_KEY, BUCKET, SECRET_KEY, s3_client


def expiry(certificate):
    text = subprocess.run(["openssl", "x509", "-noout", "-enddate", "-in", certificate], text=True, capture_output=True,
                          check=True).stdout
    return datetime.datetime.strptime(text.strip(), "notAfter=%b %d %H:%M:%S %Y GMT")


def crc32c(data):
    value = 0xFFFFFFFF
    for byte in data:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ 0x82F63B78 * (value & 1)
    return value ^ 0xFFFFFFFF


def move_as_an_earlier_release(machine):
    """Gives its stopped ballastd the machine's address, without securing it."""
    identity = machine.disks[0] / "shardctl/identity"
    body = identity.read_text().rsplit("crc32c ", 1)[0].replace("127.0.0.1", machine.host)
    identity.write_text(f"{body}crc32c {crc32c(body.encode()):08x}\n")
    leave_open(machine)


@full_only
class SeparateProgramsTest(MachinesCase):

    def test_1_an_open_cluster_serves_anyone_and_fails_the_check(self):
        a, b, c = (self.machine(name) for name in "abc")
        start_separate_programs([a, b, c], left_open=True)
        operator = self.machine("operator")
        operator.environment["BALLAST_CLUSTER"] = a.address
        operator.output("ballast", "key", "create", "--id", ACCESS_KEY, "--secret", SECRET_KEY)
        for machine in (a, b):
            start_s3gateway(machine)
        s3_client(a).create_bucket(Bucket=BUCKET)
        self.load.add(a, b)
        self.load.advance()
        self.assertIn("ballast secure", operator.output("ballast", "status", "-v"))
        self.wait_for("the check fails", lambda: operator.run("ballast", "status", "--check"),
                      lambda done: done.returncode == 1 and "FAILING" in done.stdout)
        self.assert_one_line(operator.run("ballast", "machine", "add"), "ballast secure")
        self.assertIn("--out", operator.run("ballast", "secure").stderr)

    def test_1b_no_key_is_used_before_a_majority_of_the_controllers_has_it(self):
        a = self.machines["a"]
        leader = self.wait_for("a controller leads", lambda: [
            one["address"] for one in a.status()["controllers"] if one.get("is_leader")])
        obstacles = [machine.disks[0] / "shardctl/security" for machine in self.named("abc")
                     if machine.address != leader[0]]
        for path in obstacles:
            path.touch(exist_ok=False)
            self.addCleanup(path.unlink)
        self.assertNotEqual(a.run("ballast", "--timeout=3s", "secure").returncode, 0)
        for machine in self.named("abc"):
            self.assertFalse((machine.disks[0] / "shardctl/security/sealing.key").exists(), machine.name)

    def test_2_it_is_secured_while_it_serves(self):
        operator = self.machines["operator"]
        administrator = operator.home / "administrator"
        operator.output("ballast", "secure", "--prepare", "--out", administrator)
        self.load.advance()
        operator.output("ballast", "ls")
        operator.output("ballast", "--credentials", administrator, "secure")
        self.load.advance(20)
        self.assert_refused(operator.run("ballast", "--timeout=10s", "ls"))
        operator.environment["BALLAST_CREDENTIALS"] = str(administrator)
        status = self.wait_for("both groups have a leader", lambda: operator.run("ballast", "status", "-v"),
                               lambda done: done.returncode == 0)
        self.assertNotIn("ballast secure", status.stdout)
        self.assertNotIn(SECRET_KEY, operator.run("ballast", "get", f".ballast/access_keys/{ACCESS_KEY}", "-").stdout)

    def test_3_it_stays_secured_after_a_restart_of_everything(self):
        a, operator = self.named(["a", "operator"])
        operator.output("ballast", "credentials", "--role", "node", "--out", a.home / "gateway")
        self.kill(*self.named("abc"))
        for machine in self.named("abc"):
            run_separate_programs(machine)
        start_s3gateway(a, "--credentials", a.home / "gateway")
        self.wait_for_redundancy(operator)
        self.wait_for_redundancy(a)
        self.load.verify(a)
        del operator.environment["BALLAST_CREDENTIALS"]
        self.assert_refused(operator.run("ballast", "--timeout=10s", "ls"))

    def test_4_a_chunk_server_is_added_with_credentials(self):
        a, d = self.machines["a"], self.machine("d")
        a.output("ballast", "credentials", "--role", "node", "--out", d.home / "credentials")
        d.output("chunkserver", "format", "--folder", d.disks[0], "--cluster-id", a.status()["cluster_id"])
        d.spawn("chunkserver", "chunkserver", "run", "--folder", d.disks[0], "--shardctl", a.address,
                "--listen", f"{d.host}:7600", "--credentials", d.home / "credentials")
        self.wait_for("four chunk servers are alive", lambda: a.query("disk", "list"),
                      lambda servers: [server["liveness"] for server in servers] == ["alive"] * 4)


class ClusterAddressTest(MachinesCase):

    def test_1_ballastd_with_a_remote_chunk_server_is_secured_while_it_serves(self):
        a, b = self.machine("a"), self.machine("b")
        a.start(env=FOUNDER)
        a.stop()
        move_as_an_earlier_release(a)
        a.start("--cluster-address", a.address)
        b.output("chunkserver", "format", "--folder", b.disks[0] / "chunks", "--shardctl", a.address)
        b.spawn("chunkserver", "chunkserver", "run", "--folder", b.disks[0] / "chunks", "--shardctl", a.address,
                "--listen", f"{b.host}:7600", "--zone", "b")
        self.wait_for("both chunk servers are alive", lambda: a.query("disk", "list"),
                      lambda servers: [server["liveness"] for server in servers] == ["alive"] * 2)
        self.assertIn("ballast secure", b.output("ballast", "--cluster", a.address, "status", "-v"))
        a.output("ballast", "settings", "--default-replicas=2", "--min-replicas=2")
        self.load.add(a)
        self.load.advance()
        a.output("ballast", "secure", "--out", a.home / "administrator", "--certificate-lifetime", "15s")
        self.load.advance()
        self.assert_refused(b.run("ballast", "--cluster", a.address, "--timeout=10s", "ls"))

    def test_2_certificates_are_renewed_without_a_restart(self):
        a, b = self.named("ab")
        c = self.join("c", a)
        directories = [a.disks[0] / "security", b.disks[0] / "chunks/security", c.disks[0] / "security"]
        first = max(expiry(directory / "cert.pem") for directory in directories)
        keys = [(directory / "key.pem").read_text() for directory in directories]
        self.wait_for("the first certificates have expired",
                      lambda: min(expiry(directory / "cert.pem") for directory in directories),
                      lambda end: end > first + datetime.timedelta(seconds=15))
        self.assertEqual([(directory / "key.pem").read_text() for directory in directories], keys)
        # Established connections prove nothing about a certificate, so new ones are made to every server.
        self.kill(c)
        c.start()
        self.load.add(c)
        self.load.advance()
        self.wait_for_redundancy(c)
        self.load.verify(c)


if __name__ == "__main__":
    machines_case.main()
