# SPDX-License-Identifier: Apache-2.0
"""A client that records its calls on one bucket in the terms of bucket_model.py, and can choose
them at random."""

import hashlib
import random
import time

from botocore.exceptions import (ClientError, ConnectionClosedError, EndpointConnectionError, IncompleteReadError,
                                 ResponseStreamingError)

from bucket_model import KEYS, OK, Call

INLINE_BYTES = 100
CHUNKED_BYTES = 70_000  # more than any inline limit
NOT_SENT = "not sent"
START = time.monotonic_ns()


def now():
    return (time.monotonic_ns() - START) // 1000


def md5(data):
    return hashlib.md5(data).hexdigest()


def etag(response):
    return response["ETag"].strip('"')


class BucketClient:
    """For one thread; takes `s3` over from any earlier BucketClient. The values, tags and metadata that it
    writes are unique."""

    def __init__(self, name, s3, bucket, calls, seed):
        self.name, self.s3, self.bucket, self.calls = name, s3, bucket, calls
        self.rng = random.Random(f"{seed} {bucket} {name}")
        self.labels = 0
        self.etags = dict.fromkeys(KEYS, md5(b""))  # last seen
        self.request = {}  # of the current call
        s3.meta.events.unregister("before-call.s3", unique_id="conditions")
        s3.meta.events.register("before-call.s3", self.add_conditions, unique_id="conditions")

    def record(self, kind, request, send, parse=lambda response: {}):
        self.request = request
        call = Call(self.name, self.bucket, kind, request, invoked=now())
        try:
            call.reply = parse(send())
            call.outcome = OK
        except ClientError as error:
            if error.response["ResponseMetadata"]["HTTPStatusCode"] != 503:
                call.outcome = error.response["Error"]["Code"]
        except (ConnectionClosedError, IncompleteReadError, ResponseStreamingError):
            pass  # the outcome stays unknown
        except EndpointConnectionError:
            call.outcome = NOT_SENT
            time.sleep(0.02)
            return call
        call.returned = now()
        self.calls.append(call)
        if "etag" in call.reply and "key" in request:
            self.etags[request["key"]] = call.reply["etag"]
        return call

    def call(self, kind, request, method, parse=lambda response: {}, **arguments):
        if "key" in request:
            arguments["Key"] = request["key"]
        if "upload" in request:
            arguments["UploadId"] = request["upload"]
        return self.record(kind, request, lambda: method(Bucket=self.bucket, **arguments), parse)

    def add_conditions(self, params, **_):
        """boto3 1.26 has no parameters for conditions on writes."""
        if "if_match" in self.request:
            params["headers"]["If-Match"] = f'"{self.request["if_match"]}"'
        if "if_none_match" in self.request:
            params["headers"]["If-None-Match"] = self.request["if_none_match"]

    def label(self):
        self.labels += 1
        return f"{self.name}.{self.labels}"

    def body(self, size):
        return self.label().encode().ljust(size, b"-")

    # --- calls ---------------------------------------------------------------------------------

    def put(self, key, size=INLINE_BYTES, **condition):
        body, label = self.body(size), self.label()
        request = {"key": key, "size": size, "md5": md5(body), "metadata": label, "tags": label, **condition}
        return self.call("put", request, self.s3.put_object, lambda response: {"etag": etag(response)},
                         Body=body, Metadata={"label": label}, Tagging=f"label={label}")

    def get(self, key):
        def parse(response):
            return {"md5": md5(response["Body"].read()), "etag": etag(response),
                    "metadata": ",".join(response["Metadata"].values())}
        return self.call("get", {"key": key}, self.s3.get_object, parse)

    def delete(self, key, **condition):
        return self.call("delete", {"key": key, **condition}, self.s3.delete_object)

    def copy(self, source, key):
        return self.call("copy", {"source": source, "key": key}, self.s3.copy_object,
                         lambda response: {"etag": etag(response["CopyObjectResult"])},
                         CopySource=f"{self.bucket}/{source}")

    def copy_onto_itself(self, key):
        label = self.label()
        return self.call("copy_onto_itself", {"key": key, "metadata": label}, self.s3.copy_object,
                         lambda response: {"etag": etag(response["CopyObjectResult"])},
                         CopySource=f"{self.bucket}/{key}", MetadataDirective="REPLACE", Metadata={"label": label})

    def put_tags(self, key):
        label = self.label()
        return self.call("put_tags", {"key": key, "tags": label}, self.s3.put_object_tagging,
                         Tagging={"TagSet": [{"Key": "label", "Value": label}]})

    def get_tags(self, key):
        return self.call("get_tags", {"key": key}, self.s3.get_object_tagging,
                         lambda response: {"tags": ",".join(tag["Value"] for tag in response["TagSet"])})

    def delete_tags(self, key):
        return self.call("delete_tags", {"key": key}, self.s3.delete_object_tagging)

    def create_upload(self, key):
        label = self.label()
        return self.call("create_upload", {"key": key, "metadata": label, "tags": label},
                         self.s3.create_multipart_upload, lambda response: {"upload": response["UploadId"]},
                         Metadata={"label": label}, Tagging=f"label={label}")

    def upload_part(self, creation, number, body):
        request = {"key": creation.request["key"], **creation.reply, "md5": md5(body)}
        return self.call("upload_part", request, self.s3.upload_part, lambda response: {"etag": etag(response)},
                         PartNumber=number, Body=body)

    def complete(self, creation, bodies):
        digests = b"".join(hashlib.md5(body).digest() for body in bodies)
        request = {**creation.request, **creation.reply, "md5": md5(b"".join(bodies)),
                   "etag": f"{md5(digests)}-{len(bodies)}"}
        parts = [{"PartNumber": number, "ETag": f'"{md5(body)}"'} for number, body in enumerate(bodies, 1)]
        return self.call("complete", request, self.s3.complete_multipart_upload,
                         lambda response: {"etag": etag(response)}, MultipartUpload={"Parts": parts})

    def abort(self, creation):
        return self.call("abort", {"key": creation.request["key"], **creation.reply}, self.s3.abort_multipart_upload)

    def list_uploads(self):
        return self.call("list_uploads", {}, self.s3.list_multipart_uploads,
                         lambda response: {"uploads": [upload["UploadId"] for upload in response.get("Uploads", [])]})

    def create_bucket(self):
        return self.call("create_bucket", {}, self.s3.create_bucket)

    def delete_bucket(self):
        return self.call("delete_bucket", {}, self.s3.delete_bucket)

    def head_bucket(self):
        return self.call("head_bucket", {}, self.s3.head_bucket)

    def list_buckets(self):
        return self.record("list_buckets", {}, self.s3.list_buckets,
                           lambda response: {"listed": any(b["Name"] == self.bucket for b in response["Buckets"])})

    def list_objects(self):
        return self.call("list_objects", {}, self.s3.list_objects_v2,
                         lambda response: {entry["Key"]: etag(entry) for entry in response.get("Contents", [])})

    # --- random work ---------------------------------------------------------------------------

    def upload(self, key, sizes, abort):
        creation = self.create_upload(key)
        if creation.outcome != OK:
            return creation
        bodies = [self.body(size) for size in sizes]
        stored = all(self.upload_part(creation, number, body).outcome == OK for number, body in enumerate(bodies, 1))
        return self.complete(creation, bodies) if stored and not abort else self.abort(creation)

    def empty_and_delete_bucket(self):
        for key in KEYS:
            self.delete(key)
        return self.delete_bucket()

    def act(self):
        """One random action. The sequence of actions depends only on the seed, except that a missing
        bucket is sometimes created."""
        key, other = self.rng.sample(KEYS, 2)
        sizes = self.rng.choices((INLINE_BYTES, CHUNKED_BYTES), k=self.rng.randint(1, 2))
        abort, create = self.rng.random() < 0.25, self.rng.random() < 0.5
        weights, actions = zip(
            (8, lambda: self.put(key, sizes[0])),
            (4, lambda: self.put(key, sizes[0], if_none_match="*")),
            (8, lambda: self.get(key) and self.put(key, sizes[0], if_match=self.etags[key])),
            (6, lambda: self.get(key)),
            (2, lambda: self.delete(key)),
            (2, lambda: self.get(key) and self.delete(key, if_match=self.etags[key])),
            (6, lambda: self.copy(other, key)),
            (6, lambda: self.copy_onto_itself(key)),
            (6, lambda: self.put_tags(key)),
            (8, lambda: self.get_tags(key)),
            (3, lambda: self.delete_tags(key)),
            (6, lambda: self.upload(key, sizes, abort)),
            (2, self.list_uploads),
            (1, self.create_bucket),
            (7, self.empty_and_delete_bucket),
            (2, self.head_bucket),
            (2, self.list_buckets),
            (2, self.list_objects))
        last = self.rng.choices(actions, weights)[0]()
        if create and last.outcome in ("NoSuchBucket", "404"):
            self.create_bucket()
