# SPDX-License-Identifier: Apache-2.0
"""A copy made under `ballast hold`, with settings and a replica's ACL: writes them into a fixture, and checks them."""

import contextlib
import json
import shutil

NAMES = ("before-the-snapshot", "after-the-snapshot")
DISKS = ("disk1", "disk2")
REPLICA = {"x-amz-ballast-replica": "0123456789abcdef-1-5000", "x-amz-ballast-modified-ms": "5000"}


def write(store, name):
    s3 = store.s3()
    s3.create_bucket(Bucket=name)
    store.ballast("bucket", "compression", name, "off")
    store.ballast("user", "create", name)
    for subject in ("bucket", "user"):
        store.ballast(subject, "limit", name, "--requests", 1234)
    headers = {**REPLICA, "x-amz-ballast-entries": f"x-amz-acl-owner={name}&x-amz-acl-grants=[{name}%3DREAD_ACP]"}
    s3.meta.events.register("before-call.s3", lambda params, **_: params["headers"].update(headers))
    s3.put_object(Bucket=name, Key="replica", Body=b"x")
    store.ballast("clock", "--confirm")


def replace_by_held_copy(store):
    """Stops the store. The copy also has the files of a write during the hold."""
    held = store.path("held")
    held.mkdir()
    store.ballast("hold", "--", "sh", "-ec", 'echo x | "$0" --cluster "$1" put - late; shift; cp -a "$@"',
                  store.binaries / "ballast", store.shardctl, *map(store.path, DISKS), held)
    store.stop()
    for disk in DISKS:
        shutil.rmtree(store.path(disk))
        (held / disk).rename(store.path(disk))
    held.rmdir()


def promote(store, name, **fields):
    """Adds the fields that a promotion writes."""
    key = f".ballast/s3/buckets/{name}"
    level, record = store.read(key).decode().split("\n", 1)
    store.write(key, f"{level}\n{json.dumps({**json.loads(record), 'promoted': True, **fields})}".encode())


def check(case, store):
    case.assertEqual(store.ballast("ls", "late").stdout, "")
    s3 = case.enterContext(contextlib.closing(store.s3()))
    for name in NAMES:
        case.assertEqual(store.query("bucket", "compression", name)["compression"], "off")
        for subject in ("bucket", "user"):
            case.assertEqual(store.query(subject, "limit", name)["limits"]["requests_per_second"], 1234)
    known, namesake = (s3.get_object_acl(Bucket=name, Key="replica") for name in NAMES)
    case.assertEqual((known["Owner"]["DisplayName"], [grant["Permission"] for grant in known["Grants"]]),
                     (NAMES[0], ["READ_ACP"]))
    case.assertNotEqual(namesake["Owner"].get("DisplayName"), NAMES[1])
    s3.create_bucket(Bucket="new")
    case.assertEqual(s3.put_object(Bucket="new", Key="k")["ServerSideEncryption"], "aws:kms")
