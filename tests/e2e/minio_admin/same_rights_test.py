# SPDX-License-Identifier: Apache-2.0
"""Users with typical policies make the same S3 requests to a real MinIO and to Ballast."""

import base64
import hashlib
import json
import re
import unittest

from conda_tools import needs
from minio_admin_case import AdminCase, Store, allow, deny, policy
from store_case import http_status

OBJECTS = "GetObject PutObject DeleteObject"


def with_prefix(*prefixes):
    return {"Condition": {"StringLike": {"s3:prefix": list(prefixes)}}}


# The bucket "data" is versioned, "locked" has object lock, and everybody may read and list "public".
POLICIES = {
    "nothing": [],
    "readonly": ["readonly"],
    "writeonly": ["writeonly"],
    "readwrite": ["readwrite"],
    "diagnostics": ["diagnostics"],
    "in-disabled-group": ["readwrite"],
    "console": ["consoleAdmin"],
    "objects-all": [policy(allow("*", "data/*"))],
    "bucket-all": [policy(allow("*", "data"))],
    "both-all": [policy(allow("*", "data data/* locked locked/*"))],
    "wildcard": [policy(allow("*", "dat*"))],
    "objects-crud": [policy(allow(OBJECTS, "data/* locked/*"))],
    "list-crud": [policy(allow("ListBucket GetBucketLocation", "data"), allow(OBJECTS, "data/*"))],
    "list-in-objects": [policy(allow("ListBucket GetObject", "data/*"))],
    "list-only": [policy(allow("ListBucket", "data"))],
    "location-only": [policy(allow("GetBucketLocation", "data"))],
    "buckets-only": [policy(allow("ListAllMyBuckets"))],
    "buckets-and-one": [policy(allow("ListAllMyBuckets"), allow("*", "data data/*"))],
    "prefix-all": [policy(allow("*", "data/home/*"))],
    "prefix": [policy(allow("ListBucket", "data", **with_prefix("home/*")), allow(OBJECTS, "data/home/*"))],
    "prefix-and-top": [policy(allow("ListBucket", "data", **with_prefix("", "home/", "home/*")))],
    "own-directory": [policy(allow("ListBucket", "data", **with_prefix("home/${aws:username}/*")),
                             allow(OBJECTS, "data/home/${aws:username}/*"))],
    "deny-delete": ["readwrite", policy(deny("DeleteObject", "data/*"))],
    "deny-version": ["readwrite", policy(deny("DeleteObjectVersion GetObjectVersion ListBucketVersions", "data/*"))],
    "deny-prefix": ["readwrite", policy(deny("*", "data/home/*"))],
    "deny-objects": ["readwrite", policy(deny("*", "data/*"))],
    "deny-list": ["readwrite", policy(deny("ListBucket ListAllMyBuckets"))],
    "deny-tagging": ["readwrite", policy(deny("PutObjectTagging GetObjectTagging"))],
    "versions": [policy(allow("GetObjectVersion DeleteObjectVersion ListBucketVersions", "data data/*"))],
    "multipart": [policy(allow("AbortMultipartUpload ListMultipartUploadParts ListBucketMultipartUploads",
                               "data data/*"))],
    "tagging": [policy(allow("GetObjectTagging PutObjectTagging DeleteObjectTagging", "data/*"))],
    "get-star": [policy(allow("Get* List*", "data data/*"))],
    "create-bucket": [policy(allow("CreateBucket", "new-*"))],
    "bucket-policy": [policy(allow("GetBucketPolicy PutBucketPolicy", "data data/*"))],
    "by-address": [policy(allow("*", "data/*", Condition={"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}}))],
    "by-tag": [policy(allow("GetObject", "data/*", Condition={"StringEquals": {"s3:ExistingObjectTag/a": "b"}}))],
}
# Each of these also narrows a service account of the root user, and one of the user "readwrite".
KEY_POLICIES = ("objects-all", "objects-crud", "list-only", "prefix", "prefix-and-top", "versions", "create-bucket")

# Ballast is stricter: it obeys a Deny that MinIO does not look at.
DENIED_ONLY_BY_BALLAST = {
    ("deny-tagging", "PutObject tagged"), ("deny-tagging", "CopyObject"),
    ("deny-prefix", "GetObjectAcl own"), ("deny-prefix", "PutObjectAcl own"),
    *((user, name) for user in ("deny-version", "deny-list")
      for name in ("ListObjectVersions", "ListObjectVersions own")),
    # Its version ids can be guessed, so a plain action reaches old versions only with the right to list them.
    ("tagging", "GetObjectTagging version"), ("tagging", "PutObjectTagging version"),
    *((user, "GetObject version")
      for user in ("readonly", "objects-crud", "root-key-objects-crud", "user-key-objects-crud")),
}

TAGS = b"<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
PUBLIC = {"x-amz-acl": "public-read"}
LOCK = {"x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": "2090-01-01T00:00:00Z"}

# By name: the method, the target, and optionally the body and headers. Those that destroy something come last.
REQUESTS = {
    "ListBuckets": ("GET", "/"),
    "HeadBucket": ("HEAD", "/data"),
    "GetBucketLocation": ("GET", "/data?location"),
    "ListObjects": ("GET", "/data?list-type=2"),
    "ListObjects top": ("GET", "/data?delimiter=%2F&list-type=2&prefix="),
    "ListObjects home": ("GET", "/data?list-type=2&prefix=home%2F"),
    "ListObjects own": ("GET", "/data?list-type=2&prefix=home%2F{user}%2F"),
    "ListObjectVersions": ("GET", "/data?versions"),
    "ListObjectVersions own": ("GET", "/data?prefix=home%2F{user}%2F&versions"),
    "ListMultipartUploads": ("GET", "/data?uploads"),
    "GetBucketVersioning": ("GET", "/data?versioning"),
    "PutBucketVersioning": ("PUT", "/data?versioning", VERSIONING),
    "GetBucketPolicy": ("GET", "/data?policy"),
    "GetBucketAcl": ("GET", "/data?acl"),
    "GetBucketTagging": ("GET", "/data?tagging"),
    "GetBucketLifecycle": ("GET", "/data?lifecycle"),
    "GetObjectLockConfiguration": ("GET", "/data?object-lock"),
    "GetObject": ("GET", "/data/top"),
    "GetObject missing": ("GET", "/data/missing"),
    "HeadObject": ("HEAD", "/data/top"),
    "HeadObject missing": ("HEAD", "/data/missing"),
    "GetObject own": ("GET", "/data/home/{user}/file"),
    "GetObject version": ("GET", "/data/home/{user}/file?versionId={version}"),
    "GetObjectAttributes": ("GET", "/data/top?attributes", b"", {"x-amz-object-attributes": "ETag"}),
    "GetObjectAcl": ("GET", "/data/top?acl"),
    "GetObjectAcl own": ("GET", "/data/home/{user}/file?acl"),
    "PutObjectAcl own": ("PUT", "/data/home/{user}/file?acl", b"", {"x-amz-acl": "private"}),
    "PutBucketAcl": ("PUT", "/data?acl", b"", {"x-amz-acl": "private"}),
    "GetObjectTagging": ("GET", "/data/top?tagging"),
    "GetObjectTagging version": ("GET", "/data/home/{user}/file?tagging&versionId={version}"),
    "PutObjectTagging": ("PUT", "/data/top?tagging", TAGS),
    "PutObjectTagging version": ("PUT", "/data/home/{user}/file?tagging&versionId={version}", TAGS),
    "DeleteObjectTagging": ("DELETE", "/data/home/{user}/file?tagging"),
    "PutObject": ("PUT", "/data/new", b"x"),
    "PutObject own": ("PUT", "/data/home/{user}/new", b"x"),
    "PutObject tagged": ("PUT", "/data/new", b"x", {"x-amz-tagging": "a=b"}),
    "PutObject private": ("PUT", "/data/new", b"x", {"x-amz-acl": "private"}),
    "PutObject public": ("PUT", "/data/home/{user}/published", b"x", PUBLIC),
    "PutObject retained": ("PUT", "/locked/new", b"x", LOCK),
    "GetObject retained": ("GET", "/locked/{user}"),
    "GetObjectRetention": ("GET", "/locked/{user}?retention"),
    "PutObjectLegalHold": ("PUT", "/locked/{user}?legal-hold", b"<LegalHold><Status>OFF</Status></LegalHold>"),
    "CopyObject": ("PUT", "/data/copy", b"", {"x-amz-copy-source": "/data/top"}),
    "CopyObject from public": ("PUT", "/data/copy", b"", {"x-amz-copy-source": "/public/page"}),
    "CreateMultipartUpload": ("POST", "/data/home/{user}/other?uploads"),
    "UploadPart": ("PUT", "/data/home/{user}/large?partNumber=1&uploadId={upload}", b"x"),
    "ListParts": ("GET", "/data/home/{user}/large?uploadId={upload}"),
    "GetObject public": ("GET", "/public/page"),
    "ListObjects public": ("GET", "/public?list-type=2"),
    "CreateBucket": ("PUT", "/new-{user}", b"", PUBLIC),
    "CreateBucket locked": ("PUT", "/new-locked-{user}", b"", {"x-amz-bucket-object-lock-enabled": "true"}),
    "PutObject in new bucket": ("PUT", "/new-{user}/file", b"x"),
    "AbortMultipartUpload": ("DELETE", "/data/home/{user}/large?uploadId={upload}"),
    "DeleteObject": ("DELETE", "/data/new"),
    "DeleteObject own": ("DELETE", "/data/home/{user}/file"),
    "DeleteObjects": ("POST", "/data?delete", b"<Delete><Object><Key>copy</Key></Object></Delete>"),
    "DeleteObjects version": ("POST", "/data?delete", b"<Delete><Object><Key>home/{user}/file</Key>"
                              b"<VersionId>{second}</VersionId></Object></Delete>"),
    "DeleteObject version": ("DELETE", "/data/home/{user}/file?versionId={version}"),
    "DeleteObject retained": ("DELETE", "/locked/{user}?versionId={retained}", b"",
                              {"x-amz-bypass-governance-retention": "true"}),
    "DeleteBucketPolicy": ("DELETE", "/data?policy"),
    "DeleteBucket": ("DELETE", "/data"),
}


def send(client, method, target, body=b"", headers=None, **values):
    body = body.decode().format(**values).encode() if values else body
    digest = {"Content-MD5": base64.b64encode(hashlib.md5(body).digest()).decode()} if body else {}
    return client.send(method, target.format(**values), body, {**digest, **(headers or {})})


def outcome(name, reply):
    # MinIO answers the deletion of a locked version with InvalidRequest.
    if reply.status == 403 or re.search(b"<Code>(AccessDenied|NoSuchBucket)<|is WORM protected", reply.body):
        return "denied"
    assert reply.status < 300 or reply.status in (404, 409), (name, reply)
    if name == "ListBuckets":
        return " ".join(sorted(set(re.findall("<Name>(.*?)<", reply.body.decode())) & {"data", "locked", "public"}))
    return "allowed"


def outcomes(root):
    """By user and request."""
    public = policy(allow("GetObject ListBucket", "public public/*", Principal={"AWS": ["*"]}))
    for request in (("PUT", "/data"), ("PUT", "/data?versioning", VERSIONING), ("PUT", "/public"),
                    ("PUT", "/locked", b"", {"x-amz-bucket-object-lock-enabled": "true"}),
                    ("PUT", "/public?policy", json.dumps(public).encode()), ("PUT", "/public/page", b"x"),
                    ("PUT", "/data/top", b"x", {"x-amz-tagging": "a=b"})):
        assert send(root, *request).status < 300, request
    clients = {user: root.add_user(user, *policies) for user, policies in POLICIES.items()}
    root.call("PUT", "update-group-members", {"group": "paused", "members": ["in-disabled-group"]})
    root.call("PUT", "set-group-status", group="paused", status="disabled")
    for name in KEY_POLICIES:
        clients[f"root-key-{name}"] = root.add_key(policy=POLICIES[name][0])
        clients[f"user-key-{name}"] = root.add_key(policy=POLICIES[name][0], targetUser="readwrite")
    found = {}
    for user, client in clients.items():
        writes = [(f"/data/home/{user}/file", {})] * 2 + [(f"/locked/{user}", LOCK)]
        version, second, retained = (send(root, "PUT", path, b"x", headers).headers["x-amz-version-id"]
                                     for path, headers in writes)
        upload = re.search("<UploadId>(.*?)<", root.send("POST", f"/data/home/{user}/large?uploads").body.decode())[1]
        for name, request in REQUESTS.items():
            reply = send(client, *request, user=user, version=version, second=second, retained=retained, upload=upload)
            found[user, name] = outcome(name, reply)
        for name, path in (("anonymous read", f"/data/home/{user}/published"), ("anonymous list", f"/new-{user}")):
            found[user, name] = "allowed" if http_status(root.url, path) == 200 else "denied"
    return found


@needs("minio")
class SameRightsTest(AdminCase):

    def test_ballast_allows_what_minio_allows(self):
        minio = outcomes(Store(type(self)).start_minio().root)
        ballast = outcomes(Store(type(self)).start_ballast().root)
        minio.update(dict.fromkeys(DENIED_ONLY_BY_BALLAST, "denied"))
        differences = [f"{user}, {name}: MinIO {minio[user, name]}, Ballast {result}"
                       for (user, name), result in ballast.items() if result != minio[user, name]]
        self.assertFalse(differences, "\n".join(differences))


if __name__ == "__main__":
    unittest.main()
