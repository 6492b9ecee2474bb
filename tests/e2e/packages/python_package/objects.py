# SPDX-License-Identifier: Apache-2.0
"""Objects in a secured cluster. Run by ../python_package_test.py."""

import gzip
import io
import os
import pickle
import re
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import ballast_store as ballast
from ballast_store import _connection
from crc32c import crc32c

MIB = 1 << 20
DATA = os.urandom(3 * MIB + 5)


def peak_memory():
    return int(re.search(r"VmHWM:\s*(\d+) kB", Path("/proc/self/status").read_text())[1]) << 10


class ObjectsTest(unittest.TestCase):

    def setUp(self):
        self.client = self.enterContext(ballast.Client(timeout=120))
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_sizes_around_the_pieces(self):
        for size in (0, 1, 127, 128, MIB - 1, MIB, MIB + 1, 2 * MIB, len(DATA)):
            stored = self.client.put("sizes", DATA[:size], metadata={"size": str(size)})
            info = self.client.stat("sizes")
            self.assertEqual((info.generation, info.size, info.crc32c, info.metadata),
                             (stored.generation, size, crc32c(DATA[:size]), {"size": str(size)}))
            self.assertTrue(self.client.get("sizes") == DATA[:size], size)

    def test_every_kind_of_source(self):
        def reusing():
            buffer = bytearray()
            for start in range(0, len(DATA), MIB):
                buffer[:] = DATA[start:start + MIB].ljust(MIB)
                yield memoryview(buffer)[:len(DATA) - start]
        path = self.directory / "source"
        path.write_bytes(DATA)
        advanced = io.BytesIO(b"skip" + DATA)
        advanced.read(4)
        for source in (path, advanced, bytearray(DATA), [DATA[:7], b"", DATA[7:]], reusing(),
                       (DATA[start:start + 70_000] for start in range(0, len(DATA), 70_000)),
                       gzip.open(io.BytesIO(gzip.compress(DATA, 0)))):
            self.client.put("sources", source)
            self.assertTrue(self.client.get("sources") == DATA, type(source))
        self.assertGreater(self.client.put("sources", Path("/proc/self/status")).size, 0)
        self.assertRaises(TypeError, self.client.put, "sources", "text")

    def test_a_source_that_fails_stores_nothing(self):
        def failing():
            yield DATA
            raise ZeroDivisionError
        self.assertRaises(ZeroDivisionError, self.client.put, "failing", failing(), size=len(DATA))
        for size in (0, 2 * MIB, len(DATA) + 1):
            self.assertRaises(ballast.InvalidArgument, self.client.put, "failing", iter([DATA]), size=size)
        self.assertRaises(ballast.NotFound, self.client.stat, "failing")

    def test_a_large_transfer_takes_bounded_memory(self):
        # gRPC sizes its receive window by the round-trip time, so on a busy machine the window can exceed the limit.
        fixed_window = (*_connection._CHANNEL_OPTIONS, ("grpc.http2.bdp_probe", 0))
        with mock.patch.object(_connection, "_CHANNEL_OPTIONS", fixed_window), ballast.Client(timeout=120) as client:
            before = peak_memory()
            stored = client.put("large", (DATA for _ in range(40)), replicas=1)
            self.assertEqual(sum(map(len, client.stream("large"))), stored.size)
            self.assertLess(peak_memory() - before, stored.size // 2)
            client.delete("large")

    def test_ranges(self):
        self.client.put("ranges", DATA)
        for offset, length in ((0, 1), (5, 0), (MIB - 1, MIB + 2), (len(DATA) - 3, 100), (2 * MIB, None)):
            self.assertTrue(self.client.get("ranges", offset=offset, length=length) == DATA[offset:][:length], offset)
        self.assertRaises(ballast.OutOfRange, self.client.get, "ranges", offset=len(DATA) + 1)

    def test_a_file_is_replaced_whole_or_not_at_all(self):
        self.client.put("file", DATA)
        path = self.directory / "target"
        path.write_bytes(b"old")
        path.chmod(0o640)
        self.assertRaises(ballast.NotFound, self.client.get_file, "missing", path)
        self.assertEqual(path.read_bytes(), b"old")
        self.assertEqual(self.client.get_file("file", str(path), fsync=True).size, len(DATA))
        self.assertTrue(path.read_bytes() == DATA)
        self.assertEqual((list(self.directory.iterdir()), path.stat().st_mode & 0o777), ([path], 0o640))
        self.client.get_file("file", out := io.BytesIO(), length=9)
        self.assertEqual(out.getvalue(), DATA[:9])

    def test_preconditions(self):
        first = self.client.put("guarded", b"one", if_generation_match=0).generation
        for content in (b"two", DATA):
            self.assertRaises(ballast.GenerationMismatch, self.client.put, "guarded", content, if_generation_match=0)
        second = self.client.put("guarded", b"two", if_generation_match=first).generation
        self.assertRaises(ballast.GenerationMismatch, self.client.get, "guarded", if_generation_match=first)
        self.assertRaises(ballast.GenerationMismatch, self.client.delete, "guarded", if_generation_match=first)
        self.assertEqual(self.client.delete("guarded", if_generation_match=second), second)
        self.assertRaises(ballast.NotFound, self.client.delete, "guarded")
        self.assertIsNone(self.client.delete("guarded", missing_ok=True))

    def test_listing(self):
        keys = [f"list/{name}" for name in ("a", "b/1", "b/2", "c", "d/1", "\uffee", "\U0001f600")]
        for key in keys:
            self.client.put(key, b"x")
        for page_size in (0, 1, 2):
            self.assertEqual([info.key for info in self.client.list("list/", page_size=page_size)], keys)
            entries = list(self.client.list("list/", delimiter="/", start_after="list/a", page_size=page_size))
            self.assertEqual([entry.key for entry in entries], ["list/b/", "list/c", "list/d/", *keys[-2:]])
            self.assertEqual(entries[0], ballast.Prefix("list/b/"))

    def test_errors_are_typed(self):
        with self.assertRaises(ballast.NotFound) as raised:
            self.client.get("missing")
        for error in (raised.exception, pickle.loads(pickle.dumps(raised.exception))):
            self.assertEqual((type(error), error.reason_name, error.outcome),
                             (ballast.NotFound, "OBJECT_NOT_FOUND", "final"))
        for call in (self.client.get, self.client.stat, self.client.delete):
            self.assertRaisesRegex(ballast.NotFound, "missing: no such object", call, "missing")
        self.assertRaises(ballast.NotFound, self.client.stat, "€" * 340)
        self.assertRaisesRegex(ballast.InvalidArgument, "not the S3 port", ballast.Client, "http://127.0.0.1:9000")
        self.assertRaises(ballast.InvalidArgument, self.client.put, "", b"")
        self.assertRaises(ballast.PermissionDenied, self.client.put, ".ballast/key", DATA)
        with ballast.Client(credentials="") as anonymous:
            self.assertRaises(ballast.Unauthenticated, anonymous.stat, "missing")
        self.client.close()
        self.assertRaisesRegex(ballast.FailedPrecondition, "closed", self.client.stat, "missing")
