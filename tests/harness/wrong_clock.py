# SPDX-License-Identifier: Apache-2.0
"""Runs programs under a wall clock that is off, with libfaketime."""

import glob
import unittest

from cluster_case import SANITIZED

LIBRARIES = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
# The allocator of AddressSanitizer reads the clock, and deadlocks if libfaketime then allocates.
needs_wrong_clock = unittest.skipIf(SANITIZED or not LIBRARIES, "needs libfaketime, and programs without sanitizers")


def shifted(offset: str) -> dict[str, str]:
    """The environment for an offset such as "+2y"."""
    # The system's allocator comes before jemalloc, whose start deadlocks with that of libfaketime.
    preload = f"{LIBRARIES[0]} libc.so.6 libstdc++.so.6"
    return {"LD_PRELOAD": preload, "FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0"}
