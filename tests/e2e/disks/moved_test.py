# SPDX-License-Identifier: Apache-2.0
"""A stopped store starts after any ordinary tool has copied it, and leaves its original alone."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from cluster_case import CALL_SECONDS, FULL, ClusterCase
from disk_case import DiskCase

# Each runs in the original, and copies it to the empty directory $TO, by way of $ARCHIVE.
TOOLS = {
    "cp -r": 'cp -r . "$TO"',
    "cp -a": 'cp -a . "$TO"',
    "rsync -r": 'rsync -r . "$TO"',
    "rsync -a": 'rsync -a . "$TO"',
    "tar": 'tar c . | tar x -C "$TO"',
    "bsdtar": 'bsdtar cf - . | bsdtar xf - -C "$TO"',
    "zip": 'zip -qr0 "$ARCHIVE.zip" . && unzip -q "$ARCHIVE.zip" -d "$TO"',
    "zip -D": 'zip -qr0D "$ARCHIVE.zip" . && unzip -q "$ARCHIVE.zip" -d "$TO"',
    "7z": '7z a -mx0 "$ARCHIVE.7z" . && 7z x -o"$TO" "$ARCHIVE.7z"',
    "cpio": 'find . | cpio -pd "$TO"',
    "pax": 'pax -rw . "$TO"',
    "rclone": 'rclone copy . "$TO"',
    "restic": 'export RESTIC_REPOSITORY="$ARCHIVE" RESTIC_PASSWORD=test; '
              'restic init && restic backup . && restic restore latest --target "$TO"',
    "borg": 'borg init -e none "$ARCHIVE" && borg create "$ARCHIVE::a" . && cd "$TO" && borg extract "$ARCHIVE::a"',
    "mksquashfs": 'mksquashfs . "$ARCHIVE" -noD && unsquashfs -f -d "$TO" "$ARCHIVE"',
    "python3": f'{sys.executable} -c "import shutil, sys; shutil.copytree(*sys.argv[1:], dirs_exist_ok=True)" . "$TO"',
}
# Keeps only the names and bytes of files that have any: no links, dot files, modes, owners, times or attributes.
LEAST = """find . -type f -size +0 ! -path '*/.*' -exec cp --parents --sparse=always --no-preserve=all -t "$TO" {} +"""
SECRET_DATA = os.urandom(100_000)


def copiers(*usual):
    names = [name for name in (TOOLS if FULL else usual) if shutil.which(name.split()[0])]
    return {**{name: TOOLS[name] for name in names}, "only bytes": LEAST}.items()


def copy(command, source, target):
    shutil.rmtree(target, ignore_errors=True)
    target.mkdir()
    with tempfile.TemporaryDirectory(dir=source.parent) as home:
        done = subprocess.run(["sh", "-ec", command], cwd=source, capture_output=True, text=True, check=False,
                              env={"PATH": os.environ["PATH"], "HOME": home, "ARCHIVE": f"{home}/a", "TO": target},
                              stdin=subprocess.DEVNULL, timeout=CALL_SECONDS, umask=0o022)
    assert done.returncode == 0, done.stderr


def change_times(directory):
    """Not of directories: a start tests each known disk with a file that has no name."""
    return {path: path.is_file() and path.stat().st_ctime_ns for path in directory.rglob("*")}


class MovedStoreTest(DiskCase):

    def setUp(self):
        super().setUp()
        self.old, self.new = self.scratch / "old", self.scratch / "new"

    def finish_original(self):
        self.client.put_object(Bucket="files", Key="secret", Body=SECRET_DATA, ServerSideEncryption="AES256")
        self.await_healthy()
        self.stop()

    def assert_serves(self, *arguments):
        try:
            self.assertNotIn("ballast hold", self.run_on(*arguments))
            self.assert_files(self.client)
            self.assertTrue(self.get("secret") == SECRET_DATA)
            self.put("new", SECRET_DATA * 20)
            self.await_healthy()
            self.stop()
        finally:
            self.process.kill()
            self.process.wait()
        self.assertEqual({key.stat().st_mode & 0o77 for key in self.new.glob("*/security/sealing.key")}, {0})

    def assert_copies_serve(self, arguments, *tools):
        before = change_times(self.old)
        for name, command in copiers(*tools):
            with self.subTest(name):
                copy(command, self.old, self.new)
                self.assert_serves(*arguments)
                self.assertEqual(change_times(self.old), before)
        with self.subTest("the original is gone"):
            copy(LEAST, self.old, self.new)
            shutil.rmtree(self.old)
            self.assert_serves(*arguments)
            self.assertFalse(self.old.exists())

    def test_one_disk(self):
        self.create([self.old / "disk"])
        self.finish_original()
        self.assert_copies_serve([self.new / "disk"], "tar", "rclone")

    @unittest.skipUnless(os.geteuid() == 0, "only root can change owners")
    def test_another_owner(self):
        self.create([self.new / "disk{1...2}"])
        self.finish_original()
        self.scratch.chmod(0o755)
        self.call("chown", "-R", "12345:12345", self.new)
        self.assert_serves(self.new / "disk{1...2}")
        (self.new / "disk2").rename(self.new / "disk3")
        self.assert_serves(self.new / "disk1", self.new / "disk3")

    def test_a_secured_store_with_stripes_and_a_metadata_directory(self):
        self.create([self.old / "disk{1...3}"], "--erasure", "2+1", "--metadata", self.old / "ssd{1...2}")
        self.call("ballast", "secure")
        self.finish_original()
        self.assert_copies_serve([self.new / "disk{1...3}", "--metadata", self.new / "ssd{1...2}"])

    def test_a_copy_does_not_take_the_added_disk_of_its_original(self):
        self.create([self.old / "disk1", self.old / "disk2"])
        self.call("ballast", "disk", "add", "--force", self.old / "added")
        self.finish_original()
        before = change_times(self.old)
        copy(TOOLS["cp -a"], self.old, self.new)
        for flags in (["--degraded"], []):
            self.run_on(*flags, self.new / "disk{1...2}")
            self.assert_files(self.client)
            self.stop()
        self.assertEqual(change_times(self.old), before)
        self.assert_copies_serve([self.new / "disk{1...2}", self.new / "added"])


class MovedProgramsTest(ClusterCase):
    SERVERS = 3

    def test_the_separate_programs(self):
        objects = {"a/inline": b"value", "a/packed": SECRET_DATA}
        self.put_all(objects)
        for tool, command in copiers():
            self.cluster.stop()
            for name in self.cluster.names():
                old = Path(self.cluster.path(name)).rename(self.scratch / "old")
                copy(command, old, self.cluster.path(name))
                shutil.rmtree(old)
            self.cluster.start_all()
            self.cluster.wait_ready()
            objects["a/large"] = SECRET_DATA * 20 + tool.encode()
            self.put("a/large", objects["a/large"])
            self.assert_stored(objects)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
