# SPDX-License-Identifier: Apache-2.0
"""Clients that store, read, copy and delete, and know what may come back."""

import collections
import json
import random
import subprocess
import threading
import time

from content_samples import mixed

CALL_SECONDS = 60      # what a command may take before it gives up
HANG_SECONDS = 240     # and before we give up on it
CHUNK_BYTES = 1 << 19  # so that a few megabytes are several chunks
KEYS_A_CLIENT = 24
UNKNOWN = ("OUTCOME_UNKNOWN", "SESSION_EXPIRED")


class Value:
    """Bytes that follow from a number. None stands for "no such object"."""

    def __init__(self, number, size):
        self.number, self.size = number, size

    def data(self):
        return mixed(random.Random(self.number).randbytes(self.size))

    def __repr__(self):
        return f"v{self.number}({self.size})"


class Key:
    """One object and the values that may be read now: one, or after a write whose outcome is unknown
    two. Such a key is `resting`, that is only read from then on, for the write may still happen. Only
    one client writes a key; all may read it."""

    def __init__(self, name):
        self.name = name
        self.may_be = [None]
        self.history = []
        self.resting = False
        self._trying = []
        self._readers = []
        self._lock = threading.Lock()

    def begin_write(self, value):
        with self._lock:
            self.history.append(value)
            self._trying = [value]
            for seen in self._readers:
                seen.append(value)

    def end_write(self, outcome):
        """`outcome`: True it happened, False it did not and never will, None nobody knows."""
        with self._lock:
            value, self._trying = self._trying[0], []
            if outcome:
                self.may_be = [value]
            elif outcome is None:
                self.may_be = [*self.may_be, value]
                self.resting = True

    def forked(self, name):
        """The key of a new fork. No write may be under way."""
        key = Key(name)
        with self._lock:
            key.may_be, key.history, key.resting = list(self.may_be), list(self.history), self.resting
        return key

    def retire(self):
        """Its versions are about to be removed, so a late read may return any of them."""
        with self._lock:
            self._trying = [None, *self.history]
            for seen in self._readers:
                seen.extend(self._trying)

    def begin_read(self):
        """What the read that begins now may return; grows while it lasts."""
        with self._lock:
            seen = [*self.may_be, *self._trying]
            self._readers.append(seen)
            return seen

    def end_read(self, seen):
        with self._lock:
            self._readers = [other for other in self._readers if other is not seen]

    def settle(self, value):
        """A read returned the last value written: an older one must not come back."""
        with self._lock:
            if self.resting and value is self.history[-1]:
                self.may_be = [value]


class Answer:
    def __init__(self, code, out, text, reason):
        self.code, self.out, self.text, self.reason = code, out, text, reason


class Workload:
    """What all clients share: the keys, the counts, and what should never have happened."""

    def __init__(self, cluster, journal, seed):
        self.cluster = cluster
        self.journal = journal
        self.seed = seed
        self.keys = []  # replaced, never changed, so that it can be read without the lock
        self.stop = threading.Event()
        self.operations = collections.Counter()
        self.errors = collections.Counter()
        self.violations = []
        self.slowest = (0.0, "")
        self._values = 0
        self._lock = threading.Lock()

    def violation(self, text):
        self.journal.write("VIOLATION", text)
        with self._lock:
            self.violations.append(text)

    def add_keys(self, *keys):
        with self._lock:
            self.keys = [*self.keys, *keys]

    def retire_keys(self, *keys):
        with self._lock:
            self.keys = [key for key in self.keys if key not in keys]
        for key in keys:
            key.retire()

    def new_value(self, size):
        with self._lock:
            self._values += 1
            return Value(self.seed * 1_000_000 + self._values, size)

    def call(self, verb, *arguments, data=None, kill_after=None):
        """Runs `ballast`. Code None: it was killed, by us."""
        command = [self.cluster.binaries / "ballast", "--quiet", "--timeout", f"{CALL_SECONDS}s",
                   *([] if verb == "get" else ["--json"]), *verb.split(), *arguments]
        begin = time.monotonic()
        child = subprocess.Popen(command, env=self.cluster.environment(), stdout=subprocess.PIPE,
                                 stdin=subprocess.PIPE if data is not None else subprocess.DEVNULL,
                                 stderr=subprocess.PIPE)
        try:
            out, err = child.communicate(data, timeout=kill_after or HANG_SECONDS)
            code = child.returncode
        except subprocess.TimeoutExpired:
            child.kill()
            out, err = child.communicate()
            code = None
            if not kill_after:
                self.violation(f"{verb} {arguments} hung for {HANG_SECONDS} s")
        answer = self._answer(code, out, err.decode(errors="replace"), arguments[0])
        seconds = time.monotonic() - begin
        with self._lock:
            self.operations[verb] += 1
            self.slowest = max(self.slowest, (seconds, verb))
            if code and "no such object" not in answer.text:
                self.errors[f"{verb}: {answer.reason} {answer.text[:90]}"] += 1
        outcome = {0: "ok", None: "killed"}.get(code, f"{answer.reason} {answer.text}")
        self.journal.write(verb, *arguments, f"{seconds:.2f}s", outcome)
        return answer

    @staticmethod
    def _answer(code, out, err, subject):
        text, reason = (err.strip().splitlines() or [""])[-1].replace(f" {subject}:", ""), ""
        if code and text.startswith('{"error"'):
            error = json.loads(text)["error"]
            text, reason = error["text"], error["reason"]
        return Answer(code, out, text, reason)

    def read(self, key, whole=False, rng=random):
        """Gets an object, or a range of it, and compares. False if it could not be read."""
        seen = key.begin_read()
        try:
            first = last = None
            size = min((value.size for value in seen if value), default=0)
            if not whole and size > 1 and rng.random() < 0.4:
                first = rng.randrange(size)
                last = rng.randrange(first, size)
                answer = self.call("get", key.name, "-", "--range", f"{first}-{last}")
            else:
                answer = self.call("get", key.name, "-")
        finally:
            key.end_read(seen)
        if answer.code == 0:
            for value in reversed(seen):
                if value is not None and value.data()[first:None if last is None else last + 1] == answer.out:
                    key.settle(value)
                    return True
            self.violation(f"{key.name} returned {self._what_it_is(key, first, answer.out)}, not one of {seen}")
            return True
        if "no such object" in answer.text:
            if None not in seen:
                self.violation(f"{key.name} is gone; it should be one of {seen}")
            key.settle(None)
            return True
        # What came before the error was right, too.
        if answer.out and not any(value is not None and value.data()[first or 0:].startswith(answer.out)
                                  for value in seen):
            self.violation(f"{key.name} returned wrong bytes before an error")
        return False

    @staticmethod
    def _what_it_is(key, first, out):
        for value in reversed(key.history):
            if value is not None and value.data()[first or 0:].startswith(out):
                return f"{value}, written before" if out else "nothing"
        return f"{len(out)} bytes that nobody wrote"


class Client(threading.Thread):
    """One after the other, with pauses, so that a machine has time for other work."""

    def __init__(self, workload, number, pause):
        super().__init__(name=f"client{number}", daemon=True)
        self.workload = workload
        self.pause = pause
        self.rng = random.Random(f"{workload.seed} client {number}")
        self.keys = []
        self.made = 0

    def run(self):
        try:
            for step in self.steps():
                if self.workload.stop.wait(self.rng.uniform(0, 2 * self.pause)):
                    return
                step()
        except Exception as error:  # a client that died unnoticed would prove nothing
            self.workload.violation(f"{self.name} failed: {error!r}")
            raise

    def steps(self):
        """Functions without end. The next one is chosen after the last has returned."""
        while True:
            yield self.rng.choices((self.put, self.get, self.copy, self.remove), (6, 8, 1, 2))[0]

    def key(self):
        """One that may be written: now and then a new one."""
        mine = [key for key in self.keys if not key.resting]
        if len(mine) < KEYS_A_CLIENT and (not mine or self.rng.random() < 0.5):
            self.made += 1
            key = Key(f"{self.name}/{self.made}")
            self.keys.append(key)
            self.workload.add_keys(key)
            return key
        return self.rng.choice(mine)

    def size(self):
        kind = self.rng.random()
        if kind < 0.4:
            return self.rng.randrange(4097)  # with the metadata
        if kind < 0.6:
            return self.rng.randrange(4097, 300_000)
        return self.rng.randrange(CHUNK_BYTES // 2, 6 * CHUNK_BYTES)

    def write(self, key, value, *command, **options):
        key.begin_write(value)
        answer = self.workload.call(*command, **options)
        if answer.code == 0 or (value is None and "no such object" in answer.text):
            if answer.code != 0 and None not in key.may_be:
                self.workload.violation(f"{key.name} was gone before it was removed")
            key.end_write(True)
        elif answer.code is None or answer.reason in UNKNOWN:
            key.end_write(None)
        else:
            key.end_write(False)

    def put(self):
        self.put_key(self.key())

    def put_key(self, key):
        value = self.workload.new_value(self.size())
        # Some clients do not live to hear the answer.
        kill_after = self.rng.uniform(0.01, 0.3) if self.rng.random() < 0.03 else None
        self.write(key, value, "put", "-", key.name, "--no-bucket", "--chunk-size", str(CHUNK_BYTES),
                   data=value.data(), kill_after=kill_after)

    def get(self):
        keys = self.workload.keys
        if keys:
            self.workload.read(self.rng.choice(keys), rng=self.rng)

    def copy(self):
        sources = [key for key in self.keys if len(key.may_be) == 1 and key.may_be[0] is not None]
        if sources:
            source, key = self.rng.choice(sources), self.key()
            if key is not source:
                self.write(key, source.may_be[0], "cp", source.name, key.name, "--no-bucket")

    def remove(self):
        keys = [key for key in self.keys if not key.resting and key.may_be != [None]]
        if keys:
            key = self.rng.choice(keys)
            self.write(key, None, "rm", key.name)
