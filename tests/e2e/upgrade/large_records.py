# SPDX-License-Identifier: Apache-2.0
"""System records above inline-bytes, and a backup from before their last change."""

import contextlib
import json
import shutil
import subprocess

from botocore.exceptions import ClientError

from cluster_case import poll_until

USER_KEY = ("fixtureuser", "fixture-user-secret")
BUCKET_RECORD, POLICY_RECORD = ".ballast/s3/buckets/big", ".ballast/s3/policies/long"
CORS = [{"AllowedMethods": ["GET"], "AllowedOrigins": [f"https://{rule}-{n}.{'a' * 200}.example" for n in range(35)]}
        for rule in range(10)]  # above 64 KiB
DENIAL = json.dumps({"Statement": [
    {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::big/secret"}]})


def put_policy(store, statements):
    store.path("policy.json").write_text(json.dumps({"Statement": [
        {"Sid": f"s{n}", "Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::big/*"}
        for n in range(statements)]}))
    store.ballast("policy", "create", "long", store.path("policy.json"))


def write(store):
    s3 = store.s3()
    s3.create_bucket(Bucket="big")
    s3.put_bucket_versioning(Bucket="big", VersioningConfiguration={"Status": "Enabled"})
    for key in ("open", "secret"):
        s3.put_object(Bucket="big", Key=key, Body=b"content")
    s3.put_bucket_policy(Bucket="big", Policy=DENIAL)
    s3.put_bucket_cors(Bucket="big", CORSConfiguration={"CORSRules": CORS})
    put_policy(store, 60)
    store.ballast("user", "create", "alice")
    store.ballast("policy", "attach", "long", "--user", "alice")
    store.ballast("key", "create", "--user", "alice", "--id", USER_KEY[0], "--secret", USER_KEY[1])
    store.path("backups").mkdir()
    store.ballast("backup", store.path("backups") / "before.backup")
    restore(store)  # which leaves the records in a snapshot
    for replaced in store.folder.glob("disk?/metadata.before-restore-*"):
        shutil.rmtree(replaced)
    put_policy(store, 61)
    store.ballast("bucket", "quota", "big", "1GiB")
    store.ballast("free")


def is_inline(store, key):
    return store.query("stat", key)["chunk_count"] == 0


def check_access(test, store):
    with contextlib.closing(store.s3(USER_KEY)) as user:
        test.assertEqual(user.get_object(Bucket="big", Key="open")["Body"].read(), b"content")
        with test.assertRaisesRegex(ClientError, "AccessDenied"):
            user.get_object(Bucket="big", Key="secret")


def check(test, store):
    poll_until(lambda: is_inline(store, BUCKET_RECORD) and is_inline(store, POLICY_RECORD), 60, "still in chunks")
    with contextlib.closing(store.s3()) as s3:
        test.assertTrue(s3.get_bucket_cors(Bucket="big")["CORSRules"] == CORS)
    check_access(test, store)


def restore(store, *flags):
    store.stop()
    report = subprocess.run([store.binaries / "ballast", "restore", "--force", *flags,
                             store.path("backups") / "before.backup", store.path("disk1"), store.path("disk2")],
                            check=True, capture_output=True, text=True).stdout
    store.serve()
    return report


def check_lost(test, store):
    """The backup of version 1.0 refers to chunks that are gone."""
    store.add_arguments("ballastd", "--buckets", "big")
    report = restore(store, "--drop-missing")
    test.assertIn("bucket 'big'\n  policy 'long'", report)
    s3 = test.enterContext(contextlib.closing(store.s3()))
    test.assertEqual([bucket["Name"] for bucket in s3.list_buckets()["Buckets"]], ["big", "empty", "photos"])
    for subject in ("bucket", "user", "key", "policy"):
        store.ballast(subject, "list")
    for key in (BUCKET_RECORD, POLICY_RECORD):
        poll_until(lambda: f"ballast record reset '{key}'" in store.ballast("status", "-v", check=False).stdout, 30,
                   "no finding")
        store.ballast("record", "reset", key)
    with test.assertRaisesRegex(ClientError, "AccessDenied"):
        s3.get_object(Bucket="big", Key="secret")
    put_policy(store, 1)
    s3.put_bucket_policy(Bucket="big", Policy=DENIAL)
    test.assertEqual(s3.get_bucket_versioning(Bucket="big")["Status"], "Enabled")
    check_access(test, store)
