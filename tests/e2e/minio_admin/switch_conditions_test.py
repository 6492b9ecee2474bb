# SPDX-License-Identifier: Apache-2.0
"""Each condition decides the same requests on a real MinIO, and again after ballastd has taken over its disk."""

import itertools
import json
import unittest

from conda_tools import needs
from minio_admin_case import AdminCase, AdminError, Store, allow, policy

from raw_client import RawClient
from store_case import BALLASTD

# SELF stands for the user's name. Keys whose value a caller can set to anything on MinIO are left out.
VALUES = {
    "aws:Referer": ("https://site.test/", "*", ""), "aws:UserAgent": ("tool", "*"), "aws:groups": ("g", "*"),
    "aws:username": ("SELF", "*", ""), "aws:userid": ("SELF", "*", ""), "aws:principaltype": ("Anonymous", "User"),
    "s3:versionid": ("null", "*", ""), "s3:prefix": ("open/", "*", ""), "s3:delimiter": ("/", "*", ""),
    "s3:signatureversion": ("AWS4-HMAC-SHA256", "*", ""), "s3:authType": ("REST-HEADER", "Anonymous", "*"),
    "s3:x-amz-storage-class": ("STANDARD", "*"), "s3:x-amz-copy-source": ("/data/k", "*"), "s3:max-keys": ("5",),
    "s3:x-amz-metadata-directive": ("REPLACE",), "s3:x-amz-server-side-encryption": ("AES256",),
    "s3:ExistingObjectTag/t": ("v", "*"), "s3:RequestObjectTag/t": ("v", "*"), "s3:RequestObjectTagKeys": ("t",),
    "s3:LocationConstraint": ("us-east-1", "")}
EQUALS = ("StringEquals", "StringNotEquals", "ForAllValues:StringEquals", "ForAllValues:StringNotEquals",
          "ForAnyValue:StringNotEquals")
CONDITIONS = [
    *({operator: {key: value}} for key, values in VALUES.items() for value in values
      for operator in (("StringLike", "StringNotLike") if value == "*" else EQUALS)),
    *({"Null": {key: value}} for key in VALUES for value in ("true", "false")),
    *({f"Numeric{order}": {key: "60000"}} for order in ("LessThan", "GreaterThan", "NotEquals")
      for key in ("s3:max-keys", "s3:signatureAge", "aws:EpochTime"))]
# The method, the path below the bucket, the query, the headers, and whether the signature is in the query.
REQUESTS = {
    "GetObject": (("GET", "/k", None, {}, False), ("GET", "/k", None, {}, True), ("GET", "/tagged", None, {}, False),
                  ("GET", "/k", "versionId=null", {"Referer": "https://site.test/", "User-Agent": "tool"}, False)),
    "ListBucket": (("GET", "", None, {}, False), ("GET", "", "prefix=open%2F&delimiter=%2F&max-keys=5", {}, False),
                   ("GET", "", "list-type=2&prefix=&delimiter=", {}, False)),
    "PutObject": (("PUT", "/n", None, {}, False),
                  ("PUT", "/n", None, {"x-amz-storage-class": "STANDARD", "x-amz-tagging": "t=v"}, False),
                  ("PUT", "/n", None, {"x-amz-copy-source": "/data/k", "x-amz-metadata-directive": "REPLACE"}, False)),
    "DeleteObject": (("DELETE", "/gone", None, {}, False),)}
EVERYBODY = {"Principal": {"AWS": ["*"]}}


def statements(bucket, actions, effect, condition, **principal):
    for action in actions:
        resource = bucket if action == "ListBucket" else f"{bucket}/*"
        if effect == "Deny":
            yield allow(action, resource, **principal)
        yield allow(action, resource, effect, Condition=condition, **principal)


def create_bucket(root, name, *bucket_policy):
    for path, headers in (("", {}), ("/k", {}), ("/tagged", {"x-amz-tagging": "t=v"})):
        assert root.send("PUT", f"/{name}{path}", b"", headers).status == 200
    root.send("PUT", f"/{name}?policy", json.dumps(policy(*bucket_policy)).encode())


def takes(root, action, effect, condition):
    """MinIO refuses a key that does not belong to the action."""
    try:
        root.call("PUT", "add-canned-policy", policy(*statements("home", [action], effect, condition)), name="probe")
    except AdminError:
        return False
    return True


def populate(root):
    """Yields a description, credentials, a bucket and actions, for a user and for a public bucket of each condition."""
    create_bucket(root, "data", allow("GetObject", "data/k", **EVERYBODY))
    create_bucket(root, "home")
    for number, (template, effect) in enumerate(itertools.product(CONDITIONS, ("Allow", "Deny"))):
        name = f"case{number}"
        condition = json.loads(json.dumps(template).replace("SELF", name))
        if actions := [action for action in REQUESTS if takes(root, action, effect, condition)]:
            document = policy(allow("GetObject", "data/k"), *statements("home", actions, effect, condition))
            user = root.add_user(name, document)
            yield f"{effect} {condition} for a user", (user.key, user.secret), "home", actions
            create_bucket(root, name, *statements(name, actions, effect, condition, **EVERYBODY))
            yield f"{effect} {condition} for everybody", (), name, actions


def statuses(url, cases):
    return {(text, method, path, query, str(headers), presigned): RawClient(url, *credentials).send(
        method, f"/{bucket}{path}", query, headers, presigned=presigned and bool(credentials)).status
        for text, credentials, bucket, actions in cases for action in actions
        for method, path, query, headers, presigned in REQUESTS[action]}


class SwitchConditionsTest(AdminCase):

    @needs("minio")
    def test_no_condition_allows_what_it_refused_on_minio(self):
        store = Store(type(self)).start_minio()
        cases = list(populate(store.root))
        before = statuses(store.url, cases)
        store.minio.terminate()
        store.minio.wait()
        store.start(BALLASTD, "server", "data")
        after = statuses(store.url, cases)
        widened = [request for request, status in after.items() if status < 300 and before[request] == 403]
        self.assertFalse(widened, "\n".join(map(str, widened)))
        self.assertGreater(sum(status < 300 for status in after.values()),
                           0.5 * sum(status < 300 for status in before.values()))


if __name__ == "__main__":
    unittest.main()
