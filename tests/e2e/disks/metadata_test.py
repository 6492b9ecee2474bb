# SPDX-License-Identifier: Apache-2.0
"""ballastd --metadata: moving the metadata to directories of its own and back, and losing them."""

import os
import shutil
import subprocess
import unittest
from pathlib import Path

from cluster_case import CALL_SECONDS, poll_until
from disk_case import DiskCase, empty
from store_case import BALLASTD


def record_version(directory: Path) -> int:
    return (directory / "mirror").read_bytes()[12]


class MetadataTest(DiskCase):

    def setUp(self) -> None:
        super().setUp()
        self.disks = self.paths(2)
        self.ssds = [self.scratch / f"ssd{number}" for number in (1, 2, 3)]

    def assert_metadata_on(self, *directories: Path) -> None:
        self.await_status(lambda status: sorted(status["metadata_disks"]) == sorted(map(str, directories)))
        self.assert_files(self.client)

    def await_check(self, text: str = "") -> None:
        """Until `ballast status --check` passes, and prints `text`."""
        def passes() -> bool:
            done = self.ballast("status", "-v", "--check")
            return done.returncode == 0 and text in done.stdout
        poll_until(passes, 18, f"the check passes and prints '{text}'")

    def ballast(self, *arguments: str | Path) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["ballast", *arguments], env=self.environment, text=True, capture_output=True,
                              timeout=CALL_SECONDS, check=False)

    def restart(self, *flags: str | Path) -> str:
        self.kill()
        return self.run_on(*self.disks, *flags)

    def test_a_store_moves_its_metadata_there_keeps_it_and_moves_it_back(self) -> None:
        first, second, third = self.ssds
        self.create(self.disks)
        self.assertIn(f"the metadata is on {first}, {second}", self.restart("--metadata", first, second))
        self.put("moved")
        self.assertEqual(sorted(os.listdir(first)), ["master", "mirror", "security", "shardctl"])
        self.assertEqual(first.stat().st_mode & 0o77, 0)
        self.assertEqual([(disk / "master").exists() for disk in self.disks], [False, False])
        self.assertEqual([record_version(disk) for disk in self.disks], [2, 2])
        self.restart()
        self.assert_metadata_on(first, second)
        self.await_check()

        self.restart("--metadata", self.scratch / "ssd{2...3}")
        self.assert_metadata_on(second, third)
        self.assertEqual(os.listdir(first), [])

        self.kill()
        self.run_on("--metadata", "none", *self.disks)
        self.assert_metadata_on(*self.disks)
        self.assertEqual(os.listdir(second) + os.listdir(third), [])
        self.assertEqual([record_version(disk) for disk in self.disks], [1, 1])
        self.assert_suffice(self.disks[1])
        self.assertEqual(self.get("moved"), b"value")

    def test_a_new_store_starts_without_warnings_of_the_mirror(self) -> None:
        self.create(self.disks, "--metadata", *self.ssds[:2])
        self.assert_metadata_on(*self.ssds[:2])
        self.assertNotIn("mirror.", self.log.read_text())

    def test_status_says_when_there_are_too_few_directories(self) -> None:
        self.create(self.disks, "--metadata", self.ssds[0])
        self.assert_metadata_on(self.ssds[0])
        self.await_status(lambda status: status["directory_losses"] == 0)
        self.await_check(f"the metadata is only on {self.ssds[0]}")
        poll_until(lambda: "CODE_FEW_METADATA_DIRECTORIES" in self.ask("status", "--json"), 18, "the finding")
        self.restart("--metadata", self.ssds[0], "--metadata", self.ssds[1])
        self.await_status(lambda status: status["directory_losses"] == 1)
        self.assertNotIn("CODE_FEW_METADATA_DIRECTORIES", self.ask("status", "--json"))

    def test_a_directory_that_fails_is_replaced_without_a_restart(self) -> None:
        first, second, _ = self.ssds
        self.create(self.disks, "--metadata", first, second)
        self.assertIn("already in use", self.call("ballast", "disk", "add", first))
        first.rename(self.scratch / "failed")
        self.put("late")
        self.await_failed(first)
        self.assert_metadata_on(self.disks[0], second)
        self.assertIn("does not exist", self.call("ballast", "disk", "add", first, status=1))
        first.mkdir()
        self.assertIn("replaces the previous metadata directory", self.call("ballast", "disk", "add", first))
        self.assert_metadata_on(first, second)
        self.await_healthy()
        self.assertEqual(sorted(os.listdir(first)), ["master", "mirror", "security", "shardctl"])
        empty(second)
        self.restart()
        self.assertEqual(self.get("late"), b"value")

    def test_disks_after_the_metadata_directories_get_an_explanation(self) -> None:
        self.assertIn("name the disks first", self.call("ballastd", "--metadata", *self.ssds, *self.disks, status=2))
        self.assertFalse(any(directory.exists() for directory in self.ssds))

    def test_a_missing_directory_is_done_without_and_used_again_when_it_returns(self) -> None:
        first, second, away = self.ssds
        self.create(self.disks, "--metadata", first, second)
        self.kill()
        first.rename(away)
        self.assertIn(f"{first} was a metadata directory", self.refusal(*self.disks, "--metadata", "none"))
        self.assertIn(f"{first} was a metadata directory", self.call(BALLASTD, *self.disks, status=1, HOME=""))
        self.assertIn(f"{first} has failed", self.run_on(*self.disks))
        self.assertFalse(first.exists())
        self.put("late")
        away.rename(first)
        self.assert_metadata_on(first, second)
        self.kill()
        shutil.rmtree(second)
        self.run_on(*self.disks, "--degraded", "--metadata", first)
        self.restart()
        self.await_healthy()
        self.assertEqual(self.get("late"), b"value")

    def test_the_only_directory_stops_the_store_and_a_backup_replaces_it(self) -> None:
        ssd, away, _ = self.ssds
        self.create(self.disks, "--metadata", ssd)
        self.call("ballast", "backup", "saved")
        self.stop()
        self.assertIn(f"{ssd} already holds metadata", self.call("ballast", "restore", "saved", *self.disks, status=1))
        self.run_on(*self.disks)
        ssd.rename(away)

        def has_stopped() -> bool:  # a write may time out before it reaches the log
            self.assertNotEqual(self.ballast("--timeout=5s", "put", self.log, "late").returncode, 0)
            return self.process.poll() is not None
        poll_until(has_stopped, 18, "the store stops")
        self.assertEqual(self.process.returncode, 1)
        self.assertIn(f"Mount or repair {ssd}", self.refusal(*self.disks, "--degraded"))
        away.rename(ssd)
        self.run_on(*self.disks)
        self.assert_files(self.client)
        self.stop()
        empty(ssd)
        self.assertIn("ballast restore", self.refusal(*self.disks))
        self.call("ballast", "restore", "saved", *self.disks)
        self.run_on(*self.disks, "--metadata", ssd)
        self.assert_metadata_on(ssd)

    def test_the_keys_survive_the_data_disk_and_leave_with_the_metadata(self) -> None:
        self.disks, ssd = self.paths(1), self.ssds[0]
        self.create(self.disks, "--metadata", ssd)
        self.put("inline")
        self.kill()
        key = (self.disks[0] / "security/sealing.key").read_bytes()
        empty(self.disks[0])
        self.run_on(*self.disks, "--metadata", ssd)
        self.assertEqual(self.get("inline"), b"value")
        shutil.rmtree(self.disks[0] / "security")
        self.restart("--metadata", "none")
        self.assertEqual((self.disks[0] / "security/sealing.key").read_bytes(), key)
        self.assertEqual(os.listdir(ssd), [])
        self.assertEqual(self.get("inline"), b"value")

    def test_wrong_directories_are_refused_and_the_store_stays_as_it_was(self) -> None:
        ssd, foreign, other = self.ssds[0], self.ssds[1], self.scratch / "other"
        self.run_on(other, "--metadata", foreign)
        self.stop()
        self.create(self.disks)
        self.stop()
        (self.scratch / "link").symlink_to(ssd)
        records = {path: path.read_bytes() for path in self.scratch.glob("*/mirror")}
        for values, status, text in (
                ([ssd, "link"], 2, "is given twice"), ([self.disks[1]], 2, "both a data disk and"),
                ([ssd, "none"], 2, "excludes directories"), ([""], 2, "is not a directory"),
                ([self.disks[0] / "chunkserver/meta"], 2, "is inside"), (["ssd{1...9}"], 2, "at most 8"),
                ([foreign], 1, "different store"), ([other], 1, "it is a data disk"),
                ([self.log], 1, "cannot be a metadata directory"), (["/proc/meta"], 1, "/proc/meta")):
            with self.subTest(values=values):
                self.assertIn(text, self.call(BALLASTD, *self.disks, "--metadata", *values, status=status))
        self.assertIn("different store", self.refusal("new", "--metadata", foreign))
        self.assertEqual({path: path.read_bytes() for path in self.scratch.glob("*/mirror")}, records)


if __name__ == "__main__":
    unittest.main()
