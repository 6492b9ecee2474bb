# SPDX-License-Identifier: Apache-2.0
"""Kept version ids, SSE-KMS, a wrapped sealing key and a write fence: writes them into a fixture, and checks them."""

import base64
import contextlib

from versioned_buckets import backdated
from write_fence import fence_as_moved, is_fenced

NAMES = ("before-the-snapshot", "after-the-snapshot")
KMS = {"MINIO_KMS_SECRET_KEY": "main-key:" + base64.b64encode(bytes(range(32))).decode()}
VERSION, MARKER = (f"5f1e0c52-7a0d-4c1b-9e57-00000000000{number}" for number in (1, 2))


def write(store, name):
    s3 = store.s3()
    s3.create_bucket(Bucket=name)
    s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
    s3.meta.events.register("before-sign.s3", lambda request, **_: request.headers.add_header(
        "x-amz-version-id", VERSION if request.method == "PUT" else MARKER))
    with backdated(s3, 1000):
        s3.put_object(Bucket=name, Key="k", Body=b"secret", ServerSideEncryption="aws:kms")
        s3.delete_object(Bucket=name, Key="k")
    revision = NAMES.index(name) + 1
    fence_as_moved(store, revision, *(f"fenced-{one}" for one in NAMES[:revision]))


def check(case, store, name):
    case.assertTrue(is_fenced(store, f"fenced-{name}/k"))
    with contextlib.closing(store.s3()) as s3:
        read = s3.get_object(Bucket=name, Key="k", VersionId=VERSION)
        case.assertEqual((read["ServerSideEncryption"], read["Body"].read()), ("aws:kms", b"secret"))
        s3.delete_object(Bucket=name, Key="k", VersionId=MARKER)
        case.assertEqual(s3.head_object(Bucket=name, Key="k")["VersionId"], VERSION)
