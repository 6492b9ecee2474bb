# SPDX-License-Identifier: Apache-2.0
"""Finds the replicas in a chunk server's directory, in chunk files and in containers (docs/internals/formats)."""

import contextlib
import os
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

CHUNK_DATA_OFFSET = 8192
MARKS_OFFSET = 4096
RECORDS_OFFSET = 20480
RECORD_BYTES_MIN = 2048
RECORD_HEADER = struct.Struct("<QQIIII")


class Replica(NamedTuple):
    path: Path
    inode: int
    offset: int  # of the data
    length: int
    packed: bool


def packed_replicas(path: Path) -> Iterator[tuple[str, Replica]]:
    """The records that are not deleted, up to the first damaged header. Checksums are not verified."""
    with open(path, "rb", buffering=0) as file:
        inode = os.fstat(file.fileno()).st_ino
        prefix = file.read(RECORDS_OFFSET)
        offset = RECORDS_OFFSET
        while len(header := os.pread(file.fileno(), RECORD_HEADER.size, offset)) == RECORD_HEADER.size:
            container, handle, _, length, _, _ = RECORD_HEADER.unpack(header)
            if f"{container:016x}" != path.name:
                return
            mark = MARKS_OFFSET + offset // RECORD_BYTES_MIN * 4
            if handle and not any(prefix[mark:mark + 4]):
                yield f"{handle:016x}", Replica(path, inode, offset + RECORD_HEADER.size, length, packed=True)
            offset += max(RECORD_BYTES_MIN, (RECORD_HEADER.size + length + 7) // 8 * 8) if handle else len(header)


def replicas(directory: Path) -> dict[str, Replica]:
    """By handle. The server may be running."""
    found = {}
    for path in directory.glob("chunks/??/*"):
        with contextlib.suppress(FileNotFoundError):
            facts = path.stat()
            found[path.name] = Replica(path, facts.st_ino, CHUNK_DATA_OFFSET, facts.st_size - CHUNK_DATA_OFFSET,
                                       packed=False)
    for _ in range(2):  # compaction can move a chunk to a container that has already been read
        for path in directory.glob("containers/*"):
            with contextlib.suppress(FileNotFoundError):
                found.update(packed_replicas(path))
    return found
