# SPDX-License-Identifier: Apache-2.0
"""Every method x resource x sub-resource x kind of caller: the state changes only where and how CHANGES says."""

import json
import unittest
from typing import NamedTuple

from botocore.auth import S3SigV4PostAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from botocore_model import ModelClient, installed_model, newer_model, sample
from bucket_fixture import OBJECTS, PARTS, BucketFixture, SmallS3Case, differences
from member_probes import md5_etag
from member_table import OWNER_GRANT, PUBLIC_POLICY, policy, valid_request
from raw_client import RawClient

COPY = "PUT with x-amz-copy-source"
METHODS = ["GET", "HEAD", "OPTIONS", "PUT", COPY, "POST", "DELETE", "PATCH"]
# The last three expose what the others cannot: a bucket that is deleted or created, and an object that is created.
RESOURCES = {"service": METHODS, "bucket": METHODS, "object": METHODS,
             "empty bucket": ["DELETE"], "missing bucket": ["PUT", "POST"], "missing object": ["PUT"]}
# Query strings besides the sub-resources of the model. UPLOAD stands for the ID of an upload to the object.
PART = "uploadId=UPLOAD&partNumber=3"
OTHER_QUERIES = ["", "unknown", "uploadId=UPLOAD", "partNumber=3", "versionId=null", PART, "acl&tagging",
                 "cors&lifecycle", "delete&tagging", "tagging&unknown", "tagging&versionId=null",
                 "tagging&uploadId=UPLOAD", "uploads&uploadId=UPLOAD", "uploads&partNumber=3",
                 "uploads&versionId=null", "versionId=1", "uploadId=", "Tagging"]

REMOVED = None
OBJECT_REMOVED = dict.fromkeys(["object k", "content k", "tags k", "acl k"], REMOVED)
UPLOAD_REMOVED = dict.fromkeys(["upload k", "parts k"], REMOVED)
NEW_ETAG, SOURCE_ETAG = md5_etag(b"new"), md5_etag(OBJECTS["source"])
OBJECT_REPLACED = {"object k": NEW_ETAG, "content k": "new", "tags k": REMOVED}

# The only writes that succeed, and only with the full key. Each maps the entries of the snapshot that change to a
# text in their new value, or to REMOVED.
CHANGES = {
    ("PUT", "missing bucket", ""): {"bucket matrix-missing": "matrix-missing"},
    ("DELETE", "empty bucket", ""): {"bucket matrix-empty": REMOVED},
    ("PUT", "bucket", ""): {},
    ("PUT", "bucket", "acl"): {"acl": "FULL_CONTROL", "acl k": "FULL_CONTROL"},
    **{("PUT", "bucket", setting): {setting: "new"} for setting in ("cors", "lifecycle", "tagging")},
    **{("DELETE", "bucket", setting): {setting: REMOVED} for setting in ("cors", "lifecycle", "tagging")},
    **{("DELETE", "empty bucket", setting): {} for setting in ("cors", "lifecycle", "tagging")},
    ("POST", "bucket", ""): OBJECT_REPLACED,
    ("POST", "bucket", "delete"): OBJECT_REMOVED,
    ("PUT", "object", ""): OBJECT_REPLACED,
    ("PUT", "missing object", ""): {"object new": NEW_ETAG},
    (COPY, "object", ""): {"object k": SOURCE_ETAG, "content k": "bytes of the source", "tags k": "'s'"},
    ("DELETE", "object", ""): OBJECT_REMOVED,
    ("PUT", "object", "acl"): {"acl k": "FULL_CONTROL"},
    ("PUT", "object", "tagging"): {"tags k": "new"},
    ("DELETE", "object", "tagging"): {"tags k": REMOVED},
    ("POST", "object", "uploads"): {"upload k other": "UploadId"},
    ("PUT", "object", PART): {"parts k": NEW_ETAG},
    (COPY, "object", PART): {"parts k": SOURCE_ETAG},
    ("POST", "object", "uploadId=UPLOAD"): {"object k": '-1"', "content k": PARTS[1].decode(), "tags k": REMOVED,
                                            **UPLOAD_REMOVED},
    ("DELETE", "object", "uploadId=UPLOAD"): UPLOAD_REMOVED,
}
# "null" names the only version of an object, so it does not change what a request does.
CHANGES |= {(method, resource, f"{query}&versionId=null".lstrip("&")): expected
            for (method, resource, query), expected in CHANGES.items()
            if "object" in resource and query in ("", "tagging", "uploads")}


class Caller(NamedTuple):
    key: tuple = ()  # Empty if anonymous.
    public_bucket: bool = False
    reads: tuple = ()  # The resources on which a GET or HEAD may succeed.
    writes: bool = False


def form(key, bucket):
    """The headers and body of a form that uploads "k", signed with `key` unless that is empty."""
    request = AWSRequest("POST", "/")
    fields = request.context["s3-presign-post-fields"] = {"key": "k"}
    request.context["s3-presign-post-policy"] = {
        "expiration": "2100-01-01T00:00:00Z", "conditions": [{"bucket": bucket}, {"key": "k"}]}
    if key:
        S3SigV4PostAuth(Credentials(*key), "s3", "us-east-1").add_auth(request)
    body = "".join(f'--B\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                   for name, value in fields.items())
    return ({"Content-Type": "multipart/form-data; boundary=B"},
            body + '--B\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\nnew\r\n--B--\r\n')


class MatrixTest(SmallS3Case):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.fixture = BucketFixture(cls.raw, "matrix")
        cls.addClassCleanup(cls.fixture.close)
        cls.full_key = cls.s3["access_key"], cls.s3["secret_key"]
        cls.bodies = {}  # For each sub-resource of the model, a body that is valid there.
        for model in filter(None, (installed_model(), newer_model())):
            for operation in model.operation_names:
                query = model.operation_model(operation).http["requestUri"].partition("?")[2]
                if query and not cls.bodies.get(query):
                    cls.bodies[query] = cls.valid_body(model, operation)

    @classmethod
    def valid_body(cls, model, operation, **members):
        shape = model.operation_model(operation).input_shape
        parameters = {**sample(shape), **valid_request(cls.fixture, operation, shape), **members}
        return ModelClient(cls.raw, model).serialize(operation, parameters)["body"]

    def create_key(self, *flags):
        key = json.loads(self.cluster.ballast("key", "create", "--json", *flags).stdout)
        return key["id"], key["secret"]

    def body(self, method, resource, query):
        """The body of the query's first sub-resource if that takes one, or else that of the operation without it."""
        if method in ("GET", "HEAD", "OPTIONS", "DELETE"):
            return b""
        first = query.partition("&")[0]
        if first == "acl":
            return self.acl_body
        if self.bodies.get(query) or self.bodies.get(first):
            return self.bodies.get(query) or self.bodies[first]
        if method == "POST" and "uploadId" in query:
            return self.valid_body(installed_model(), "CompleteMultipartUpload")
        return b"new" if method in ("PUT", "PATCH") and "object" in resource else b""

    def send(self, caller, method, resource, query):
        fixture, key = self.fixture, caller.key
        path = {"service": "", "bucket": fixture.name, "object": f"{fixture.name}/k", "empty bucket": fixture.empty,
                "missing bucket": fixture.missing, "missing object": f"{fixture.name}/new"}[resource]
        headers, body = {}, self.body(method, resource, query)
        if method == COPY:
            method, headers = "PUT", {"x-amz-copy-source": f"{fixture.name}/source"}
        elif method == "OPTIONS":
            headers = {"Origin": "https://old.example", "Access-Control-Request-Method": "GET"}
        elif method == "GET" and query == "attributes":
            headers = {"x-amz-object-attributes": "ETag"}
        elif method == "POST" and "bucket" in resource and not body:
            (headers, body), key = form(key, path), ()
        return RawClient(self.raw.endpoint_url, *key).send(
            method, f"/{path}", query.replace("UPLOAD", fixture.upload_id), headers, body)

    def take_changes(self):
        """The new values of the entries that changed, by label. Restores the state."""
        state = self.fixture.snapshot()
        changed = {self.fixture.label(entry): state.get(entry) for entry in differences(self.fixture.initial, state)}
        self.fixture.restore(state)
        return changed

    def check_one(self, caller, method, resource, query):
        response = self.send(caller, method, resource, query)
        changed = self.take_changes()
        expected = CHANGES.get((method, resource, query)) if caller.writes else None
        with self.subTest(method=method, resource=resource, query=query):
            self.assertEqual({entry: value is REMOVED for entry, value in changed.items()},
                             {entry: text is REMOVED for entry, text in (expected or {}).items()},
                             f"the entries that changed, and whether they were removed, after status {response.status}")
            if expected is None:
                self.assertTrue(self.is_acceptable(caller, method, resource, response), response[::2])
            else:
                self.assertLess(response.status, 300, response.body)
                for entry, text in expected.items():
                    self.assertIn(text or "None", repr(changed[entry]))

    def check_together(self, caller, method, resource, queries):
        """Requests that must change nothing share one snapshot. They are repeated only to find the one at fault."""
        responses = {query: self.send(caller, method, resource, query) for query in queries}
        wrong = {query: response.status for query, response in responses.items()
                 if not self.is_acceptable(caller, method, resource, response)}
        changed = sorted(self.take_changes())
        with self.subTest(method=method, resource=resource):
            if wrong or changed:
                self.fail(f"unexpected statuses: {wrong}; changed entries: {changed}")
        for query in queries if changed else []:
            self.check_one(caller, method, resource, query)

    @staticmethod
    def is_acceptable(caller, method, resource, response):
        """Whether a request that must change nothing may have this response."""
        may_succeed = method == "OPTIONS" or (method in ("GET", "HEAD") and resource in caller.reads)
        return 400 <= response.status < 500 or response.status == 501 or (may_succeed and response.status < 300)

    def check(self, caller):
        self.fixture.set_public(caller.public_bucket)
        self.acl_body = self.valid_body(installed_model(), "PutBucketAcl", AccessControlPolicy=(
            policy(OWNER_GRANT) if caller.public_bucket else PUBLIC_POLICY))
        queries = [*self.bodies, *OTHER_QUERIES]
        for resource, methods in RESOURCES.items():
            for method in methods:
                writes = [query for query in queries if caller.writes and (method, resource, query) in CHANGES]
                self.check_together(caller, method, resource, [query for query in queries if query not in writes])
                for query in writes:
                    self.check_one(caller, method, resource, query)

    def test_the_matrix_includes_every_row_of_the_table(self):
        for method, resource, query in CHANGES:
            self.assertIn(method, RESOURCES[resource])
            self.assertIn(query, [*self.bodies, *OTHER_QUERIES])

    def test_the_full_key_changes_only_what_the_table_says(self):
        self.check(Caller(self.full_key, public_bucket=True, reads=("service", "bucket", "object"), writes=True))

    def test_a_read_only_key_changes_nothing(self):
        self.check(Caller(self.create_key("--read-only"), reads=("service", "bucket", "object")))

    def test_a_key_for_another_bucket_reads_and_changes_nothing(self):
        self.check(Caller(self.create_key("--bucket", "another"), reads=("service",)))

    def test_a_wrong_secret_reads_and_changes_nothing(self):
        self.check(Caller((self.full_key[0], "wrong-secret")))

    def test_anonymous_callers_read_and_change_nothing_in_a_private_bucket(self):
        self.check(Caller())

    def test_anonymous_callers_change_nothing_in_a_public_bucket(self):
        self.check(Caller(public_bucket=True, reads=("bucket", "object")))


if __name__ == "__main__":
    unittest.main(verbosity=2)
