# SPDX-License-Identifier: Apache-2.0
"""S3 clients without retries that use a Service: short requests on persistent connections, and slow uploads."""

import concurrent.futures
import contextlib
import dataclasses
import http.client
import random
import time
import urllib.parse

from cluster_case import poll_until
from s3_load import PART_BYTES, SIZES_WITH_STRIPES, Client, Entry, Load, s3_client

UPLOAD_SECONDS, UPLOAD_BYTES, UPLOAD_PIECES = 10, 1_200_000, 20
SLOW_CLIENTS, QUICK_CLIENTS = 4, 3


@dataclasses.dataclass(eq=False)
class Service:
    """Takes the place of a machine in `Load`."""
    url: str

    def __str__(self):
        return time.strftime("%H:%M:%S", time.gmtime())  # begins the report of a failure, for comparison with logs


def _slowly(data):
    step = len(data) // UPLOAD_PIECES
    for offset in range(0, len(data), step):
        time.sleep(UPLOAD_SECONDS / UPLOAD_PIECES)
        yield data[offset:offset + step]


def _put(s3, entry, data, body):
    """On a new connection, for which the Service chooses a pod."""
    def request(**name):
        url = urllib.parse.urlsplit(s3.generate_presigned_url("put_object", name))
        with contextlib.closing(http.client.HTTPConnection(url.netloc, timeout=120)) as connection:
            connection.request("PUT", f"{url.path}?{url.query}", body, {"Content-Length": len(data)})
            response = connection.getresponse()
            assert response.status == 200, f"{response.status} {response.read()}"
    entry.change(data, request)


class SlowClient(Client):

    def pause_seconds(self):
        return self.rng.random()

    def use(self, entry):
        if problem := entry.read(self.s3):
            self.load.failures.append(f"{self.machine}: {problem}")
        if len(entry.possible) == 1 and (entry.possible == [None] or not entry.permanent):
            data = self.rng.randbytes(UPLOAD_BYTES)
            _put(self.s3, entry, data, _slowly(data))
            self.load.slow_uploads += 1


class ServiceLoad(Load):

    def __init__(self, url):
        super().__init__(pause_seconds=0.5)
        self.url = url
        self.slow_uploads = 0

    def store(self, sizes=(*SIZES_WITH_STRIPES * 3, 2 * PART_BYTES), parallel=1):
        """Writes objects that never change. Call it while no client runs."""
        entries = [Entry(f"load/{len(self._entries) + index}", permanent=True) for index in range(len(sizes))]
        self._entries += entries
        s3 = s3_client(Service(self.url))
        contents = [random.Random(entry.key).randbytes(size) for entry, size in zip(entries, sizes)]
        with concurrent.futures.ThreadPoolExecutor(parallel) as pool:
            list(pool.map(lambda entry, data: _put(s3, entry, data, data), entries, contents))

    def verify_all(self):
        self.verify(Service(self.url))

    @contextlib.contextmanager
    def during(self, step):
        """Runs the clients during the block, and then verifies all objects."""
        begin, requests, self.slow_uploads = time.monotonic(), self.requests(), 0
        for kind in [Client] * QUICK_CLIENTS + [SlowClient] * SLOW_CLIENTS:
            client = kind(self, Service(self.url), seed=len(self._started))
            self._clients[client.machine] = client
            self._started.append(client)
            client.start()
        try:
            poll_until(lambda: self.check() or self.slow_uploads, 3 * UPLOAD_SECONDS, "a slow upload succeeds")
            yield
            self.verify_all()
        finally:
            self.abandon()
        print(f"{step}: {time.monotonic() - begin:.0f} s, {self.requests() - requests} operations, "
              f"{self.slow_uploads} slow uploads, {len(self._entries)} keys verified", flush=True)
