# SPDX-License-Identifier: Apache-2.0
"""Content for loads that must cover both compressed and uncompressed chunks."""

FIVE_BITS = bytes(byte & 31 for byte in range(256))


def mixed(data: bytes) -> bytes:
    """Returns every third random input in a form of equal length that compresses to about 63 %."""
    return data.translate(FIVE_BITS) if data and data[0] % 3 == 0 else data
