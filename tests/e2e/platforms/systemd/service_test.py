# SPDX-License-Identifier: Apache-2.0
"""The Debian package under real systemd. BALLAST_RELEASE_10_BIN has the programs of 1.0."""

import http.client
import os
import re
import tempfile
import time
import unittest
from pathlib import Path

import boto3
from botocore.config import Config

from booted_machine import WAIT_SECONDS, BootedMachine
from cluster_case import BINARIES
from debian_package import make_package
from disk_case import garble, hang
from polling import poll_until

CONFIG = "/etc/ballast/ballastd.conf"
TIMEOUT_SECONDS = 5  # of the unit, in the cases that outlast it
LATE = "x-systemd.requires=spin-up.service"
DEAD = "x-systemd.requires=dev-dead.device"  # systemd waits for a device that never appears
SPIN_UP = """[Unit]
DefaultDependencies=no
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -c 'until test -e /run/spun-up; do sleep 0.5; done'
"""


def scratch_directory():
    return tempfile.TemporaryDirectory(prefix="ballast-systemd-", dir=os.environ.get("BALLAST_SCRATCH"))


def write_fstab(machine, **disks):
    """Takes the mount point and an option for each disk."""
    machine.write("/etc/systemd/system/spin-up.service", SPIN_UP)
    machine.write("/etc/fstab", "".join(f"/devices/{name} {point} none bind,nofail,{option}\n"
                                        for name, (point, option) in disks.items()))


def shorten_timeouts(machine):
    machine.write("/etc/systemd/system/ballast.service.d/short.conf", f"[Service]\nTimeoutSec={TIMEOUT_SECONDS}\n")
    machine.sh("systemctl daemon-reload")


def outlast_timeout():
    time.sleep(TIMEOUT_SECONDS + 2)


def await_healthy(machine):
    poll_until(lambda: machine.sh("ballast status --check >/dev/null && echo ok || true"), WAIT_SECONDS, "health")


class ServiceTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.package = make_package(Path(cls.enterClassContext(scratch_directory())), BINARIES)

    def setUp(self):
        self.scratch = Path(self.enterContext(scratch_directory()))
        self.objects = {}

    def machine(self, name, package=None, disks=()):
        machine = self.enterContext(BootedMachine(self.scratch / name, disks))
        machine.boot()
        self.addCleanup(lambda: print(f"\njournal of {name}:\n{machine.journal()[-4000:]}"))
        machine.write("/etc/ballast/credentials", "BALLASTD_ACCESS_KEY=admin\nBALLASTD_SECRET_KEY=a-long-secret\n"
                                                  "BALLASTD_BUCKETS=files\n")
        machine.install(package or self.package)
        return machine

    def s3(self, url="http://127.0.0.1:9000", verify=None):
        """Does not retry. For use within a machine's network."""
        client = boto3.client("s3", "us-east-1", endpoint_url=url, verify=verify, aws_access_key_id="admin",
                              aws_secret_access_key="a-long-secret",
                              config=Config(signature_version="s3v4", proxies={}, retries={"total_max_attempts": 1}))
        self.addCleanup(client.close)
        return client

    def assert_serves(self, machine, **endpoint):
        """Writes a compressible object, and reads all that the case has written."""
        with machine.network():
            s3, key = self.s3(**endpoint), str(len(self.objects))
            self.objects[key] = os.urandom(1_000_000).hex().encode()
            s3.put_object(Bucket="files", Key=key, Body=self.objects[key])
            for key, data in self.objects.items():
                self.assertTrue(s3.get_object(Bucket="files", Key=key)["Body"].read() == data, key)

    def assert_starts_at_first_attempt(self, machine):
        machine.await_property("StatusText", "Serving S3")
        self.assertEqual((machine.show("ActiveState"), machine.show("NRestarts")), ("active", "0"))
        self.assert_serves(machine)

    def join(self, first, second):
        """As in the manual."""
        first.connect("10.78.0.1", second, "10.78.0.2")
        token = re.search(r"ballast1-\S+", first.sh("ballast machine add --address 10.78.0.1"))[0]
        second.sh(f"systemctl stop ballast; find /var/lib/ballast -mindepth 1 -delete; "
                  f"echo 'join = {token}' >>{CONFIG}; systemctl start ballast")

    def test_upgrade_from_1_0_join_and_reboot_with_a_late_and_a_dead_disk(self):
        previous = make_package(self.scratch / "1.0", Path(os.environ["BALLAST_RELEASE_10_BIN"]), "66f5f9d6")
        a = self.machine("a", previous, disks=["one", "two"])
        await_healthy(a)  # this store stays below the mount point
        write_fstab(a, one=("/var/lib/ballast", "rw"), two=("/srv/two", "rw"))
        a.write(CONFIG, 'disks = ["/var/lib/ballast", "/srv/two"]\n')
        a.sh("systemctl stop ballast; chown ballast: /devices/*; systemctl daemon-reload; "
             "systemctl start /var/lib/ballast /srv/two; journalctl --rotate --vacuum-time=1us; "
             "systemctl start ballast")
        poll_until(lambda: "S3 endpoint" in a.journal(), WAIT_SECONDS, "the start of 1.0")
        self.assert_serves(a)

        a.install(self.package)
        self.assert_serves(a)
        self.assertEqual(a.show("Type"), "notify")

        b = self.machine("b")
        self.join(a, b)
        self.assert_serves(b)

        for machine in (a, b):
            shorten_timeouts(machine)
        (a.root / "link").symlink_to("srv")
        write_fstab(a, one=("/var/lib/ballast/", LATE), two=("/link/two", LATE))
        a.reboot()
        b.reboot()
        a.await_property("StatusText", "Waiting: nothing is mounted on /srv/two, /var/lib/ballast")
        b.await_property("StatusText", "Waiting: no majority")
        outlast_timeout()
        self.assertEqual([a.show("SubState"), b.show("SubState")], ["start", "start"])
        a.sh("touch /run/spun-up")
        self.assert_starts_at_first_attempt(a)
        self.assert_starts_at_first_attempt(b)

        write_fstab(a, one=("/var/lib/ballast", "rw"), two=("/srv/two", LATE))
        a.reboot()
        self.assert_starts_at_first_attempt(a)
        a.sh("touch /run/spun-up")
        await_healthy(a)

        write_fstab(a, one=("/var/lib/ballast", DEAD), two=("/srv/two", "rw"))
        a.reboot()
        self.assert_starts_at_first_attempt(a)
        self.assertIn("to be mounted on /var/lib/ballast", a.sh("ballast status -v || true"))
        self.assert_serves(b)

    def test_a_store_that_was_moved_to_a_late_mount_unit_does_not_start_below_it(self):
        a = self.machine("a", disks=["one"])
        self.assert_serves(a)
        write_fstab(a)
        a.write("/etc/systemd/system/var-lib-ballast.mount",
                "[Unit]\nDefaultDependencies=no\nRequires=spin-up.service\nAfter=spin-up.service\n"
                "[Mount]\nWhat=/devices/one\nWhere=/var/lib/ballast\nOptions=bind\n"
                "[Install]\nWantedBy=multi-user.target\n")
        a.sh("systemctl stop ballast; cp -aT /var/lib/ballast /devices/one; systemctl enable var-lib-ballast.mount")
        a.reboot()
        a.await_property("StatusText", "Waiting: nothing is mounted on /var/lib/ballast")
        self.assertIn("still starting", a.install(self.package))
        a.sh("touch /run/spun-up")
        self.assert_starts_at_first_attempt(a)

    def test_restart_reload_a_typo_and_port_443(self):
        a = self.machine("a")
        for _ in range(6):
            a.sh("systemctl reset-failed ballast; systemctl restart ballast; systemctl reload ballast")
            self.assert_serves(a)
        self.assertNotIn("clock.sync_unknown", a.journal())

        self.assertEqual(a.sh(f"echo 'lisen = :443' >>{CONFIG}; systemctl reload ballast || echo refused"), "refused")
        poll_until(lambda: "lisen" in a.journal("err"), WAIT_SECONDS, "the error")
        self.assert_serves(a)
        self.assertEqual(a.sh("systemctl restart ballast || echo refused"), "refused")
        self.assertEqual(a.show("ActiveState"), "failed")
        self.assertIn("lisen", a.show("StatusText"))
        self.assertRegex(a.journal("err"), "(?m)^ballastd: .*lisen")
        self.assertNotIn("S3 endpoint", a.journal("warning"))

        a.sh(f"sed -i 's/^lisen/listen/; s/^# tls-/tls-/' {CONFIG}; systemctl reset-failed ballast")
        self.assertEqual(a.sh("systemctl start ballast || echo no certificate"), "no certificate")
        chain = a.root / "etc/ballast/chain.pem"
        a.run("openssl", "req", "-x509", "-nodes", "-subj", "/CN=store", "-addext", "subjectAltName=IP:127.0.0.1",
              "-out", chain, "-keyout", chain.with_name("key.pem"))
        a.sh("chown ballast /etc/ballast/*.pem; systemctl restart ballast")
        self.assert_serves(a, url="https://127.0.0.1", verify=str(chain))

    def test_a_stop_waits_for_an_upload_beyond_the_timeout_of_the_unit(self):
        a = self.machine("a")
        shorten_timeouts(a)
        url = self.s3().generate_presigned_url("put_object", {"Bucket": "files", "Key": "slow"})
        data = self.objects["slow"] = os.urandom(32 << 20)  # more than the sockets buffer

        def body():
            yield data[:-1]
            a.sh("systemctl stop --no-block ballast")
            a.await_property("StatusText", "Stopping")
            outlast_timeout()
            yield data[-1:]
        with a.network():
            connection = http.client.HTTPConnection("127.0.0.1:9000", timeout=WAIT_SECONDS)
            self.addCleanup(connection.close)
            connection.request("PUT", url.split(":9000")[1], body(), {"Content-Length": len(data)})
            self.assertEqual(connection.getresponse().status, 200)
        a.await_property("ActiveState", "inactive")
        a.sh("systemctl start ballast")
        self.assert_serves(a)

    def test_a_start_that_continues_in_a_child_process_gets_ready_and_stops_cleanly(self):
        a = self.machine("a", disks=["one"])
        a.write(CONFIG, 'disks = ["/devices/one", "/srv/two"]\n')
        shorten_timeouts(a)
        a.sh("install -d -o ballast /devices/one /srv/two; systemctl restart ballast")
        self.assert_serves(a)
        a.sh("systemctl stop ballast")
        release = hang(a.root / "srv/two", "security/sealing.key")  # until the other disk is frozen
        a.sh("chown -R ballast /srv/two; systemctl start --no-block ballast")
        a.await_property("StatusText", "Waiting: no response from /srv/two")
        a.run("fsfreeze", "--freeze", a.directory / "one")
        try:
            release()
            self.assert_starts_at_first_attempt(a)
        finally:
            a.run("fsfreeze", "--unfreeze", a.directory / "one")
        self.assertIn("ballastd.restarts_without_disk", a.journal("err"))
        await_healthy(a)
        a.sh("systemctl reload ballast; systemctl stop ballast")
        self.assertEqual(a.show("Result"), "success")

    def test_the_service_stays_active_while_a_serving_node_restarts_itself(self):
        a, b = self.machine("a"), self.machine("b")
        a.sh(f"echo 'cache-bytes = 8MiB' >>{CONFIG}; systemctl restart ballast; mkdir /var/tmp/in; "
             "head -c 24M /dev/urandom | split -b 60000 - /var/tmp/in/; "
             "ballast settings --inline-bytes 64KiB; ballast put -r /var/tmp/in many/")
        self.join(a, b)
        await_healthy(a)
        process = a.show("MainPID")
        for table in a.root.glob("var/lib/ballast/master/log/snapshot/table-*"):
            for offset in range(200_000, table.stat().st_size - 200_000, 500_000):
                garble(table, offset)
        a.sh("ballast get -r many/ /var/tmp/out || true")
        poll_until(lambda: re.search("(?s)ballastd.metadata_damaged.*S3 endpoint", a.journal()), WAIT_SECONDS,
                   "the repair")
        self.assert_starts_at_first_attempt(a)
        self.assertEqual(a.show("MainPID"), process)


if __name__ == "__main__":
    unittest.main(verbosity=2)
