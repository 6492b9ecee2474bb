# SPDX-License-Identifier: Apache-2.0
"""Where the benchmarks find the source tree and the programs."""

import os
import subprocess
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
BINARIES = Path(os.environ.get("BALLAST_BIN", TOP / "build/release/bin"))
WRK = TOP / "build/deps/wrk/usr"


def helper_program(name: str) -> Path:
    """A program of bench/. $BALLAST_BIN need not have it."""
    return (BINARIES if (BINARIES / name).exists() else TOP / "build/release/bin").resolve() / name


def ballast_version() -> str:
    return subprocess.check_output([BINARIES / "ballastd", "--version"], text=True).split()[-1]
