# SPDX-License-Identifier: Apache-2.0
"""Labelled fragments, a backup from before their conversion, and adopted stripes in a fixture's store."""

import shutil

from chunk_replicas import replicas
from cluster_case import poll_until
from fixture_store import content_of

KEYS = ("converted/first", "converted/second")
SIZE = (1 << 20) + 4097
BACKUP = "backups/before-the-conversion.backup"


def disks_of(store):
    return sorted(store.folder.glob("disk?"))


def stored_chunks(store):
    return {handle: replica for disk in disks_of(store) for handle, replica in replicas(disk / "chunkserver").items()}


def explain(store):
    return [store.query("explain", key)["chunks"][0] for key in KEYS]


def fragment_handles(store):
    return [[fragment["handle"] for fragment in chunk["fragments"]] for chunk in explain(store)]


def restore(store):
    """Starts the stopped store from the backup, and returns the restore's report once the stripes are adopted."""
    report = store.query("restore", store.path(BACKUP), *disks_of(store), "--force")
    store.serve()
    poll_until(lambda: all(fragment_handles(store)), 30, "the stripes are not adopted")
    return report


def write(store):
    """Converts replicated chunks after a backup, and restores that. The adoptions follow the restore's snapshot."""
    store.ballast("protection", "--erasure", "off")
    for key in KEYS:
        store.write(key, content_of(key, SIZE))
    replicated = {chunk["handle"] for chunk in explain(store)}
    store.path(BACKUP).parent.mkdir()
    store.ballast("backup", store.path(BACKUP))
    store.ballast("protection", "--erasure", "2+2", "--wait")
    poll_until(lambda: replicated.isdisjoint(stored_chunks(store)), 30, "the replicas are not deleted")
    converted = fragment_handles(store)
    store.stop()
    store.add_arguments("ballastd", "--erasure", "2+2")
    restore(store)
    if fragment_handles(store) != converted:
        raise SystemExit("the adopted stripes were converted again")
    for replaced in store.folder.glob("disk?/metadata.before-restore-*"):
        shutil.rmtree(replaced)


def check(case, store):
    for key, chunk in zip(KEYS, explain(store)):
        case.assertEqual((chunk["data_fragments"], chunk["parity_fragments"]), (2, 2), key)
        case.assertTrue(store.read(key) == content_of(key, SIZE), key)


def remove_first_data_fragments(store):
    """From a stopped store, so that only labels can identify the stripes. Returns how many there were."""
    beginnings = tuple(content_of(key, 2048) for key in KEYS)
    paths = [replica.path for replica in stored_chunks(store).values()
             if replica.path.read_bytes().startswith(beginnings, replica.offset)]
    for path in paths:
        path.unlink()
    return len(paths)
