# SPDX-License-Identifier: Apache-2.0
"""The content of a large Get, read from an HTTP/2 connection of its own.

grpcio and protobuf copy each byte several times, which costs far more than receiving it. Here the
kernel copies it once, into the piece that the caller gets. This handles only the content of a successful call: it
decodes no headers, and after anything unexpected the caller continues with grpcio, which finds the real error.
"""

import io
import socket
import ssl
import struct
from pathlib import Path
from typing import Any, Generator, Iterable
from urllib.parse import urlsplit

from .tls import SERVER_NAME

_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
_DATA, _HEADERS, _RST_STREAM, _SETTINGS, _PING, _WINDOW_UPDATE = 0, 1, 3, 4, 6, 8
_END_STREAM, _ACK, _END_HEADERS, _PADDED = 1, 1, 4, 8
_INITIAL_WINDOW_SIZE, _MAX_FRAME_SIZE = 4, 5
_FRAME_BYTES_MAX = 2 << 20
_WINDOW_BYTES = 64 << 20  # TCP's own flow control is what bounds the memory
_CONTENT_TAG = 2 << 3 | 2  # GetResponse.data
_SILENCE_SECONDS = 3.0  # before a ping, and again after it


def _frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def _hpack_string(text: str) -> bytes:
    if len(data := text.encode()) >= 127:
        raise ValueError("the header needs a longer encoding")
    return bytes([len(data)]) + data


class _Receiver(io.RawIOBase):
    """A server that waits for its disks responds to pings, and one that has stopped does not."""

    def __init__(self, connection: socket.socket) -> None:
        self._connection = connection

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        try:
            return self._connection.recv_into(buffer)
        except TimeoutError:
            self._connection.sendall(_frame(_PING, 0, 0, bytes(8)))
            return self._connection.recv_into(buffer)


class _Body:
    """The payload of the DATA frames of stream 1."""

    def __init__(self, connection: socket.socket) -> None:
        self._connection = connection
        self._reader = io.BufferedReader(_Receiver(connection), 512)
        self._frame_left = 0
        self._window_used = 0
        self.position = 0

    def read_some(self, size: int) -> bytes:
        while self._frame_left == 0:
            self._next_frame()
        data = self._receive(min(size, self._frame_left))
        self._frame_left -= len(data)
        self.position += len(data)
        return data

    def read_number(self, size: int) -> int:
        return int.from_bytes(b"".join(self.read_some(1) for _ in range(size)), "big")

    def read_varint(self) -> int:
        value = 0
        for shift in range(0, 35, 7):
            byte = self.read_some(1)[0]
            value |= (byte & 0x7f) << shift
            if byte < 0x80:
                return value
        raise ConnectionError("a number is too long")

    def _receive(self, size: int) -> bytes:
        if len(data := self._reader.read(size)) < size:
            raise ConnectionError("the connection was closed")
        return data

    def _next_frame(self) -> None:
        header = self._receive(9)
        size, kind, flags = int.from_bytes(header[:3], "big"), header[3], header[4]
        if size > _FRAME_BYTES_MAX or (kind == _DATA and flags & _PADDED):
            raise ConnectionError("unexpected frame")
        if kind == _DATA:
            self._frame_left = size
            self._window_used += size
            if self._window_used > _WINDOW_BYTES // 4:
                increment, self._window_used = self._window_used.to_bytes(4, "big"), 0
                self._connection.sendall(b"".join(_frame(_WINDOW_UPDATE, 0, stream, increment) for stream in (0, 1)))
            return
        payload = self._receive(size)
        if kind == _RST_STREAM or (kind == _HEADERS and flags & _END_STREAM):
            raise ConnectionError("the call ended early")
        if kind in (_SETTINGS, _PING) and not flags & _ACK:
            self._connection.sendall(_frame(kind, _ACK, 0, payload if kind == _PING else b""))


def _connect(address: str, credentials: str | Path | None) -> socket.socket:
    url = urlsplit(f"//{address}")
    if url.hostname is None or url.port is None:
        raise ValueError("the address is not HOST:PORT")
    context = None
    if credentials:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(Path(credentials, "ca.pem"))
        context.load_cert_chain(Path(credentials, "cert.pem"), Path(credentials, "key.pem"))
        context.set_alpn_protocols(["h2"])
    connection = socket.create_connection((url.hostname, url.port), _SILENCE_SECONDS)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return context.wrap_socket(connection, server_hostname=SERVER_NAME) if context else connection


def direct_get(address: str, credentials: str | Path | None, path: str, metadata: Iterable[tuple[str, str]],
               request: bytes, size: int) -> Generator[bytes, None, None]:
    """Yields the `size` bytes that the request asks for, or fails with OSError or ValueError."""
    headers = ((":method", "POST"), (":scheme", "https" if credentials else "http"), (":path", path),
               (":authority", SERVER_NAME if credentials else address), ("content-type", "application/grpc"),
               ("te", "trailers"), *metadata)
    block = b"".join(b"\0" + _hpack_string(name) + _hpack_string(value) for name, value in headers)
    settings = struct.pack(">HIHI", _INITIAL_WINDOW_SIZE, _WINDOW_BYTES, _MAX_FRAME_SIZE, _FRAME_BYTES_MAX)
    with _connect(address, credentials) as connection:
        connection.sendall(_PREFACE + _frame(_SETTINGS, 0, 0, settings) +
                           _frame(_WINDOW_UPDATE, 0, 0, _WINDOW_BYTES.to_bytes(4, "big")) +
                           _frame(_HEADERS, _END_HEADERS, 1, block) +
                           _frame(_DATA, _END_STREAM, 1, struct.pack(">BI", 0, len(request)) + request))
        body = _Body(connection)
        while size:
            if body.read_number(1) != 0:
                raise ConnectionError("the message is compressed")
            end = body.read_number(4) + body.position
            while body.position < end:
                tag, left = body.read_varint(), body.read_varint()
                if tag & 7 != 2 or body.position + left > end or (tag == _CONTENT_TAG and left > size):
                    raise ConnectionError("unexpected field")
                while left:
                    piece = body.read_some(left)
                    left -= len(piece)
                    if tag == _CONTENT_TAG:
                        size -= len(piece)
                        yield piece
