# SPDX-License-Identifier: Apache-2.0
"""A get that continues at another machine."""

import contextlib
from typing import Any, Generator, Iterator

from ._connection import OBJECTS, Connection, wire
from ._content import extend_crc32c, field_prefix, retain_freed_memory
from .errors import BallastError, checksum_mismatch
from .objects import ObjectInfo, object_info

_LARGE_PREFIX_BYTES = 4  # of a field of 16 KiB up to 2 MiB


class Download:
    """An iterator over the content of one generation, in pieces of up to 1 MiB. For one thread.

    If the whole object is read, its CRC32C, if it has one, is verified before the last piece is returned. Use `with`,
    or call close(), to stop early.
    """

    info: ObjectInfo

    def __init__(self, connection: Connection, request: Any) -> None:
        self._items = _receive(connection, request)
        self.info, self._length = next(self._items)

    def __iter__(self) -> "Download":
        return self

    def __next__(self) -> bytes:
        return bytes(next(self._items))

    def _views(self) -> Iterator[bytes | memoryview]:
        """The remaining pieces, without a copy."""
        return self._items

    def close(self) -> None:
        self._items.close()

    def __enter__(self) -> "Download":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _data_of(message: bytes) -> bytes | memoryview:
    """A view if the GetResponse consists of large data. Protobuf would copy that twice."""
    data = memoryview(message)[_LARGE_PREFIX_BYTES:]
    if message[:_LARGE_PREFIX_BYTES] != field_prefix(wire.GetResponse.DATA_FIELD_NUMBER, len(data)):
        return bytes(wire.GetResponse.FromString(message).data)
    retain_freed_memory()
    return data


def _attempt(connection: Connection, address: str, request: Any) -> Generator[Any, None, None]:
    """Yields the ObjectInfo, and then the pieces."""
    connection.prepare(address, probe=False)
    headers = (("ballast-crc32c", "optional"), *connection.signature("Get", request.key))
    with contextlib.closing(connection.stream(address, OBJECTS + "Get", request.SerializeToString(), headers)) as call:
        for number, message in enumerate(call):
            if number == 0:
                first = wire.GetResponse.FromString(message)
                yield object_info(first.object)
            if data := _data_of(message) if number else first.data:
                yield data


def _receive(connection: Connection, request: Any) -> Generator[Any, None, None]:
    """Yields the ObjectInfo with the length to read, and then the pieces. `request` describes what is still missing."""
    failover = connection.failover("read")
    info = None
    verifies = False
    crc = 0
    while True:
        address = failover.address()
        try:
            with contextlib.closing(_attempt(connection, address, request)) as items:
                described = next(items, None)
                if info is None and described is not None:
                    info = described
                    available = max(info.size - request.offset_bytes, 0)
                    wanted = request.length_bytes if request.HasField("length_bytes") else available
                    request.length_bytes = min(wanted, available)
                    request.if_generation_match = info.generation
                    verifies = request.length_bytes == info.size and not info.crc32c_unknown
                    failover.progressed()
                    yield info, request.length_bytes
                for data in items:
                    if info is None or len(data) > request.length_bytes:
                        raise checksum_mismatch(f"{address}: sent more bytes than were requested")
                    request.offset_bytes += len(data)
                    request.length_bytes -= len(data)
                    if verifies:
                        crc = extend_crc32c(data, crc)
                        if request.length_bytes == 0 and crc != info.crc32c:
                            raise checksum_mismatch(f"{address}: the content does not match its CRC32C")
                    failover.progressed()
                    yield data
            if info is None or request.length_bytes:
                raise checksum_mismatch(f"{address}: the content ended early")
            return
        except BallastError as error:
            if info is not None and request.length_bytes == 0 and error.outcome != "final":
                return  # only the status was lost
            failover.failed(address, error)
