# SPDX-License-Identifier: Apache-2.0
"""The features that gather their results from all groups of masters, compared with a model.

`write` adds a round of changes, and leaves events, replication and deleted objects pending, so that these are in the
shards while they migrate. `check` lets them arrive, and compares everything that any round has written."""

import collections
import contextlib
import hashlib
import random
import time
from typing import NamedTuple
from urllib.parse import unquote_plus

from botocore.exceptions import ClientError

from hosts import Network
from machines_case import FOUNDER
from receiver import Receiver, rule, subscribe
from s3_load import ACCESS_KEY, SECRET_KEY, s3_client

VERSIONED, UNDONE, LIMITED = "versioned", "undone", "limited"
KEYS = sorted(f"dir{number % 9}/key{number}" for number in range(32))  # enough for every group to own some
PAGE = {"PageSize": 7}
QUOTA_OBJECT_BYTES = 1000


class Version(NamedTuple):
    id: str
    data: bytes | None  # None: a delete marker


def etag(data):
    return f'"{hashlib.md5(data).hexdigest()}"'


def listed(s3, operation, element, **parameters):
    pages = s3.get_paginator(operation).paginate(**parameters, PaginationConfig=PAGE)
    return [item for page in pages for item in page.get(element, [])]


class SpanningFeatures:
    """`case` is a MachinesCase, `remote` a machine for the second store, and `machine` any one of the cluster."""

    def __init__(self, case, machine, remote):
        self.case, self.remote = case, remote
        self.rng = random.Random(1)
        self.versions = {key: [] for key in KEYS}  # newest first
        self.views = {}  # by bucket name, the objects that it shows
        self.events = set()
        self.snapshot_unix_ms = 0  # of the latest round, after its changes
        self.deleted, self.restored = {}, {}
        self.receiver = Receiver(address=(Network.CLIENTS, 0))
        case.addClassCleanup(self.receiver.__exit__)
        remote.start(env=FOUNDER)
        with contextlib.closing(s3_client(machine)) as s3:
            for bucket in (VERSIONED, UNDONE, LIMITED):
                s3.create_bucket(Bucket=bucket)
            s3.put_bucket_versioning(Bucket=VERSIONED, VersioningConfiguration={"Status": "Enabled"})
            machine.output("ballast", "webhook", "add", "receiver", self.receiver.url)
            subscribe(s3, VERSIONED, rule("receiver"))
            for key in KEYS:
                s3.put_object(Bucket=LIMITED, Key=key, Body=bytes(QUOTA_OBJECT_BYTES))
        machine.output("ballast", "bucket", "quota", LIMITED, str(QUOTA_OBJECT_BYTES * (len(KEYS) + 1) - 1))
        machine.output("ballast", "bucket", "undo", UNDONE, "1d")
        (machine.home / "secret").write_text(SECRET_KEY)
        machine.output("ballast", "destination", "add", "remote", remote.url, "--key", ACCESS_KEY,
                       "--secret-file", "secret")
        machine.output("ballast", "replicate", "add", VERSIONED, "remote")

    def content(self):
        """Stored in the metadata or in a chunk."""
        return self.rng.randbytes(self.rng.choice((100, 10_000)))

    def current(self):
        return {key: versions[0].data for key, versions in self.versions.items() if versions[0].data is not None}

    def write(self, machine):
        self.receiver.respond_with(503)
        self.remote.stop()
        name = f"round{len(self.versions[KEYS[0]])}"
        with contextlib.closing(s3_client(machine)) as s3:
            for key, versions in self.versions.items():
                if versions and versions[0].data is not None and self.rng.random() < 0.2:
                    data, event = None, "s3:ObjectRemoved:DeleteMarkerCreated"
                    response = s3.delete_object(Bucket=VERSIONED, Key=key)
                else:
                    data, event = self.content(), "s3:ObjectCreated:Put"
                    response = s3.put_object(Bucket=VERSIONED, Key=key, Body=data)
                versions.insert(0, Version(response["VersionId"], data))
                self.events.add((event, key, response["VersionId"]))
            self.snapshot_unix_ms = int(machine.query("snapshot", "create", VERSIONED, name)["created_unix_ms"])
            seconds, ms = divmod(self.snapshot_unix_ms, 1000)
            now = f"{time.strftime('%Y%m%dt%H%M%S', time.gmtime(seconds))}{ms:03}"
            for view in (f"{VERSIONED}--snap-{name}", f"{VERSIONED}--at-{now}z"):
                self.views[view] = self.current()
            self.deleted = {f"{name}/{key}": self.content() for key in KEYS}
            for key, data in self.deleted.items():
                s3.put_object(Bucket=UNDONE, Key=key, Body=data)
                s3.delete_object(Bucket=UNDONE, Key=key)

    def check_pending(self, machine):
        """Between `write` and `resume_deliveries`, the backlogs of all groups add up to the round."""
        target, = machine.query("replicate", "status", VERSIONED)["targets"]
        self.case.assertEqual(int(target["pending_keys"]), len(KEYS))
        self.case.assertLess(int(target.get("complete_unix_ms") or 0), self.snapshot_unix_ms)
        webhook, = machine.query("webhook", "list")["webhooks"]
        # Those of the previous round that were not acknowledged in time are still queued, too.
        self.case.assertGreaterEqual(int(webhook["backlog_events"]), len(KEYS))

    def resume_deliveries(self):
        self.receiver.respond_with(200)
        self.remote.start()

    def check(self, machine):
        """Call `resume_deliveries` first."""
        with contextlib.closing(s3_client(machine)) as s3:
            self.check_versions(s3, same_ids=True)
            for view, objects in self.views.items():
                self.check_objects(s3, view, objects)
            self.check_quota(s3, machine)
            self.check_objects(s3, UNDONE, self.restored)
            machine.output("ballast", "undelete", UNDONE)
            self.restored |= self.deleted
            self.check_objects(s3, UNDONE, self.restored)
        self.case.wait_for("all events have arrived", lambda: self.events - self.received(), lambda left: not left)
        self.case.assertEqual(self.received(), self.events)
        machine.output("ballast", "replicate", "wait", VERSIONED, "--limit", "200s")
        with contextlib.closing(s3_client(self.remote)) as s3:
            self.check_versions(s3, same_ids=False)

    def received(self):
        return {(record["eventName"], unquote_plus(record["s3"]["object"]["key"]), record["s3"]["object"]["versionId"])
                for record in self.receiver.records()}

    def check_objects(self, s3, bucket, objects):
        self.case.assertEqual(
            [(item["Key"], item["ETag"]) for item in listed(s3, "list_objects_v2", "Contents", Bucket=bucket)],
            [(key, etag(data)) for key, data in sorted(objects.items())], bucket)
        self.case.assertEqual(
            [item["Prefix"] for item in listed(s3, "list_objects_v2", "CommonPrefixes", Bucket=bucket, Delimiter="/")],
            sorted({key[:key.index("/") + 1] for key in objects}), bucket)
        for key, data in objects.items():
            self.case.assertTrue(s3.get_object(Bucket=bucket, Key=key)["Body"].read() == data, f"{bucket}/{key}")

    def check_versions(self, s3, same_ids):
        """A copy in another store has other version ids."""
        self.check_objects(s3, VERSIONED, self.current())
        entries = [(key, version) for key, versions in self.versions.items() for version in versions]
        stored = [(key, version) for key, version in entries if version.data is not None]
        found = listed(s3, "list_object_versions", "Versions", Bucket=VERSIONED)
        self.case.assertEqual([item["Key"] for item in found], [key for key, _ in stored])
        for item, (key, version) in zip(found, stored):
            if same_ids:
                self.case.assertEqual(item["VersionId"], version.id, key)
            body = s3.get_object(Bucket=VERSIONED, Key=key, VersionId=item["VersionId"])["Body"]
            self.case.assertTrue(body.read() == version.data, f"{key}, version {version.id}")
        markers = listed(s3, "list_object_versions", "DeleteMarkers", Bucket=VERSIONED)
        self.case.assertEqual(collections.Counter(item["Key"] for item in markers),
                              collections.Counter(key for key, version in entries if version.data is None))

    def check_quota(self, s3, machine):
        """One more object exceeds it only if every group's are counted, and a small one only if any count twice."""
        usage = machine.query("bucket", "usage", LIMITED)["buckets"][0]
        self.case.assertEqual((int(usage["objects"]), int(usage["used_bytes"])),
                              (len(KEYS), len(KEYS) * QUOTA_OBJECT_BYTES))
        with self.case.assertRaisesRegex(ClientError, "QuotaExceeded"):
            s3.put_object(Bucket=LIMITED, Key="more", Body=bytes(QUOTA_OBJECT_BYTES))
        s3.put_object(Bucket=LIMITED, Key="more", Body=b"small")
        s3.delete_object(Bucket=LIMITED, Key="more")
