# SPDX-License-Identifier: Apache-2.0
"""What expires on a machine that is off for most of the time."""

import datetime
import email.utils
import json
import os
import subprocess
import unittest
from unittest import mock

from botocore.auth import AUTH_TYPE_MAPS, SIGV4_TIMESTAMP, S3SigV4Auth, SigV4Auth
from botocore.exceptions import ClientError
from cluster_case import full_only, poll_until
from cluster_groups import ClusterGroups
from disk_case import KEY, SECRET, DiskCase
from s3_case import S3Case
from store_case import BALLASTD
from wrong_clock import needs_wrong_clock, shifted, synchronized_while

# Runs a program under the filter of systemd's ProtectClock or SystemCallFilter.
SANDBOX = """
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
int main(int argc, char** argv) {
  struct sock_filter rules[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0), BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_adjtimex, 1, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_clock_adjtime, 0, 1), BPF_STMT(BPF_RET, ACTION),
      BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW)};
  struct sock_fprog filter = {5, rules};
  return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) ||
         execv(argv[1], argv + 1);
}
"""


def date_in(days, client):
    """By the store's clock."""
    today = client.list_buckets()["ResponseMetadata"]["HTTPHeaders"]["date"]
    return email.utils.parsedate_to_datetime(today) + datetime.timedelta(days=days)


@needs_wrong_clock
class DowntimeTest(DiskCase):

    def setUp(self):
        super().setUp()
        self.synchronized = self.scratch / "synchronized"
        self.day = 0
        prepare = SigV4Auth._modify_request_before_signing

        def prepare_on_that_day(signer, request):
            today = datetime.datetime.strptime(request.context["timestamp"], SIGV4_TIMESTAMP)
            request.context["timestamp"] = (today + datetime.timedelta(days=self.day)).strftime(SIGV4_TIMESTAMP)
            prepare(signer, request)
        self.enterContext(mock.patch.object(SigV4Auth, "_modify_request_before_signing", prepare_on_that_day))
        self.enterContext(mock.patch.dict(AUTH_TYPE_MAPS, s3v4=S3SigV4Auth))  # not that of awscrt, if it is installed

    def boot(self, day, *flags):
        self.day = day
        self.start(BALLASTD, "disk", "--access-key", KEY, "--secret-key", SECRET, *flags,
                   **synchronized_while(self.synchronized, f"+{day}d"))
        self.client = self.s3(KEY, SECRET)

    def first_day(self, *flags):
        self.synchronized.touch()
        self.boot(0, *flags)
        self.client.create_bucket(Bucket="files")
        self.client.put_bucket_lifecycle_configuration(Bucket="files", LifecycleConfiguration={"Rules": [
            {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1},
             "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 1}}]})
        self.client.create_bucket(Bucket="vault", ObjectLockEnabledForBucket=True)
        self.client.create_bucket(Bucket="plain")
        self.call("ballast", "bucket", "undo", "plain", "1d")
        self.versions = {}
        self.lock("long", 100)
        self.write("old")
        self.stop()

    def lock(self, key, days):
        self.versions[key] = self.client.put_object(Bucket="vault", Key=key, Body=b"x", ObjectLockMode="COMPLIANCE",
                                                    ObjectLockRetainUntilDate=date_in(days, self.client))["VersionId"]

    def write(self, key):
        self.put(key)
        self.lock(key, 1)
        self.client.put_object(Bucket="plain", Key=key, Body=os.urandom(100_000))
        self.client.delete_object(Bucket="plain", Key=key)
        for bucket in ("files", "plain"):
            self.client.create_multipart_upload(Bucket=bucket, Key=key)

    def uploads(self, bucket):
        return [one["Key"] for one in self.client.list_multipart_uploads(Bucket=bucket).get("Uploads", [])]

    def is_locked(self, key):
        try:
            self.client.delete_object(Bucket="vault", Key=key, VersionId=self.versions[key])
        except ClientError as error:
            self.assertIn("retention", str(error))
            return True
        return False

    def remains(self, key):
        objects = [one["Key"] for one in self.client.list_objects_v2(Bucket="files").get("Contents", [])]
        return [key in objects, key in self.uploads("files"), self.is_locked(key),
                f"plain/{key}" in self.call("ballast", "deleted", "plain")]

    def delays(self):
        return [one for one in json.loads(self.ask("status", "--json"))["findings"]
                if one["code"] == "CODE_EXPIRY_DELAYED"]

    def assert_only_the_old_expires(self):
        poll_until(lambda: not any(self.remains("old")), 10, "the expiry")
        self.assertEqual(self.remains("new"), [True] * 4)
        self.assertTrue(self.is_locked("long"))
        self.call("ballast", "undelete", "plain/new")
        self.assertIn("no delay", self.call("ballast", "clock"))
        self.assertEqual(self.delays(), [])

    def test_downtime_counts_once_the_clock_is_synchronized(self):
        self.first_day()
        self.synchronized.rename(f"{self.synchronized}.ntpd")  # which has not reached a server yet
        self.boot(56)
        self.write("new")
        self.assertEqual(self.remains("old"), [True] * 4)
        self.synchronized.touch()
        self.assert_only_the_old_expires()

    def test_a_delay_is_a_finding_that_its_command_ends(self):
        self.first_day()
        self.synchronized.unlink()
        self.boot(56, "--audit-log", "audit")
        self.write("new")
        poll_until(self.delays, 10, "the finding")
        finding = json.dumps(self.delays())
        self.assertIn("56 days (lifecycle rules, object locks, undo windows, abandoned uploads)", finding)
        self.assertIn("ballast clock --confirm", finding)
        self.assertIn("delete what is due in files", self.call("ballast", "clock", BALLAST_CONFIRM="1"))
        self.assertIn("correct the wrong one", self.call("ballast", "clock", "--confirm", status=1))
        self.assertEqual(self.remains("old"), [True] * 4)
        self.call("env", "-u", "BALLAST_CLUSTER", "ballast", "clock", "--confirm", "--endpoint", self.url,
                  AWS_ACCESS_KEY_ID=KEY, AWS_SECRET_ACCESS_KEY=SECRET, **shifted("+56d"))
        self.assert_only_the_old_expires()
        poll_until(lambda: "clock --confirm" in (self.scratch / "audit").read_text(), 10, "the audit entry")

    def assert_waits_for_the_confirmation(self, undo=True):
        """Starts an old copy twice. A rule that is due shows when a sweep has run."""
        for _ in range(2):
            self.boot(56, "--lifecycle-interval", "1s")
            for _ in range(2):
                self.client.put_object(Bucket="swept", Key="key")
                poll_until(lambda: not self.client.list_objects_v2(Bucket="swept")["KeyCount"], 20, "a sweep")
            self.assertEqual(self.remains("old"), [True, True, True, undo])
            self.assertIn("56 days (lifecycle rules, object locks", json.dumps(self.delays()))
            self.kill()
        self.boot(56)
        self.write("new")
        self.call("ballast", "clock", "--confirm", **shifted("+56d"))
        self.assert_only_the_old_expires()

    def second_run(self, *command):
        self.first_day()
        self.boot(0)
        self.client.create_bucket(Bucket="swept")
        self.client.put_bucket_lifecycle_configuration(Bucket="swept", LifecycleConfiguration={"Rules": [
            {"Status": "Enabled", "Filter": {}, "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]})
        if command:
            self.call(*command)
        self.stop()

    def test_the_age_of_a_backup_is_not_downtime(self):
        self.second_run("ballast", "backup", "backup")
        self.call("ballast", "restore", "--force", "backup", "disk", **shifted("+56d"))
        self.assert_waits_for_the_confirmation(undo=False)  # a restore ends that of large objects

    def test_the_age_of_copied_files_is_not_downtime_but_a_later_stop_is(self):
        self.second_run()
        self.call("sh", "-ec", "mv disk original; cp -a original disk")
        self.assert_waits_for_the_confirmation()
        self.stop()
        self.boot(63)
        poll_until(lambda: not any(self.remains("new")), 10, "the expiry")

    @full_only
    def test_the_age_of_a_held_copy_is_not_downtime(self):
        self.second_run("ballast", "hold", "--accept-status", "1", "--", "tar", "-cSf", "held.tar", "disk")
        self.call("sh", "-ec", "mv disk original; tar -xf held.tar")
        self.assert_waits_for_the_confirmation()

    @full_only
    def test_the_age_of_a_marked_snapshot_is_not_downtime(self):
        self.second_run()
        self.call("truncate", "-s", "0", "disk/chunkserver/origin")
        self.assert_waits_for_the_confirmation()

    @full_only
    def test_a_short_run_aborts_uploads_frees_chunks_and_takes_the_overdue_backup(self):
        self.first_day()
        self.boot(0, "--backup-dir", "backups", "--backup-interval", "1s")
        self.put("large", os.urandom(100_000))
        self.client.delete_object(Bucket="files", Key="large")
        poll_until(lambda: list(self.scratch.glob("backups/*.backup")), 10, "a backup")
        self.stop()
        backups = set(self.scratch.glob("backups/*.backup"))
        for path in backups:  # libfaketime shifts the times of files too
            os.utime(path, (path.stat().st_mtime - 8 * 86400,) * 2)
        self.boot(8, "--backup-dir", "backups")
        self.write("new")
        self.assert_only_the_old_expires()
        poll_until(lambda: self.uploads("plain") == ["new"], 90, "the end of the abandoned upload")
        poll_until(lambda: set(self.scratch.glob("backups/*.backup")) - backups, 120, "the backup")
        # That of plain/old has the grace period after its undo window.
        self.assertEqual(json.loads(self.call("ballast", "free", "--json"))["chunks"], 1)

    @full_only
    def test_the_flag_keeps_the_guard(self):
        self.first_day()
        self.boot(56, "--ignore-clock-sync")
        poll_until(self.delays, 10, "the finding")
        self.assertEqual(self.remains("old"), [True] * 4)

    @full_only
    def test_a_sandbox_that_forbids_the_question_does_not_stop_the_store(self):
        for count, action in enumerate(("SECCOMP_RET_KILL_PROCESS", "SECCOMP_RET_ERRNO|1"), 1):
            subprocess.run(["cc", f"-DACTION={action}", "-xc", "-", "-o", self.scratch / "sandbox"],
                           input=SANDBOX, text=True, check=True)
            self.start("./sandbox", BALLASTD, "disk", "--access-key", KEY, "--secret-key", SECRET,
                       BALLAST_IGNORE_CLOCK_SYNC="0")
            self.assertIn("not known to be synchronized", self.call("ballast", "clock"))
            self.stop()
            self.assertEqual(self.log.read_text().count("clock.sync_unknown"), count)


@full_only
@needs_wrong_clock
class GroupsTest(S3Case):
    SERVERS = 3

    def test_the_confirmation_reaches_every_group_and_a_separate_endpoint(self):
        groups, keys = ClusterGroups(self, 1, 2), [f"key{number}" for number in range(12)]
        self.client.create_bucket(Bucket="vault", ObjectLockEnabledForBucket=True)
        self.client.put_bucket_lifecycle_configuration(Bucket="vault", LifecycleConfiguration={"Rules": [
            {"Status": "Enabled", "Filter": {}, "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}]})
        until = date_in(1, self.client)
        for key in keys * 2:
            self.client.put_object(Bucket="vault", Key=key, ObjectLockMode="COMPLIANCE",
                                   ObjectLockRetainUntilDate=until)
        groups.assert_spread("vault", keys)

        def restart(name):
            self.cluster.stop_process(name)
            self.cluster.start_process(name, **shifted("+7d"))

        def clock(*flags):
            return subprocess.run([self.cluster.binaries / "ballast", "clock", *flags], text=True, check=False,
                                  env={**self.cluster.environment(), **shifted("+7d")}, capture_output=True)

        def versions():
            return self.cluster.ballast("ls", "--versions", "vault/").stdout.count("vault/key")
        restart(groups.master(1))
        self.assertIn("correct the wrong one", clock("--confirm").stderr)
        for name in (groups.master(2), *self.cluster.names("s3")):
            restart(name)
        poll_until(lambda: "object locks" in clock().stdout, 10, "the delay")
        groups.migrate()
        self.assertIn("compliance mode (delayed by up to 7 days)", clock().stdout)
        self.assertEqual(versions(), 2 * len(keys))
        self.assertIn("confirmed", clock("--confirm").stdout)
        poll_until(lambda: versions() == len(keys), 10, "the expiry")


if __name__ == "__main__":
    unittest.main(verbosity=2)
