# SPDX-License-Identifier: Apache-2.0
"""What switches leave in a store that was source and copy: writes it into a fixture, and checks it."""

import contextlib
import os
import subprocess
import tempfile

from cluster_case import poll_until
from fixture_store import ADMIN_KEY, FIRST_PORT, HOST, S3_PORT, content_of

NAMES = ("before", "after")
PEER_KEY = ("fixturepeer", "fixture-peer-secret")
PEER_CLUSTER, PEER_S3 = (f"{HOST}:{FIRST_PORT + offset}" for offset in (10, 30))
URL = f"http://{HOST}:{S3_PORT}"


def keys_of(name):
    return {f"{name}/inline": 100, f"{name}/chunked": 9000, f"without-a-bucket-{name}": 9000}


def at_peer(store, *arguments, check=True):
    return subprocess.run([store.binaries / "ballast", "--cluster", PEER_CLUSTER, *arguments], check=check)


def key_flags(store, key):
    store.path("secret").write_text(key[1])
    return "--key", key[0], "--secret-file", store.path("secret")


@contextlib.contextmanager
def peer(store):
    """Runs the store's copy. Afterwards the store has its report, and a bucket's deletion that it cannot send."""
    environment = {**os.environ, "BALLASTD_ACCESS_KEY": PEER_KEY[0], "BALLASTD_SECRET_KEY": PEER_KEY[1],
                   "BALLASTD_CONSOLE_ADDRESS": f"{HOST}:0"}
    with tempfile.TemporaryDirectory() as disk, subprocess.Popen(
            [store.binaries / "ballastd", disk, "--listen", PEER_S3, "--cluster-address", PEER_CLUSTER],
            env=environment) as process:
        try:
            poll_until(lambda: at_peer(store, "bucket", "create", "own", check=False).returncode == 0, 60, "no peer")
            store.ballast("destination", "add", "peer", f"http://{PEER_S3}", *key_flags(store, PEER_KEY),
                          "--allow-plaintext")
            store.ballast("replicate", "add", "--all", "peer")
            store.s3().create_bucket(Bucket="unsent")
            yield
            at_peer(store, "destination", "add", "home", URL, *key_flags(store, ADMIN_KEY))
            at_peer(store, "replicate", "add", "own", "home/reported")
            at_peer(store, "replicate", "wait", "own")
            store.ballast("replicate", "wait", timeout=120)
            store.ballast("replicate", "verify", timeout=120)
        finally:
            process.kill()
    store.s3().delete_bucket(Bucket="unsent")


def write(store, name):
    """The peer deletes objects while it has the writes."""
    store.s3().create_bucket(Bucket=name)
    for key, size in keys_of(name).items():
        store.write(key, content_of(key, size))
    store.ballast("replicate", "wait", timeout=120)
    store.ballast("replicate", "switch", *key_flags(store, PEER_KEY), "--url", URL, timeout=120)
    at_peer(store, "rm", *keys_of(name))
    at_peer(store, "replicate", "wait")
    store.ballast("replicate", "return", *key_flags(store, PEER_KEY), timeout=120)


def check(case, store):
    status = store.query("replicate", "status")
    case.assertEqual([(one["source_bucket"], "complete_unix_ms" in one) for one in status["sources"]], [("own", True)])
    case.assertEqual((status["promoted"], status["retained_objects"]), (True, 6))
    case.assertNotRegex(store.ballast("status", "--json", check=False).stdout, "RECORD_UNREADABLE|SWITCH_UNFINISHED")
    store.ballast("free")
    for target in (*NAMES, ".unbucketed"):
        store.ballast("undelete", target)
    for name in NAMES:
        for key, size in keys_of(name).items():
            case.assertTrue(store.read(key) == content_of(key, size), key)
