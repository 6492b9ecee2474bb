# SPDX-License-Identifier: Apache-2.0
"""Deleted entries, snapshots and a replication backlog: writes them into a fixture's store, and checks them."""

import contextlib

from chunk_replicas import replicas
from cluster_case import poll_until
from fixture_store import ADMIN_KEY, HOST, S3_PORT, content_of

NAMES = ("before", "after")
SIZES = {"inline": 100, "chunked": 9000}


def status(store, bucket):
    return store.query("replicate", "status", bucket)["targets"][0]


def history(s3, bucket):
    """The entries of the key "k", oldest first: a version's content, or None for a marker."""
    listed = s3.list_object_versions(Bucket=bucket)
    entries = [(one["VersionId"], s3.get_object(Bucket=bucket, Key="k", VersionId=one["VersionId"])["Body"].read())
               for one in listed.get("Versions", [])]
    entries += [(one["VersionId"], None) for one in listed.get("DeleteMarkers", [])]
    return [content for _, content in sorted(entries)]


def set_rule(s3, bucket, state):
    configuration = s3.get_bucket_replication(Bucket=bucket)["ReplicationConfiguration"]
    configuration["Rules"][0]["Status"] = state
    s3.put_bucket_replication(Bucket=bucket, ReplicationConfiguration=configuration)


def write(store, name):
    """Three buckets. The copy is in the same store, and its rule is disabled while the backlog forms."""
    s3, plain, versioned = store.s3(), f"{name}-plain", f"{name}-versioned"
    for bucket in (plain, versioned):
        s3.create_bucket(Bucket=bucket)
    store.ballast("bucket", "undo", plain, "366d")
    for key, size in SIZES.items():
        s3.put_object(Bucket=plain, Key=key, Body=content_of(key, size), Metadata={"camera": "x100"})
        s3.delete_object(Bucket=plain, Key=key)

    s3.put_bucket_versioning(Bucket=versioned, VersioningConfiguration={"Status": "Enabled"})
    store.path("secret").write_text(ADMIN_KEY[1])
    store.ballast("destination", "add", name, f"http://{HOST}:{S3_PORT}", "--key", ADMIN_KEY[0], "--secret-file",
                  store.path("secret"))
    store.ballast("replicate", "add", versioned, f"{name}/{name}-copy")
    at = {"Bucket": versioned, "Key": "k"}
    s3.put_object(**at, Body=b"delivered")
    store.ballast("snapshot", "create", versioned, "kept")
    removed = s3.delete_object(**at)["VersionId"]
    store.ballast("replicate", "wait", versioned)
    set_rule(s3, versioned, "Disabled")
    store.stop()  # no worker has the earlier rule any more
    store.serve()
    s3.delete_object(**at, VersionId=removed)
    s3.put_object(**at, Body=b"pending")
    s3.delete_object(**at)
    if history(s3, f"{name}-copy") != [b"delivered", None]:
        raise SystemExit("the backlog was delivered")


def check(case, store, name):
    s3 = case.enterContext(contextlib.closing(store.s3()))
    plain, versioned = f"{name}-plain", f"{name}-versioned"
    store.ballast("undelete", plain)
    for key, size in SIZES.items():
        restored = s3.get_object(Bucket=plain, Key=key)
        case.assertEqual((restored["Body"].read(), restored["Metadata"]), (content_of(key, size), {"camera": "x100"}))
    case.assertEqual(s3.get_object(Bucket=f"{versioned}--snap-kept", Key="k")["Body"].read(), b"delivered")

    case.assertEqual(history(s3, f"{name}-copy"), [b"delivered", None])
    set_rule(s3, versioned, "Enabled")
    poll_until(lambda: status(store, versioned)["state"] == "complete", 60, "the backlog stays")
    case.assertEqual(history(s3, f"{name}-copy"), [b"delivered", b"pending", None])


def delete_with_one_copy(store, name):
    store.ballast("settings", "--min-replicas", 1, "--default-replicas", 1)
    s3 = store.s3()
    s3.create_bucket(Bucket=name)
    store.ballast("bucket", "undo", name, "366d")
    s3.put_object(Bucket=name, Key="deleted", Body=content_of(name, SIZES["chunked"]))
    s3.delete_object(Bucket=name, Key="deleted")


def copies_of_deleted(store, name):
    content = content_of(name, SIZES["chunked"])
    return sum(replica.path.read_bytes().startswith(content, replica.offset)
               for disk in store.folder.glob("disk?") for replica in replicas(disk / "chunkserver").values())


def raise_copies(store):
    """Only a logged command gives the deleted objects a second copy."""
    store.ballast("settings", "--default-replicas", 2)
    poll_until(lambda: all(copies_of_deleted(store, name) == 2 for name in NAMES), 60, "they keep one copy")


def check_copies(case, store):
    s3 = case.enterContext(contextlib.closing(store.s3()))
    for name in NAMES:
        case.assertEqual(copies_of_deleted(store, name), 2)
        store.ballast("undelete", name)
        case.assertTrue(s3.get_object(Bucket=name, Key="deleted")["Body"].read() == content_of(name, SIZES["chunked"]))
