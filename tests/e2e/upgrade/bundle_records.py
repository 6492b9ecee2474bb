# SPDX-License-Identifier: Apache-2.0
"""Bundles of compressed chunks in a fixture's store, with backups from before they were formed and re-formed."""

import hashlib
import shutil

from cluster_case import poll_until
from level8_records import disks_of

KEYS = ("bundled/before", "bundled/after")
CHUNKS = 8
BACKUPS = ("backups/replicated.backup", "backups/other-bundles.backup")


def text_of(key):
    """Shrinks to about a tenth."""
    return b"".join(hashlib.sha256(f"{key}{line}".encode()).hexdigest().encode().ljust(512, b".")
                    for line in range(CHUNKS * 128))


def put(store, key):
    store.write(key, text_of(key), "--chunk-size", "64KiB")


def is_bundled(store, key, profile):
    return all(chunk["standing"].startswith(f"member of the {profile} bundle") and len(chunk["replicas"]) == 1
               for chunk in store.query("explain", key)["chunks"])


def convert(store, profile, keys):
    store.ballast("protection", "--erasure", profile)
    poll_until(lambda: all(is_bundled(store, key, profile) for key in keys), 90, f"no bundles of {profile}")


def write_before_snapshot(store):
    store.ballast("protection", "--erasure", "off")
    put(store, KEYS[0])
    store.path("backups").mkdir()
    store.ballast("backup", store.path(BACKUPS[0]))
    convert(store, "2+2", KEYS[:1])
    store.ballast("backup", store.path(BACKUPS[1]))


def write_after_snapshot(store):
    put(store, KEYS[1])
    convert(store, "4+2", KEYS)


def check(case, store):
    for key in KEYS:
        case.assertTrue(is_bundled(store, key, "4+2"), key)
        case.assertLess(store.query("stat", key)["compressed_bytes"], len(text_of(key)) / 4)
        case.assertTrue(store.read(key) == text_of(key), key)


def check_restore(case, store, backup):
    """Of a stopped store, two of whose disks lose all chunks."""
    for disk in disks_of(store)[-2:]:
        shutil.rmtree(disk / "chunkserver/containers")
    report = store.query("restore", store.path(backup), *disks_of(store), "--force", "--drop-missing")
    case.assertNotIn(KEYS[0], report["missing_objects"])
    store.serve()
    poll_until(lambda: store.ballast("get", KEYS[0], store.path("restored"), check=False).returncode == 0, 30,
               "the object is not readable")
    case.assertTrue(store.path("restored").read_bytes() == text_of(KEYS[0]))
