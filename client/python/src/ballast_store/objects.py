# SPDX-License-Identifier: Apache-2.0
"""What the operations on objects return."""

from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Any


@dataclass(frozen=True)
class ObjectInfo:
    """The attributes of one generation of an object. `size` is in bytes, and `crc32c` covers the whole content."""

    key: str
    generation: int
    size: int
    crc32c: int
    modified: datetime
    metadata: dict[str, str]
    encrypted: bool = False  # at rest; `size` and `crc32c` are those of the plaintext
    crc32c_unknown: bool = False  # `crc32c` is 0, because this encrypted object was stored without one


@dataclass(frozen=True)
class Prefix:
    """In a listing, all keys that start with `key`, which ends with the delimiter."""

    key: str


@dataclass(frozen=True)
class PutResult:
    generation: int
    size: int
    crc32c: int


def object_info(message: Any) -> ObjectInfo:
    return ObjectInfo(message.key, message.generation, message.size_bytes, message.crc32c,
                      datetime.fromtimestamp(message.modified_unix_ms / 1000, timezone.utc),
                      {entry.name: entry.value for entry in message.metadata}, message.encrypted,
                      message.crc32c_unknown)
