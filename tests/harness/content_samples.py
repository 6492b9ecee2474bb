# SPDX-License-Identifier: Apache-2.0
"""Content that a store compresses, and small objects that it bundles: random keys rarely share a shard."""

import itertools
import random

import xxhash

SHARDS = 256
FIVE_BITS = bytes(byte & 31 for byte in range(256))


def mixed(data: bytes) -> bytes:
    """Returns every third random input in a form of equal length that compresses to about 63 %."""
    return data.translate(FIVE_BITS) if data and data[0] % 3 == 0 else data


def key_in_shard(bucket: str, prefix: str | int, shard: int = 0) -> str:
    keys = (f"{prefix}-{number}" for number in itertools.count())
    return next(key for key in keys if xxhash.xxh64_intdigest(f"{bucket}/{key}") % SHARDS == shard)


def bundle_samples(bucket: str, count: int = 8) -> dict[str, bytes]:
    """Contents by key."""
    return {key_in_shard(bucket, f"bundled/{number}"): random.Random(number).randbytes(20_000).hex().encode()
            for number in range(count)}


def is_compressed_member(stat: dict[str, object]) -> bool:
    """Takes the output of `ballast stat --json`."""
    return stat.get("layouts") == ["bundle"] and "compressed_bytes" in stat
