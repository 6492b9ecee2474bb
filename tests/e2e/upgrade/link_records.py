# SPDX-License-Identifier: Apache-2.0
"""Linked chunk files and the digests of parts: writes them into a fixture, and checks them."""

import contextlib

NAMES = ("links-before-the-snapshot", "links-after-the-snapshot")
CONTENT = b"linked " * 160_000  # too long for a container


def in_one_part(s3, bucket, key, send):
    name = {"Bucket": bucket, "Key": key}
    name["UploadId"] = s3.create_multipart_upload(**name)["UploadId"]
    parts = [{"PartNumber": 1, "ETag": send(**name, PartNumber=1)}]
    return s3.complete_multipart_upload(**name, MultipartUpload={"Parts": parts})["ETag"]


def write(store, name):
    s3 = store.s3()
    s3.create_bucket(Bucket=name)
    store.ballast("bucket", "compression", name, "off")
    in_one_part(s3, name, "source", lambda **part: s3.upload_part(**part, Body=CONTENT)["ETag"])
    s3.copy_object(Bucket=name, Key="copy", CopySource=f"{name}/source")


def check(case, store):
    s3 = case.enterContext(contextlib.closing(store.s3()))
    case.assertEqual([path.stat().st_nlink for path in store.folder.glob("**/chunks/*/*.link")], [2] * 4)
    for name in NAMES:
        etag = in_one_part(s3, name, "again", lambda source=f"{name}/source", **part: s3.upload_part_copy(
            **part, CopySource=source)["CopyPartResult"]["ETag"])
        case.assertEqual(etag, s3.head_object(Bucket=name, Key="source")["ETag"])
        s3.delete_object(Bucket=name, Key="source")
        for key in ("copy", "again"):
            case.assertTrue(s3.get_object(Bucket=name, Key=key)["Body"].read() == CONTENT)
