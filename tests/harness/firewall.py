# SPDX-License-Identifier: Apache-2.0
"""Firewall rules in the network namespace of a test machine."""

import contextlib
import os
import shutil
import unittest

from local_cluster import TOP

UNPACKED = TOP / "build/deps/nftables"  # by ./dev test
NFT = shutil.which("nft", path=f"{os.environ['PATH']}:{UNPACKED}/usr/sbin")

needs_firewall = unittest.skipUnless(NFT, "nft is not installed")


@contextlib.contextmanager
def rejecting(machine, packets):
    """Rejects the incoming `packets`, such as "tcp dport 7402"."""
    env = {"LD_LIBRARY_PATH": ":".join(map(str, UNPACKED.glob("usr/lib/*-linux-gnu")))}
    machine.output(NFT, "-f", "-", env=env, stdin="table ip t { chain in { type filter hook input priority 0; "
                                                  f"iifname eth0 {packets} reject; }}; }}")
    try:
        yield
    finally:
        machine.output(NFT, "delete", "table", "ip", "t", env=env)
