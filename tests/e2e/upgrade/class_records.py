# SPDX-License-Identifier: Apache-2.0
"""Labels, storage classes and objects in them: writes them into a fixture, and checks them."""

import contextlib
import random

from cluster_case import poll_until

NAMES = ("classes-before-the-snapshot", "classes-after-the-snapshot")
SIZES = {"small": 10_000, "large": 1 << 20}


def content(key):
    return random.Random(key).randbytes(SIZES[key.split("-")[0]])


def classes(store):
    return {one["definition"]["name"]: one for one in store.query("class", "list")["classes"]}


def write(store, name):
    s3 = store.s3()
    store.ballast("disk", "label", "cold", store.path("disk2"))
    store.ballast("class", "set", "STANDARD_IA", "--label", "cold", "--survive", "0")
    store.ballast("class", "set", "REDUCED_REDUNDANCY", "--expendable")
    s3.create_bucket(Bucket=name)
    store.ballast("bucket", "class", name, "STANDARD_IA")
    s3.put_object(Bucket=name, Key="small", Body=content("small"))
    s3.put_object(Bucket=name, Key="small-scratch", Body=content("small-scratch"), StorageClass="REDUCED_REDUNDANCY")
    s3.put_object(Bucket=name, Key="small-aged", Body=content("small-aged"), StorageClass="STANDARD")
    s3.put_bucket_lifecycle_configuration(Bucket=name, LifecycleConfiguration={"Rules": [
        {"Status": "Enabled", "Filter": {"And": {"Prefix": "small-aged", "ObjectSizeGreaterThan": 1}},
         "Transitions": [{"Days": 0, "StorageClass": "STANDARD_IA"}]}]})
    expected = 2 * SIZES["small"] * (NAMES.index(name) + 1)
    poll_until(lambda: classes(store)["STANDARD_IA"]["stored_bytes"] == expected, 30, "the transition")
    poll_until(lambda: store.ballast("fsck", check=False).returncode == 0, 30, "the surplus copies are gone")


def check(case, store):
    s3 = case.enterContext(contextlib.closing(store.s3()))
    found = classes(store)
    case.assertEqual(found["STANDARD_IA"]["definition"]["label"], "cold")
    case.assertTrue(found["REDUCED_REDUNDANCY"]["definition"]["expendable"])
    case.assertEqual([found[name]["stored_bytes"] for name in ("STANDARD_IA", "REDUCED_REDUNDANCY")],
                     [4 * SIZES["small"], 2 * SIZES["small"]])
    case.assertIn({"label": "cold", "disks": 1}, store.query("class", "list")["labels"])
    for name in NAMES:
        s3.put_object(Bucket=name, Key="large", Body=content("large"))
        listed = {one["Key"]: one["StorageClass"] for one in s3.list_objects_v2(Bucket=name)["Contents"]}
        case.assertEqual(listed, {"large": "STANDARD_IA", "small": "STANDARD_IA", "small-aged": "STANDARD_IA",
                                  "small-scratch": "REDUCED_REDUNDANCY"})
        for key in listed:
            case.assertTrue(s3.get_object(Bucket=name, Key=key)["Body"].read() == content(key), key)
