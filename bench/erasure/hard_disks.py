# SPDX-License-Identifier: Apache-2.0
"""Directories on modelled hard disks: XFS on a loop device, whose backing file hard_disk_model serves. Needs root."""

import contextlib
import os
import subprocess
from pathlib import Path
from typing import Iterator

from hosts import run
from paths import helper_program

DISK_BYTES = 20 << 30  # sparse


class HardDisks:
    """Mounts an empty file system on each directory, until `cleanup` closes. The images are beside the directories."""

    def __init__(self, directories: list[Path], cleanup: contextlib.ExitStack) -> None:
        # All models start before the first mount, because each keeps a copy of the mounts that it finds.
        self._files = [start_model(directory, cleanup) for directory in directories]
        self._devices: dict[Path, str] = {}
        with self.without_delays():
            for directory, file in zip(directories, self._files):
                device = subprocess.check_output(["losetup", "--find", "--show", "--direct-io=on", file], text=True)
                self._devices[directory] = device.strip()
                # Detaching a device that is open takes effect when it is closed, also if this process is killed.
                cleanup.enter_context(open(self._devices[directory], "rb"))
                run("losetup", "--detach", self._devices[directory])
                self._mount(directory)
                cleanup.callback(run, "umount", directory)
        cleanup.callback(self._set_delays, b"off")

    @contextlib.contextmanager
    def without_delays(self) -> Iterator[None]:
        self._set_delays(b"off")
        yield
        self._set_delays(b"on")

    def drop_caches(self) -> None:
        """Mounts each file system again, which drops its data and inodes. Requires: no file is open."""
        with self.without_delays():
            for directory in self._devices:
                run("umount", directory)
                self._mount(directory)

    def _mount(self, directory: Path) -> None:
        run("mount", "-t", "xfs", "-o", "noatime", self._devices[directory], directory)

    def _set_delays(self, value: bytes) -> None:
        for file in self._files:
            os.setxattr(file, "user.delays", value)


def start_model(directory: Path, cleanup: contextlib.ExitStack) -> Path:
    """Returns the file that has the timing of a hard disk."""
    image, file = directory.with_suffix(".image"), directory.with_suffix(".model")
    image.touch()
    file.touch()
    os.truncate(image, DISK_BYTES)
    run("mkfs.xfs", "-q", image)
    model = cleanup.enter_context(subprocess.Popen(
        ["setpriv", "--pdeathsig=KILL", helper_program("hard_disk_model"), image, file], stdout=subprocess.PIPE,
        start_new_session=True))  # it outlives a Ctrl-C, so that the file system can be unmounted
    cleanup.callback(model.kill)
    if not model.stdout or not model.stdout.readline():
        raise RuntimeError("hard_disk_model did not start")
    cleanup.callback(run, "umount", "--lazy", file)
    return file
