# SPDX-License-Identifier: Apache-2.0
"""The part 'switch' of ./dev bench replication: a planned switch and the way back, while applications write."""

import argparse
import hashlib
import http.client
import itertools
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Iterator
from xml.etree import ElementTree

from machines import TIMEOUT_SECONDS
from namespaces import new_machines
from report import Report
from s3_requests import presigned
from stores import BUCKET, KEYS, Ballast, Store, running

COPY_KEYS = ("copy-administrator", "secret-of-the-copy")
WRITERS = 8
SIZES = (1 << 10, 1 << 10, 64 << 10)
RETRY_SECONDS = 0.05
REFUSED_SECONDS_MAX = 120


class Writer:
    """An application that creates, replaces and deletes its own objects. It retries a 503, and tries the other store
    after a 403. `etags` has the outcome of the last acknowledged write of each key; None is a deletion."""

    def __init__(self, prefix: str, addresses: list[str]) -> None:
        self.prefix = prefix
        self.addresses = itertools.cycle(addresses)
        self.etags: dict[str, str | None] = {}
        self.writes = 0
        self.refusals: list[tuple[float, float]] = []  # from the first attempt of a write to its acknowledgement
        self.connect()

    def connect(self) -> None:
        self.address = next(self.addresses)
        self.connection = http.client.HTTPConnection(self.address, timeout=TIMEOUT_SECONDS)

    def attempt(self, method: str, key: str, body: bytes) -> bool:
        url = presigned(self.address, method, f"/{BUCKET}/{key}", KEYS).removeprefix(f"http://{self.address}")
        self.connection.request(method, url, body)
        response = self.connection.getresponse()
        content = response.read()
        if response.status not in (200, 204, 403, 503):
            raise RuntimeError(f"{method} {key}: {response.status} {content!r}")
        if response.status == 403:
            self.connection.close()
            self.connect()
        return response.status < 300

    def write(self, key: str, body: bytes | None) -> None:
        begin, refused = time.monotonic(), False
        while not self.attempt("DELETE" if body is None else "PUT", key, body or b""):
            refused = True
            if time.monotonic() - begin > REFUSED_SECONDS_MAX:
                raise RuntimeError(f"neither store accepts {key}")
            time.sleep(RETRY_SECONDS)
        if refused:
            self.refusals.append((begin, time.monotonic()))
        self.etags[key] = None if body is None else hashlib.md5(body).hexdigest()
        self.writes += 1

    def run(self, pause_seconds: float, stop: threading.Event) -> None:
        due = time.monotonic()
        for number in itertools.count():
            # Every fifth write replaces or deletes an earlier object.
            key = f"{self.prefix}/{number // 10 * 5 if number % 5 == 4 else number}"
            self.write(key, None if number % 20 == 19 else os.urandom(SIZES[number % len(SIZES)]))
            due = max(due + pause_seconds, time.monotonic())
            if stop.wait(due - time.monotonic()):
                break
        self.connection.close()


def listed(store: Store) -> Iterator[tuple[str, str]]:
    query = {"list-type": "2"}
    while True:
        page = ElementTree.fromstring(store.request("GET", f"/{BUCKET}", b"", **query))
        for entry in page.findall("{*}Contents"):
            yield entry.findtext("{*}Key", ""), entry.findtext("{*}ETag", "").strip('"')
        if page.findtext("{*}IsTruncated") != "true":
            return
        query["continuation-token"] = page.findtext("{*}NextContinuationToken", "")


def switch(arguments: argparse.Namespace, report: Report) -> None:
    with new_machines(arguments, "ab") as (a, b), running(Ballast([a], arguments)) as source:
        copy = Ballast([b], arguments)
        b.start("--access-key", COPY_KEYS[0], "--secret-key", COPY_KEYS[1])
        (a.home / "secret").write_text(COPY_KEYS[1])
        key = ("--key", COPY_KEYS[0], "--secret-file", "secret")
        a.output("ballast", "destination", "add", "copy", f"http://{copy.address}", *key, "--allow-plaintext")
        a.output("ballast", "replicate", "add", "--all", "copy")
        a.output("ballast", "replicate", "wait")
        expected: dict[str, str | None] = {}
        for command, old, new in (("switch", source, copy), ("return", copy, source)):
            writers = [Writer(f"{command}/{number}", [old.address, new.address]) for number in range(WRITERS)]
            stop = threading.Event()
            with ThreadPoolExecutor(WRITERS) as pool:
                runs = [pool.submit(writer.run, WRITERS / arguments.write_rate, stop) for writer in writers]
                try:
                    time.sleep(arguments.seconds)
                    rate = sum(writer.writes for writer in writers) / arguments.seconds
                    begin = time.monotonic()
                    a.output("ballast", "replicate", command, *key, "--url", f"http://{source.address}")
                    seconds = time.monotonic() - begin
                    time.sleep(arguments.seconds)
                finally:
                    stop.set()
            for writer, run in zip(writers, runs):
                run.result()
                expected |= writer.etags
            found = dict(listed(new))
            lost = [name for name, etag in expected.items() if found.get(name) != etag]
            moments = [moment for writer in writers for span in writer.refusals for moment in span] or [0]
            report.add("ballast", f"{command}: writes/s before it", rate)
            report.add("ballast", f"{command}: the command, s", seconds)
            report.add("ballast", f"{command}: writes refused, s", max(moments) - min(moments))
            report.add("ballast", f"{command}: acknowledged writes", sum(writer.writes for writer in writers))
            report.add("ballast", f"{command}: lost writes", len(lost))
            if lost:
                raise RuntimeError(f"{command} has lost writes, such as those of {lost[:5]}")
