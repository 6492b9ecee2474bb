# SPDX-License-Identifier: Apache-2.0
"""Probes for SSE-S3, SSE-C and default encryption."""

import base64
import json

from bucket_fixture import OBJECTS
from member_probes import UNCHANGED, checksum

_SECRET = b"only with the key"


def _key_members(key, prefix=""):
    return {f"{prefix}SSECustomerAlgorithm": "AES256", f"{prefix}SSECustomerKey": base64.b64encode(key).decode(),
            f"{prefix}SSECustomerKeyMD5": checksum("MD5", key)}


CUSTOMER_KEY, SOURCE_KEY = _key_members(b"1" * 32), _key_members(b"1" * 32, "CopySource")
_OTHER_KEY = b"2" * 32


def algorithm(t, result):
    """That of the new object. Its bytes in the cluster are the plaintext only if it reports none."""
    stored = t.stored(result)
    name = stored.output.get("ServerSideEncryption")
    usage = t.case.cluster.ballast("stat", f"{t.bucket()}/k", "--json").stdout
    t.case.assertEqual(json.loads(usage)["size_bytes"], len(stored.body), usage)
    t.case.assertEqual("x-ballast-encryption" in usage, name is not None, usage)
    return name


def encrypts_by_default(t):
    request = t.request(UNCHANGED, ExpectedBucketOwner="ballast", ChecksumAlgorithm="SHA256")
    rule = "<BucketKeyEnabled>true</BucketKeyEnabled></Rule>"
    request["body"] = body = request["body"].replace(b"</Rule>", rule.encode())
    request["headers"].update({"Content-MD5": checksum("MD5", body), "x-amz-checksum-sha256": checksum("SHA256", body)})
    t.case.assertEqual(t.send(request).status, 200)
    t.case.assertEqual(t.call("GetBucketEncryption").output["ServerSideEncryptionConfiguration"]["Rules"],
                       [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}, "BucketKeyEnabled": True}])
    t.case.assertEqual(algorithm(t, t.call("PutObject", Body=_SECRET)), "AES256")
    t.call("DeleteBucketEncryption")
    t.case.assertIsNone(algorithm(t, t.call("PutObject", Body=_SECRET)))


def _rejects_wrong_member(t, key, **others):
    """The member is missing, or contradicts the other two."""
    wrong = {**_key_members(_OTHER_KEY), "SSECustomerAlgorithm": "AES128"}
    with t.unchanged():
        for value in (None, wrong[t.member.removeprefix("CopySource")]):
            t.rejects(value, [400], **key, **others)


def encrypts_with_customer_key(t):
    _rejects_wrong_member(t, CUSTOMER_KEY)
    if t.member != "SSECustomerKey":  # Its probe shows the effect of all three members.
        return
    stored = t.stored(t.accepts(UNCHANGED, **CUSTOMER_KEY), **CUSTOMER_KEY)
    t.case.assertEqual(stored.body, OBJECTS["source"] if t.operation == "CopyObject" else b"new")
    t.case.assertEqual(stored.output["SSECustomerKeyMD5"], CUSTOMER_KEY["SSECustomerKeyMD5"])
    for key in ({}, _key_members(_OTHER_KEY)):
        read = t.client.serialize("GetObject", {"Bucket": t.bucket(), "Key": "k", **key})
        t.case.assertEqual(t.client.send("GetObject", read).status, 400)


def needs_customer_key(t):
    """An operation on an SSE-C object or upload succeeds with its key and no other."""
    if "UploadId" in t.client.model.operation_model(t.operation).input_shape.members:
        target = {"UploadId": t.call("CreateMultipartUpload", **CUSTOMER_KEY).output["UploadId"]}
        sent = t.call("UploadPart", **target, PartNumber=1, Body=_SECRET, **CUSTOMER_KEY)
        if t.operation == "CompleteMultipartUpload":
            target["MultipartUpload"] = {"Parts": [{"PartNumber": 1, "ETag": sent.output["ETag"]}]}
    else:
        target = {}
        t.call("PutObject", Body=_SECRET, **CUSTOMER_KEY)
    _rejects_wrong_member(t, CUSTOMER_KEY, **target)
    if t.member != "SSECustomerKey":
        return
    t.rejects(UNCHANGED, [400], **_key_members(_OTHER_KEY), **target)
    if t.operation not in ("ListParts", "CompleteMultipartUpload"):  # They need the key only for checksums.
        t.rejects(UNCHANGED, [400], **target)
    result = t.accepts(UNCHANGED, **CUSTOMER_KEY, **target)
    if t.operation == "ListParts":
        return t.case.assertEqual([one["Size"] for one in result.output["Parts"]], [len(_SECRET)])
    if t.operation.startswith("UploadPart"):
        etag = result.output.get("CopyPartResult", result.output)["ETag"]
        t.call("CompleteMultipartUpload", **target, MultipartUpload={"Parts": [{"PartNumber": 3, "ETag": etag}]})
    t.case.assertEqual(t.call("GetObject", **CUSTOMER_KEY).body,
                       {"UploadPart": b"new", "UploadPartCopy": OBJECTS["source"]}.get(t.operation, _SECRET))


def needs_source_key(t):
    t.call("PutObject", Key="source", Body=_SECRET, **CUSTOMER_KEY)
    _rejects_wrong_member(t, SOURCE_KEY)
    if t.member != "CopySourceSSECustomerKey":
        return
    for key in ({}, _key_members(_OTHER_KEY, "CopySource")):
        t.rejects(UNCHANGED, [400], **key)
    result = t.accepts(UNCHANGED, **SOURCE_KEY)
    if t.operation == "UploadPartCopy":
        t.call("CompleteMultipartUpload", UploadId=t.fixture.upload_id, MultipartUpload={"Parts": [
            {"PartNumber": 3, "ETag": result.output["CopyPartResult"]["ETag"]}]})
    t.case.assertEqual(t.call("GetObject").body, _SECRET)
