# SPDX-License-Identifier: Apache-2.0
"""An S3 client that knows what each of its keys may hold."""

import collections
import hashlib
import random
import threading

from botocore.exceptions import BotoCoreError, ClientError
from urllib3.exceptions import HTTPError

from content_samples import mixed

PART_BYTES = 5 << 20
UNAVAILABLE = (BotoCoreError, ClientError, HTTPError)


class Writer(threading.Thread):
    """The only user of its keys. A request without a response may take effect at any later time."""

    KEYS = 150
    SIZES = (0, 100, 4000, 60_000, 60_000, 60_000, 70_000, 900_000)
    WEIGHTS = (120, 60, 19, 1)  # of put, check, delete and upload
    COPY_WEIGHT = 0
    PAUSE_SECONDS = 0.02

    def __init__(self, s3, name, seed):
        super().__init__(name=name, daemon=True)
        self.s3 = s3
        self.rng = random.Random(f"{seed} {name}")
        self.stop = threading.Event()
        self.lock = threading.Lock()  # held during a request
        self.acknowledged = {}  # key: digest, or None if deleted
        self.uncertain = {}     # key: the other value it may have; such a key is never written again
        self.counts = collections.Counter()
        self.violations = []

    def key_for(self, name):
        return name

    def run(self):
        keys = [self.key_for(f"{self.name}/{number}") for number in range(self.KEYS)]
        while not self.stop.wait(self.PAUSE_SECONDS):
            number = min(self.rng.randrange(self.KEYS), self.rng.randrange(self.KEYS))
            action = self.rng.choices((self.put, self.check, self.delete, self.upload, self.copy),
                                      (*self.WEIGHTS, self.COPY_WEIGHT))[0]
            with self.lock:
                try:
                    action(keys[number])
                    self.counts[action.__name__] += 1
                except UNAVAILABLE:
                    self.counts["unavailable"] += 1
            # Some keys are retired, so that their objects live through all later faults.
            if keys[number] in self.uncertain or self.rng.random() < 0.01:
                keys[number] = self.key_for(keys[number] + "+")

    def change(self, key, data, request):
        self.acknowledged.setdefault(key, None)
        self.uncertain[key] = None if data is None else hashlib.sha256(data).digest()
        request(Bucket="files", Key=key)
        self.acknowledged[key] = self.uncertain.pop(key)

    def put(self, key):
        data = mixed(self.rng.randbytes(self.rng.choice(self.SIZES)))
        self.change(key, data, lambda **name: self.s3.put_object(**name, Body=data))

    def delete(self, key):
        self.change(key, None, self.s3.delete_object)

    def copy(self, key):
        sources = sorted(name for name, digest in self.acknowledged.items()
                         if digest and name != key and name not in self.uncertain)
        if sources:
            source = self.rng.choice(sources)
            self.acknowledged.setdefault(key, None)
            self.uncertain[key] = self.acknowledged[source]
            self.s3.copy_object(Bucket="files", Key=key, CopySource={"Bucket": "files", "Key": source})
            self.acknowledged[key] = self.uncertain.pop(key)

    def upload(self, key):
        pieces = [mixed(self.rng.randbytes(PART_BYTES)), self.rng.randbytes(1000)]

        def request(**name):
            name["UploadId"] = self.s3.create_multipart_upload(**name)["UploadId"]
            parts = [{"PartNumber": number, "ETag": self.s3.upload_part(**name, PartNumber=number, Body=piece)["ETag"]}
                     for number, piece in enumerate(pieces, 1)]
            self.s3.complete_multipart_upload(**name, MultipartUpload={"Parts": parts})
        self.change(key, b"".join(pieces), request)

    def check(self, key):
        try:
            found = hashlib.sha256(self.s3.get_object(Bucket="files", Key=key)["Body"].read()).digest()
        except self.s3.exceptions.NoSuchKey:
            found = None
        expected = self.acknowledged.get(key)
        if found not in (expected, self.uncertain.get(key, expected)):
            self.violations.append(f"{key} {'is lost' if found is None else 'has the wrong content'}")

    def check_all(self):
        """Raises if an object cannot be read."""
        for key in list(self.acknowledged):
            with self.lock:
                self.check(key)
                self.counts["check"] += 1
