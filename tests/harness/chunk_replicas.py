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
INDEX_ENTRY = struct.Struct("<QIII")
INDEX_TRAILER = struct.Struct("<8sII")


class Replica(NamedTuple):
    path: Path
    inode: int
    offset: int  # of the data
    length: int
    packed: bool


# The environment for tests that handle the files of chunks by name: only chunks of one block are packed.
CHUNK_FILES = {"BALLAST_CHUNKSERVER_PACK_BYTES": "64KiB", "BALLASTD_PACK_BYTES": "64KiB"}


def head_bytes(length: int) -> int:
    return RECORD_HEADER.size + (4 * -(-length // BLOCK_BYTES) if length > BLOCK_BYTES else 0)


def records(descriptor: int, name: str, large: bool) -> Iterator[tuple[int, int, int]]:
    """The handle, offset and length of each: from the index, or else up to the first damaged header."""
    trailer_at = os.fstat(descriptor).st_size - INDEX_TRAILER.size
    if (trailer := os.pread(descriptor, INDEX_TRAILER.size, max(trailer_at, 0))).startswith(b"BLSTINDX"):
        size = INDEX_TRAILER.unpack(trailer)[1] * INDEX_ENTRY.size
        yield from (entry[:3] for entry in INDEX_ENTRY.iter_unpack(os.pread(descriptor, size, trailer_at - size)))
        return
    offset = RECORDS_OFFSET
    while len(header := os.pread(descriptor, RECORD_HEADER.size, offset)) == RECORD_HEADER.size:
        container, handle, _, length, _, _ = RECORD_HEADER.unpack(header)
        if f"{container:016x}" != name:
            if not large or offset % LARGE_RECORD_ALIGNMENT == 0:
                return
            offset += -offset % LARGE_RECORD_ALIGNMENT
            continue
        if offset + head_bytes(length) + length > os.fstat(descriptor).st_size:
            return  # it is being written
        if handle:
            yield handle, offset, length
        offset += max(RECORD_BYTES_MIN, (head_bytes(length) + length + 7) // 8 * 8) if handle else len(header)


def packed_replicas(path: Path) -> Iterator[tuple[str, Replica]]:
    """The complete records that are not deleted. Checksums are not verified."""
    with open(path, "rb", buffering=0) as file:
        inode = os.fstat(file.fileno()).st_ino
        prefix = file.read(RECORDS_OFFSET)
        for handle, offset, length in records(file.fileno(), path.name, large=prefix[8:9] != b"\1"):
            mark = MARKS_OFFSET + offset // (BLOCK_BYTES if length > BLOCK_BYTES else RECORD_BYTES_MIN) * 4
            if not any(prefix[mark:mark + 4]):
                yield f"{handle:016x}", Replica(path, inode, offset + head_bytes(length), length, packed=True)


def replicas(directory: Path) -> dict[str, Replica]:
    """By handle. The server may be running."""
    found = {}
    for path in directory.glob("chunks/??/*"):
        with contextlib.suppress(FileNotFoundError):
            facts = path.stat()
            found[path.stem] = Replica(path, facts.st_ino, CHUNK_DATA_OFFSET, facts.st_size - CHUNK_DATA_OFFSET,
                                       packed=False)
    for _ in range(2):  # compaction can move a chunk to a container that has already been read
        for path in directory.glob("containers/*"):
            with contextlib.suppress(FileNotFoundError):
                found.update(packed_replicas(path))
    return found
