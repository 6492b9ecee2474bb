# SPDX-License-Identifier: Apache-2.0
"""Helpers for the tests of deleted objects and buckets."""

import concurrent.futures
import datetime
import time

from cluster_case import poll_until
from versions_case import VersionsCase

SECONDS = 30


def time_text(unix_ms):
    epoch = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
    return (epoch + datetime.timedelta(milliseconds=unix_ms)).isoformat()


class UndoCase(VersionsCase):
    SETTINGS = {**VersionsCase.SETTINGS, "grace": "1h"}

    def moment(self):
        """A time after everything that has happened, and before everything that follows."""
        unix_ms = time.time_ns() // 1_000_000 + 1
        poll_until(lambda: time.time_ns() // 1_000_000 > unix_ms, SECONDS, "the next millisecond", 0.001)
        return time_text(unix_ms)

    def keys(self):
        pages = self.s3.get_paginator("list_objects_v2").paginate(Bucket=self.bucket)
        return [one["Key"] for page in pages for one in page.get("Contents", [])]

    def contents(self):
        return {key: self.read(key) for key in self.keys()}

    def write_all(self, contents):
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(self.write, contents.values(), contents))

    def delete(self, *keys):
        for first in range(0, len(keys), 1000):
            self.s3.delete_objects(Bucket=self.bucket,
                                   Delete={"Objects": [{"Key": key} for key in keys[first:first + 1000]]})

    def purge(self, key):
        """Deletes all entries of a key permanently, oldest first."""
        ids = sorted(version for name, version, _ in self.entries(Prefix=key) if name == key)
        for version in ids:
            self.s3.delete_object(Bucket=self.bucket, Key=key, VersionId=version)

    def window(self, *setting):
        return self.json("bucket", "undo", self.bucket, *setting)[0]

    def deleted(self, *flags):
        return [(one["key"].removeprefix(f"{self.bucket}/"), one["cause"])
                for one in self.json("deleted", self.bucket, *flags)]

    def deleted_buckets(self):
        return [one for one in self.json("deleted")[0]["buckets"] if one["name"] == self.bucket]

    def undelete(self, key="", *flags):
        """The totals."""
        return self.json("undelete", f"{self.bucket}/{key}", *flags)[-1]
