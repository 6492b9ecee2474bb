# SPDX-License-Identifier: Apache-2.0
"""`ballast import --from-disks --consume` deletes only verified keys, and loses none when it is stopped."""

import errno
import itertools
import json
import os
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from cluster_case import CALL_SECONDS, full_only
from conda_tools import needs
from disks_case import SOURCE_KEY, SOURCE_SECRET, DisksCase, change_byte
from import_case import put_in_parts
from preload import preloaded
from store_case import http_status
from polling import poll_until

STEPS = 12
# Kills the process, or reports a full disk, at the FAULT_STEP-th change of the bucket "data".
# Aborts if a removal there precedes the first sync of a disk.
FAULTS = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
static int fails(const char* path) {
  static int step;
  if (!strstr(path, "/data/") || ++step != atoi(getenv("FAULT_STEP"))) return 0;
  if (!strcmp(getenv("FAULT"), "kill")) raise(SIGKILL);
  return errno = ENOSPC;
}
#define REAL(name) ((__typeof__(name)*)dlsym(RTLD_NEXT, #name))
int rename(const char* from, const char* to) { return fails(from) ? -1 : REAL(rename)(from, to); }
static _Atomic int synced;
int syncfs(int fd) { return synced = 1, REAL(syncfs)(fd); }
int remove(const char* path) {
  if (!synced && strstr(path, "/data/")) abort();
  return fails(path) ? -1 : REAL(remove)(path);
}
int rmdir(const char* path) { return fails(path) ? -1 : REAL(rmdir)(path); }
"""


@needs("minio")
class ConsumeTest(DisksCase):

    def ask(self, *arguments):
        return subprocess.run(["ballast", *arguments], env=self.environment, text=True, capture_output=True,
                              timeout=CALL_SECONDS, check=False).stdout

    def status(self):
        return json.loads(self.ask("status", "--json"))

    def damage_copy(self, body):
        for path in self.paths("new/chunkserver/**/*"):
            if path.is_file() and (offset := path.read_bytes().find(body[-64:])) >= 0:
                change_byte(path, offset)

    def test_keeps_a_key_whose_earlier_copy_is_damaged(self):
        self.start_minio("disk")
        bodies = {"damaged": os.urandom(9 << 20), "intact": os.urandom(9 << 20), "empty": b""}
        self.old.create_bucket(Bucket="data")
        for key, body in bodies.items():
            self.old.put_object(Bucket="data", Key=key, Body=body)
        self.stop_minio()
        self.start_destination()
        self.convert("disk")
        self.damage_copy(bodies["damaged"])
        report = self.convert("disk", "--consume", "--retries", "0", status=1)
        self.assertIn("its copy cannot be read", self.failures(report)["damaged"])
        self.assertIn("keep MinIO's files", report["errors"])
        self.assertTrue(self.paths("disk/data/damaged/xl.meta"))
        self.new.delete_object(Bucket="data", Key="damaged")
        self.assertEqual(self.convert("disk", "--consume")["versions_copied"], 1)
        self.assertEqual(self.paths("disk/data/*"), [])
        for key, body in bodies.items():
            self.assertTrue(self.new.get_object(Bucket="data", Key=key)["Body"].read() == body, key)

    def prepare_one_key(self):
        self.start_minio("disk")
        self.old.create_bucket(Bucket="data")
        self.old.put_object(Bucket="data", Key="key", Body=os.urandom(200_000))
        self.stop_minio("data")
        self.start_destination()

    def start_until_it_waits(self):
        process = self.start_conversion("disk", "--consume")
        self.assertTrue(any("waiting: the conversion needs full redundancy" in line for line in process.stderr),
                        "the import has ended without waiting")
        return process

    def test_deletes_nothing_until_the_store_has_full_redundancy(self):
        self.prepare_one_key()
        self.call("ballast", "settings", "--default-replicas", "2", "--min-replicas", "1")  # on one disk
        before = self.fingerprint("disk")
        process = self.start_until_it_waits()
        self.assert_converted()
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(CALL_SECONDS), 130)
        self.assertEqual(self.fingerprint("disk"), before)

        process = self.start_until_it_waits()
        self.assertEqual(self.fingerprint("disk"), before)
        self.call("ballast", "settings", "--default-replicas", "1")
        self.assertEqual(self.finish_import(process)["keys_consumed"], 1)
        self.assertEqual(self.paths("disk/data/*"), [])
        self.assert_converted()

    @full_only
    def test_refuses_to_delete_while_the_store_has_an_unreadable_object(self):
        self.prepare_one_key()
        body = os.urandom(2 << 20)
        self.new.create_bucket(Bucket="other")
        self.new.put_object(Bucket="other", Key="damaged", Body=body)
        self.damage_copy(body)
        self.ask("fsck", "--deep")
        poll_until(lambda: int(self.status()["redundancy"]["objects_unavailable"]),
                   60, "the store has noticed the damage")
        before = self.fingerprint("disk")
        report = self.convert("disk", "--consume", status=1)
        self.assertIn("ballast fsck", report["errors"])
        self.assertEqual((report["keys_consumed"], self.fingerprint("disk")), (0, before))
        self.new.delete_object(Bucket="other", Key="damaged")
        self.assertEqual(self.convert("disk", "--consume")["keys_consumed"], 1)
        self.assert_converted()

    def test_keeps_what_no_digest_proves_to_be_imported(self):
        self.start_minio("disk")
        old = self.old
        old.create_bucket(Bucket="data")
        for key in ("earlier/copy", "later/deep/copy", "later", "rotten", "by hand", "other", "retagged"):
            old.put_object(Bucket="data", Key=key, Body=key.encode() * 50_000)
        self.fill_locked("locked")
        self.fill_history("history")
        # A MinIO that still runs on port 9000 seems to have every object.
        self.assertIn("which --destination-key cannot check", self.call(
            "ballast", "import", "--from-disks", "disk", "--consume", status=1, BALLAST_DESTINATION=self.source_url,
            BALLAST_DESTINATION_KEY=SOURCE_KEY, BALLAST_DESTINATION_SECRET=SOURCE_SECRET))
        self.stop_minio("locked", "history")
        change_byte(self.paths("disk/data/rotten/*/part.1")[0], 1000)
        self.start_destination()
        self.convert("disk", "--bucket", "data/earlier/")
        self.convert("disk", "--bucket", "data/retagged")
        self.new.put_object_tagging(Bucket="data", Key="retagged", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
        self.new.put_object(Bucket="data", Key="by hand", Body=b"by hand" * 50_000)
        self.new.put_object(Bucket="data", Key="other", Body=b"written by a client")
        before = self.fingerprint("disk")
        self.convert("disk", "--consume", "--dry-run")
        self.assertEqual(self.fingerprint("disk"), before)
        report = self.convert("disk", "--consume", status=1)
        self.assertEqual((report["keys_consumed"], set(self.failures(report))), (9, {"rotten", "other"}))
        self.assertIn("no digest proves", self.notes(report)["by hand"])
        self.assertEqual([path.name for path in self.paths("disk/[dlh]*/*")],
                         ["by hand", "other", "retagged", "rotten"])
        self.assertIn("other tags", self.notes(report)["retagged"])
        self.assertEqual(self.new.get_object(Bucket="data", Key="later/deep/copy")["Body"].read(),
                         b"later/deep/copy" * 50_000)
        self.assert_converted()

    def fill_two_disks(self):
        self.start_minio("d{1...2}")
        self.old.create_bucket(Bucket="data")
        for step, fault in itertools.product(range(1, STEPS + 1), ("kill", "full")):
            self.old.put_object(Bucket="data", Key=f"{fault}/{step:02}", Body=os.urandom(200_000))
        put_in_parts(self.old, "data", "parts", [b"part"])
        self.fill_history("history")
        self.mc("anonymous", "set", "download", "m/data")

    def assert_finished(self):
        self.assertEqual([path for path in self.paths("d?/[dh]*/**/*") if path.is_file()], [])
        self.assert_converted()
        self.assertEqual(http_status(self.url, "/data/parts"), 200)

    def test_a_kill_or_an_error_at_any_step_of_a_deletion_loses_nothing(self):
        self.fill_two_disks()
        self.stop_minio("data", "history")
        self.start_destination()
        preload = preloaded(self.scratch / "faults.so", FAULTS)
        # A key with a part file has 2 renames, 4 removals and 6 rmdirs. Each of these keys stops at another one.
        for step, fault in itertools.product(range(1, STEPS + 1), ("kill", "full")):
            process = self.start_conversion(
                "d{1...2}", "--consume", "--bucket", f"data/{fault}/{step:02}", FAULT=fault, FAULT_STEP=str(step),
                **preload)
            output, errors = process.communicate(timeout=CALL_SECONDS)
            self.assertEqual(process.returncode, -signal.SIGKILL if fault == "kill" else 0, output + errors)
        self.assertTrue(self.paths("d?/data/kill/*/xl.meta") and self.paths("d?/data/full/*/xl.meta.consumed"))
        self.assertEqual(self.convert("d{1...2}", "--dry-run")["failures"], [])
        self.convert("d{1...2}", "--consume", FAULT_STEP="0", **preload)
        self.assert_finished()

    def test_a_full_destination_loses_nothing(self):
        unshare = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() else [])]
        if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs a mount namespace")
        self.fill_two_disks()
        self.stop_minio("data", "history")
        self.start(*unshare, "sh", "-ec", "mkdir small; mount -t tmpfs -o size=256m none small; exec ballastd small/d")
        self.new = self.s3()
        self.environment["BALLAST_DESTINATION"] = self.url
        small = Path(f"/proc/{self.process.pid}/root{self.scratch}/small")
        with open(small / "filler", "ab") as filler:
            while (excess := shutil.disk_usage(small).free - (2 << 20)) > 0:
                try:
                    os.posix_fallocate(filler.fileno(), filler.seek(0, os.SEEK_END), excess)
                except OSError as error:
                    self.assertEqual(error.errno, errno.ENOSPC)  # the store is still allocating its log files
        before = self.fingerprint("d?")
        self.call("ballast", "import", "--from-disks", "d{1...2}", "--consume", "--retries", "0", status=1,
                  MINIO_ROOT_USER=SOURCE_KEY)
        self.assertEqual(self.fingerprint("d?"), before)
        (small / "filler").unlink()
        poll_until(lambda: subprocess.run(["ballast", "put", "-", "probe"], input=b"x", env=self.environment,
                                          capture_output=True, check=False).returncode == 0,
                   120, "the store has noticed the free space")
        self.call("ballast", "rm", "probe")
        poll_until(lambda: int(self.status()["capacity"].get("usable_bytes", 0)) > 64 << 20,
                   120, "the chunk server has reported the free space")
        self.convert("d{1...2}", "--consume")
        self.assert_finished()


if __name__ == "__main__":
    unittest.main()
