# SPDX-License-Identifier: Apache-2.0
"""Whether what many clients of the same objects see is linearizable while something goes wrong:
tests/support/record_history writes it down, check_history judges."""

import collections
import json
import os
import subprocess
import time
from pathlib import Path

from cluster_case import BINARIES, BUSY_FACTOR, ClusterCase, poll_until, scaled

TOOLS = Path(os.environ.get("BALLAST_TESTS", BINARIES.parent / "tests"))


class HistoryCase(ClusterCase):
    SERVERS = 0  # values are inline
    MASTERS = 3
    CONTROLLERS = 1
    SHARDS = 8
    SECONDS = scaled(0, 15)

    def await_progress(self):
        """Until the clients have read and written successfully, in calls that began after this one."""
        now = time.clock_gettime_ns(time.CLOCK_BOOTTIME)  # the recorder's clock
        succeeded = collections.Counter()
        with open(self.scratch / "history", "rb") as history:
            history.seek(0, os.SEEK_END)

            def enough():
                for line in history.read().split(b"\n")[1:-1]:  # the first and last may be partial
                    operation = json.loads(line)
                    succeeded[operation["op"]] += operation["outcome"] == "ok" and operation["invoked"] > now
                return min(succeeded["get"], succeeded["put"]) >= 20
            poll_until(enough, 20, "the clients' reads and writes do not succeed")

    def record(self, disturb):
        """Clients work before, during and after each call of disturb(), which is repeated until SECONDS have passed;
        the history must be linearizable."""
        history, stop = self.scratch / "history", self.scratch / "stop"
        history.write_bytes(b"")
        stop.unlink(missing_ok=True)
        recorder = subprocess.Popen([TOOLS / "record_history", history, "--time", "1h", "--stop-file", stop],
                                    env=self.cluster.environment(), stdout=subprocess.PIPE, text=True)
        self.addCleanup(recorder.wait)
        self.addCleanup(recorder.kill)
        self.await_progress()
        end = time.monotonic() + self.SECONDS
        while True:
            disturb()
            self.await_progress()
            if time.monotonic() > end:
                break
        stop.touch()
        said = recorder.communicate()[0]
        self.assertEqual(recorder.returncode, 0, said)
        done = subprocess.run([TOOLS / "check_history", history], text=True, capture_output=True,
                              timeout=120 * BUSY_FACTOR)
        self.assertEqual(done.returncode, 0, said + done.stdout + done.stderr)
        poll_until(self.cluster.leading_master, 60, "nobody leads")
