# SPDX-License-Identifier: Apache-2.0
"""Faults of the disks of a Machine."""

import errno
import os
import shutil
from pathlib import Path

from disk_case import flip_bit

LAST_STEP_BYTES = 1 << 20


def damage_files(machine, pattern: str, offset: int) -> int:
    """Flips one bit in every copy of the matching files, and returns their number."""
    paths = [path for disk in machine.disks for path in disk.glob(pattern) if path.stat().st_size > offset]
    for path in paths:
        flip_bit(path, offset)
    return len(paths)


def leave_free(filler: Path, free_bytes: int) -> None:
    """Writes the file `filler` so that this much of its file system stays free."""
    for attempts_left in reversed(range(5)):
        with open(filler, "wb") as file:
            try:
                os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(filler).free - free_bytes)
                return
            except OSError as error:  # the store may have written between the measurement and the allocation
                if error.errno != errno.ENOSPC or not attempts_left:
                    raise


def fill(machine) -> None:
    """Takes all free space of its disks. Repeat it to take what the store has released since."""
    for disk in machine.disks:
        with open(disk / "filler", "ab") as file:
            try:
                # In steps, because an allocation is undone if the store takes any of its space meanwhile.
                while (free := shutil.disk_usage(disk).free) > LAST_STEP_BYTES:
                    os.posix_fallocate(file.fileno(), file.seek(0, os.SEEK_END), free // 2)
                os.posix_fallocate(file.fileno(), file.seek(0, os.SEEK_END), free)
            except OSError:
                pass  # it is full already, or the store was faster


def unfill(machine) -> None:
    for disk in machine.disks:
        (disk / "filler").unlink()
        directory = os.open(disk, os.O_RDONLY)
        os.fsync(directory)  # or a power cut would bring the file back
        os.close(directory)
