# SPDX-License-Identifier: Apache-2.0
"""Backup and restore of ballastd, as seen by S3 clients."""

import json
import os
import shutil
import subprocess
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import boto3
from botocore.config import Config

from chunk_replicas import replicas
from cluster_case import BINARIES, CALL_SECONDS, full_only, poll_until
from local_cluster import free_ports

FIXTURE = Path(__file__).with_name("format1.backup")
BUCKET = "files"
LARGE = 50_000  # stored as a packed chunk
OWN_FILE = 1_100_000
NOBODY = 65534


class StoreCase(unittest.TestCase):

    def setUp(self):
        self.scratch = Path(tempfile.mkdtemp(prefix="ballast-e2e-", dir=os.environ.get("BALLAST_SCRATCH")))
        self.addCleanup(shutil.rmtree, self.scratch, ignore_errors=True)
        self.disks = [self.scratch / f"disk{number}" for number in (1, 2, 3)]
        self.file = self.scratch / "store.backup"
        self.endpoint, self.address = (f"127.0.0.1:{port}" for port in free_ports(8)[:2])
        self.s3 = boto3.client("s3", endpoint_url=f"http://{self.endpoint}", region_name="us-east-1",
                               aws_access_key_id="tester", aws_secret_access_key="test-secret",
                               config=Config(retries={"max_attempts": 10}))
        self.addCleanup(self.s3.close)
        self.objects = {}

    def command(self):
        return [BINARIES / "ballastd", "--listen", self.endpoint, "--cluster-address", self.address, *self.disks]

    def start(self, *flags):
        with open(self.scratch / "log", "ab") as log:
            self.process = subprocess.Popen([*self.command(), *flags], text=True, stdout=subprocess.PIPE, stderr=log)
        self.addCleanup(self.process.communicate)
        self.addCleanup(self.process.kill)
        self.assertTrue(self.process.stdout.readline(), (self.scratch / "log").read_text())

    def kill(self):
        self.process.kill()
        self.process.wait()

    def ballast(self, *arguments, code=0):
        done = subprocess.run([BINARIES / "ballast", "--cluster", self.address, *arguments], text=True, umask=0,
                              capture_output=True, timeout=CALL_SECONDS, check=False,
                              env={**os.environ, "XDG_CACHE_HOME": str(self.scratch)})
        if code is not None:
            self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def create(self):
        self.start("--replicas", "2")
        self.ballast("settings", "--heartbeat-interval", "1s", "--grace", "0s")
        self.ballast("key", "create", "--id", "tester", "--secret", "test-secret")
        self.s3.create_bucket(Bucket=BUCKET)

    def put(self, key, size=LARGE):
        data = os.urandom(size)
        self.s3.put_object(Bucket=BUCKET, Key=key, Body=data)
        self.objects[key] = data

    def get(self, key):
        return self.s3.get_object(Bucket=BUCKET, Key=key)["Body"].read()

    def keys(self):
        pages = self.s3.get_paginator("list_objects_v2").paginate(Bucket=BUCKET)
        return {entry["Key"] for page in pages for entry in page.get("Contents", [])}

    def compare(self):
        for key in self.keys():
            self.assertTrue(self.get(key) == self.objects[key], key)

    def chunks(self, *disks):
        """The name of every replica."""
        return [handle for disk in disks or self.disks for handle in replicas(disk / "chunkserver")]

    def put_chunk(self, key, size=LARGE):
        before = set(self.chunks())
        self.put(key, size)
        chunk, = set(self.chunks()) - before
        return chunk

    def delete(self, key, chunk):
        self.s3.delete_object(Bucket=BUCKET, Key=key)
        poll_until(lambda: chunk not in self.chunks(), 10, f"the space of {key} is free")

    def lose_metadata(self):
        self.kill()
        for disk in self.disks:
            for name in ("master", "shardctl"):
                shutil.rmtree(disk / name, ignore_errors=True)

    def restore(self, *flags):
        return json.loads(self.ballast("restore", "--json", *flags, self.file, *self.disks).stdout)

    def wait_healthy(self):
        poll_until(lambda: self.ballast("fsck", code=None).returncode == 0, 15, "fsck finds nothing")


class BallastdTest(StoreCase):

    def test_space_tells_quarantine_from_redundancy(self):
        def await_mib(*expected):
            def holds():
                use = json.loads(self.ballast("space", "--json", code=None).stdout or "{}").get("disks", {})
                return tuple(use.get(name, 0) >> 20 for name in ("redundancy_bytes", "quarantined_bytes")) == expected
            poll_until(holds, 30, f"redundancy and quarantine take {expected} MiB")

        self.create()
        self.ballast("protection", "--erasure", "off")
        self.put("older", 2 << 20)
        self.ballast("backup", self.file)
        self.put("newer", 3 << 20)
        self.lose_metadata()
        self.restore()
        self.start()
        await_mib(2, 6)
        self.assertRegex(self.ballast("space").stdout, r"\nquarantine +6(\.0+)? MiB")
        self.ballast("fsck", "--purge", "all")
        await_mib(2, 0)

    def back_up_under_load(self):
        """Returns the keys that were acknowledged before the backup began."""
        stop = threading.Event()

        def write(writer):
            number = 0
            while not stop.is_set():
                self.put(f"load{writer}/{number}", (0, 100, 4096, LARGE)[number % 4])
                number += 1

        with ThreadPoolExecutor() as pool:
            writers = [pool.submit(write, writer) for writer in range(2)]
            try:
                poll_until(lambda: len(self.objects) > 40, 10, "the writers run")
                acknowledged = set(self.objects)
                self.ballast("backup", self.file)
            finally:
                stop.set()
        for writer in writers:
            writer.result()
        return acknowledged

    def test_the_store_works_after_losing_every_copy_of_its_metadata(self):
        self.create()
        chunk = {key: self.put_chunk(key, OWN_FILE) for key in ("deleted before", "deleted after")}
        self.put("several chunks \N{SNOWMAN}", 9 << 20)
        upload = {"Bucket": BUCKET, "Key": "upload"}
        upload["UploadId"] = self.s3.create_multipart_upload(**upload)["UploadId"]
        part = os.urandom(LARGE)
        etag = self.s3.upload_part(**upload, PartNumber=1, Body=part)["ETag"]
        acknowledged = self.back_up_under_load()
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o600)

        for _ in range(3):  # raises terms and boot epochs
            self.kill()
            self.start()
        newer = self.put_chunk("newer")
        for key in ("deleted before", "deleted after"):  # raises the fences of their shards
            saved = {path: path.read_bytes() for path in self.scratch.glob(f"*/chunkserver/chunks/*/{chunk[key]}")}
            self.delete(key, chunk[key])
        self.lose_metadata()
        for path, data in saved.items():  # "deleted after" is intact again, behind a higher fence
            path.write_bytes(data)

        self.assertEqual(self.restore()["missing_objects"], ["files/deleted before"])
        self.start()
        keys = self.keys()
        self.assertLessEqual(acknowledged, keys)
        self.assertNotIn("newer", keys)
        for writer in ("load0/", "load1/"):
            numbers = sorted(int(key.removeprefix(writer)) for key in keys if key.startswith(writer))
            self.assertEqual(numbers, list(range(len(numbers))), "one point in time across all shards")
        self.delete("deleted before", chunk["deleted before"])
        self.compare()

        self.delete("deleted after", chunk["deleted after"])
        self.assertGreater(self.put_chunk("newer"), newer)
        self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
        self.objects["upload"] = part
        self.assertIn(newer, self.chunks())
        self.ballast("fsck", "--purge", "all")
        self.assertNotIn(newer, self.chunks())
        self.wait_healthy()

        self.kill()
        lost = self.chunks(self.disks[0])
        self.assertTrue(lost)
        shutil.rmtree(self.disks[0])
        self.disks[0].mkdir()
        self.start()
        self.wait_healthy()
        replicas = self.chunks()
        self.assertGreaterEqual(min(map(replicas.count, lost)), 2)
        self.compare()

    def test_finds_chunks_that_moved_to_disks_added_after_the_backup(self):
        del self.disks[2]
        self.create()
        for number in range(5):
            self.put(str(number))
        self.ballast("backup", self.file)
        self.kill()
        old, new = self.disks, [self.scratch / "new1", self.scratch / "new2"]
        self.disks = old + new
        self.start()
        self.ballast("disk", "drain", *old)
        poll_until(lambda: not self.chunks(*old), 20, "the old disks are drained")
        self.lose_metadata()
        self.disks = new
        report = self.restore()
        self.assertEqual(report["missing_objects"], [])
        self.assertCountEqual(report["absent_servers"], map(str, old))
        self.start()
        self.assertEqual(self.keys(), set(self.objects))
        self.put("new")
        self.wait_healthy()
        self.ballast("disk", "remove", *old)
        self.kill()
        self.start()
        self.compare()

    def test_a_forced_restore_rolls_back_and_can_be_undone(self):
        self.create()
        self.put("old")
        gone = self.put_chunk("gone")
        self.ballast("backup", self.file)
        self.delete("gone", gone)
        self.put("new")
        later = self.scratch / "later.backup"
        self.ballast("backup", later)
        report = self.ballast("restore", "--dry-run", self.file, self.scratch / "disk{1...3}")
        self.assertIn("  files/gone\n", report.stdout)
        self.assertIn("stop the store", self.ballast("restore", "--force", self.file, *self.disks, code=1).stderr)
        self.kill()
        self.assertIn("--force", self.ballast("restore", self.file, *self.disks, code=1).stderr)
        self.assertIn("another store", self.ballast("restore", "--force", FIXTURE, *self.disks, code=1).stderr)

        aside = self.restore("--force", "--drop-missing")["moved_aside"]
        self.assertTrue(any(Path(directory, "master/identity").exists() for directory in aside))
        self.start()
        self.assertEqual(self.keys(), {"old"})
        self.wait_for_collection()
        self.kill()
        self.file = later
        self.restore("--force")
        self.start()
        self.assertEqual(self.keys(), {"old", "new"})
        self.wait_for_collection()
        self.compare()

    def test_objects_dropped_while_their_disks_were_absent_can_be_restored(self):
        self.create()
        chunk = self.put_chunk("intact")
        self.ballast("backup", self.file)
        self.lose_metadata()
        for disk in self.disks:
            (disk / "mirror").unlink(missing_ok=True)
        other, = (disk for disk in self.disks if chunk not in self.chunks(disk))
        self.assertIn("none of the directories is a disk",
                      self.ballast("restore", "--dry-run", self.file, self.scratch, code=1).stderr)
        report = self.ballast("restore", "--dry-run", self.file, other).stdout
        self.assertIn("may be intact on an absent disk", report)
        self.assertNotIn("--drop-missing", report)
        self.ballast("restore", "--drop-missing", self.file, other)
        self.start()
        self.assertEqual(self.keys(), set())
        poll_until(lambda: "quarantined" in self.ballast("fsck", code=None).stdout, 15, "the chunk is quarantined")
        self.wait_for_collection()
        self.kill()
        self.assertEqual(self.restore("--force")["missing_objects"], [])
        self.start()
        self.assertTrue(self.get("intact") == self.objects["intact"])

    def test_the_first_start_notices_an_unmounted_disk(self):
        self.create()
        self.ballast("backup", self.file)
        self.lose_metadata()
        self.restore()
        away = self.disks[2].rename(self.scratch / "away")
        self.disks[2].mkdir()
        refused = subprocess.run(self.command(), text=True, capture_output=True, timeout=60, check=False)
        self.assertIn(f"{self.disks[2]} was a disk of this store and is missing", refused.stderr)
        self.disks[2].rmdir()
        away.rename(self.disks[2])
        self.start()

    def wait_for_collection(self):
        self.delete("garbage", self.put_chunk("garbage"))

    def test_restores_format_1_and_does_not_start_halfway(self):
        self.file = FIXTURE
        for disk in self.disks:
            disk.mkdir()
        (self.disks[0] / "restoring").touch()
        refused = subprocess.run(self.command(), text=True, capture_output=True, timeout=60, check=False)
        self.assertIn("ballast restore", refused.stderr)
        report = self.restore("--force")
        self.assertEqual((report["object_count"], report["missing_objects"]), (2, ["files/large"]))
        self.start()
        self.assertEqual(self.get("small"), b"stored in the metadata")

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_root_restores_as_the_owner_of_the_store(self):
        self.create()
        self.ballast("backup", self.file)
        self.lose_metadata()
        subprocess.run(["chown", "-R", f"{NOBODY}:{NOBODY}", self.scratch], check=True)
        os.chown(self.file, 0, 0)
        home = Path(self.restore()["restored_to"])
        self.assertEqual({(path.stat().st_uid, path.stat().st_mode & 0o77) for path in home.glob("master/**/*")},
                         {(NOBODY, 0)})

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_root_restores_as_the_owner_of_an_empty_disk(self):
        os.chown(self.scratch, NOBODY, NOBODY)
        self.ballast("restore", "--force", FIXTURE, self.scratch)
        self.assertEqual({path.stat().st_uid for path in self.scratch.glob("master/**/*")}, {NOBODY})

    def test_bad_arguments_get_a_clear_error(self):
        for arguments, code, message in (
                (("backup", self.scratch), 2, "regular file"),
                (("backup", "-"), 2, "regular file"),
                (("restore", FIXTURE), 2, "specify the disks"),
                (("restore", FIXTURE, self.disks[0]), 1, "No such file"),
                (("restore", FIXTURE, self.scratch, f"{self.scratch}/."), 1, "given twice"),
                (("restore", __file__, self.scratch), 1, "not a Ballast backup")):
            self.assertIn(message, self.ballast(*arguments, code=code).stderr)
        self.assertEqual(list(self.scratch.iterdir()), [])


class OldCopyTest(StoreCase):

    def save_master(self, name):
        shutil.copytree(self.disks[0] / "master", self.scratch / name)

    def start_with_master(self, name):
        self.kill()
        for master in list(self.scratch.glob("disk*/master")):
            shutil.rmtree(master)
            shutil.copytree(self.scratch / name, master)
        self.start()

    @full_only
    def test_an_object_written_just_after_the_copy_survives_a_drain(self):
        self.create()
        self.ballast("settings", "--draft-expiry", "5s")
        for number in range(40):
            self.put(f"before{number}")
        self.save_master("old")
        chunk = self.put_chunk("after")
        self.save_master("new")
        self.start_with_master("old")
        self.assertNotIn("after", self.keys())
        holder = next(disk for disk in self.disks if chunk in self.chunks(disk))
        self.ballast("disk", "drain", holder)
        poll_until(lambda: not self.chunks(holder), 30, "the disk is empty")
        self.assertEqual(self.chunks().count(chunk), 2)
        self.start_with_master("new")
        self.assertEqual(self.get("after"), self.objects["after"])
        self.start_with_master("old")

        def purged():
            self.ballast("fsck", "--purge", "all")
            return chunk not in self.chunks()

        poll_until(purged, 30, "the chunk is purged")


if __name__ == "__main__":
    unittest.main()
