# SPDX-License-Identifier: Apache-2.0
"""A disk that is an ext4 image on a loop device, and its faults. Needs root and a private mount namespace."""

import contextlib
import ctypes
import fcntl
import os
import select
import shutil
import struct
import subprocess
import tempfile
import threading
import time
from pathlib import Path

from hosts import run

EXT4_IOC_SHUTDOWN, WITHOUT_LOG_FLUSH = 0x8004587D, 2
FIFREEZE, FITHAW = 0xC0045877, 0xC0045878
FAN_CLOEXEC, FAN_CLASS_CONTENT, FAN_MARK_ADD, FAN_MARK_MOUNT, FAN_OPEN_PERM, FAN_ALLOW = 1, 4, 1, 0x10, 0x10000, 1
FAN_EVENT = struct.Struct("16xi4x")  # the descriptor in struct fanotify_event_metadata


def system_call(name, *arguments):
    """Calls a function of libc that the module os lacks."""
    if (result := getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments)) < 0:
        raise OSError(ctypes.get_errno(), f"{name}: {os.strerror(ctypes.get_errno())}")
    return result


def without_loop_devices():
    """Why this process cannot have a LoopDisk, or "" if it can."""
    if os.geteuid() != 0 or not Path("/dev/loop-control").exists():
        return "needs root and loop devices"
    with tempfile.TemporaryDirectory() as directory:
        probe = subprocess.run("truncate -s 8M image && mkfs.ext4 -q image && unshare --mount mount -o loop image .",
                               shell=True, cwd=directory, capture_output=True, text=True)
    return f"no loop devices: {' '.join(probe.stderr.split())}" if probe.returncode else ""


class LoopDisk:

    def __init__(self, path, image):
        self.path, self.image = path, image
        self.format()

    def __repr__(self):
        return f"{self.path.parent.name}/{self.path.name}"

    def format(self):
        self.image.unlink(missing_ok=True)
        run("truncate", "-s", "1G", self.image)
        run("mkfs.ext4", "-q", "-m", "0", self.image)
        self.mount()

    def mount(self):
        run("mount", "-o", "loop,discard,noinit_itable", self.image, self.path)

    def unmount(self):
        run("umount", self.path)

    def _control(self, request, argument=0):
        descriptor = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.ioctl(descriptor, request, struct.pack("I", argument))
        finally:
            os.close(descriptor)

    def cut_power(self):
        self._control(EXT4_IOC_SHUTDOWN, WITHOUT_LOG_FLUSH)

    def destroy(self):
        """Files that are open fail too, and an empty mount point remains."""
        self.cut_power()
        run("umount", "--lazy", self.path)

    def fill(self, share=1.0):
        """Takes this share of the free space."""
        step = shutil.disk_usage(self.path).free
        left = int(step * share)
        with open(self.path / "filler", "ab") as file:
            while (step := min(step, left)) >= 4096:
                try:
                    os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, step)
                    left -= step
                except OSError:
                    step //= 2

    @contextlib.contextmanager
    def full(self):
        """Also takes the space that is released meanwhile."""
        def refill():
            while not stop.wait(0.1):
                self.fill()
        self.fill()
        stop, filler = threading.Event(), threading.Thread(target=refill)
        filler.start()
        try:
            yield
        finally:
            stop.set()
            filler.join()
        (self.path / "filler").unlink()

    @contextlib.contextmanager
    def stalled(self):
        """Writes block. A process that waits for one cannot even be killed."""
        try:
            self._control(FIFREEZE)
            yield
        finally:
            self._control(FITHAW)

    @contextlib.contextmanager
    def unmounted(self):
        """As after `umount --lazy`, files that are open keep working."""
        aside = self.image.with_suffix(".aside")
        aside.mkdir(exist_ok=True)
        run("mount", "--move", self.path, aside)
        yield
        run("mount", "--move", aside, self.path)


class OpenGate:
    """Until it is closed, opening a file on the disk blocks unless `advance_to` lets it pass. That stops a program at
    an exact step, however busy the host is."""

    def __init__(self, path):
        self._events = system_call("fanotify_init", FAN_CLOEXEC | FAN_CLASS_CONTENT, os.O_RDONLY | os.O_CLOEXEC)
        system_call("fanotify_mark", self._events, FAN_MARK_ADD | FAN_MARK_MOUNT, ctypes.c_uint64(FAN_OPEN_PERM), -1,
                    bytes(path))

    def advance_to(self, is_wanted, seconds):
        """Returns the first path for which is_wanted(path, size), and leaves that call blocked; None on a timeout."""
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0 and select.select([self._events], [], [], left)[0]:
            descriptor, = FAN_EVENT.unpack(os.read(self._events, FAN_EVENT.size))
            try:
                path = Path(os.readlink(f"/proc/self/fd/{descriptor}"))
                if is_wanted(path, os.fstat(descriptor).st_size):
                    return path
                os.write(self._events, struct.pack("iI", descriptor, FAN_ALLOW))
            finally:
                os.close(descriptor)
        return None

    def close(self):
        os.close(self._events)
