# SPDX-License-Identifier: Apache-2.0
"""Runs `check`, with the same arguments, but leaves the time limit to the watchdog."""

import runpy
from pathlib import Path

main = runpy.run_path(str(Path(__file__).with_name("check")))["main"]
main.__globals__["TIMEOUT_S"] = None
main()
