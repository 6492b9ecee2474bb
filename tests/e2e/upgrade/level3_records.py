# SPDX-License-Identifier: Apache-2.0
"""Versions, locks, users, policies and encrypted objects: writes them into a fixture's store, and checks them."""

import datetime
import json

from botocore.exceptions import ClientError

NAMES = ("before-the-snapshot", "after-the-snapshot")
LOCKED_UNTIL = datetime.datetime(2100, 1, 1, tzinfo=datetime.timezone.utc)
CUSTOMER_KEY = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "a test key of thirty-two bytes.."}
OLD, NEW = b"old" * 3000, b"new"
PARTS = (b"first" * 3000, b"second")


def user_key(name):
    return f"key-{name}", "fixture-user-secret"


def write(store, name):
    """A user, and a bucket with the same name."""
    s3, at = store.s3(), {"Bucket": name, "Key": "k"}
    store.ballast("user", "create", name)
    store.ballast("key", "create", "--user", name, "--id", user_key(name)[0], "--secret", user_key(name)[1],
                  "--expires", "2100-01-01")
    s3.create_bucket(Bucket=name)
    s3.put_object(**at, Body=b"null")
    s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
    s3.put_object_lock_configuration(Bucket=name, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
    s3.put_bucket_encryption(Bucket=name, ServerSideEncryptionConfiguration={
        "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
    s3.put_object(**at, Body=OLD, ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=LOCKED_UNTIL)
    s3.delete_object(**at)
    s3.put_object(**at, Body=NEW)
    s3.put_object_legal_hold(**at, LegalHold={"Status": "ON"})
    s3.put_object(Bucket=name, Key="customer", Body=OLD, **CUSTOMER_KEY)
    store.ballast("encryption", "rotate")
    upload = {"Bucket": name, "Key": "parts"}
    upload["UploadId"] = s3.create_multipart_upload(**upload, GrantRead=f'id="{name}"')["UploadId"]
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [
        {"PartNumber": number, "ETag": s3.upload_part(**upload, PartNumber=number, Body=part)["ETag"]}
        for number, part in enumerate(PARTS, 1)]})
    s3.put_bucket_policy(Bucket=name, Policy=json.dumps({"Statement": {
        "Effect": "Allow", "Principal": {"AWS": name}, "Action": "s3:GetObject",
        "Resource": f"arn:aws:s3:::{name}/k"}}))
    store.ballast("bucket", "quota", name, "1GiB")


def check(case, store, name):
    s3, user, at = store.s3(), store.s3(user_key(name)), {"Bucket": name, "Key": "k"}
    case.addCleanup(s3.close)
    case.addCleanup(user.close)
    ids = [one["VersionId"] for one in s3.list_object_versions(Bucket=name, Prefix="k")["Versions"]]
    read = [s3.get_object(**at, VersionId=id_) for id_ in ids]
    case.assertEqual([(one["Body"].read(), one.get("ServerSideEncryption")) for one in read],
                     [(NEW, "AES256"), (OLD, "AES256"), (b"null", None)])
    case.assertEqual(read[1]["ObjectLockRetainUntilDate"], LOCKED_UNTIL)
    for id_, lock in zip(ids, ("legal hold", "compliance retention")):
        with case.assertRaisesRegex(ClientError, lock):
            s3.delete_object(**at, VersionId=id_)
    case.assertEqual(s3.get_object(Bucket=name, Key="customer", **CUSTOMER_KEY)["Body"].read(), OLD)
    case.assertEqual(user.get_object(**at)["Body"].read(), NEW)
    case.assertEqual(user.get_object(Bucket=name, Key="parts")["Body"].read(), b"".join(PARTS))
    with case.assertRaisesRegex(ClientError, "AccessDenied"):
        user.get_object(**at, VersionId=ids[1])
    usage = store.query("bucket", "usage", name)["buckets"][0]
    case.assertEqual([usage[field] for field in ("objects", "noncurrent_versions", "delete_markers", "quota_bytes")],
                     [3, 2, 1, 1 << 30])
    case.assertIn("VersionId", s3.put_object(**at, Body=b"added"))
