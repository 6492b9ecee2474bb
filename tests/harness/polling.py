# SPDX-License-Identifier: Apache-2.0
"""Waits for a condition without taking the processor from the programs that are awaited."""

import resource
import time

POLL_SECONDS = 0.02
POLL_SECONDS_MAX = 0.7


class ClusterError(Exception):
    """Something that the caller is to read, in one line."""


def _cpu_seconds():
    """Of this thread and of the programs that have ended."""
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.thread_time() + children.ru_utime + children.ru_stime


def poll_until(done, seconds, what, pause_seconds=None):
    """Calls done() until it is true; raises when `seconds` have passed. Unless the caller chooses the pause, it grows
    with the time waited and with the CPU time of a call, because many conditions start a program."""
    begin = time.monotonic()
    while True:
        before = _cpu_seconds()
        if done():
            return
        cost, waited = _cpu_seconds() - before, time.monotonic() - begin
        if waited > seconds:
            raise ClusterError(f"{what}: still not so after {seconds} s")
        time.sleep(pause_seconds or min(POLL_SECONDS + waited / 10 + cost * (4 + 2 * waited), POLL_SECONDS_MAX))
