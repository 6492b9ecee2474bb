# SPDX-License-Identifier: Apache-2.0
"""A put, with its attempts."""

from typing import Any, Iterator

import grpc

from ._connection import OBJECTS, Connection, wire
from ._content import extend_crc32c, field_prefix
from ._queue import Queue
from ._source import Buffer, Source
from .errors import checksum_mismatch, not_executed, outcome_unknown
from .objects import PutResult


def _serialized(fields: Any, data: Buffer) -> bytes:
    """`fields` with `data` appended as its field. This copies the data once, and protobuf would three times."""
    return b"".join((fields.SerializeToString(), field_prefix(wire.PutRequest.DATA_FIELD_NUMBER, len(data)), data))


class Upload:
    """`header` is a PutRequest with the fields of the first message."""

    def __init__(self, connection: Connection, header: Any, source: Source) -> None:
        self._connection, self._header, self._source = connection, header, source
        self._conditional = header.HasField("if_generation_match")
        self._failover = connection.failover("once" if self._conditional else "repeatable")
        self._furthest = 0
        self._crc = 0

    def run(self) -> PutResult:
        stored = wire.PutResponse.FromString(self._failover.run(self._attempt, self._source.can_restart))
        if stored.crc32c != self._crc:
            raise outcome_unknown(checksum_mismatch("the server reports another CRC32C than that of the content"))
        return PutResult(stored.generation, stored.size_bytes, stored.crc32c)

    def _messages(self) -> Iterator[tuple[bytes, bool]]:
        fields = wire.PutRequest()
        fields.CopyFrom(self._header)
        self._crc = 0
        for piece, last in self._source.pieces():
            self._crc = extend_crc32c(piece, self._crc)
            if last:
                fields.last, fields.crc32c = True, self._crc
            yield _serialized(fields, piece), last
            fields.Clear()

    def _attempt(self, address: str) -> bytes:
        self._connection.prepare(address, probe=self._conditional or not self._source.is_one_piece)
        if self._source.is_one_piece:
            return self._connection.unary(address, OBJECTS + "Put", next(self._messages())[0], self._connection.seconds,
                                          self._connection.signature("Put", self._header.key))
        # The caller's thread reads the source, so that it gets the source's exceptions.
        queue: Queue[bytes] = Queue()
        call = self._connection.start_upload(address, self._header.key, iter(queue))
        complete = False  # the server commits nothing without the last message
        try:
            call.add_done_callback(lambda _: queue.close())
            for count, (message, last) in enumerate(self._messages(), 1):
                if not queue.put(message):
                    break
                complete = last
                if count > self._furthest:
                    self._furthest = count
                    self._failover.progressed()
            queue.close()
            return bytes(call.result())
        except (grpc.RpcError, grpc.FutureCancelledError) as failure:
            if failure is not call and isinstance(failure, grpc.RpcError):
                raise  # of the source
            error = self._connection.error(call, address)
            raise error if complete else not_executed(error) from None
        finally:
            call.cancel()
            queue.close()
