# SPDX-License-Identifier: Apache-2.0
"""Forks with a whiteout, a copied object and tags that their parent has changed: writes them into a fixture, and
checks them."""

import contextlib

NAMES = ("forks-before-the-snapshot", "forks-after-the-snapshot")
KEYS = ("deleted", "inherited", "removed", "replaced", "tagged")


def tag(s3, bucket, key, value, **version):
    s3.put_object_tagging(Bucket=bucket, Key=key, Tagging={"TagSet": [{"Key": "by", "Value": value}]}, **version)


def write(store, name):
    s3, fork = store.s3(), f"{name}-fork"
    s3.create_bucket(Bucket=name)
    for key in KEYS:
        s3.put_object(Bucket=name, Key=key, Body=key.encode() * 1000, Tagging="by=upload")
    store.ballast("bucket", "fork", name, fork, "--enable-versioning")
    tag(s3, name, "inherited", "parent")
    s3.delete_object(Bucket=name, Key="inherited")
    s3.delete_object(Bucket=fork, Key="deleted")
    s3.delete_object(Bucket=fork, Key="removed", VersionId="null")
    s3.put_object(Bucket=fork, Key="replaced", Body=b"new")
    tag(s3, fork, "replaced", "fork", VersionId="null")
    tag(s3, fork, "tagged", "fork")


def check(case, store):
    s3 = case.enterContext(contextlib.closing(store.s3()))
    for fork in (f"{name}-fork" for name in NAMES):
        for detached in (False, True):
            if detached:
                store.ballast("bucket", "detach", fork)
            case.assertEqual([one["Key"] for one in s3.list_objects_v2(Bucket=fork)["Contents"]],
                             ["inherited", "replaced", "tagged"])
            versions = s3.list_object_versions(Bucket=fork)
            case.assertEqual([one["Key"] for one in versions["DeleteMarkers"]], ["deleted"])
            tags = {}
            for key in (one["Key"] for one in versions["Versions"] if one["VersionId"] == "null"):
                version = {"Bucket": fork, "Key": key, "VersionId": "null"}
                case.assertEqual(s3.get_object(**version)["Body"].read(), key.encode() * 1000)
                tags[key] = s3.get_object_tagging(**version)["TagSet"][0]["Value"]
            case.assertEqual(tags, {"deleted": "upload", "inherited": "upload", "replaced": "fork", "tagged": "fork"})
