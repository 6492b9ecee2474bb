# SPDX-License-Identifier: Apache-2.0
"""Where the benchmarks find the source tree and the programs."""

import os
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
BINARIES = Path(os.environ.get("BALLAST_BIN", TOP / "build/release/bin"))
WRK = TOP / "build/deps/wrk/usr"
