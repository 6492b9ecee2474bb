# SPDX-License-Identifier: Apache-2.0
"""A source, a copy and a proxy between them, shared by the tests of a class."""

import contextlib
import datetime
import hashlib
import os
import shutil
import sys
import tempfile
import threading
import time
import types
import unittest
from pathlib import Path

from cluster_case import LOG_LINES, poll_until
from faulty_proxy import FaultyProxy
from s3_stores import Ballast

PART = 5 << 20


def now_ms():
    return time.time_ns() // 1_000_000


def moment_between():
    """A time that is later than every earlier change, and earlier than every later one."""
    moment = now_ms() + 2
    poll_until(lambda: now_ms() > moment + 1, 1, "the clock advances")
    return moment


def future_day(day):
    return datetime.datetime(2090, 1, day, tzinfo=datetime.timezone.utc)


def put_in_parts(s3, bucket, key, parts, **arguments):
    upload = {"Bucket": bucket, "Key": key}
    upload["UploadId"] = s3.create_multipart_upload(**upload, **arguments)["UploadId"]
    listed = [{"PartNumber": number, "ETag": s3.upload_part(**upload, PartNumber=number, Body=body)["ETag"]}
              for number, body in enumerate(parts, 1)]
    return s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": listed})


class StoresCase(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.scratch = Path(tempfile.mkdtemp(prefix="ballast-e2e-", dir=os.environ.get("BALLAST_SCRATCH")))
        cls.addClassCleanup(shutil.rmtree, cls.scratch, ignore_errors=True)
        cls.stores = []

    @classmethod
    def new_store(cls, kind, name, *flags, **options):
        store = kind(cls.scratch / f"{name}{len(cls.stores)}", *flags, **options)
        cls.stores.append(store)
        cls.addClassCleanup(store.kill)
        store.start()
        return store

    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        super().run(result)
        if len(result.failures) + len(result.errors) > before:
            for store in self.stores:
                print(f"--- {store.directory.name}", *store.log().splitlines()[-LOG_LINES:], sep="\n", file=sys.stderr)
        return result


class ReplicationCase(StoresCase):
    """Each test has a destination and a bucket of its own, both called `self.bucket`."""

    COPY = Ballast
    SOURCE_FLAGS = ()

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.source = cls.new_store(Ballast, "source", *cls.SOURCE_FLAGS)
        cls.copy = cls.new_store(cls.COPY, "copy")
        cls.proxy = FaultyProxy(types.SimpleNamespace(addCleanup=cls.addClassCleanup), cls.copy.url)
        cls.s3 = cls.source.s3

    def setUp(self):
        for store in (self.source, self.copy):
            if store.process.poll() is not None:
                store.start()
        self.bucket = "b" + hashlib.md5(self.id().encode()).hexdigest()[:8]
        self.heal()
        self.addCleanup(self.heal)
        self.source.add_destination(self.bucket, self.proxy.url, self.copy.keys)

    def heal(self):
        self.proxy.fault = self.proxy.intercept = lambda exchange: None

    def require(self, feature):
        if feature not in self.copy.features:
            self.skipTest(f"the destination has no {feature}")

    def create(self, versioned=True, locks=False):
        for store in (self.source, self.copy):
            store.create_bucket(self.bucket, versioned, locks)

    def replicate(self, *flags):
        """Without versions at the destination, only the flag lets deletions through."""
        if "versions" not in self.copy.features:
            flags = {*flags, "--permanent-deletes"}
        self.source.run("replicate", "add", self.bucket, self.bucket, *flags)
        self.addCleanup(lambda: self.source.process.poll() is None and self.source.run(
            "replicate", "remove", self.bucket, status=None))

    def begin(self, *flags, **options):
        self.create(**options)
        self.replicate(*flags)

    def at(self, key, version=None):
        return {"Bucket": self.bucket, "Key": key, **({"VersionId": version} if version else {})}

    def put(self, key, body=None, **arguments):
        """Returns the version id, if there is one."""
        body = os.urandom(20) if body is None else body
        return self.s3.put_object(**self.at(key), Body=body, **arguments).get("VersionId")

    def delete(self, key, version=None):
        return self.s3.delete_object(**self.at(key, version)).get("VersionId")

    def state(self, key, version=None):
        return self.s3.head_object(**self.at(key, version)).get("ReplicationStatus")

    def progress(self, accept=bool):
        """The bucket's status, once `accept` is true for it."""
        seen = []

        def accepted():
            seen[:] = self.source.query("replicate", "status", self.bucket, status=None)["targets"]
            return accept(seen[0])
        try:
            poll_until(accepted, 30, "the status is as expected")
        except Exception as error:
            raise AssertionError(f"the last status was {seen}") from error
        return seen[0]

    def failures(self, count=1):
        progress = self.progress(lambda seen: len(seen["failures"]) == seen["pending_keys"] == count)
        return {failure["key"]: failure["error"] for failure in progress["failures"]}

    def wait(self):
        self.source.wait(self.bucket)

    def is_retained(self, key):
        return isinstance(self.copy, Ballast) and "retained" in self.copy.run("deleted", f"{self.bucket}/{key}")

    def assert_equal_buckets(self):
        def contents(store):
            if "versions" in self.copy.features:
                return store.history(self.bucket, self.copy.features)
            return {key: store.describe(self.copy.features, **self.at(key)) for key in store.listing(self.bucket)}
        self.assertEqual(contents(self.copy), contents(self.source))

    def assert_copied(self):
        self.wait()
        self.assert_equal_buckets()

    @contextlib.contextmanager
    def held(self, selects=lambda exchange: True):
        """Writes wait in the proxy. Yields a function that returns once one does."""
        released, waiting = threading.Event(), threading.Event()

        def hold(exchange):
            if exchange.writes() and selects(exchange):
                waiting.set()
                released.wait()
        self.proxy.intercept = hold
        try:
            yield lambda: poll_until(waiting.is_set, 30, "a write reaches the proxy")
        finally:
            released.set()

    def lose_first_responses(self):
        """The response to each distinct write is lost once. Returns those that were."""
        lost = set()

        def lose(exchange):
            request = (exchange.method, exchange.key, exchange.request_body)
            if exchange.writes() and request not in lost:
                lost.add(request)
                exchange.dropped = True
        self.proxy.fault = lose
        return lost
