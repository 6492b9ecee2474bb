# SPDX-License-Identifier: Apache-2.0
"""Transfers while a machine fails or shards migrate. Run by ../python_package_test.py."""

import contextlib
import io
import itertools
import json
import os
import random
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import ballast_store as ballast

MIB = 1 << 20
SECONDS = 180


class Load:
    """Threads that share a client, and compare every byte. No operation may fail."""

    def __init__(self, client, prefix):
        self.client, self.prefix = client, prefix
        self.expected = {}
        self._rounds = threading.Semaphore(0)
        self._stop = threading.Event()

    def _work(self, worker):
        try:
            for number in itertools.count():
                if self._stop.wait(min(0.01 * number, 0.3)):  # or a slow machine would get the most work
                    return
                key = f"{self.prefix}{worker}-{number % 20}"
                data = os.urandom(random.choice((10, 3000, 70_000, 1_200_000)))
                self.client.put(key, data)
                self.expected[key] = data
                assert self.client.get(key) == data, key
                if number % 5 == 4:
                    self.client.delete(key, missing_ok=True)
                    del self.expected[key]
                self._rounds.release()
        finally:
            self._rounds.release(1000)  # so that nothing waits for a worker that has failed

    def await_rounds(self, count):
        for _ in range(count):
            assert self._rounds.acquire(timeout=SECONDS)

    @contextlib.contextmanager
    def running(self):
        with ThreadPoolExecutor() as pool:
            workers = [pool.submit(self._work, worker) for worker in range(3)]
            try:
                self.await_rounds(10)
                yield self
                while self._rounds.acquire(blocking=False):
                    pass
                for worker in workers:
                    if worker.done():
                        worker.result()
                self.await_rounds(10)
            finally:
                self._stop.set()
            for worker in workers:
                worker.result()
        assert [info.key for info in self.client.list(self.prefix)] == sorted(self.expected)
        for key, data in self.expected.items():
            assert self.client.get(key) == data, key


class FileWithEvent(io.BytesIO):
    """Calls `event` once, when half of it has been read."""

    def __init__(self, data, event):
        super().__init__(data)
        self.half, self.event, self.bytes_read = len(data) // 2, event, 0

    def read(self, size):
        if self.bytes_read == self.half:
            self.event()
        data = super().read(size)
        self.bytes_read += len(data)
        return data


class MachineFailureTest(unittest.TestCase):

    def test_everything_continues_at_another_machine(self):
        victim, prefix = os.environ["BALLAST_CLUSTER"], f"failure{os.getpid()}/"
        client, idle = (self.enterContext(ballast.Client(timeout=SECONDS)) for _ in range(2))
        data = os.urandom(32 * MIB)
        client.put(prefix + "old", data)
        idle.stat(prefix + "old")
        self.assertEqual((len(client.endpoints), client.endpoints[0], idle.endpoints[0]), (3, victim, victim))

        with Load(client, prefix + "load/").running():
            download = self.enterContext(client.stream(prefix + "old"))
            start = next(download)
            source = FileWithEvent(data, lambda: os.kill(int(os.environ["VICTIM"]), int(os.environ["SIGNAL"])))
            # It cannot have been committed, so even a conditional put starts again.
            self.assertEqual(client.put(prefix + "new", source, if_generation_match=0).size, len(data))
            self.assertGreater(source.bytes_read, len(data))
            self.assertTrue(start + b"".join(download) == data)
            generation = idle.put(prefix + "once", b"once", if_generation_match=0).generation
            self.assertEqual(client.delete(prefix + "once", if_generation_match=generation), generation)

        self.assertNotEqual(client.endpoints[0], victim)
        self.assertTrue(client.get(prefix + "new") == data)
        for name in ("old", "new"):
            client.delete(prefix + name)
        self.assertEqual(client.admin.get_bucket(bucket="files").name, "files")
        if os.environ["SIGNAL"] == "9":  # the kernel of a stopped process still accepts connections
            admin = ballast.Admin.with_access_key(timeout=SECONDS)
            admin.remove_key(id=admin.create_key().id)


class MigrationTest(unittest.TestCase):

    def test_no_operation_fails_while_shards_migrate(self):
        client = self.enterContext(ballast.Client(timeout=SECONDS))
        admin = client.admin
        masters = [{"node_id": 1, "address": address} for address in json.loads(os.environ["MASTERS"])]

        def owners_after(change):
            list(admin.watch_migrations(config_version=change.config_version))
            return {shard.group_id for shard in admin.get_shard_map().shards}

        with Load(client, "load/").running() as load:
            self.assertEqual(owners_after(admin.join_group(group={"group_id": 2, "masters": masters})), {1, 2})
            load.await_rounds(10)
            self.assertEqual(owners_after(admin.remove_group(group=1)), {2})
