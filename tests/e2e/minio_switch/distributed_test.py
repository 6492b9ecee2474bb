# SPDX-License-Identifier: Apache-2.0
"""A MinIO on several machines, each of which sees only its own disks, and volumes that are 85 % full."""

import itertools
import os
import shutil
import signal
import subprocess
from pathlib import Path

import boto3
from botocore.config import Config

import machines_case
from conda_tools import OFFLINE, find, needs
from machines import publish
from switch_case import ROOT, foreign_files, root_variables

CONSUME = ("--minio-data", "consume")
ENVIRONMENT = {**OFFLINE, **root_variables(), "MINIO_CI_CD": "on", "MINIO_BROWSER": "off"}
OWN_DISKS = 'mount --rbind "$0" /run/minio && mount -t tmpfs none /run/machines && exec "$@"'
SIZES = (1000, 30_000, 200_000, 700_000, 3 << 20, 20 << 20)


class DistributedTest(machines_case.MachinesCase):

    STEPS = False
    TIMEOUT_SECONDS = 1200

    def build(self, prefix, disk_counts, *arguments, size="512M"):
        type(self).DISK_SIZE = size
        self.hosts = [self.machine(f"{prefix}{number}", disk_count=count)
                      for number, count in enumerate(disk_counts, 1)]
        publish({host.name: host.host for host in self.hosts})
        Path("/run/minio").mkdir(exist_ok=True)
        self.arguments, self.scheme, self.variables = arguments, "http", {}
        self.disks = [disk for host in self.hosts for disk in host.disks]
        for host in self.hosts:
            self.addCleanup(machines_case.wipe, host)
            self.addCleanup(host.kill)
        return self.hosts

    def launch(self, hosts, *flags, program="ballastd", **variables):
        for host in hosts:
            host.spawn(Path(program).name, "unshare", "--mount", "sh", "-c", OWN_DISKS, host.disks[0].parent, program,
                       "server", *flags, *self.arguments, env={**ENVIRONMENT, **self.variables, **variables})

    def client(self, host, pair=ROOT):
        return boto3.client("s3", endpoint_url=f"{self.scheme}://{host.host}:9000", region_name="us-east-1",
                            aws_access_key_id=pair[0], aws_secret_access_key=pair[1], verify=False,
                            config=Config(proxies={}))

    def health(self, host, check):
        return host.run("curl", "-sk", "-o", "/dev/null", "-w", "%{http_code}",
                        f"{self.scheme}://127.0.0.1:9000/minio/health/{check}").stdout

    def wait_for_log(self, host, text, start=0):
        self.wait_for(text, lambda: text in host.log()[start:] or host.processes["ballastd"].poll() is not None)
        self.assertIn(text, host.log()[start:])

    def wait_paused(self, host):
        state = Path(f"/proc/{host.processes['ballastd'].pid}/status")
        self.wait_for("it pauses", state.read_text, lambda text: "(stopped)" in text or "(zombie)" in text)
        self.assertIsNone(host.processes["ballastd"].poll())

    def fill_minio(self, sizes):
        self.launch(self.hosts, program=find("minio"))
        for host in self.hosts:
            self.wait_for("MinIO serves", lambda host=host: self.health(host, "cluster") == "200")
        s3 = self.client(self.hosts[0])
        s3.create_bucket(Bucket="files")
        objects = {f"key{size}": os.urandom(size) for size in sizes}
        for key, content in objects.items():
            s3.put_object(Bucket="files", Key=key, Body=content)
        return objects

    def left(self):
        return sorted(path for disk in self.disks for path in disk.glob("files/*/xl.meta"))

    def assert_serves(self, objects, pair=ROOT):
        for host in self.hosts:
            host.wait_serving()
        s3 = self.client(self.hosts[-1], pair)
        listing = s3.get_paginator("list_objects_v2").paginate(Bucket="files").search("Contents[].Key")
        self.assertEqual(list(listing), sorted(objects))
        for key in sorted(objects)[::1 + len(objects) // 50]:
            self.assertTrue(s3.get_object(Bucket="files", Key=key)["Body"].read() == objects[key], key)

    def test_nothing_is_served_or_consumed_while_a_machine_is_down(self):
        first, second, _, last = self.build("a", [1] * 4, "http://a{1...4}/run/minio/disk1")
        for number, disk in enumerate(self.disks, 1):
            subprocess.run(["tar", "--no-same-owner", "--strip-components=1", "-C", disk, "-xf",
                            Path(__file__).parent / "fixtures/disks.tar.xz", f"four{number}"], check=True)
        before = self.left()
        self.launch(self.hosts[::-1], *CONSUME, BALLAST_TEST_PAUSE_AT="conversion_consumes")
        self.wait_paused(first)
        last.kill()
        logged = len(first.log())
        first.processes["ballastd"].send_signal(signal.SIGCONT)
        self.wait_for_log(first, "needs ballastd on a4", logged)
        self.wait_for("it is live", lambda: self.health(second, "live") == "200")
        self.assertEqual((self.left(), self.health(second, "ready")), (before, "503"))
        self.launch([last], *CONSUME)
        self.assert_serves({"plain": b"converted plaintext\n" * 1000, "small": bytes(700 << 10),
                            "large": bytes(4 << 20)}, ("alice", "alice-secret"))
        self.assertEqual(self.left(), [])
        self.wait_for("2+2", lambda: first.output("ballast", "protection"), lambda text: "2+2" in text)

    @needs("minio")
    def test_two_encrypted_pools_with_https_resume_after_kills(self):
        certificates = self.scratch / "certificates"
        first, *others, last = self.build("b", [2] * 4, "--certs-dir", certificates,
                                          "https://b{1...2}/run/minio/disk{1...2}",
                                          "https://b{3...4}/run/minio/disk{1...2}")
        self.scheme = "https"
        self.variables = {"MINIO_KMS_SECRET_KEY": f"key:{'A' * 43}=", "MINIO_KMS_AUTO_ENCRYPTION": "on"}
        certificates.mkdir()
        first.output("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                     "-subj", "/CN=minio", "-addext", "subjectAltName=DNS:b1,DNS:b2,DNS:b3,DNS:b4",
                     "-keyout", certificates / "private.key", "-out", certificates / "public.crt")
        objects = self.fill_minio([*SIZES, *range(1, 30)])
        self.kill(first, *others)
        self.launch(self.hosts, BALLAST_TEST_CRASH_AT="conversion_begun")
        self.assertEqual(last.wait_exit(), 1)
        self.assertIn("is still running", last.log())
        self.wait_for_log(first, "b4:7400 does not respond; stop MinIO there")
        last.kill()
        before = foreign_files(*self.disks)
        self.launch([last])
        for step in ("conversion_copied", "conversion_recorded", ""):
            self.assertEqual(first.wait_exit(), -signal.SIGKILL)
            self.assertNotEqual(self.health(last, "ready"), "200")
            self.launch([first], BALLAST_TEST_CRASH_AT=step)
        self.assert_serves(objects)
        self.assertEqual(foreign_files(*self.disks), before)
        self.kill(*self.hosts)
        self.hosts.remove(first)
        self.launch(self.hosts)
        self.assert_serves(objects)

    @needs("minio")
    def test_an_empty_machine_stands_in_for_a_lost_one(self):
        first, lost, _, _ = self.build("h", [4] * 4, "http://h{1...4}/run/minio/disk{1...4}")
        objects = self.fill_minio(SIZES)
        self.kill(*self.hosts)
        self.launch(self.hosts, *CONSUME, BALLAST_TEST_CRASH_AT="conversion_consumes")
        self.assertEqual(first.wait_exit(), -signal.SIGKILL)
        self.assertIn("set to 8+4, because MinIO had 12+4", first.log())
        lost.kill()
        machines_case.wipe(lost)
        self.launch([lost, first], *CONSUME)
        self.assert_serves(objects)
        self.assertEqual(self.left(), [])

    @needs("minio")
    def test_empty_disks_become_a_cluster(self):
        first, _ = self.build("c", [1, 1], "http://c1/run/minio/disk1", "http://c2/run/minio/disk1")
        self.launch(self.hosts, MINIO_DEFAULT_BUCKETS="files")
        first.wait_serving()
        self.client(first).put_object(Bucket="files", Key="new", Body=b"new")
        self.assert_serves({"new": b"new"})

    def test_a_return_does_not_serve_rights_that_minio_has_changed(self):
        first, *_ = self.build("r", [1] * 4, "http://r{1...4}/run/minio/disk1")
        for number, disk in enumerate(self.disks, 1):
            subprocess.run(["tar", "--no-same-owner", "--strip-components=1", "-C", disk, "-xf",
                            Path(__file__).parent / "fixtures/disks.tar.xz", f"four{number}"], check=True)
        self.launch(self.hosts)
        for host in self.hosts:
            host.wait_serving()
        for changed, flags, serves in (("tmp", (), True), ("config/iam/users/alice/identity.json", (), False),
                                       ("tmp", ("--minio-data", "ignore"), True)):
            first.kill()
            (first.disks[0] / ".minio.sys" / changed).touch()
            self.launch([first], *flags)
            if serves:
                first.wait_serving()
            else:
                self.wait_for_log(first, "MinIO has changed users or buckets since the conversion")

    def test_a_new_cluster_has_the_parity_of_minios_variable(self):
        first, *_ = self.build("p", [2, 2, 2], "http://p{1...3}/run/minio/disk{1...2}")
        self.launch(self.hosts, MINIO_DEFAULT_BUCKETS="files", MINIO_STORAGE_CLASS_STANDARD="EC:3")
        for host in self.hosts:
            host.wait_serving()
        self.client(first).put_object(Bucket="files", Key="new", Body=b"new")
        self.wait_for("3+3", lambda: first.output("ballast", "protection"), lambda text: "3+3" in text)

    @needs("minio")
    def test_a_check_and_a_preparation_beside_minio(self):
        first, *others = self.build("g", [1] * 4, "http://g{1...4}/run/minio/disk1")
        objects = self.fill_minio(SIZES[:5])
        first.output(find("mc"), "admin", "config", "set", "m", "api", "cors_allow_origin=http://g1",
                     env={**OFFLINE, "MC_HOST_m": f"http://{ROOT[0]}:{ROOT[1]}@127.0.0.1:9000"})
        self.launch(others[:1], "--minio-data", "check")
        self.assertEqual(others[0].wait_exit(), 0, others[0].log())
        self.assertRegex(others[0].greeting(), r"(?s)versions 5 .*cors_allow_origin.*Not convertible: 0.*coding 2\+2")
        self.launch(self.hosts, "--minio-data", "prepare")
        self.assertEqual(first.wait_exit(), 0, first.log())
        for host in others:
            host.stop()
        objects["new"] = objects.pop("key1000")
        self.client(others[0]).put_object(Bucket="files", Key="new", Body=objects["new"])
        self.client(first).delete_object(Bucket="files", Key="key1000")
        self.kill(*self.hosts)
        self.launch(self.hosts)
        self.assert_serves(objects)
        self.assertIn("copied at the switch: 1\n", first.greeting())

    @needs("minio")
    def test_a_short_password_admits_machines_only_at_first(self):
        first, last = self.build("w", [1, 1], "http://w{1...2}/run/minio/disk1")
        self.variables = {"MINIO_ROOT_PASSWORD": "password"}
        self.launch(self.hosts)
        last.wait_serving()
        self.wait_for_voters(self.hosts)
        first.wait_serving()
        last.stop()
        machines_case.wipe(last)
        self.launch([last])
        self.wait_for_log(last, "has a different --cluster-secret")
        self.kill(*self.hosts)
        self.variables["BALLASTD_CLUSTER_SECRET"] = "secret-of-the-cluster"
        for host in self.hosts:
            self.launch([host])
            host.wait_serving()

    @needs("minio")
    def test_it_waits_until_all_machines_have_the_same_master_key(self):
        first, last = self.build("k", [1, 1], "http://k{1...2}/run/minio/disk1")
        self.variables = {"MINIO_KMS_SECRET_KEY": f"key:{'A' * 43}="}
        objects = self.fill_minio(SIZES[:1])
        self.kill(*self.hosts)
        self.launch([first])
        self.launch([last], MINIO_KMS_SECRET_KEY=f"key:B{'A' * 42}=")
        self.wait_for_log(last, "MINIO_KMS_SECRET_KEY differs on this machine")
        self.assertEqual([key.read_text().splitlines()[0] for disk in self.disks for key in disk.rglob("sealing.key")],
                         ["ballast sealing key, format 2"])
        last.kill()
        self.launch([last])
        self.assert_serves(objects)
        self.assertNotIn("lacks the store's", last.greeting())

    @needs("minio")
    def test_a_master_key_that_is_mistyped_everywhere_can_be_corrected(self):
        first, _ = self.build("t", [1, 1], "http://t{1...2}/run/minio/disk1")
        self.variables = {"MINIO_KMS_SECRET_KEY": f"key:{'A' * 43}="}
        objects = self.fill_minio(SIZES[:1])
        self.kill(*self.hosts)
        mistyped = f"key:B{'A' * 42}="
        self.launch(self.hosts, MINIO_KMS_SECRET_KEY=mistyped)
        self.wait_for_log(first, "holds another key")
        self.kill(*self.hosts)
        self.launch(self.hosts, "--sealing-key-wrap", "secret-key", BALLASTD_PREVIOUS_KMS_SECRET_KEY=mistyped)
        self.assert_serves(objects)

    @needs("minio")
    def test_compressed_objects_are_measured_across_machines(self):
        first, *_ = self.build("z", [1] * 4, "http://z{1...4}/run/minio/disk1", size="256M")
        self.variables = {"MINIO_COMPRESSION_ENABLE": "on"}
        self.fill_minio([])
        log = b"".join(os.urandom(100) * 5 for _ in range(20_000))
        self.client(first).put_object(Bucket="files", Key="log0", Body=log, ContentType="text/plain")
        for disk, number in itertools.product(self.disks, range(1, 48)):
            shutil.copytree(disk / "files/log0", disk / f"files/log{number}")
        for disk in self.disks:
            (disk / ".filler").write_bytes(bytes(shutil.disk_usage(disk).free - (120 << 20)))
        self.launch([first], "--minio-data", "check")
        self.assertEqual(first.wait_exit(), 1, first.greeting())
        self.assertIn("fits only with --minio-data consume", first.greeting())
        self.kill(*self.hosts)
        self.launch(self.hosts, *CONSUME)
        self.assert_serves({f"log{number}": log for number in range(48)})
        self.assertEqual(self.left(), [])

    def consume_when_full(self, interrupts=False):
        objects = self.fill_minio(SIZES)
        self.kill(*self.hosts)
        for number, size in enumerate(itertools.cycle(SIZES[:4] * 8 + SIZES[4:])):
            usage = shutil.disk_usage(self.disks[0])
            if usage.used >= 0.85 * usage.total:
                break
            objects[f"copy{number:05}"] = objects[f"key{size}"]
            for disk in self.disks:
                shutil.copytree(disk / f"files/key{size}", disk / f"files/copy{number:05}")
        self.launch(self.hosts, *CONSUME)
        for host, key in [(self.hosts[-1], "copy01000"), (self.hosts[0], "copy02000")] if interrupts else []:
            self.wait_for(f"{key} is consumed", lambda key=key: not (self.disks[0] / "files" / key).exists()
                          or self.hosts[0].processes["ballastd"].poll() is not None)
            self.assertIsNone(self.hosts[0].processes["ballastd"].poll())
            host.kill()
            self.launch([host], *CONSUME)
        self.assert_serves(objects)
        self.assertEqual(self.left(), [])

    @needs("minio")
    def test_one_full_disk(self):
        self.build("d", [1], "/run/minio/disk1", size="1536M")
        self.consume_when_full()

    @needs("minio")
    def test_three_full_disks(self):
        self.build("e", [3], "/run/minio/disk{1...3}", size="1536M")
        self.consume_when_full()

    @needs("minio")
    def test_four_full_machines_that_are_killed_meanwhile(self):
        self.build("f", [1] * 4, "http://f{1...4}/run/minio/disk1", size="1536M")
        self.consume_when_full(interrupts=True)


if __name__ == "__main__":
    machines_case.main()
