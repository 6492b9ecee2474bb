# SPDX-License-Identifier: Apache-2.0
"""Compares a real MinIO with `ballastd server`, which is new or takes over from a second MinIO in mid-sequence."""

import base64
import itertools
import re
import signal
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

from accepted import accepted_as, is_addition
from cluster_case import CALL_SECONDS
from conda_tools import OFFLINE, find
from local_cluster import free_ports
from observations import Session, final_steps, outcome
from polling import poll_until
from steps import CONVERSION, Step
from store_case import BALLASTD, StoreCase, http_status

sys.path.append(str(Path(__file__).parent.parent / "minio_admin"))
from minio_admin_case import ROOT, Client, allow, policy  # noqa: E402

BUCKET_NUMBERS = itertools.count()


class Difference(NamedTuple):
    steps: tuple  # up to the one that shows it
    fact: str
    minio: dict
    ballast: dict
    lacks_target: bool  # known only if the outcomes differ

    @property
    def step(self):
        return self.steps[-1]

    def kind(self):
        """Equal for differences that probably have one cause."""
        if self.fact == "outcome":
            cause = self.step.unsigned[0][0] if self.step.unsigned else self.step.flaw
            return cause or self.step.operation, outcome(self.minio), outcome(self.ballast)
        place = outcome(self.minio) if self.fact.startswith("Error") else ""
        return place, re.sub(r"\[\d+\]", "", self.fact), self.fact in self.minio, self.fact in self.ballast

    def __str__(self):
        shown = outcome if self.fact == "outcome" else lambda facts: facts.get(self.fact)
        return "\n    ".join((f"{self.fact}: MinIO {shown(self.minio)!r:.200}, Ballast {shown(self.ballast)!r:.200}",
                              *map(str, self.steps)))


class Server(StoreCase):
    """Not a test: MinIO or ballastd, started alike on one directory."""
    HAS_MASTER_KEY = False

    def __init__(self, program):
        super().__init__()
        self.setUp()
        self.ports = {name: f"127.0.0.1:{port}" for name, port in zip(("s3", "console"), free_ports(2))}
        del self.environment["BALLASTD_LISTEN"]
        self.environment.update(OFFLINE, MINIO_ROOT_USER=ROOT[0], MINIO_ROOT_PASSWORD=ROOT[1],
                                MINIO_KMS_SECRET_KEY="key:" + base64.b64encode(bytes(range(32))).decode())
        self.url = "http://" + self.ports["s3"]
        self.launch(program)
        root = Client(self.url, *ROOT)
        clients = {"root": root, "writer": root.add_user("writer", "readwrite"), "service": root.add_key(),
                   "reader": root.add_user("reader",
                                           policy(allow("GetObject", "*/dir/*"), allow("PutObject", "*/dir/b")))}
        self.callers = {"anonymous": None, **{name: (one.key, one.secret) for name, one in clients.items()}}

    def launch(self, program, *flags):
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                [program, "server", "--address", self.ports["s3"], "--console-address", self.ports["console"], *flags,
                 "data"],
                cwd=self.scratch, env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.addCleanup(self.process.wait)
        self.addCleanup(self.kill_and_explain, self.process)

        def is_ready():
            self.assertIsNone(self.process.poll(), self.log.read_text()[-4000:])
            return re.search("^API:|shows the store's health", self.log.read_text(), re.M) and http_status(
                self.ports["s3"], "/minio/health/cluster") == 200
        poll_until(is_ready, 4 * CALL_SECONDS, f"{program} is ready")

    def convert(self):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait(CALL_SECONDS)
        self.launch(BALLASTD, "--skip-unconvertible")  # keys that are too long


class Run:
    """One sequence on both stores. It ends early if a write has succeeded on only one of them."""

    def __init__(self, steps, minio, other):
        bucket = f"bucket-{next(BUCKET_NUMBERS):06}"
        self.sessions = Session(minio, bucket), Session(other, bucket)
        self.left, self.done = list(steps), ()
        self.differences, self.accepted, self.diverged = [], [], False

    def advance(self, compares):
        """Up to the conversion, or to the end."""
        while self.left and not self.diverged:
            step = self.left.pop(0)
            self.done += (step,)
            if step is CONVERSION:
                return
            self.compare(self.done, compares)
        for step in final_steps(self.done) if compares and not self.diverged else ():
            self.compare((*self.done, step), compares)

    def compare(self, steps, compares):
        step = steps[-1]
        minio, ballast = (session.observe(step) for session in self.sessions)
        if "x-minio-error-code" not in minio:
            ballast.pop("x-minio-error-code", None)
        facts = ["outcome"] if outcome(minio) != outcome(ballast) else [
            name for name in sorted({*minio, *ballast})
            if minio.get(name) != ballast.get(name) and (name in minio or not is_addition(name, step, ballast))]
        if step.method not in ("GET", "HEAD", "OPTIONS"):
            self.diverged |= (minio["status"] < "400") != (ballast["status"] < "400")
        lacks_target = facts == ["outcome"] and self.sessions[1].lacks_target(step)
        for difference in (Difference(steps, fact, minio, ballast, lacks_target) for fact in facts if compares):
            if row := accepted_as(difference):
                self.accepted.append(row.name)
                self.diverged |= row.diverges
            else:
                self.differences.append(difference)


class Comparison:
    """A context manager, which owns the servers."""

    def __enter__(self):
        self.minio, self.new = Server(find("minio")), None
        return self

    def __exit__(self, *_):
        for server in filter(None, (self.minio, self.new)):
            server.doCleanups()

    def run(self, sequences):
        """The Run of each sequence. Those with a conversion share one."""
        converting = Server(find("minio")) if any(CONVERSION in steps for steps in sequences) else None
        if self.new is None and any(CONVERSION not in steps for steps in sequences):
            self.new = Server(BALLASTD)
        try:
            runs = [Run(steps, self.minio, converting if CONVERSION in steps else self.new) for steps in sequences]
            for run in runs:
                if CONVERSION in run.left:
                    run.advance(compares=False)
            if converting:
                converting.convert()
            for run in runs:
                run.advance(compares=True)
            return runs
        finally:
            if converting:
                converting.doCleanups()

    def shrink(self, differences):
        """Differences of the same kinds, from which no step and no part of one can be taken."""
        final, differences = [], list(differences)
        while differences:
            tries = [(one, smaller) for one in differences for smaller in reductions(one.steps)]
            best = {one.kind(): one for one in differences}
            for (one, _), run in zip(tries, self.run([smaller for _, smaller in tries])):
                same = [found for found in run.differences if found.kind() == one.kind()]
                best[one.kind()] = min((best[one.kind()], *same), key=lambda found: size(found.steps))
            final += [one for one in differences if best[one.kind()] is one]
            differences = [best[one.kind()] for one in differences if best[one.kind()] is not one]
        return final


def size(steps):
    return len(steps), sum(len(str(step)) for step in steps)


def reductions(steps):
    """Bold guesses while the sequence is long, and every single change once it is short."""
    *before, last = steps
    if len(steps) > 6:
        writes = [step for step in before if step.method not in ("GET", "HEAD", "OPTIONS")]
        related = [step for step in writes if step.key in ("", last.key)]
        guesses = (before[:1], related, [before[0], *(step for step in related if step.key)], writes,
                   *([step for step in writes if step is writes[0] or step not in writes[i::4]] for i in range(4)))
        yield from {(*guess, last) for guess in guesses if len(guess) < len(before)}
        if len(writes) > 8:
            return
    yield from ((*steps[:i], *steps[i + 1:]) for i in range(1, len(before)))
    for i, step in enumerate(steps if len(steps) <= 6 else ()):
        changes = [{name: Step._field_defaults[name]} for name in ("caller", "signature", "flaw", "unsigned", "bucket")
                   if getattr(step, name) not in (Step._field_defaults[name], "", "v4 form", "v4 sts")]
        changes += [{"headers": step.headers[:j] + step.headers[j + 1:]} for j in range(len(step.headers))
                    if step.headers[j][0] != "x-amz-copy-source"]
        changes += [{"query": step.query[:j] + step.query[j + 1:]} for j in range(len(step.query))
                    if step.query[j][1] is not None and step.query[j][0] not in ("uploadId", "list-type")
                    and "?" not in step.operation[:8] and not step.operation.startswith("UploadPart")]
        yield from ((*steps[:i], step._replace(**change), *steps[i + 1:]) for change in changes)
