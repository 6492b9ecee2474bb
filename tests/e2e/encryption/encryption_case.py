# SPDX-License-Identifier: Apache-2.0
"""A ballastd with a bucket, and the arguments of each kind of encryption."""

import base64
import hashlib
import json
import random

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

from store_case import BALLASTD, StoreCase

BUCKET = "files"
FRAME = 64 << 10
CUSTOMER_KEY = "the customer's key has 32 bytes."
SSE_S3 = {"ServerSideEncryption": "AES256"}
SSE_C = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": CUSTOMER_KEY}
MODES = {"plain": {}, "s3": SSE_S3, "customer": SSE_C}
DEFAULT = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]}


def content(size, seed=0):
    return random.Random(f"{size} {seed}").randbytes(size)


def encoded(raw):
    return base64.b64encode(raw).decode()


def key_of(mode):
    """What the later requests for an object that was created with `mode` must repeat."""
    return {name: value for name, value in mode.items() if name.startswith("SSECustomer")}


def encoded_key_of(mode):
    """For CompleteMultipartUpload and GetObjectAttributes, where botocore 1.29 does not encode the key."""
    key = mode["SSECustomerKey"].encode()
    return {**mode, "SSECustomerKey": encoded(key), "SSECustomerKeyMD5": encoded(hashlib.md5(key).digest())}


def reported(response):
    """The name in MODES of the encryption that a response states."""
    if "SSECustomerAlgorithm" in response:
        return "customer"
    return "s3" if response.get("ServerSideEncryption") == "AES256" else "plain"


def refusal(call, *positional, **arguments):
    """The status and message of a call that must fail."""
    try:
        call(*positional, **arguments)
    except ClientError as error:
        return error.response["ResponseMetadata"]["HTTPStatusCode"], error.response["Error"]["Message"]
    raise AssertionError("the request succeeded")


class EncryptionCase(StoreCase):

    def serve(self, *arguments, **environment):
        self.start(BALLASTD, "--access-key", "tester", "--secret-key", "secret-of-the-tester", *arguments,
                   **environment)
        self.client = boto3.client(
            "s3", endpoint_url=self.url, region_name="us-east-1", aws_access_key_id="tester",
            aws_secret_access_key="secret-of-the-tester",
            config=Config(signature_version="s3v4", proxies={}, retries={"total_max_attempts": 1}))
        self.addCleanup(self.client.close)
        self.client.create_bucket(Bucket=BUCKET)

    def put(self, key, body, **more):
        return self.client.put_object(Bucket=BUCKET, Key=key, Body=body, **more)

    def get(self, key, **more):
        return self.client.get_object(Bucket=BUCKET, Key=key, **more)

    def head(self, key, **more):
        return self.client.head_object(Bucket=BUCKET, Key=key, **more)

    def assert_reads(self, key, data, **more):
        self.assertTrue(self.get(key, **more)["Body"].read() == data, (key, more.get("Range")))

    def upload(self, key, parts, mode, **checksum):
        """Stores the parts under the numbers 1, 3, 5 and so on."""
        at = {"Bucket": BUCKET, "Key": key}
        at["UploadId"] = self.client.create_multipart_upload(**at, **mode, **checksum)["UploadId"]
        done = []
        for number, part in zip(range(1, 10000, 2), parts):
            sent = self.client.upload_part(**at, PartNumber=number, Body=part, **key_of(mode), **checksum)
            done.append({"PartNumber": number, "ETag": sent["ETag"]})
        return self.client.complete_multipart_upload(**at, MultipartUpload={"Parts": done},
                                                     **(encoded_key_of(mode) if checksum else {}))

    def ballast(self, *arguments, status=0):
        return self.call("ballast", *arguments, status=status)

    def ring(self, *arguments):
        return json.loads(self.ballast("--json", "encryption", "status", *arguments))

    def files_with(self, text):
        """The files of the store and its log that contain these bytes."""
        def contains(path):
            try:
                return path.is_file() and text in path.read_bytes()
            except FileNotFoundError:  # the store has deleted it meanwhile
                return False
        return list(filter(contains, self.scratch.rglob("*")))
