# SPDX-License-Identifier: Apache-2.0
"""The service Objects."""

import os
import re
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from admin_case import AdminCase, fill, message_class, pool
from cluster_case import CALL_SECONDS
from polling import poll_until

METHODS = pool().FindServiceByName("ballast.v1.objects.Objects").methods_by_name
MIB = 1 << 20


def encode(name, fields):
    return fill(message_class(METHODS[name].input_type)(), fields).SerializeToString()


class ObjectsTest(AdminCase):
    def setUp(self):
        super().setUp()
        self.start_store("--erasure", "2+1", disks=3)
        self.caller = self.grpc()

    def send(self, name, *requests):
        return self.caller.send(METHODS[name], (encode(name, fields) for fields in requests))

    def ok(self, name, *requests):
        outcome = self.send(name, *requests)
        self.assertEqual(outcome.code, "OK", outcome.text)
        return outcome.responses

    def put(self, key, data, **fields):
        pieces = [{"data": data[at:at + MIB]} for at in range(0, len(data), MIB)]
        return self.ok("Put", {"key": key, **fields}, *pieces, {"last": True})[0]

    def get(self, key, **fields):
        return b"".join(response.data for response in self.ok("Get", {"key": key, **fields}))

    def test_it_and_s3_read_what_the_other_wrote(self):
        s3 = self.s3()
        s3.create_bucket(Bucket="files")
        for size in (0, 1, 4097, MIB, 17 * MIB + 3):
            data = os.urandom(size)
            for fields in ({}, {"size_bytes": size}):
                self.assertEqual(self.put("files/a", data, **fields).size_bytes, size)
                self.assertTrue(s3.get_object(Bucket="files", Key="a")["Body"].read() == data, size)
            s3.put_object(Bucket="files", Key="b", Body=data)
            self.assertTrue(self.get("files/b") == data, size)
        self.assertTrue(self.get("files/a", offset_bytes=MIB - 1, length_bytes=2 * MIB) == data[MIB - 1:3 * MIB - 1])
        self.assertIn("erasure-coded as 2+1", self.call("ballast", "stat", "files/a"))
        s3.put_object(Bucket="files", Key="c", Body=b"secret", SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
        self.assertEqual(self.send("Get", {"key": "files/c"})[::2], ("FAILED_PRECONDITION", []))

    def test_preconditions_metadata_and_deletion(self):
        stored = self.put(
            "a", b"123456789", if_generation_match=0, crc32c=0xE3069283, metadata=[{"name": "n", "value": "v"}]
        )
        self.assertEqual(self.ok("Stat", {"key": "a"})[0].metadata[0].value, "v")
        for name, fields in (("Put", {"last": True}), ("Get", {}), ("Delete", {})):
            self.assertEqual(
                self.send(name, {"key": "a", "if_generation_match": stored.generation + 1, **fields}).code,
                "FAILED_PRECONDITION",
            )
        self.assertEqual(self.send("Get", {"key": "a", "offset_bytes": 10}).code, "OUT_OF_RANGE")
        self.assertEqual(self.ok("Delete", {"key": "a"})[0].generation, stored.generation)
        self.assertEqual(self.send("Stat", {"key": "a"}).code, "NOT_FOUND")
        self.assertEqual(
            [(line["origin"], line["operation"], line["status"]) for line in self.audited("marker")],
            [
                ("grpc", "PutObject", 200),
                ("grpc", "PutObject", 409),
                ("grpc", "DeleteObject", 409),
                ("grpc", "DeleteObject", 200),
            ],
        )

    def test_a_stream_that_is_not_whole_stores_nothing(self):
        self.put("a", b"old")
        for data in (b"new", os.urandom(MIB)):
            first = {"key": "a", "data": data}
            for requests, text in (
                ([first], "without 'last'"),
                ([{**first, "size_bytes": len(data) + 1}], "'size_bytes' is"),
                ([{**first, "size_bytes": len(data)}, {"data": b"more"}], "'size_bytes' is"),
                ([{**first, "size_bytes": len(data)}, {"crc32c": 1}], "does not match"),
                ([first, {"key": "b", "last": True}], "only the first message"),
                ([{**first, "last": True}, {"data": b"more"}], "a message follows"),
                ([first, {"data": bytes(4 * MIB), "last": True}], "larger than max"),
            ):
                self.assertIn(text, self.send("Put", *requests).text)
        self.assertIn(
            "unknown field",
            self.caller.send(METHODS["Put"], [encode("Put", {"key": "a", "last": True}) + b"\xf8\x7f\x01"]).text,
        )

        cancelled = threading.Event()

        def requests():
            yield encode("Put", {"key": "a"})
            yield from [encode("Put", {"data": bytes(MIB)})] * 20
            cancelled.wait()

        call = self.caller.open(METHODS["Put"], requests())
        poll_until(lambda: "unfinished write" in self.call("ballast", "status", "-v"), CALL_SECONDS, "it has begun")
        call.cancel()
        cancelled.set()
        poll_until(
            lambda: "unfinished write" not in self.call("ballast", "status", "-v"), CALL_SECONDS, "the write has ended"
        )
        self.assertEqual(self.get("a"), b"old")

    def test_listing_pages_skip_the_stores_own_records(self):
        keys = ["!", "-/a", "a/1", "a/2", "b"]
        for key in keys:
            self.put(key, b"x")
        self.new_key()
        for limit in range(4):
            listed, after = [], ""
            while True:
                page = self.ok("List", {"limit": limit, "start_after": after})[0]
                self.assertLessEqual(len(page.objects), limit or 1000)
                listed += [entry.key for entry in page.objects]
                if not (after := page.next_start_after):
                    break
            self.assertEqual(listed, keys)
        page = self.ok("List", {"delimiter": "/"})[0]
        self.assertEqual((list(page.prefixes), [entry.key for entry in page.objects]), (["-/", "a/"], ["!", "b"]))
        self.assertFalse(self.ok("List", {"prefix": ".b"})[0].objects)
        record = ".ballast/access_keys/" + self.exported["ACCESS_KEY_ID"]
        for name, fields in (
            ("Get", {"key": record}),
            ("Stat", {"key": record}),
            ("Delete", {"key": record}),
            ("Put", {"key": record, "last": True}),
            ("List", {"prefix": ".ballast/"}),
        ):
            self.assertEqual(self.send(name, fields).code, "PERMISSION_DENIED")


@unittest.skipIf(os.environ.get("BALLAST_SANITIZE"), "sanitizers keep freed memory")
class MemoryTest(AdminCase):
    def test_memory_does_not_grow_with_unread_downloads_or_with_uploads(self):
        def resident_mib():
            return int(re.search(r"RssAnon:\s+(\d+)", Path(f"/proc/{self.process.pid}/status").read_text())[1]) >> 10

        # How much freed memory the allocator keeps depends on the number of processors and on the scheduling.
        self.environment["MALLOC_CONF"] = "dirty_decay_ms:0"
        self.environment["BALLASTD_MEMORY_BYTES"] = "1GiB"
        self.start_store("--erasure", "2+1", disks=3)
        piece = encode("Put", {"data": os.urandom(MIB)})
        peaks = []

        def upload(number):
            def requests():
                yield encode("Put", {"key": f"big{number}", "size_bytes": 64 * MIB})
                for _ in range(64):
                    peaks.append(resident_mib())
                    yield piece

            return self.grpc().send(METHODS["Put"], requests()).code

        before = resident_mib()
        with ThreadPoolExecutor(12) as threads:
            self.assertEqual(set(threads.map(upload, range(12))), {"OK"})
        # Of 768 MiB. The shares for transfers and pipelines are 224 MiB, and a call takes about 8 MiB.
        self.assertLess(max(peaks) - before, 400)

        def download(number):
            return self.grpc().open(METHODS["Get"], [encode("Get", {"key": f"big{number}"})])

        before = resident_mib()
        unread = [download(number) for number in range(12)]
        for call in unread:
            next(call)
        # While one object is read to its end, the server has time to fetch the others.
        self.assertLess(max(resident_mib() for _ in download(0)) - before, 128)
        self.stop()


if __name__ == "__main__":
    unittest.main()
