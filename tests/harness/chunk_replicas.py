# SPDX-License-Identifier: Apache-2.0
"""Finds the replicas in a chunk server's chunk files and containers (services/chunkserver/FORMATS.md)."""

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
BLOCK_BYTES = 65536
LARGE_RECORD_ALIGNMENT = 2048
RECORD_HEADER = struct.Struct("<QQIIII")


class Replica(NamedTuple):
    path: Path
    inode: int
    offset: int  # of the data
    length: int
    packed: bool


# The environment for tests that handle the files of chunks by name: only chunks of one block are packed.
CHUNK_FILES = {"BALLAST_CHUNKSERVER_PACK_BYTES": "64KiB", "BALLASTD_PACK_BYTES": "64KiB"}


def packed_replicas(path: Path) -> Iterator[tuple[str, Replica]]:
    """The complete records that are not deleted, up to the first damaged header. Checksums are not verified."""
    with open(path, "rb", buffering=0) as file:
        inode = os.fstat(file.fileno()).st_ino
        prefix = file.read(RECORDS_OFFSET)
        offset = RECORDS_OFFSET
        while len(header := os.pread(file.fileno(), RECORD_HEADER.size, offset)) == RECORD_HEADER.size:
            container, handle, _, length, _, _ = RECORD_HEADER.unpack(header)
            if f"{container:016x}" != path.name:
                if prefix[8] == 1 or offset % LARGE_RECORD_ALIGNMENT == 0:
                    return
                offset += -offset % LARGE_RECORD_ALIGNMENT
                continue
            large = length > BLOCK_BYTES
            head = RECORD_HEADER.size + (4 * -(-length // BLOCK_BYTES) if large else 0)
            if offset + head + length > os.fstat(file.fileno()).st_size:
                return  # it is being written
            mark = MARKS_OFFSET + offset // (BLOCK_BYTES if large else RECORD_BYTES_MIN) * 4
            if handle and not any(prefix[mark:mark + 4]):
                yield f"{handle:016x}", Replica(path, inode, offset + head, length, packed=True)
            offset += max(RECORD_BYTES_MIN, (head + length + 7) // 8 * 8) if handle else len(header)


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
