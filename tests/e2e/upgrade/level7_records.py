# SPDX-License-Identifier: Apache-2.0
"""Versions with imported times: writes them into a fixture's store, and checks them."""

import contextlib

from versioned_buckets import backdated

NAMES = ("before-the-snapshot", "after-the-snapshot")


def add_version(s3, name, unix_ms):
    with backdated(s3, unix_ms):
        s3.put_object(Bucket=name, Key="k", Body=str(unix_ms).encode())


def write(store, name):
    """A bucket with this name. Its key has an ordinary version, and then two imported ones."""
    s3 = store.s3()
    s3.create_bucket(Bucket=name)
    s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
    s3.put_object(Bucket=name, Key="k", Body=b"ordinary")
    add_version(s3, name, 1000)
    add_version(s3, name, 2000)


def check(case, store, name):
    with contextlib.closing(store.s3()) as s3:
        add_version(s3, name, 3000)
        ids = [version["VersionId"] for version in s3.list_object_versions(Bucket=name)["Versions"]]
    *imported, ordinary = (store.query("stat", f"{name}/k", "--version-id", id_) for id_ in ids[1:])
    case.assertEqual([entry["noncurrent_unix_ms"] for entry in imported], [3000, 2000])
    case.assertGreaterEqual(ordinary["noncurrent_unix_ms"], ordinary["modified_unix_ms"])
