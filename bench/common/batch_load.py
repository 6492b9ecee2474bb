# SPDX-License-Identifier: Apache-2.0
"""Usage: batch_load.py BUCKET BYTES PREFIXES FIRST LAST

Writes the objects of wrk_load.Objects to the ballastd of this machine in gRPC batches, which is faster than S3.
They must be small enough to be stored inline. Prints progress as wrk_load.lua does."""

import collections
import hashlib
import importlib
import json
import os
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "examples/python"))
client = importlib.import_module("ballast_metadata")
messages = importlib.import_module("ballast_stubs").master_service_pb2
crc32c = importlib.import_module("crc32c").crc32c
stable_hash = importlib.import_module("xxhash").xxh64_intdigest

BATCH_OPERATIONS_MAX, BATCH_BYTES_MAX, RANDOM_BYTES = 1024, 768 << 10, 16 << 20
WRITERS = 2  # one builds a batch while the other waits for a response
RETRY_SECONDS = 100


class Writer:
    """Has a session in every shard, and one batch in flight."""

    def __init__(self, bucket: str, size: int, prefixes: int) -> None:
        self.bucket, self.size, self.prefixes = bucket, size, prefixes
        self.masters = client.Metadata(["127.0.0.1:7400"], client.Channels(), RETRY_SECONDS)
        shards = range(self.masters.shardctl.shard_count)
        self.sessions = list(self.masters.read("OpenSessions", messages.OpenSessionsRequest(shards=shards),
                                               shard=0).session_ids)
        self.sequences = [0 for _ in shards]
        self.random_bytes = os.urandom(RANDOM_BYTES + size)
        self.allocate(0)

    def allocate(self, count: int) -> None:
        """The messages are reused, because creating them takes longer than filling them."""
        self.batch = messages.BatchRequest()
        puts = [self.batch.operations.add().put_inline for _ in range(count)]
        self.operations = [(put, put.request, put.metadata.add(name="etag")) for put in puts]

    def write(self, numbers: range) -> None:
        if len(numbers) != len(self.operations):
            self.allocate(len(numbers))
        completed = self.sequences.copy()
        for number, (put, request, etag) in zip(numbers, self.operations):
            key = f"{self.bucket}/{number % self.prefixes:05}/{number:010}"
            shard = stable_hash(key) % len(self.sessions)
            self.sequences[shard] += 1
            offset = int(random.random() * RANDOM_BYTES)
            value = self.random_bytes[offset:offset + self.size]
            put.key, put.value, put.crc32c = key, value, crc32c(value)
            etag.value = hashlib.md5(value).hexdigest()  # as the S3 gateway stores it
            request.session_id, request.sequence = self.sessions[shard], self.sequences[shard]
            request.first_incomplete = completed[shard] + 1
        for outcome in self.masters.read("Batch", self.batch, shard=0).outcomes:
            if outcome.code:
                raise RuntimeError(outcome.text)

    def close(self) -> None:
        self.masters.read("CloseSessions", messages.CloseSessionsRequest(session_ids=self.sessions), shard=0)


def main() -> None:
    size, prefixes, first, last = map(int, sys.argv[2:])
    step = min(BATCH_OPERATIONS_MAX, BATCH_BYTES_MAX // (size + 150))
    batches = collections.deque(range(begin, min(begin + step, last)) for begin in range(first, last, step))
    started = time.monotonic()

    def report(requests: int, finished: bool) -> None:
        print(json.dumps({"requests": requests, "seconds": time.monotonic() - started, "finished": finished}),
              flush=True)

    def write_batches(index: int) -> None:
        writer = Writer(sys.argv[1], size, prefixes)
        while True:
            try:
                numbers = batches.popleft()
            except IndexError:
                return writer.close()
            writer.write(numbers)
            if index == 0:
                report(numbers.stop - first, False)

    with ThreadPoolExecutor(WRITERS) as threads:
        list(threads.map(write_batches, range(WRITERS)))
    report(last - first, True)


if __name__ == "__main__":
    main()
