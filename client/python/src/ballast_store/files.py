# SPDX-License-Identifier: Apache-2.0
"""Writing to files, links, pipes and devices."""

import contextlib
import io
import os
import re
import secrets
import select
import stat
import threading
from typing import Any, BinaryIO, Iterable, Iterator

from ._queue import Queue

_LINKS_MAX = 40


def write_all(out: Any, data: bytes | memoryview) -> None:
    """Writes all of `data` to a binary file object. An unbuffered one may take less than it is
    offered, and one in non-blocking mode nothing for a while."""
    view = memoryview(data)
    while view:
        try:
            taken = out.write(view)
            if taken is None:  # of a raw file: nothing was taken; of any other: it does not say
                taken = 0 if isinstance(out, io.RawIOBase) else len(view)
        except BlockingIOError as error:
            taken = error.characters_written
        view = view[taken:]
        if view:
            select.select([], [out], [])


def write_behind(out: BinaryIO, pieces: Iterable[bytes | memoryview]) -> None:
    """Writes each piece in another thread, while the next is produced. `out` must not block indefinitely."""
    queue: Queue[bytes | memoryview] = Queue()
    failures = []

    def write() -> None:
        try:
            for piece in queue:
                write_all(out, piece)
        except Exception as failure:
            failures.append(failure)
            queue.close()
    thread = threading.Thread(target=write)
    thread.start()
    try:
        for piece in pieces:
            if not queue.put(piece):
                break
    finally:
        queue.close()
        thread.join()
    if failures:
        raise failures[0]


def _descriptor(path: str) -> tuple[int, int] | None:
    """(pid, fd) of a name like /proc/self/fd/1: no link, though it looks like one."""
    folder = os.path.realpath(os.path.dirname(path) or ".")
    match = re.fullmatch(r"/proc/(\d+)(?:/task/\d+)?/fd/(\d+)",
                         os.path.join(folder, os.path.basename(path)))
    return (int(match[1]), int(match[2])) if match else None


def _follow(path: str) -> str:
    for _ in range(_LINKS_MAX):
        if _descriptor(path) or not os.path.islink(path):
            return path
        path = os.path.join(os.path.dirname(path), os.readlink(path))
    raise OSError(f"{path}: too many links")


@contextlib.contextmanager
def output(path: str | os.PathLike[str], fsync: bool = True) -> Iterator[BinaryIO]:
    """A binary file object for what `path` leads to, links followed. A regular file appears whole, with
    the mode of the one that was there, or stays as it was; all else is written to as it is."""
    place = _follow(os.fspath(path))
    descriptor = _descriptor(place)
    mode = os.stat(place).st_mode if os.path.exists(place) else None
    if descriptor and descriptor[0] == os.getpid():
        with open(os.dup(descriptor[1]), "wb", buffering=0) as out:
            yield out
        return
    if descriptor or (mode is not None and not stat.S_ISREG(mode)):
        with open(place, "wb", buffering=0) as out:
            yield out
        return
    temporary = os.path.join(os.path.dirname(place), f".ballast-{secrets.token_hex(8)}")
    # The kernel applies the umask, which cannot be read without affecting other threads.
    permissions = 0o666 if mode is None else 0o600
    with open(temporary, "xb", opener=lambda name, flags: os.open(name, flags, permissions)) as part:
        try:
            yield part
            part.flush()
            if fsync:
                os.fsync(part.fileno())
            if mode is not None:
                os.chmod(temporary, stat.S_IMODE(mode) & 0o777)
            os.replace(temporary, place)
        except BaseException:
            os.unlink(temporary)
            raise
