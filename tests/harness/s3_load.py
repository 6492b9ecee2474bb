# SPDX-License-Identifier: Apache-2.0
"""S3 clients without retries, one for each machine. They share their keys, so that what one machine acknowledged is
read through the others, and they compare every byte."""

import random
import threading
import time

import boto3
from botocore.config import Config

from cluster_case import poll_until, scaled
from content_samples import mixed

ACCESS_KEY, SECRET_KEY, BUCKET = "tester", "secret-of-the-tester", "files"
SIZES = (0, 100, 4000, 5000, 30_000, 70_000, 200_000)
SIZES_WITH_STRIPES = (*SIZES, 1_200_000, 2_500_000)
PART_BYTES = 5 << 20
PAUSE_SECONDS = scaled(0.25, 0.05)
PAUSE_SECONDS_WHILE_AWAITED = 0.02
PAUSE_SECONDS_WHILE_CALM = scaled(1, 0.05)
CALM_AFTER_SECONDS = 2  # since a machine was added or released


def s3_client(machine, key=ACCESS_KEY, secret=SECRET_KEY):
    return boto3.client("s3", endpoint_url=machine.url, region_name="us-east-1", aws_access_key_id=key,
                        aws_secret_access_key=secret,
                        config=Config(retries={"total_max_attempts": 1}, proxies={}, read_timeout=120,
                                      signature_version="s3v4"))


class Entry:
    """A key and the contents that it may have; None stands for no object. A write without a response may take effect
    at any later time, so its key keeps two possible contents and is not written again."""

    def __init__(self, key, permanent):
        self.key = key
        self.permanent = permanent  # written once, so that it lives through everything that follows
        self.possible = [None]
        self.lock = threading.Lock()

    def change(self, data, request):
        self.possible.append(data)
        request(Bucket=BUCKET, Key=self.key)
        self.possible = [data]

    def read(self, s3):
        """Returns what is wrong with the object, or None."""
        try:
            found = s3.get_object(Bucket=BUCKET, Key=self.key)["Body"].read()
        except s3.exceptions.NoSuchKey:
            found = None
        if found in self.possible:
            return None
        return f"{self.key} is lost" if found is None else f"{self.key} differs from its last acknowledged write"


class Client(threading.Thread):

    def __init__(self, load, machine, seed):
        super().__init__(daemon=True)
        self.load = load
        self.machine = machine
        self.s3 = s3_client(machine)
        self.rng = random.Random(seed)
        self.released = threading.Event()  # its machine is no longer required to respond
        self.finishing = threading.Event()
        self.requests = 0
        self.goal = 0  # of requests

    def pause_seconds(self):
        if self.requests < self.goal:
            return PAUSE_SECONDS_WHILE_AWAITED
        calm = time.monotonic() - self.load.changed_at > CALM_AFTER_SECONDS
        return self.load.pause_seconds or (PAUSE_SECONDS_WHILE_CALM if calm else PAUSE_SECONDS)

    def pause(self):
        """Notices when the pause becomes shorter. False if the client is to finish."""
        begin = time.monotonic()
        while (left := begin + self.pause_seconds() - time.monotonic()) > 0:
            if self.finishing.wait(min(left, PAUSE_SECONDS)):
                break
        return not self.finishing.is_set()

    def run(self):
        while self.pause():
            entry = self.load.choose(self.rng)
            if not entry.lock.acquire(blocking=False):
                continue
            try:
                self.use(entry)
                self.requests += 1
            except Exception as error:
                if not self.released.is_set():
                    self.load.failures.append(f"{self.machine}: {entry.key}: {error!r}")
            finally:
                entry.lock.release()
        self.s3.close()

    def use(self, entry):
        exists = entry.possible != [None]
        if exists or self.rng.random() < 0.2:
            if problem := entry.read(self.s3):
                self.load.failures.append(f"{self.machine}: {problem}")
        if len(entry.possible) > 1 or (exists and entry.permanent):
            return
        choice = self.rng.random()
        if choice < 0.01:
            self.upload(entry)
        elif choice < 0.15 and exists:
            entry.change(None, self.s3.delete_object)
        else:
            data = mixed(self.rng.randbytes(self.rng.choice(self.load.sizes)))
            entry.change(data, lambda **name: self.s3.put_object(**name, Body=data))

    def upload(self, entry):
        pieces = [mixed(self.rng.randbytes(PART_BYTES)), self.rng.randbytes(1000)]

        def request(**name):
            name["UploadId"] = self.s3.create_multipart_upload(**name)["UploadId"]
            parts = [{"PartNumber": number, "ETag": self.s3.upload_part(**name, PartNumber=number, Body=piece)["ETag"]}
                     for number, piece in enumerate(pieces, 1)]
            self.s3.complete_multipart_upload(**name, MultipartUpload={"Parts": parts})
        entry.change(b"".join(pieces), request)


class Load:
    """Every request to a machine between `add` and `release` must succeed."""

    def __init__(self, sizes=SIZES, pause_seconds=None):
        self.sizes = sizes
        self.pause_seconds = pause_seconds  # of each client between its requests, if that is to be constant
        self.changed_at = time.monotonic()
        self.failures = []
        self._entries = []
        self._entries_lock = threading.Lock()
        self._clients = {}
        self._started = []

    def choose(self, rng):
        with self._entries_lock:
            if len(self._entries) < 20 or rng.random() < 0.1:
                self._entries.append(Entry(f"load/{len(self._entries)}", permanent=rng.random() < 0.4))
                return self._entries[-1]
            return rng.choice(self._entries)

    def add(self, *machines):
        self.changed_at = time.monotonic()
        for machine in machines:
            self._clients[machine] = Client(self, machine, seed=len(self._started))
            self._started.append(self._clients[machine])
            self._clients[machine].start()

    def release(self, *machines):
        """Call it before a machine fails. A request in flight continues, and may fail."""
        self.changed_at = time.monotonic()
        for machine in machines:
            if client := self._clients.pop(machine, None):
                client.released.set()
                client.finishing.set()

    def finish(self):
        """Waits for the requests in flight, which must succeed."""
        for client in self._clients.values():
            client.finishing.set()
        for client in self._started:
            client.join()
        self._clients.clear()
        self.check()

    def requests(self):
        """How many times a key was read, written or both."""
        return sum(client.requests for client in self._started)

    def abandon(self):
        self.release(*self._clients)

    def check(self):
        if self.failures:
            raise AssertionError(f"{len(self.failures)} failures of S3 requests:\n" + "\n".join(self.failures[:10]))

    def advance(self, requests=10):
        """Waits until every machine has served so many more requests."""
        clients = list(self._clients.values())
        for client in clients:
            client.goal = client.requests + requests
        poll_until(lambda: self.check() or all(client.requests >= client.goal for client in clients), 20,
                   "every machine serves requests")

    def verify(self, machine):
        """Ends the load, then lists and reads every object through this machine."""
        self.finish()
        s3 = s3_client(machine)
        pages = s3.get_paginator("list_objects_v2").paginate(Bucket=BUCKET, Prefix="load/")
        listed = {item["Key"] for page in pages for item in page.get("Contents", [])}
        for entry in self._entries:
            if (entry.key in listed) not in [data is not None for data in entry.possible]:
                self.failures.append(f"{machine}: the listing is wrong about {entry.key}")
            if problem := entry.read(s3):
                self.failures.append(f"{machine}: {problem}")
        s3.close()
        self.check()
