# SPDX-License-Identifier: Apache-2.0
"""Stripes, converted chunks and protection settings: writes them into a fixture's store, and checks them."""

import contextlib

from fixture_store import content_of

NAMES = ("before-the-snapshot", "after-the-snapshot")
SIZE = (1 << 20) + 4097
# The layout of each key's chunk, as data and parity fragments.
LAYOUTS = {"{}/converted": (2, 2), "{}/written": (2, 2), "stripes/{}": (4, 2), "replicated-again/{}": (0, 0)}


def write(store, name):
    """A bucket with this name and its own protection, and two objects outside it."""
    s3 = store.s3()
    s3.create_bucket(Bucket=name)
    s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
    for seed in ("noncurrent", f"{name}/converted"):
        s3.put_object(Bucket=name, Key="converted", Body=content_of(seed, SIZE))
    for key in (f"stripes/{name}", f"replicated-again/{name}"):
        store.write(key, content_of(key, SIZE))
    store.ballast("replicas", f"replicated-again/{name}", 3)
    store.ballast("protection", name, "--erasure", "2+2", "--wait")
    s3.put_object(Bucket=name, Key="written", Body=content_of(f"{name}/written", SIZE))


def check_layouts(case, store, name):
    for pattern, layout in LAYOUTS.items():
        chunk, = store.query("explain", pattern.format(name))["chunks"]
        case.assertEqual((chunk["data_fragments"], chunk["parity_fragments"]), layout, pattern)
    case.assertIn({"bucket": name, "survive": 2, "erasure": "2+2", "layout": "2+2"}, store.query("protection")["rules"])


def check_content(case, store, name):
    for key in (pattern.format(name) for pattern in LAYOUTS):
        case.assertTrue(store.read(key) == content_of(key, SIZE), key)
    with contextlib.closing(store.s3()) as s3:
        _, noncurrent = s3.list_object_versions(Bucket=name, Prefix="converted")["Versions"]
        read = s3.get_object(Bucket=name, Key="converted", VersionId=noncurrent["VersionId"])["Body"].read()
    case.assertTrue(read == content_of("noncurrent", SIZE))
