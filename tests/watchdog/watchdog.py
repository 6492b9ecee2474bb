# SPDX-License-Identifier: Apache-2.0
"""Runs a test program. If one of its cases hangs, prints the stacks of all its processes and kills them.

The program's output is passed on, and these lines in it are understood:

  [ RUN      ] NAME [(limit N s)]   a case begins: the time limit starts again
  [  SKIPPED ] NAME (N ms)          GoogleTest skipped a case
  [  OMITTED ] WHAT: REASON         anything else was skipped

GoogleTest prints them itself, and hooks/sitecustomize.py makes unittest print them. A program that
prints none counts as one case. Skipped cases are appended to the file $BALLAST_SKIPPED.
The program's seconds, its CPU seconds and its slowest case are appended to the file $BALLAST_TIMES.
$BALLAST_TIMEOUT_FACTOR multiplies all limits. If $BALLAST_CASES is set, only the cases with one of its words in
their name run.
"""

import argparse
import os
import re
import select
import signal
import subprocess
import sys
import time
from pathlib import Path

import process_tree

EXIT_TIMEOUT = 124


class Progress:
    """Follows the output of a test program."""

    def __init__(self, default_limit: float, now: float) -> None:
        self.case = "the program"
        self.started = now
        self.limit = self._default_limit = default_limit
        self.skipped: list[str] = []
        self.durations: list[tuple[float, str]] = []
        self._partial = b""
        self._previous = ""
        self._reason = ""

    def end_case(self, now: float) -> None:
        self.durations.append((now - self.started, self.case))

    def feed(self, output: bytes, now: float) -> None:
        *lines, self._partial = (self._partial[-4096:] + output).split(b"\n")
        for line in (raw.decode(errors="replace") for raw in lines):
            if match := re.search(r"\[ RUN      \] (.*?)(?: \(limit (\d+) s\))?$", line):
                self.end_case(now)
                self.case, self.started, self.limit = match[1], now, float(match[2] or self._default_limit)
                self._reason = ""
            elif match := re.search(r"\[  SKIPPED \] (.*) \(\d+ ms\)$", line):
                self.skipped.append(f"{match[1]}: {self._reason or 'no reason given'}")
            elif match := re.search(r"\[  OMITTED \] (.*)", line):
                self.skipped.append(match[1])
            elif self._previous.endswith(": Skipped"):
                self._reason = line
            self._previous = line


def relay(pipe: int, progress: Progress, wait_seconds: float) -> None:
    """Passes on the output that is waiting."""
    if not select.select([pipe], [], [], wait_seconds)[0]:
        return
    output = os.read(pipe, 1 << 20)
    sys.stdout.buffer.write(output)
    sys.stdout.buffer.flush()
    progress.feed(output, time.monotonic())


def print_stacks(pipe: int, progress: Progress) -> None:
    for pid in process_tree.descendants():
        print(process_tree.native_stacks(pid), flush=True)
        process_tree.request_python_stacks(pid)
        until = time.monotonic() + 1
        while time.monotonic() < until:
            relay(pipe, progress, 0.1)


def watch(command: list[str], progress: Progress, factor: float) -> int:
    """Returns the exit status. Leaves no process of the test behind."""
    path = [str(Path(__file__).resolve().with_name("hooks")), os.environ.get("PYTHONPATH", "")]
    environment = {**os.environ, "PYTHONPATH": ":".join(filter(None, path)), "GTEST_COLOR": "no", "GTEST_BRIEF": "0",
                   "BALLAST_WATCHED_SCRIPT": next((word for word in command if word.endswith(".py")), "none")}
    if words := os.environ.get("BALLAST_CASES", "").split():
        environment["GTEST_FILTER"] = ":".join(f"*{word}*" for word in words)
    process_tree.adopt_orphans()
    pipe, write_end = os.pipe()  # our write end stays open, so a read never sees the end of the file
    child = subprocess.Popen(command, stdout=write_end, stderr=write_end, env=environment)
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches the test too, which then cleans up
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    try:
        while (status := process_tree.reap().get(child.pid)) is None:
            relay(pipe, progress, 0.1)
            if time.monotonic() - progress.started > progress.limit * factor:
                print(f"\nwatchdog: {progress.case} did not finish within {progress.limit * factor:g} s", flush=True)
                print_stacks(pipe, progress)
                return EXIT_TIMEOUT
    finally:
        process_tree.kill_descendants()
        relay(pipe, progress, 0)
    if os.WIFSIGNALED(status):
        print(f"\nwatchdog: {progress.case} was ended by a signal: {signal.strsignal(os.WTERMSIG(status))}")
        return 128 + os.WTERMSIG(status)
    return os.WEXITSTATUS(status)


def append(variable: str, lines: list[str]) -> None:
    with open(os.environ.get(variable) or os.devnull, "a", encoding="utf-8") as file:
        file.writelines(f"{line}\n" for line in lines)


def timing(name: str, progress: Progress) -> str:
    used = os.times()
    slowest, case = max(progress.durations)
    return (f"{sum(seconds for seconds, _ in progress.durations):6.0f} s "
            f"{used.children_user + used.children_system:4.0f} s CPU  {name} ({slowest:.0f} s in {case})")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name", help="the test's name in the list of skipped cases")
    parser.add_argument("seconds", type=float, help="time limit of one case")
    parser.add_argument("program")
    parser.add_argument("arguments", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    progress = Progress(options.seconds, time.monotonic())
    factor = float(os.environ.get("BALLAST_TIMEOUT_FACTOR") or 1)
    status = watch([options.program, *options.arguments], progress, factor)
    progress.end_case(time.monotonic())
    append("BALLAST_SKIPPED", [f"{options.name}: {case}" for case in progress.skipped])
    append("BALLAST_TIMES", [timing(options.name, progress)])
    return status


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, ValueError) as error:
        sys.exit(f"watchdog: {error}")
