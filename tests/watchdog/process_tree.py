# SPDX-License-Identifier: Apache-2.0
"""Finds, inspects and kills the descendants of this process."""

import contextlib
import ctypes
import os
import signal
import subprocess
import time
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36


def adopt_orphans() -> None:
    """Keeps a server among our descendants when the process that started it exits."""
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def _status(pid: int) -> dict[str, str]:
    lines = Path(f"/proc/{pid}/status").read_text(errors="replace").splitlines()
    return {name: value.strip() for name, _, value in (line.partition(":") for line in lines)}


def descendants() -> list[int]:
    """Parents before their children."""
    children: dict[int, list[int]] = {}
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with contextlib.suppress(OSError):  # it has exited
            children.setdefault(int(_status(pid)["PPid"]), []).append(pid)
    found = [os.getpid()]
    for pid in found:
        found += children.pop(pid, [])
    return found[1:]


def request_python_stacks(pid: int) -> None:
    """A Python process that loaded hooks/sitecustomize.py prints them to its own standard error."""
    with contextlib.suppress(OSError):
        handles_signal = int(_status(pid)["SigCgt"], 16) >> (signal.SIGRTMAX - 1) & 1
        if handles_signal and "python" in Path(f"/proc/{pid}/exe").readlink().name:
            os.kill(pid, signal.SIGRTMAX)


def native_stacks(pid: int) -> str:
    """The command line and the stack of every thread, or the reason why they are not available."""
    title = f"--- process {pid}"
    try:
        command = Path(f"/proc/{pid}/cmdline").read_text(errors="replace").replace("\0", " ")
        title += f", {_status(pid)['State']}: {command}"
        done = subprocess.run(["eu-stack", "-n", "40", "-p", str(pid)], env={**os.environ, "DEBUGINFOD_URLS": ""},
                              capture_output=True, text=True, errors="replace", timeout=60)
    except (OSError, subprocess.TimeoutExpired) as error:
        return f"{title}\nno stacks: {error}"
    return "\n".join(line[:240] for line in [title, *(done.stdout + done.stderr).splitlines()])


def reap() -> dict[int, int]:
    """The wait status of each child that has exited since the last call."""
    exited = {}
    with contextlib.suppress(ChildProcessError):
        while (child := os.waitpid(-1, os.WNOHANG))[0]:
            exited[child[0]] = child[1]
    return exited


def kill_descendants() -> None:
    deadline = time.monotonic() + 30  # a process that is stuck in the kernel may never exit
    while (pids := descendants()) and time.monotonic() < deadline:
        for pid in pids:
            with contextlib.suppress(OSError):
                os.kill(pid, signal.SIGKILL)
        time.sleep(0.05)
        reap()
