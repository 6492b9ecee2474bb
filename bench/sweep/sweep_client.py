# SPDX-License-Identifier: Apache-2.0
"""The HTTP client of ./dev bench sweep. It signs a request in advance, and parses little of the response."""

import base64
import hashlib
import io
import select
import socket
from typing import NamedTuple
from urllib.parse import parse_qsl

from machines import TIMEOUT_SECONDS
from s3_requests import ALGORITHM, Signer, canonical_query
from stores import KEYS

PAYLOAD = "x-amz-content-sha256"
UNSIGNED, UNSIGNED_CHUNKS = "UNSIGNED-PAYLOAD", "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
SIGNED_CHUNKS = f"STREAMING-{ALGORITHM}-PAYLOAD-TRAILER"
MINIO_API = "/minio/admin/v3"  # its clients sign with an empty region
CHUNK_BYTES = 64 << 10
KEPT_BYTES_MAX = 4 << 20  # a longer body is dropped, because allocating it would take longer than receiving it
Headers = dict[str, str]  # with names in lowercase


class Request(NamedTuple):
    head: bytes
    body: bytes


def sha256(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


def plain(line: str, headers: Headers, body: bytes = b"") -> Request:
    """`line` has the method and the target."""
    lines = [f"{line} HTTP/1.1", *map(": ".join, headers.items()), f"content-length: {len(body)}", "", ""]
    return Request("\r\n".join(lines).encode(), body)


def aws_chunked(content: bytes, trailer: str, signer: Signer | None, signature: str) -> bytes:
    pieces = []
    for chunk in [content[first:first + CHUNK_BYTES] for first in range(0, len(content), CHUNK_BYTES)] + [b""]:
        extension = ""
        if signer:
            signature = signer.sign_lines(f"{ALGORITHM}-PAYLOAD", signature, sha256(b""), sha256(chunk))
            extension = f";chunk-signature={signature}"
        pieces += [f"{len(chunk):x}{extension}".encode(), chunk or trailer.encode()]
    if signer:
        signature = signer.sign_lines(f"{ALGORITHM}-TRAILER", signature, sha256(f"{trailer}\n".encode()))
        pieces.append(f"x-amz-trailer-signature:{signature}".encode())
    return b"\r\n".join([*pieces, b"", b""])


def signed(line: str, headers: Headers, body: bytes = b"", keys: tuple[str, str] = KEYS) -> Request:
    """If `headers` have x-amz-trailer, the header that it names is sent after an aws-chunked body."""
    method, target = line.split(" ")
    path, _, text = target.partition("?")
    query = canonical_query(dict(parse_qsl(text, keep_blank_values=True)))
    signer = Signer(keys, "sts" if line == "POST /" else "s3", "" if path.startswith(MINIO_API) else "us-east-1")
    headers = {**headers, PAYLOAD: headers.get(PAYLOAD) or sha256(body), "x-amz-date": signer.now}
    if trailer := headers.get("x-amz-trailer"):
        trailer += f":{headers.pop(trailer)}"
        headers |= {"content-encoding": "aws-chunked", "x-amz-decoded-content-length": str(len(body))}
    headers = dict(sorted(headers.items()))
    signature = signer.sign_request(method, path, query, headers, headers[PAYLOAD])
    headers["authorization"] = (f"{ALGORITHM} Credential={signer.credential}, SignedHeaders={';'.join(headers)}, "
                                f"Signature={signature}")
    if trailer:
        body = aws_chunked(body, trailer, signer if headers[PAYLOAD] == SIGNED_CHUNKS else None, signature)
    return plain(f"{method} {path}?{query}".rstrip("?"), headers, body)


class Connection:
    """`headers` are those of the last response."""

    def __init__(self, host: str, port: int) -> None:
        self.socket = socket.create_connection((host, port), TIMEOUT_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.reader = io.BufferedReader(self.socket.makefile("rb", 0), CHUNK_BYTES)
        self.scratch = memoryview(bytearray(1 << 20))
        self.headers: Headers = {}

    def is_open(self) -> bool:
        return self.headers.get("connection") != "close" and not select.select([self.socket], [], [], 0)[0]

    def close(self) -> None:
        self.reader.close()
        self.socket.close()

    def send(self, request: Request) -> bytes:
        """The body of the response, which must report success."""
        for piece in request if len(request.body) > CHUNK_BYTES else [request.head + request.body]:
            self.socket.sendall(piece)
        status = int(self.reader.readline()[9:12])
        fields = (line.decode().partition(":") for line in iter(lambda: self.reader.readline().strip(), b""))
        self.headers = {name.lower(): value.strip() for name, _, value in fields}
        body = b"" if request.head.startswith(b"HEAD") or status == 304 else self._read_body()
        if status >= 400 or b"<Error>" in body[:500] or b'{"error"' in body[-500:]:
            raise RuntimeError(f"{request.head.splitlines()[0][:200]!r}: {status} {body[:500]!r}")
        return body

    def _read_body(self) -> bytes:
        if "transfer-encoding" in self.headers:
            chunks = []
            while size := int(self.reader.readline(), 16):
                chunks.append(self.reader.read(size + 2)[:-2])
            self.reader.readline()
            return b"".join(chunks)
        left = int(self.headers.get("content-length", 0))
        if left <= KEPT_BYTES_MAX:
            return self.reader.read(left)
        while left:
            if not (count := self.reader.readinto(self.scratch[:left])):
                raise ConnectionError("the response was cut off")
            left -= count
        return b""
