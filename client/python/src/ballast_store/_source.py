# SPDX-License-Identifier: Apache-2.0
"""The content of a put, in pieces of one size."""

import io
import itertools
from typing import Any, Iterable, Iterator, Protocol

from .errors import invalid_argument

PIECE_BYTES = 1 << 20
Buffer = bytes | bytearray | memoryview


class Readable(Protocol):
    def read(self, size: int, /) -> bytes: ...


def _read_all(file: Readable) -> Iterator[bytes]:
    while (data := file.read(PIECE_BYTES)) != b"":
        yield data  # also the None of a non-blocking file, which must fail and not end the content


def _regrouped(parts: Iterable[Buffer]) -> Iterator[Buffer]:
    """Only the last piece is short, and none is empty."""
    pending = bytearray()
    for part in parts:
        view = memoryview(part).cast("B")
        while view:
            if not pending and len(view) >= PIECE_BYTES:
                # An iterator may reuse a mutable buffer.
                yield view[:PIECE_BYTES] if isinstance(part, bytes) else bytes(view[:PIECE_BYTES])
                view = view[PIECE_BYTES:]
                continue
            room = PIECE_BYTES - len(pending)
            pending += view[:room]
            view = view[room:]
            if len(pending) == PIECE_BYTES:
                yield pending
                pending = bytearray()
    if pending:
        yield pending


class Source:
    """The first two pieces are kept, so any source can be sent again until a third has been read."""

    def __init__(self, content: Buffer | Readable | Iterable[Buffer], size: int | None) -> None:
        if isinstance(content, str):
            raise TypeError("the content is a str: encode it, or pass a pathlib.Path for a file")
        parts: Any = [content] if isinstance(content, (bytes, bytearray, memoryview)) else content
        self._content = parts
        self._start: int | None = None
        self.size = size
        if isinstance(self._content, (list, tuple)):
            self._start = 0
            if size is None:
                self.size = sum(memoryview(part).nbytes for part in self._content)
        elif hasattr(content, "read") and getattr(content, "seekable", bool)():
            self._start = parts.tell()
            # Other files, such as compressed ones, may have to be read to find their end.
            if size is None and isinstance(getattr(content, "raw", content), (io.FileIO, io.BytesIO)):
                self.size = self._measure()
        self._begin()
        self.is_one_piece = len(self._head) < 2

    def can_restart(self) -> bool:
        return self._start is not None or not self._advanced

    def pieces(self) -> Iterator[tuple[Buffer, bool]]:
        """From the start, each with whether it is the last. A wrong size fails before all its bytes are handed out."""
        if self._advanced:
            if hasattr(self._content, "read"):
                self._content.seek(self._start)
            self._begin()
        piece: Buffer = self._head[0] if self._head else b""
        total = len(piece)
        for following in itertools.chain(self._head[1:], self._tail()):
            total += len(following)
            if self.size is not None and total > self.size:
                break
            yield piece, False
            piece = following
        if self.size not in (None, total):
            raise invalid_argument(f"the content does not have the expected {self.size} bytes; nothing was stored")
        yield piece, True

    def _measure(self) -> int | None:
        """None for files like those of /proc, which have content but no size."""
        try:
            end = self._content.seek(0, io.SEEK_END)
        except OSError:
            return None
        self._content.seek(self._start)
        return max(end - self._start, 0) or None

    def _begin(self) -> None:
        self._rest = _regrouped(_read_all(self._content) if hasattr(self._content, "read") else self._content)
        self._head = list(itertools.islice(self._rest, 2))
        self._advanced = False

    def _tail(self) -> Iterator[Buffer]:
        for piece in self._rest:
            self._advanced = True
            yield piece
