# SPDX-License-Identifier: Apache-2.0
"""Every method x resource x sub-resource x kind of caller: the state changes only where and how CHANGES says."""

import contextlib
import unittest
from typing import NamedTuple

from botocore.auth import S3SigV4PostAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from botocore_model import ModelClient, installed_model, newer_model, sample
from bucket_fixture import OBJECTS, PARTS, BucketFixture, ProtectedFixture, SmallS3Case, differences, policy_text
from cluster_case import scaled
from member_table import OWNER_GRANT, PUBLIC_POLICY, policy, valid_request
from raw_client import RawClient
from request_case import md5_etag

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
ACCESS_SETTINGS = {"policy": "new", "ownershipControls": "BucketOwnerPreferred",
                   "publicAccessBlock": "<BlockPublicAcls>true"}
OBJECT_REPLACED = {"object k": NEW_ETAG, "content k": "new", "tags k": REMOVED}

# The only writes that succeed, and only with the full key. Each maps the entries of the snapshot that change to a
# text in their new value, or to REMOVED.
CHANGES = {
    ("PUT", "missing bucket", ""): {"bucket matrix-missing": "matrix-missing"},
    ("DELETE", "empty bucket", ""): {"bucket matrix-empty": REMOVED},
    ("PUT", "bucket", ""): {},
    ("PUT", "bucket", "acl"): {"acl": "FULL_CONTROL", "acl k": "FULL_CONTROL"},
    **{("PUT", "bucket", setting): {setting: "new"} for setting in ("cors", "lifecycle", "tagging", "notification")},
    ("PUT", "bucket", "website"): {"website": "new"},
    **{("DELETE", "bucket", setting): {setting: REMOVED} for setting in ("cors", "lifecycle", "tagging", "website")},
    **{("DELETE", "empty bucket", setting): {} for setting in ("cors", "lifecycle", "tagging", "website")},
    **{("PUT", "bucket", setting): {setting: text} for setting, text in ACCESS_SETTINGS.items()},
    **{("DELETE", bucket, setting): {} for bucket in ("bucket", "empty bucket")
       for setting in (*ACCESS_SETTINGS, "encryption", "replication")},
    ("PUT", "bucket", "encryption"): {"encryption": "AES256"},
    ("PUT", "bucket", "versioning"): {"versioning": "Enabled"},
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
# An unknown word is ignored where something else names the operation.
CHANGES |= {(method, resource, "tagging&unknown"): expected
            for (method, resource, query), expected in CHANGES.items() if query == "tagging"}
CHANGES |= {(method, resource, word): CHANGES[method, resource, ""]
            for method, resource in (("POST", "bucket"), (COPY, "object")) for word in ("unknown", "Tagging")}

# The same for a ProtectedFixture. OLD stands for the ID of the noncurrent version, LOCKED for that of the current one.
PROTECTED_METHODS = ["GET", "PUT", COPY, "POST", "DELETE"]
PROTECTED_RESOURCES = {
    "bucket": ["", "delete", "versioning", "object-lock", "encryption", *ACCESS_SETTINGS, "retention", "legal-hold",
               "versionId=OLD", "policy&encryption"],
    "object": ["", "retention", "legal-hold", "versioning", "object-lock", "retention&legal-hold", "versionId=LOCKED",
               *(f"{query}versionId=OLD"
                 for query in ("", "acl&", "tagging&", "retention&", "legal-hold&", "uploads&"))]}
VERSION_ADDED = {"lock k": REMOVED, "versions k": "Version"}
MARKER_ADDED = {**OBJECT_REMOVED, "lock k": REMOVED, "versions k": "DeleteMarker"}
# What s3:PutObject and s3:DeleteObject allow. None of it destroys or unlocks a version.
NEW_VERSIONS = {
    ("PUT", "object", ""): {**OBJECT_REPLACED, **VERSION_ADDED},
    ("POST", "bucket", ""): {**OBJECT_REPLACED, **VERSION_ADDED},
    ("DELETE", "object", ""): MARKER_ADDED,
    ("POST", "bucket", "delete"): MARKER_ADDED,
}
# The bucket's ownership setting gives a new version to its writer.
USER_CHANGES = {request: {"acl k": "writer", **expected} for request, expected in NEW_VERSIONS.items()}
PROTECTED_CHANGES = {
    **NEW_VERSIONS,
    (COPY, "object", ""): {**CHANGES[COPY, "object", ""], **VERSION_ADDED},
    **{("PUT", "bucket", query): {} for query in ("", "versioning", "encryption")},
    ("PUT", "bucket", "object-lock"): {"object-lock": "<Days>1"},
    **{("PUT", "bucket", setting): {setting: text} for setting, text in ACCESS_SETTINGS.items()},
    **{("DELETE", "bucket", setting): {setting: REMOVED} for setting in (*ACCESS_SETTINGS, "encryption")},
    ("PUT", "object", "retention"): {"lock k": "2100"},
    ("PUT", "object", "legal-hold"): {"lock k": "'ON'"},
    ("PUT", "object", "acl&versionId=OLD"): {"old k": "AllUsers"},
    ("PUT", "object", "tagging&versionId=OLD"): {"old k": "new"},
    ("PUT", "object", "retention&versionId=OLD"): {"old k": "2100"},
    ("PUT", "object", "legal-hold&versionId=OLD"): {"old k": "'ON'"},
    ("DELETE", "object", "tagging&versionId=OLD"): {"old k": "<TagSet/>"},
    ("DELETE", "object", "versionId=OLD"): {"old k": REMOVED, "versions k": "Version"},
}
EVERYTHING = "service", "bucket", "object"


class Caller(NamedTuple):
    key: tuple = ()  # Empty if anonymous.
    public_bucket: bool = False
    reads: tuple = ()  # The resources on which a GET or HEAD may succeed.
    writes: dict = {}  # The rows of CHANGES or PROTECTED_CHANGES that the caller may use.


def chosen_queries(caller, method, resource, queries):
    """Without --full, only the full key sends all. The others send every GET, every write that the full key may make,
    and a sample of the rest."""
    if method == "GET" or caller.writes in (CHANGES, PROTECTED_CHANGES):
        return queries
    writes = CHANGES | PROTECTED_CHANGES
    return [query for turn, query in enumerate(queries, METHODS.index(method))
            if (method, resource, query) in writes or not query or "versionId" in query or turn % scaled(8, 1) == 0]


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

    def create_user_with_policy(self, name, actions):
        key, path = self.create_user(name), self.scratch / "policy.json"
        path.write_text(policy_text(name, actions, "*", principal=None))
        self.cluster.ballast("policy", "set", "--user", name, path)
        return key

    def body(self, method, resource, query):
        """The body of the query's first sub-resource if that takes one, or else that of the operation without it."""
        if method in ("GET", "HEAD", "OPTIONS", "DELETE"):
            return b""
        first = query.partition("&")[0]
        if first == "acl":
            return self.acl_body
        if first == "policy":  # It must name the bucket.
            return policy_text("new", "s3:GetObject", f"{self.fixture.name}/new/*")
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
        if "OLD" in query or "LOCKED" in query:
            query = query.replace("OLD", fixture.old_id).replace("LOCKED", fixture.current_id)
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
        expected = caller.writes.get((method, resource, query))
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
        if response.status == 200 and b"<DeleteResult" in response.body:  # Each of its keys is authorized separately.
            return b"<Code>AccessDenied" in response.body and b"<Deleted>" not in response.body
        return 400 <= response.status < 500 or response.status == 501 or (may_succeed and response.status < 300)

    def check_cells(self, caller, cells):
        """`cells` are (method, resource, queries)."""
        self.fixture.set_public(caller.public_bucket)
        self.acl_body = self.valid_body(installed_model(), "PutBucketAcl", AccessControlPolicy=(
            policy(OWNER_GRANT) if caller.public_bucket else PUBLIC_POLICY))
        for method, resource, queries in cells:
            queries = chosen_queries(caller, method, resource, queries)
            writes = [query for query in queries if (method, resource, query) in caller.writes]
            self.check_together(caller, method, resource, [query for query in queries if query not in writes])
            for query in writes:
                self.check_one(caller, method, resource, query)

    def check(self, caller):
        self.check_cells(caller, [(method, resource, [*self.bodies, *OTHER_QUERIES])
                                  for resource, methods in RESOURCES.items() for method in methods])

    def test_the_matrix_includes_every_row_of_the_tables(self):
        for method, resource, query in CHANGES:
            self.assertIn(method, RESOURCES[resource])
            self.assertIn(query, [*self.bodies, *OTHER_QUERIES])
        for method, resource, query in PROTECTED_CHANGES:
            self.assertIn(method, PROTECTED_METHODS)
            self.assertIn(query, PROTECTED_RESOURCES[resource])

    def test_the_full_key_changes_only_what_the_table_says(self):
        self.check(Caller(self.full_key, public_bucket=True, reads=EVERYTHING, writes=CHANGES))

    def test_a_read_only_key_changes_nothing(self):
        self.check(Caller(self.create_key("--read-only"), reads=EVERYTHING))

    def test_a_user_without_rights_reads_and_changes_nothing(self):
        self.check(Caller(self.create_user("newcomer"), reads=("service",)))

    def test_versions_locks_and_access_settings_change_only_as_the_table_says(self):
        callers = {
            "full key": Caller(self.full_key, reads=EVERYTHING, writes=PROTECTED_CHANGES),
            "read-only key": Caller(self.create_key("--read-only"), reads=EVERYTHING),
            "key for another bucket": Caller(self.create_key("--bucket", "another")),
            "user who may read": Caller(self.create_user_with_policy("reader", ["s3:Get*", "s3:List*"]),
                                        reads=EVERYTHING),
            "user who may write": Caller(self.create_user_with_policy("writer", ["s3:PutObject", "s3:DeleteObject"]),
                                         writes=USER_CHANGES),
            "anonymous": Caller(public_bucket=True, reads=EVERYTHING)}
        with contextlib.closing(ProtectedFixture(self.raw, "protected", encrypted=True)) as self.fixture:
            for name, caller in callers.items():
                with self.subTest(caller=name):
                    self.check_cells(caller, [(method, resource, queries) for method in PROTECTED_METHODS
                                              for resource, queries in PROTECTED_RESOURCES.items()])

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
