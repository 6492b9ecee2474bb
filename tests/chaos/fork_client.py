# SPDX-License-Identifier: Apache-2.0
"""A client that forks a bucket, changes and reads both, and then removes or detaches the fork."""

import functools
import itertools
import json
import time
from typing import NamedTuple

from clients import Client, Key

NAMES = ("a/1", "a/2", "b/1", "c")
INHERITED, CHANGES = 3, 5  # keys that the parent has, and writes to either side, in one round
TRIES_AFTER_FAULTS = 5


class Success(NamedTuple):
    out: bytes
    attempts: int


class ForkClient(Client):
    """Each round has buckets of its own. Their keys are in the workload, so the other clients read them too, also
    during a detach, and those of the last round are checked in the end."""

    def steps(self):
        for number in itertools.count(1):
            yield from self.round(f"parent{number}", f"fork{number}")

    def round(self, parent, fork):
        keys = {parent: [Key(f"{parent}/{name}") for name in NAMES]}
        yield lambda: self.insist("bucket create", parent)
        self.insist("bucket versioning", parent, "on")
        self.workload.add_keys(*keys[parent])
        for key in self.rng.sample(keys[parent], INHERITED):
            yield functools.partial(self.put_key, key)

        yield lambda: self.create_fork(parent, fork)
        keys[fork] = [key.forked(f"{fork}/{name}") for key, name in zip(keys[parent], NAMES)]
        self.workload.add_keys(*keys[fork])
        inheriting = set(keys[fork])
        for _ in range(CHANGES):
            yield lambda: self.change([*keys[parent], *keys[fork]], inheriting)
        for bucket in (parent, fork):
            yield functools.partial(self.verify, bucket, keys[bucket])

        if self.rng.random() < 0.5:
            yield lambda: self.insist("bucket detach", fork, done="is no fork")
            yield lambda: self.remove_bucket(parent, keys[parent])
            last = fork
        else:
            yield lambda: self.remove_fork(fork, keys[fork])
            last = parent
        yield lambda: self.verify(last, keys[last])
        yield lambda: self.remove_bucket(last, keys[last])

    def insist(self, *command, done=None):
        """Repeats a command, of which the first may be killed, until it succeeds. `done` is the error that shows that
        an earlier attempt did. Raises if it still fails once the faults have ended."""
        def attempt(number):
            kill_after = self.rng.uniform(0.01, 0.3) if number == 0 and self.rng.random() < 0.2 else None
            answer = self.workload.call(*command, kill_after=kill_after)
            return answer, answer.code == 0 or bool(number and done and done in answer.text)
        return self.repeat(command, attempt)

    def repeat(self, what, attempt):
        left = TRIES_AFTER_FAULTS
        for number in itertools.count():
            answer, succeeded = attempt(number)
            if succeeded:
                return Success(answer.out, number + 1)
            left -= self.workload.stop.is_set()
            if not left:
                raise RuntimeError(f"{' '.join(what)}: {answer.text}")
            time.sleep(0.5)

    def create_fork(self, parent, fork):
        """An attempt that fails may leave its snapshot, which the store removes only after an hour."""
        if self.insist("bucket fork", parent, fork, done="is taken").attempts == 1:
            return
        for snapshot in json.loads(self.insist("snapshot list", parent).out)["snapshots"]:
            def attempt(_):
                answer = self.workload.call("snapshot remove", parent, snapshot["name"])
                return answer, answer.code == 0 or "needs this snapshot" in answer.text or "has no" in answer.text
            self.repeat(("snapshot remove", parent), attempt)

    def change(self, keys, inheriting):
        """`inheriting` has the keys of the fork that were never written."""
        writable = [key for key in keys if not key.resting]
        if not writable:
            return
        key, kind = self.rng.choice(writable), self.rng.random()
        sources = [source for source in writable if source is not key and source.may_be != [None]]
        if kind < 0.2 and sources:
            source = self.rng.choice(sources)
            self.write(key, source.may_be[0], "cp", source.name, key.name)
        elif kind < 0.6 and key.may_be != [None]:
            by_id = key in inheriting and self.rng.random() < 0.5
            self.write(key, None, "rm", key.name, *["--version-id", "null"] * by_id)
        else:
            self.put_key(key)
        inheriting.discard(key)

    def listing(self, bucket, *flags):
        return [json.loads(line) for line in self.insist("ls", f"{bucket}/", *flags).out.splitlines()]

    def verify(self, bucket, keys):
        possible = {key.name: [value and value.size for value in key.may_be] for key in keys}
        sizes = {entry["key"]: entry["size_bytes"] for entry in self.listing(bucket)}
        if any(sizes.get(name) not in possible.get(name, ()) for name in {*sizes, *possible}):
            self.workload.violation(f"{bucket} lists the sizes {sizes}, not {possible}")
        for key in keys:
            self.workload.read(key, whole=True)

    def remove_fork(self, fork, keys):
        self.workload.retire_keys(*keys)
        self.insist("bucket remove", fork, "--force", done="does not exist")

    def remove_bucket(self, bucket, keys):
        """Fails if a snapshot is left. A write with an unknown outcome may still add a version."""
        def attempt(number):
            for entry in self.listing(bucket, "--versions"):
                self.workload.call("rm", entry["key"], "--version-id", entry.get("version_id", "null"))
            answer = self.workload.call("bucket remove", bucket)
            return answer, answer.code == 0 or bool(number and "does not exist" in answer.text)

        self.workload.retire_keys(*keys)
        self.repeat(("bucket remove", bucket), attempt)
