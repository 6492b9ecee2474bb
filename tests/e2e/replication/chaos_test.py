# SPDX-License-Identifier: Apache-2.0
"""A random workload, while both stores are killed and the proxy misbehaves. BALLAST_SEED repeats the choices."""

import collections
import contextlib
import os
import random
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from botocore.exceptions import BotoCoreError, ClientError

from cluster_case import poll_until, scaled
from conda_tools import needs
from replication_case import ReplicationCase, now_ms, put_in_parts
from s3_stores import MARKER, Minio

SEED = int(os.environ.get("BALLAST_SEED", random.randrange(1 << 32)))
KILLS = scaled(2, 12)
CHANGES_PER_STEP = 15
KEYS = scaled(12, 40)


class ChaosTest(ReplicationCase):

    def change(self, choices):
        """One of the versioned bucket, whose acknowledged entries are recorded, and one of the other."""
        key, kind = f"key{choices.randrange(KEYS)}", choices.randrange(10)
        body = choices.randbytes(choices.choice((0, 10, 10, 5000, 200_000)))
        if kind < 2 and (key in self.current or self.COPY is not Minio):  # which adds markers only to versions
            self.current.discard(key)
            self.delete(key)
            self.acknowledged.append((now_ms(), key, MARKER))
        elif kind < 4:
            self.s3.put_object_tagging(**self.at(key), Tagging={"TagSet": [{"Key": "n", "Value": str(len(body))}]})
        else:
            stored = (put_in_parts(self.s3, self.bucket, key, [body + b"part"]) if kind == 4
                      else self.s3.put_object(**self.at(key), Body=body))
            self.acknowledged.append((now_ms(), key, stored["ETag"]))
            self.current.add(key)
        if choices.random() < 0.3:
            self.s3.delete_object(Bucket=self.plain, Key=key)
        else:
            self.s3.put_object(Bucket=self.plain, Key=key, Body=body)

    def work(self, done):
        choices = random.Random(SEED)
        while not done.is_set():
            self.allowed.acquire()
            with contextlib.suppress(BotoCoreError, ClientError):
                self.change(choices)
            self.attempts += 1

    def misbehave(self):
        choices = random.Random(SEED + 1)

        def intercept(exchange):
            kind = choices.randrange(60)
            if kind == 0:
                exchange.dropped = True
            elif kind == 1:
                exchange.status = 503
            elif kind == 2 and exchange.request_body:
                exchange.request_body = exchange.request_body[::-1]
            elif kind < 10:
                time.sleep(choices.random() / 5)  # lets a later request overtake it

        def fault(exchange):
            kind = choices.randrange(20) if exchange.writes() else None
            if kind == 0:
                exchange.dropped = True
            elif kind == 1:
                exchange.status, exchange.body = 500, b""
            elif kind == 2 and "etag" in exchange.headers:
                exchange.headers["etag"] = f'"{"0" * 32}"'
        self.proxy.intercept, self.proxy.fault = intercept, fault

    def check_complete_time(self):
        """Returns how many entries the reported time covers."""
        complete = self.source.query("replicate", "status", self.bucket, status=None)["complete_unix_ms"]
        copied = collections.Counter((key, etag) for key, entries in self.copy.entries(self.bucket).items()
                                     for _, etag in entries)
        promised = collections.Counter((key, etag) for at, key, etag in list(self.acknowledged) if at < complete)
        self.assertEqual(promised - copied, {}, f"missing although complete up to {complete}")
        return promised.total()

    def step(self, meanwhile=lambda: None):
        goal = self.attempts + CHANGES_PER_STEP
        self.allowed.release(CHANGES_PER_STEP)
        poll_until(lambda: self.attempts > goal - CHANGES_PER_STEP // 2, 30, "the workload advances", 0.005)
        meanwhile()
        poll_until(lambda: self.check_complete_time() >= 0 and self.attempts >= goal, 30, "the workload advances")

    def test_histories_end_equal_and_every_complete_time_is_true(self):
        print(f"seed {SEED}")
        self.plain, self.acknowledged, self.current, self.attempts = f"{self.bucket}-plain", [], set(), 0
        self.allowed, done = threading.Semaphore(0), threading.Event()
        self.begin()
        for store in (self.source, self.copy):
            store.create_bucket(self.plain, versioned=False)
        self.source.run("replicate", "add", self.plain, self.bucket, "--permanent-deletes")
        self.source.wait()
        self.misbehave()
        with ThreadPoolExecutor(1) as threads:
            worker = threads.submit(self.work, done)
            try:
                for store in (self.source, self.copy) * (KILLS // 2):
                    self.step()
                    self.step(lambda store=store: (store.kill(), store.start()))
                self.step()
            finally:
                done.set()
                self.allowed.release()
            worker.result()
        poll_until(lambda: self.check_complete_time() >= len(self.acknowledged) // 4, 60, "the time advances")
        self.heal()
        poll_until(lambda: self.check_complete_time() == len(self.acknowledged), 60, "the copy catches up")
        self.source.wait()
        self.assert_equal_buckets()
        self.assertTrue(self.copy.bodies(self.plain) == self.source.bodies(self.plain))
        self.assertGreater(len(self.acknowledged), CHANGES_PER_STEP)


@needs("minio")
class MinioChaosTest(ChaosTest):
    COPY = Minio


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
