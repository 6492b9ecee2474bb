# SPDX-License-Identifier: Apache-2.0
"""A ballastd with the bucket "files", for tests of its logs and traces."""

import json
import time

from cluster_case import CALL_SECONDS
from store_case import BALLASTD, StoreCase
from raw_client import RawClient


def parse_lines(data):
    return [json.loads(line) for line in data.decode().split("\n")[:-1]]


class LoggingCase(StoreCase):

    def serve(self, *flags):
        greeting = self.start(BALLASTD, "disk", "--buckets", "files", *flags)
        self.key, self.secret = self.exported["ACCESS_KEY_ID"], self.exported["SECRET_ACCESS_KEY"]
        self.raw = RawClient(self.url, self.key, self.secret)
        return greeting

    def create_key(self, name, *flags):
        self.call("ballast", "key", "create", "--id", name, "--secret", f"{name}-secret", *flags)
        return RawClient(self.url, name, f"{name}-secret")

    def wait_until(self, holds, what):
        deadline = time.monotonic() + CALL_SECONDS
        while not holds():
            self.assertLess(time.monotonic(), deadline, what)
            time.sleep(0.02)

    def wait_for_text(self, name, text, count=1):
        path = self.scratch / name
        self.wait_until(lambda: path.exists() and path.read_text().count(text) >= count, f"{text} is in {name}")

    def lines(self, name):
        return parse_lines((self.scratch / name).read_bytes())
