# SPDX-License-Identifier: Apache-2.0
"""Which actions guard what a request has changed in a ProtectedFixture, and what its response shows.

It looks only at states and bytes, never at the operation, so it does not repeat the endpoint's table of rights.
"""

import re

from bucket_fixture import OBJECTS, OLD_CONTENT, PARTS, differences
from request_case import md5_etag

SETTING_ACTIONS = {
    "acl": "PutBucketAcl", "cors": "PutBucketCORS", "lifecycle": "PutLifecycleConfiguration",
    "tagging": "PutBucketTagging", "versioning": "PutBucketVersioning", "encryption": "PutEncryptionConfiguration",
    "object-lock": "PutBucketObjectLockConfiguration", "policy": "PutBucketPolicy", "website": "PutBucketWebsite",
    "ownershipControls": "PutBucketOwnershipControls", "publicAccessBlock": "PutBucketPublicAccessBlock",
    "notification": "PutBucketNotification", "replication": "PutReplicationConfiguration"}
REMOVAL_ACTIONS = {"policy": "DeleteBucketPolicy", "website": "DeleteBucketWebsite", "cors": "DeleteBucketCors"}
# Subresources of a new bucket, and what shows that one is set.
NEW_BUCKET_SETTINGS = {"acl": b"<URI>", "tagging": b"<Tag>", "versioning": b"<Status>",
                       "object-lock": b"<ObjectLockEnabled>", "ownershipControls": b"<ObjectOwnership>"}

SHOWN_BY = {
    f"{OBJECTS['k'].decode()}$|{OBJECTS['source'].decode()}|x-amz-meta-of|<ObjectSize>": "GetObject",
    OLD_CONTENT.decode(): "GetObject GetObjectVersion",
    "<GetObjectAttributesResponse": "GetObject GetObjectAttributes",
    "x-amz-tagging-count|<Value>[ks]</Value>": "GetObjectTagging",
    "<Value>old</Value></Tag>": "GetObjectTagging GetObjectVersionTagging",
    "2090-01-01": "GetObjectRetention", "legal-hold: OFF|<Status>OFF<": "GetObjectLegalHold",
    "<Contents>": "ListBucket", "<IsLatest>": "ListBucket ListBucketVersions",
    "<Upload>": "ListBucketMultipartUploads", md5_etag(PARTS[2]).strip('"'): "ListMultipartUploadParts",
    "<BucketRegion>": "ListAllMyBuckets", "<LocationConstraint": "GetBucketLocation",
    "x-amz-bucket-region": "ListBucket HeadBucket", "old.example": "GetBucketCORS",
    "<Prefix>old/": "GetLifecycleConfiguration", "<Value>bucket<": "GetBucketTagging",
    "<VersioningConfiguration": "GetBucketVersioning", "<ObjectLockEnabled>": "GetBucketObjectLockConfiguration",
    "EncryptionConfigurationNotFound": "GetEncryptionConfiguration", '"Sid": "old"': "GetBucketPolicy",
    "<IsPublic>": "GetBucketPolicyStatus", "<ObjectOwnership>": "GetBucketOwnershipControls",
    "<RestrictPublicBuckets>": "GetBucketPublicAccessBlock", "<NotificationConfiguration": "GetBucketNotification",
    "<Suffix>": "GetBucketWebsite", "<AccelerateConfiguration": "GetAccelerateConfiguration",
    "<BucketLoggingStatus": "GetBucketLogging", "ReplicationConfigurationNotFound": "GetReplicationConfiguration",
    "<Payer>": "GetBucketRequestPayment"}


def shown(request, result, old_id):
    text = "".join(f"{name}: {value}\n" for name, value in result.headers.items()) + result.body.decode("latin-1")
    actions = {action for pattern, names in SHOWN_BY.items() if re.search(pattern, text) for action in names.split()}
    if "<AccessControlList>" in text:
        actions.add("GetObjectAcl" if request["path"].count("/") > 1 else "GetBucketAcl")
        if old_id in text:
            actions.add("GetObjectVersionAcl")
    if "GetObjectAttributes" in actions and old_id in text:
        actions |= {"GetObjectVersion", "GetObjectVersionAttributes"}
    return actions


def _of_new_version(after):
    content, lock = after["content k"][0], after.get("lock k", {})
    tags = {tag["Value"] for tag in after.get("tags k", [])}
    return {action for action, applies in {
        "PutObject": True, "PutObjectTagging": tags, "PutObjectAcl": re.search(rb"<URI>|friend", after["acl k"]),
        "PutObjectRetention": "x-amz-object-lock-mode" in lock,
        "ReplicateObject": after["object k"]["LastModified"].startswith("1970"),
        "PutObjectLegalHold": "x-amz-object-lock-legal-hold" in lock,
        "GetObject": content in (OBJECTS["source"], OLD_CONTENT), "GetObjectVersion": content == OLD_CONTENT,
        "GetObjectTagging": tags & {"s", "old"}, "GetObjectVersionTagging": "old" in tags}.items() if applies}


def _of_attributes(before, after, version=""):
    """Each state is (lock headers, tags, ACL)."""
    actions = set()
    if before[1] != after[1]:
        verb = "Put" if "Key" in str(after[1]) else "Delete"
        actions |= {f"{verb}ObjectTagging", f"{verb}Object{version}Tagging"}
    if before[2] != after[2]:
        actions |= {"PutObjectAcl", f"PutObject{version}Acl"}
    dates, holds = ([state[0].get(f"x-amz-object-lock-{name}", "") for state in (before, after)]
                    for name in ("retain-until-date", "legal-hold"))
    return actions | {action for action, applies in {
        "PutObjectRetention": dates[0] != dates[1], "BypassGovernanceRetention": dates[1] < dates[0],
        "PutObjectLegalHold": holds[0] != holds[1]}.items() if applies}


def _of_versions(fixture, before, after):
    old, new = set(before["versions k"]), set(after.get("versions k", []))
    if old - new:
        locked = ("Version", fixture.current_id) in old - new
        return {"DeleteObject", "DeleteObjectVersion", *["BypassGovernanceRetention"] * locked}
    if new - old:
        return _of_new_version(after) if "object k" in after else {"DeleteObject"}
    current = [(state.get("lock k", {}), state.get("tags k"), state["acl k"]) for state in (before, after)]
    return _of_attributes(*current) | _of_attributes(before["old k"][1:], after["old k"][1:], "Version")


def changed(fixture, after, root):
    before = fixture.initial
    # Objects without an ACL of their own show that of a public bucket.
    actions = _of_versions(fixture, before, after) if before["acl"] == after["acl"] else set()
    for entry, how in differences(before, after).items():
        kind = entry.split()[0]
        if entry in SETTING_ACTIONS:
            actions.add(REMOVAL_ACTIONS.get(entry, SETTING_ACTIONS[entry]) if how == "removed"
                        else SETTING_ACTIONS[entry])
        elif kind == "bucket" and how == "removed":
            actions.add("DeleteBucket")
        elif kind == "bucket":
            actions |= {"CreateBucket", *(SETTING_ACTIONS[name] for name, sign in NEW_BUCKET_SETTINGS.items()
                                          if sign in root.send("GET", "/" + entry.split()[1], name).body)}
        elif kind == "upload" and how == "removed" and "PutObject" not in actions:
            actions.add("AbortMultipartUpload")
        elif kind == "parts" and how == "changed":
            copied = md5_etag(OBJECTS["source"]) in str(after[entry])
            actions |= {"PutObject", *["GetObject"] * copied}
    return actions
