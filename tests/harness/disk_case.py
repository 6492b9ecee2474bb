# SPDX-License-Identifier: Apache-2.0
"""A ballastd whose disks are lost, damaged and replaced."""

import json
import os
import shutil
import subprocess

from cluster_case import CALL_SECONDS, poll_until
from store_case import BALLASTD, StoreCase

KEY, SECRET = "operator", "a-long-secret"


def flip_bit(path, offset):
    with open(path, "r+b") as file:
        byte = os.pread(file.fileno(), 1, offset)
        os.pwrite(file.fileno(), bytes([byte[0] ^ 16]), offset)


def garble(path, offset, count=8):
    """More damage than a checksum can correct."""
    with open(path, "r+b") as file:
        os.pwrite(file.fileno(), bytes(byte ^ 16 for byte in os.pread(file.fileno(), count, offset)), offset)


def metadata_files(disk):
    """The files whose content matters."""
    paths = [disk / "mirror", *disk.glob("master/**/*"), *disk.glob("shardctl/**/*")]
    return [path for path in sorted(paths)
            if path.is_file() and path.stat().st_size and path.name != "reserve" and path.suffix != ".tmp"]


def destroy(disk):
    """Removes a directory, also while a server creates and deletes files in it."""
    def removed():
        shutil.rmtree(disk, ignore_errors=True)
        return not disk.exists()
    poll_until(removed, CALL_SECONDS, f"the removal of {disk}")


def empty(disk):
    destroy(disk)
    disk.mkdir()


def hang(disk, name="mirror"):
    """Blocks whoever opens that file for reading. Returns the function that ends that."""
    os.link(disk / name, disk / "kept")
    os.mkfifo(disk / "fifo")
    os.link(disk / "fifo", disk / "next")
    os.replace(disk / "next", disk / name)

    def release():
        os.replace(disk / "kept", disk / name)
        os.close(os.open(disk / "fifo", os.O_RDWR))
    return release


class DiskCase(StoreCase):

    def paths(self, count):
        return [self.scratch / f"disk{number}" for number in range(1, count + 1)]

    def create(self, disks, *flags):
        """A running store with some files. Later starts get no key, so it must survive as well."""
        self.run_on(*disks, *flags, "--access-key", KEY, "--secret-key", SECRET)
        self.call("ballast", "settings", "--heartbeat-interval", "1s")
        self.store_files(self.client)
        self.await_healthy()
        return disks

    def run_on(self, *arguments):
        greeting = self.start(BALLASTD, *arguments)
        self.client = self.s3(KEY, SECRET)
        return greeting

    def kill(self):
        self.assertIsNone(self.process.poll(), self.log.read_text()[-4000:])
        self.process.kill()
        self.process.wait()

    def ask(self, *arguments):
        """The output of `ballast`, whatever its exit status."""
        self.assertIsNone(self.process.poll(), self.log.read_text()[-4000:])
        return subprocess.run(["ballast", *arguments], env=self.environment, text=True, capture_output=True,
                              timeout=CALL_SECONDS, check=False).stdout

    def redundancy(self):
        return json.loads(self.ask("status", "--json"))["redundancy"]

    def await_status(self, holds):
        def check():
            status = self.redundancy()
            return status["known"] and holds(status)
        try:
            poll_until(check, 18, "the expected status")
        except Exception as error:
            error.add_note(self.ask("status", "-v") + self.log.read_text()[-4000:])
            raise

    def await_healthy(self):
        self.await_status(lambda status: not status["degraded"])

    def await_failed(self, disk):
        self.await_status(lambda status: status["degraded"] and f"{disk} has failed" in status["summary"])

    def put(self, key, data=b"value"):
        self.client.put_object(Bucket="files", Key=key, Body=data)

    def get(self, key):
        return self.client.get_object(Bucket="files", Key=key)["Body"].read()

    def assert_suffice(self, *disks):
        """Kills the store and reads the files from these disks alone."""
        self.kill()
        self.run_on("--degraded", *disks)
        self.assert_files(self.client)
