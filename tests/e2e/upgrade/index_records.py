# SPDX-License-Identifier: Apache-2.0
"""Chunk indexes, change markers, large records and the erasure setting `compact` in a fixture's store."""

import re
import unittest

from chunk_replicas import replicas
from cluster_case import poll_until
from fixture_store import FixtureStore, content_of

DISKS = 4
NAMES = ("before-the-snapshot", "after-the-snapshot")
# Of each kind of key. The last chunks that are written get a new container and a file.
SIZES = {"replicas": 300_000, "fragments": (1 << 20) + 4097}
LAST_SIZES = {"last/record": 200_000, "last/file": (1 << 20) + 1}
# With less than 16 MiB in unsealed containers, a start would scan them in spite of the index.
PADDING = b"x" * (9 << 20)


def stored_handles(store: FixtureStore) -> list[set[str]]:
    return [set(replicas(directory)) for directory in sorted(store.folder.glob("disk?/chunkserver"))]


def write(store: FixtureStore, name: str) -> None:
    store.ballast("protection", name, "--erasure", "compact")
    store.ballast("settings", "--grace", "1s")
    store.write(f"padding/{name}", PADDING, "--replicas", DISKS, "--chunk-size", "512KiB")
    for kind, size in SIZES.items():
        store.write(f"{kind}/{name}", content_of(f"{kind}/{name}", size))
    store.write("deleted", content_of("deleted", 100_000), "--replicas", DISKS)
    handle = store.query("explain", "deleted")["chunks"][0]["handle"]
    store.ballast("rm", "deleted")
    poll_until(lambda: all(handle not in handles for handles in stored_handles(store)), 60, "the record stays")


def kill_with_markers(store: FixtureStore) -> None:
    """Ends the server before it has saved its last writes to the indexes."""
    for _ in range(10):
        store.stop()
        store.serve()
        for key, size in LAST_SIZES.items():
            store.write(key, content_of(key, size), "--replicas", DISKS)
        store.kill_process("ballastd")
        if {path.stem for path in store.folder.glob("disk1/chunkserver/changes/*")} == {"container", "file"}:
            return
    raise SystemExit("the indexes were always saved first")


def check(case: unittest.TestCase, store: FixtureStore) -> None:
    rules = {rule["bucket"]: rule["erasure"] for rule in store.query("protection")["rules"]}
    case.assertEqual(rules, dict.fromkeys(("", *NAMES), "compact"))
    sizes = {f"{kind}/{name}": size for kind, size in SIZES.items() for name in NAMES} | LAST_SIZES
    for key, size in sizes.items():
        case.assertTrue(store.read(key) == content_of(key, size), key)
    for name in NAMES:
        case.assertTrue(store.read(f"padding/{name}") == PADDING, name)
        chunk, = store.query("explain", f"fragments/{name}")["chunks"]
        case.assertEqual((chunk["data_fragments"], chunk["parity_fragments"]), (2, 2), name)


def check_start(case: unittest.TestCase, store: FixtureStore, fixture: str, from_index: bool) -> None:
    """Each disk starts with exactly the chunks that its files have."""
    store.unpack(fixture)
    expected = sorted((str(len(handles)), str(int(from_index))) for handles in stored_handles(store))
    if not from_index:
        for index in store.folder.glob("disk?/chunkserver/index"):
            index.unlink()
    store.add_arguments("ballastd", "--verbose")
    store.serve()

    def starts() -> list[tuple[str, str]]:
        return sorted(re.findall(r"recovery\.done chunks=(\d+) .* from_index=(\w+)", store.log("ballastd")))
    poll_until(lambda: len(starts()) >= len(expected), 20, "a disk has not started")
    case.assertEqual(starts(), expected)
    check(case, store)
