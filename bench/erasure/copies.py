# SPDX-License-Identifier: Apache-2.0
"""Copies within a store: one large object, whole and in the parts of `aws s3 cp`, and a prefix that rclone renames."""

import contextlib
import http.client
import os
import statistics
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable
from xml.etree import ElementTree

from erasure_load import LargeObjects
from machines import TIMEOUT_SECONDS
from report import MIB
from s3_requests import ALGORITHM, Signer, canonical_query
from stores import BUCKET, KEYS, Store

COPIED_BYTES = 512 * MIB
PART_BYTES = 8 * MIB  # these two are the defaults of `aws s3 cp`
PARTS_AT_ONCE = 10
RENAMED_BYTES = 20 * MIB
COPIES = 3


class Copies:
    """Stores the two sources: by one PUT, and in parts. Rates are in MiB/s, and the median of COPIES in turn."""

    def __init__(self, store: Store, cleanup: contextlib.ExitStack) -> None:
        self._store, self._cleanup = store, cleanup
        self._signer, self._local = Signer(KEYS), threading.local()
        self._pool = cleanup.enter_context(ThreadPoolExecutor(PARTS_AT_ONCE))
        whole = LargeObjects(store, COPIED_BYTES, 1)
        whole.put_rate(1)
        self._whole, self._in_parts = whole.path(0), f"/{BUCKET}/parts"
        part = os.urandom(PART_BYTES)
        self._etag = self._upload(self._in_parts, lambda path, _, query: self._send("PUT", path, query, body=part))
        os.sync()

    def whole_rate(self) -> float:
        return median_rate(lambda n: self._send("PUT", f"/{BUCKET}/copy/{n}", {}, {"x-amz-copy-source": self._whole}))

    def parts_rate(self) -> float:
        def copy_part(path: str, first: int, query: dict[str, str]) -> str:
            return self._send("PUT", path, query, {
                "x-amz-copy-source": self._in_parts,
                "x-amz-copy-source-range": f"bytes={first}-{first + PART_BYTES - 1}"})

        def copy(number: int) -> None:
            if self._upload(f"/{BUCKET}/copied-parts/{number}", copy_part) != self._etag:
                raise RuntimeError("the copy has another ETag")
        return median_rate(copy)

    def _upload(self, path: str, send_part: Callable[[str, int, dict[str, str]], str]) -> str:
        upload = {"uploadId": ElementTree.fromstring(self._store.request("POST", path, uploads=""))
                  .findtext("{*}UploadId", "")}
        etags = self._pool.map(lambda n: send_part(path, n * PART_BYTES, {**upload, "partNumber": str(n + 1)}),
                               range(COPIED_BYTES // PART_BYTES))
        listed = "".join(f"<Part><PartNumber>{n}</PartNumber><ETag>{etag}</ETag></Part>"
                         for n, etag in enumerate(etags, 1))
        return self._send("POST", path, upload,
                          body=f"<CompleteMultipartUpload>{listed}</CompleteMultipartUpload>".encode())

    def _send(self, method: str, path: str, query: dict[str, str], headers: dict[str, str] | None = None,
              body: bytes = b"") -> str:
        """Returns the ETag. Each thread keeps its connection."""
        store, text = self._store, canonical_query(query)
        if not hasattr(self._local, "connection"):
            self._local.connection = (
                http.client.HTTPSConnection(store.address, timeout=TIMEOUT_SECONDS, context=store.tls) if store.tls
                else http.client.HTTPConnection(store.address, timeout=TIMEOUT_SECONDS))
            self._cleanup.callback(self._local.connection.close)
        signed = dict(sorted({"host": store.address, "x-amz-content-sha256": "UNSIGNED-PAYLOAD",
                              "x-amz-date": self._signer.now, **(headers or {})}.items()))
        signature = self._signer.sign_request(method, path, text, signed, "UNSIGNED-PAYLOAD")
        self._local.connection.request(method, f"{path}?{text}", body, {
            **signed, "authorization": f"{ALGORITHM} Credential={self._signer.credential}, "
                                       f"SignedHeaders={';'.join(signed)}, Signature={signature}"})
        response = self._local.connection.getresponse()
        content = response.read().strip()
        if response.status != 200 or b"<Error>" in content:
            raise RuntimeError(f"{store.name}: {method} {path}: {response.status} {content[:500]!r}")
        return str(ElementTree.fromstring(content).findtext("{*}ETag") if content else response.headers["ETag"])


def median_rate(copy: Callable[[int], object]) -> float:
    rates = []
    for number in range(COPIES):
        begin = time.monotonic()
        copy(number)
        rates.append(COPIED_BYTES / MIB / (time.monotonic() - begin))
    return statistics.median(rates)


def renames_per_second(store: Store, count: int) -> float:
    """`rclone move` with its defaults, of up to 1,000 objects."""
    objects = LargeObjects(store, RENAMED_BYTES, 4)
    objects.put_rate(count)
    prefix = objects.path(0).strip("/").rpartition("/")[0]
    remote = {"TYPE": "s3", "PROVIDER": "Minio", "ENDPOINT": f"http://{store.address}", "ACCESS_KEY_ID": KEYS[0],
              "SECRET_ACCESS_KEY": KEYS[1]}
    settings = {f"RCLONE_CONFIG_STORE_{name}": value for name, value in remote.items()}
    before = store.count(BUCKET)
    os.sync()
    begin = time.monotonic()
    subprocess.run(["rclone", "--config", "/dev/null", "move", f"store:{prefix}", f"store:{BUCKET}/renamed"],
                   check=True, env={"PATH": "/usr/bin", **settings})
    seconds = time.monotonic() - begin
    if store.count(BUCKET) != before or b"<Key>" in store.request("GET", f"/{BUCKET}", prefix=f"{prefix}/"):
        raise RuntimeError("rclone did not rename every object")
    return count / seconds
