# SPDX-License-Identifier: Apache-2.0
"""Runs programs under a wall clock that is off, with libfaketime."""

import glob
import unittest
from pathlib import Path

from cluster_case import SANITIZED
from preload import preloaded

LIBRARIES = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
# The allocator of AddressSanitizer reads the clock, and deadlocks if libfaketime then allocates.
needs_wrong_clock = unittest.skipIf(SANITIZED or not LIBRARIES, "needs libfaketime, and programs without sanitizers")
KERNEL = """
#include <sys/timex.h>
#include <time.h>
#include <unistd.h>
int adjtimex(struct timex* state) {
  const int synchronized = access(FLAG, F_OK) == 0;
  state->time.tv_sec = time(0);
  const int ntpd_starts = !synchronized && access(FLAG ".ntpd", F_OK) == 0;
  state->maxerror = synchronized || ntpd_starts ? 1000 : 16000000;
  state->esterror = ntpd_starts ? 16 : state->maxerror;
  return synchronized ? TIME_OK : TIME_ERROR;
}
"""


def shifted(offset: str) -> dict[str, str]:
    """The environment for an offset such as "+2y". The clock never counts as synchronized."""
    # The system's allocator comes before jemalloc, whose start deadlocks with that of libfaketime.
    preload = f"{LIBRARIES[0]} libc.so.6 libstdc++.so.6"
    return {"LD_PRELOAD": preload, "FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0", "BALLAST_IGNORE_CLOCK_SYNC": "1"}


def synchronized_while(flag: Path, offset: str) -> dict[str, str]:
    """The same, but the kernel seems to report a synchronized clock exactly while the file `flag` exists.

    Without it, a file of that name and the suffix ".ntpd" gives the state of an ntpd that has asked no server yet.
    """
    library = preloaded(flag.with_suffix(".so"), KERNEL, FLAG=f'"{flag}"')["LD_PRELOAD"]
    environment = shifted(offset)
    # Newer versions of libfaketime also shift the birth times of files, so that the store would look like a copy.
    return {**environment, "LD_PRELOAD": f"{library} {environment['LD_PRELOAD']}", "BALLAST_IGNORE_CLOCK_SYNC": "0",
            "NO_FAKE_STAT": "1"}
