# SPDX-License-Identifier: Apache-2.0
"""Webhooks, notification rules and queued events: writes them into a fixture's store, and checks them."""

import contextlib

from cluster_case import poll_until
from fixture_store import HOST, S3_PORT
from receiver import Receiver, rule, subscribe

NAMES = ("before-the-snapshot", "after-the-snapshot")
ADDRESS = HOST, S3_PORT - 1
QUEUED = [("s3:ObjectCreated:Put", "in/k"), ("s3:ObjectCreated:Copy", "in/k"),
          ("s3:ObjectRemoved:DeleteMarkerCreated", "in/k")]


def backlog(store):
    return sum(webhook["backlog_events"] for webhook in store.query("webhook", "list")["webhooks"])


def write(store, name):
    """A webhook and a bucket with this name, one event that was delivered, and QUEUED."""
    s3, at = store.s3(), {"Bucket": name, "Key": "in/k"}
    store.path("token").write_text(name)
    store.ballast("webhook", "add", name, "http://%s:%d/" % ADDRESS, "--token-file", store.path("token"))
    s3.create_bucket(Bucket=name)
    s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
    subscribe(s3, name, rule(name, prefix="in/"))
    before = backlog(store)
    with Receiver(address=ADDRESS) as receiver:
        receiver.respond = lambda body: 200 if body["Key"].endswith("/delivered") else 400
        s3.put_object(Bucket=name, Key="in/delivered")
        poll_until(lambda: backlog(store) == before, 10, "the event is not acknowledged")
        s3.put_object(**at, Body=b"12345", Metadata={"camera": "x100"})
        s3.copy_object(**at, CopySource=at)
        s3.delete_object(**at)


def check(case, store):
    case.assertEqual(backlog(store), len(NAMES) * len(QUEUED))
    with contextlib.closing(store.s3()) as s3:
        for name in NAMES:
            s3.put_object(Bucket=name, Key="out/k")
            s3.put_object(Bucket=name, Key="in/k")
    store.stop()  # ends the backoff
    with Receiver(address=ADDRESS) as receiver:
        store.serve()
        poll_until(lambda: backlog(store) == 0, 10, "events stay queued")
        events = list(zip(receiver.summary(0), (record["s3"] for record in receiver.records())))
    case.assertEqual({headers["Authorization"] for _, headers in receiver.attempts},
                     {f"Bearer {name}" for name in NAMES})
    for name in NAMES:
        summary, objects = zip(*((event, s3["object"]) for event, s3 in events if s3["bucket"]["name"] == name))
        case.assertEqual(list(summary), [*QUEUED, QUEUED[0]])
        case.assertEqual((objects[1]["size"], objects[1]["userMetadata"]["X-Amz-Meta-Camera"]), (5, "x100"))
        case.assertLess(objects[2]["sequencer"], objects[3]["sequencer"])
