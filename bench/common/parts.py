# SPDX-License-Identifier: Apache-2.0
"""Runs the parts of a benchmark in network namespaces, each with a report of its own."""

import argparse
import signal
import sys
import traceback
from typing import Callable

from hosts import enter_namespaces
from report import Report


def run_parts(parts: dict[str, Callable[[argparse.Namespace, Report], None]], arguments: argparse.Namespace) -> int:
    """Runs those in `arguments.only`, also after one has failed, and returns the exit status."""
    if reason := enter_namespaces():
        sys.exit(f"this benchmark needs network namespaces: {reason}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the directories are removed
    failed = False
    for name in arguments.only:
        report = Report(name)
        try:
            parts[name](arguments, report)
        except Exception:
            traceback.print_exc()
            failed = True
        finally:
            report.print_table()
    return int(failed)
