#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Consistent hashing as docs/reference/clients.md specifies it, for clients that route by themselves.

  hash_ring.py --server cache1 --server cache2=2 user:17 user:18

prints for each key its server and those that follow."""

import argparse
import sys

import ballast_package  # noqa: F401
from ballast_store.ring import POINTS_PER_WEIGHT, HashRing, point_position, ring_points  # noqa: F401


def main():
    parser = argparse.ArgumentParser(description="Routes keys over servers by consistent hashing.")
    parser.add_argument("--server", action="append", required=True, metavar="ID[=WEIGHT]")
    parser.add_argument("--points", type=int, default=POINTS_PER_WEIGHT, help="points of weight 1")
    parser.add_argument("keys", nargs="+")
    arguments = parser.parse_args()
    servers = {}
    for text in arguments.server:
        server, _, weight = text.partition("=")
        servers[server] = ring_points(float(weight or 1), arguments.points)
    ring = HashRing(servers)
    for key in arguments.keys:
        print(key, *ring.successors(key.encode(), len(servers)))


if __name__ == "__main__":
    sys.exit(main())
