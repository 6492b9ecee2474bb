# SPDX-License-Identifier: Apache-2.0
"""Nothing is deleted before its replacement is complete."""

import os
import unittest

from cluster_case import CALL_SECONDS, poll_until
from disk_case import DiskCase, empty


class ReplacementTest(DiskCase):

    def test_a_disk_that_was_away_has_the_old_data_when_the_other_dies_during_the_new_copy(self):
        first, second = disks = self.create(self.paths(2))
        away = second.rename(self.scratch / "away")
        self.put("meanwhile")
        self.await_failed(second)
        # The copy hangs when it opens the second of these, as it would on a dying disk.
        (first / "master/copied").touch()
        os.mkfifo(first / "master/hangs")
        away.rename(second)
        poll_until(lambda: any((second / "master" / name).exists() for name in ("copied", "next/copied")),
                   CALL_SECONDS, "the start of the copy")
        self.put("during", os.urandom(100_000))
        self.kill()
        empty(first)
        self.assertRegex(self.refusal(*disks), f"the metadata on {second} is stale.*--degraded")
        greeting = self.run_on("--degraded", *disks)
        self.assertIn(f"started from the stale metadata on {second}", greeting)
        self.assertIn("sessions and console logins have ended", greeting)
        self.assert_files(self.client)
        late = os.urandom(100_000)
        self.put("late", late)
        self.await_healthy()
        self.assert_suffice(first)
        self.assertEqual(self.get("late"), late)

    def test_a_new_store_does_not_prune_the_backups_of_the_previous_one(self):
        backups = self.scratch / "backups"
        flags = ("--backup-dir", backups, "--backup-interval", "200ms", "--backup-keep", "1")

        def run_until_pruned(disk):
            before = set(backups.glob("*.backup"))
            self.run_on(disk, *flags)
            seen = set()

            def pruned():
                seen.update(set(backups.glob("*.backup")) - before)
                return not all(path.exists() for path in seen)
            poll_until(pruned, CALL_SECONDS, "the pruning of a backup")
            self.stop()
            return set(backups.glob("*.backup"))
        self.assertLess(run_until_pruned("old"), run_until_pruned("new"))
        unreadable = backups / "ballast-000000.backup"
        content = bytearray(min(backups.glob("*.backup")).read_bytes())
        content[8] += 1  # the format's version
        unreadable.write_bytes(content)
        self.assertIn(unreadable, run_until_pruned("new"))

    def test_a_backup_removes_only_the_abandoned_temporary_files_of_others(self):
        backups = self.scratch / "backups"
        backups.mkdir()
        abandoned, written, ahead, foreign = (backups / name for name in (
            "ballast-000001.backup.1f.tmp", "ballast-000001.backup.2f.tmp", "ballast-000001.backup.3f.tmp",
            "mine.backup.4f.tmp"))
        for path, hours in ((abandoned, -48), (written, -1), (ahead, 48), (foreign, -48)):
            path.touch()
            os.utime(path, (path.stat().st_mtime + 3600 * hours,) * 2)
        self.run_on("disk", "--backup-dir", backups, "--backup-interval", "200ms", "--backup-keep", "999")
        poll_until((backups / "ballast-000002.backup").exists, CALL_SECONDS, "two backups")
        self.assertEqual([path for path in (abandoned, written, ahead, foreign) if not path.exists()], [abandoned])

    def test_an_unreadable_newest_backup_is_reported_until_the_next_one(self):
        unreadable = self.scratch / "backups/ballast-000001.backup"
        unreadable.parent.mkdir()
        unreadable.touch()

        def is_reported():
            return "CODE_BACKUP_FAILED" in self.ask("status", "--json")

        def is_reported_while_none_is_due():
            unreadable.touch()
            os.utime(unreadable, (unreadable.stat().st_mtime + 1.5,) * 2)
            return is_reported()
        self.run_on("disk", "--backup-dir", unreadable.parent, "--backup-interval", "2s")
        poll_until(is_reported_while_none_is_due, 18, "the finding")
        os.utime(unreadable, (0, 0))
        poll_until(lambda: not is_reported(), 18, "the next backup")

    def test_format_does_not_delete_a_log_whose_identity_is_lost(self):
        self.run_on("disk")
        self.stop()
        member = self.scratch / "disk/shardctl"
        for name in ("identity", "mirrored"):
            (member / name).unlink()
        files = set(member.rglob("*"))
        self.assertIn("still has a log", self.call("shardctl", "format", "--folder", member, status=1))
        self.assertEqual(set(member.rglob("*")), files)


if __name__ == "__main__":
    unittest.main(verbosity=2)
