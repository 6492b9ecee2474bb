# SPDX-License-Identifier: Apache-2.0
"""Handling large content with few passes over its bytes."""

import contextlib
import functools
import importlib.util
import io
import mmap
import sys
import threading
from typing import Callable, Iterable, Iterator

import crc32c as _crc32c

from ._source import Buffer

_LENGTH_DELIMITED = 2
_RETAINED_BYTES = 16 << 20
_OWN_MAPPING_BYTES_MIN = 32 << 20  # glibc never reuses memory for a block of this size
_POPULATED_BYTES = 8 << 20  # at a time, because other threads cannot map memory meanwhile
_MADV_HUGEPAGE, _MADV_POPULATE_WRITE = 14, 23


def _fastest_crc32c() -> Callable[[Buffer, int], int]:
    """Debian builds crc32c without the processor's instruction, and awscrt with it."""
    module = _crc32c
    if not _crc32c.hardware_based:
        with contextlib.suppress(ImportError):
            module = importlib.import_module("awscrt.checksums")
    function: Callable[[Buffer, int], int] = module.crc32c
    return function


extend_crc32c = _fastest_crc32c()


def field_prefix(number: int, length: int) -> bytes:
    """What precedes `length` bytes in a protobuf field with a number below 16. Protobuf itself would copy them."""
    prefix = bytearray([number << 3 | _LENGTH_DELIMITED])
    while length > 0x7f:
        prefix.append(length & 0x7f | 0x80)
        length >>= 7
    prefix.append(length)
    return bytes(prefix)


@functools.cache
def retain_freed_memory() -> None:
    """Keeps glibc from returning each message's buffers to the kernel, and faulting them in again.

    Its thresholds follow the largest block that was freed (mallopt(3)). This block is never touched.
    """
    bytes(_RETAINED_BYTES)


def joined(pieces: Iterable[Buffer], size: int) -> bytes:
    """The pieces, which have `size` bytes in all. Unlike bytes.join(), it needs the memory only once."""
    content = io.BytesIO(bytes(size))
    populates = size >= _OWN_MAPPING_BYTES_MIN and sys.platform == "linux" and importlib.util.find_spec("_ctypes")
    with _populating(content, size) if populates else contextlib.nullcontext():
        content.writelines(pieces)
    return content.getvalue()


@contextlib.contextmanager
def _populating(content: io.BytesIO, size: int) -> Iterator[None]:
    """Has a thread allocate huge pages ahead of the writer, whose page faults would cost more than the transfer."""
    import ctypes  # which some builds of Python lack
    madvise = ctypes.CDLL(None).madvise
    madvise.argtypes = (ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int)
    begin = ctypes.addressof(ctypes.c_char.from_buffer(content.getbuffer()))
    begin, end = begin + -begin % mmap.PAGESIZE, begin + size
    madvise(begin, end - begin, _MADV_HUGEPAGE)
    done = threading.Event()

    def populate() -> None:
        for address in range(begin, end, _POPULATED_BYTES):
            if done.is_set() or madvise(address, min(_POPULATED_BYTES, end - address), _MADV_POPULATE_WRITE) != 0:
                return
    thread = threading.Thread(target=populate)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
