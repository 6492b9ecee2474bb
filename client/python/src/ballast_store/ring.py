# SPDX-License-Identifier: Apache-2.0
"""Consistent hashing, as docs/reference/clients.md specifies it."""

import bisect
import math
from typing import Mapping

import xxhash

POINTS_PER_WEIGHT = 1024


def ring_points(weight: float, points_per_weight: int = POINTS_PER_WEIGHT) -> int:
    """The points of a server of this weight: rounded, and at least one unless the weight is 0."""
    if weight == 0:
        return 0
    return min(max(math.floor(weight * points_per_weight + 0.5), 1), 1 << 20)


def point_position(server: str, number: int) -> int:
    """Where point `number` of a server lies, from 0 to 2^64 - 1."""
    return int(xxhash.xxh64_intdigest(server.encode() + number.to_bytes(4, "little"), seed=0))


class HashRing:
    """An immutable ring. `servers` maps ids to numbers of points. A key of type str stands for its UTF-8 bytes."""

    def __init__(self, servers: Mapping[str, int]) -> None:
        self._server_count = sum(1 for points in servers.values() if points)
        # Code points sort as their UTF-8 bytes do, which is how the specification breaks ties.
        points = sorted((point_position(server, i), server) for server, count in servers.items() for i in range(count))
        self._positions = [position for position, _ in points]
        self._owners = [server for _, server in points]

    def successors(self, key: bytes | str, count: int) -> list[str]:
        """The owner of a key, and then the servers that follow clockwise: at most `count`."""
        position = xxhash.xxh64_intdigest(key.encode() if isinstance(key, str) else key, seed=0)
        place = bisect.bisect_left(self._positions, position)
        found: dict[str, None] = {}
        while len(found) < min(count, self._server_count):
            found[self._owners[place % len(self._owners)]] = None
            place += 1
        return list(found)

    def route(self, key: bytes | str) -> str | None:
        """The owner of a key, or None if no server has points."""
        return next(iter(self.successors(key, 1)), None)
