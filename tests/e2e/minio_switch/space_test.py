# SPDX-License-Identifier: Apache-2.0
"""Consuming MinIO's disks begins only if it fits, and then finishes."""

import os
import re
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from cluster_case import CALL_SECONDS, full_only
from conda_tools import needs
from machine_faults import leave_free
from store_case import BALLASTD
from switch_case import SwitchCase, root_variables

FOUR = [f"four{number}" for number in range(1, 5)]
CONSUME = ("--minio-data", "consume")
KMS = {"MINIO_KMS_SECRET_KEY": f"key:{'A' * 43}="}


class SpaceTest(SwitchCase):

    def mount(self, disks, megabytes, key, count):
        """Puts each disk on a file system of its own, with `count` further copies of `key`."""
        if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs a mount namespace")
        self.launch("unshare", "--mount", "sh", "-ec", f"""
            for d; do mkdir -p m/$d; mount -t tmpfs -o size={megabytes}m none m/$d; cp -a $d/. m/$d; done
            echo mounted; exec sleep infinity""", "sh", *disks)
        self.wait_until(lambda: "mounted" in self.output.read_text(), "the mounts")
        self.inside = ("nsenter", "--mount", "--wd", "--target", str(self.process.pid))
        self.paths = [f"m/{disk}" for disk in disks]
        self.disks = [Path(f"/proc/{self.process.pid}/cwd", path) for path in self.paths]
        for disk in self.disks:
            for number in range(count):
                shutil.copytree(disk / "files" / key, disk / f"files/{key}{number}")
        self.environment.update(root_variables(), BALLASTD_COMPRESSION="off")  # the objects are zeros
        self.command = (*self.inside, BALLASTD, *self.server(*self.paths))
        self.keys = self.left()

    def mount_four(self, megabytes, key, count):
        self.unpack(*FOUR)
        self.mount(FOUR, megabytes, key, count)

    def left(self):
        return sorted(path.parent.name for path in self.disks[0].glob("files/*/xl.meta"))

    def refusal(self, *command):
        text = self.call(*command, status=1)
        self.assertEqual(self.left(), self.keys)
        self.assertIn("does not fit", text)
        return text

    def assert_consumes(self, *flags):
        self.launch(*self.command, *CONSUME, *flags)  # the cluster's health check fails on full disks
        self.wait_until(lambda: "shows the store's health" in self.output.read_text(), "the greeting")
        listing = self.client().get_paginator("list_objects_v2").paginate(Bucket="files")
        self.assertEqual((list(listing.search("Contents[].Key")), self.left()), (self.keys, []))

    @full_only
    def test_a_preparation_leaves_space_to_minio(self):
        self.mount_four(400, "small", 200)
        disk, prepare = self.disks[0], (*self.command, "--minio-data", "prepare")

        def fill_disks(megabytes):
            for each in self.disks:
                leave_free(each / "filler", megabytes << 20)

        self.assertIn("it fits beside", self.call(*self.command, "--minio-data", "check"))
        fill_disks(100)
        self.call(*self.command, "--minio-data", "check", status=1)
        self.refusal(*prepare)
        self.assertFalse((disk / ".ballast").exists())
        fill_disks(130)
        self.refusal(*prepare)
        fill_disks(250)
        self.launch(*prepare, BALLAST_TEST_PAUSE_AT="conversion_begun")
        self.wait_until(lambda: "(stopped)" in Path(f"/proc/{self.process.pid}/status").read_text(), "the pause")
        fill_disks(80)
        self.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.process.wait(CALL_SECONDS), 1)
        self.assertIn("does not fit beside the running MinIO", self.output.read_text())
        self.assertGreater(shutil.disk_usage(disk).free, 45 << 20)
        self.assertIn("--minio-data consume", self.refusal(*self.command))

    def test_small_objects_that_grow_are_refused(self):
        self.mount_four(128, "small", 160)
        self.assertNotIn("--minio-data consume", self.refusal(*self.command))
        self.assertRegex(self.refusal(*self.command, *CONSUME), "3 copies.*deleted nothing.*--replicas 2")
        self.serve(*self.command, "--minio-data", "ignore")
        self.refusal(*self.inside, "ballast", "import", "--from-disks", *self.paths, "--consume",
                     "--destination", self.url)

    @full_only
    def test_disks_that_are_70_percent_full_of_small_objects_move(self):
        self.mount_four(600, "small", 1208)
        self.assertGreater(shutil.disk_usage(self.disks[0]).used, 0.7 * (600 << 20))
        self.assert_consumes()

    @full_only
    def test_the_advice_on_copies_works(self):
        self.mount_four(600, "small", 1208)
        self.environment.update(BALLASTD_ERASURE="off")
        self.assertIn("--replicas 2", self.refusal(*self.command, *CONSUME))
        self.assert_consumes("--replicas", "2")

    @full_only
    def test_the_advice_on_parity_works(self):
        self.mount_four(450, "large", 100)
        for disk in self.disks:
            self.call("cp", "-al", disk / "files", disk / ".saved")
        advice = "--erasure 3+1, with which objects survive 1 lost disk instead of 2"
        self.assertIn(advice, self.refusal(*self.command, "--minio-data", "check"))
        self.assertIn(advice, self.refusal(*self.command, *CONSUME))
        self.assert_consumes("--erasure", "3+1")

    @full_only
    def test_the_missing_space_is_enough(self):
        self.mount_four(256, "small", 300)
        for disk in self.disks:
            self.call("fallocate", "-l", "80M", disk / ".filler")
        missing = float(re.search(r"would lack ([\d.]+) MiB", self.refusal(*self.command, *CONSUME)).group(1))
        for disk in self.disks:
            os.truncate(disk / ".filler", (80 - int(missing / 4) - 1) << 20)
        self.assert_consumes()

    @full_only
    def test_files_with_another_link_free_nothing(self):
        self.mount_four(200, "large", 50)
        self.assertIn("--minio-data consume", self.refusal(*self.command))
        for disk in self.disks:
            self.call("cp", "-al", disk / "files", disk / ".saved")
        self.refusal(*self.command, *CONSUME)

    @full_only
    def test_disks_that_fill_up_stop_it_and_its_resumption(self):
        self.mount_four(200, "large", 50)
        self.launch(*self.command, *CONSUME, BALLAST_TEST_PAUSE_AT="conversion_begun")
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        for disk in self.disks:
            leave_free(disk / ".filler", 30 << 20)
        self.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.process.wait(CALL_SECONDS), 1)
        self.assertIn("the store's disks are full", self.output.read_text())
        self.refusal(*self.command, *CONSUME)
        for disk in self.disks:
            (disk / ".filler").unlink()
        self.assert_consumes()

    def mount_compressed(self, contents, megabytes, count, encrypts_later=False):
        self.run_minio(*self.server("one"), **root_variables(), **KMS, MINIO_COMPRESSION_ENABLE="on")
        s3 = self.client()
        s3.create_bucket(Bucket="files")
        for key, content in contents.items():
            s3.put_object(Bucket="files", Key=key, Body=content, ContentType="text/plain")
        if encrypts_later:
            s3.put_bucket_encryption(Bucket="files", ServerSideEncryptionConfiguration={
                "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
        self.stop()
        self.mount(["one"], megabytes, "log", count)
        self.environment.update(KMS, BALLASTD_COMPRESSION="on")

    @needs("minio")
    def test_a_full_compressed_volume_moves_if_the_store_compresses(self):
        log = b"".join(os.urandom(100) * 2 for _ in range(50_000))
        larger_than_the_free_space = bytes(240 << 20)
        self.mount_compressed({"log": log, "empty": larger_than_the_free_space}, 1536, 260)
        self.assertGreater(shutil.disk_usage(self.disks[0]).used, 0.85 * (1536 << 20))
        self.assertIn("fits only with --minio-data consume",
                      self.call(*self.command, "--minio-data", "check", status=1))
        self.assertIn("start with --minio-data consume", self.refusal(*self.command))
        self.refusal(*self.command, *CONSUME, "--compression", "off")
        self.refusal("env", "MINIO_KMS_AUTO_ENCRYPTION=on", *self.command, *CONSUME)
        self.environment.update(MINIO_KMS_AUTO_ENCRYPTION="off")
        self.assert_consumes()
        self.assertTrue(self.client().get_object(Bucket="files", Key="log7")["Body"].read() == log)

    @needs("minio")
    def test_content_that_only_minio_compresses_is_refused(self):
        self.mount_compressed({"log": os.urandom(16 << 10) * 512}, 200, 30)  # no sample has a repetition
        self.refusal(*self.command, *CONSUME)

    @needs("minio")
    def test_a_bucket_that_encrypts_counts_uncompressed(self):
        self.mount_compressed({"log": bytes(150 << 20)}, 200, 0, encrypts_later=True)
        self.assertIn("the largest key, files/log, needs 15", self.refusal(*self.command, *CONSUME))

    @needs("minio")
    def test_large_objects_that_fit_only_in_turn_finish_after_a_kill(self):
        self.run_minio(*self.server("one"), **root_variables())
        self.client().create_bucket(Bucket="files")
        (self.scratch / "film").write_bytes(os.urandom(40 << 20))
        self.client().upload_file(str(self.scratch / "film"), "files", "film")
        self.stop()
        self.mount(["one"], 900, "film", 17)
        self.launch(*self.command, *CONSUME, BALLAST_TEST_PAUSE_AT="conversion_copied")
        self.wait_until(lambda: any(self.disks[0].glob(".ballast/chunkserver/chunks/*/*")), "a part is stored")
        self.process.kill()
        self.process.wait()
        self.assert_consumes()


if __name__ == "__main__":
    unittest.main(verbosity=2)
