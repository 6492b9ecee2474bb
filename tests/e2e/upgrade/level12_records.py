# SPDX-License-Identifier: Apache-2.0
"""Events in the database, and the report of a failing job: writes them into a fixture's store, and checks them."""

import json
import subprocess

import level6_records
from cluster_case import poll_until
from fixture_store import HOST
from system_records import fields_of

BUCKET_RECORD, REPORTS = ".ballast/s3/buckets/empty", ".ballast/job_reports/"


def failing_keys(store):
    return [webhook["failing_keys"] for webhook in store.query("webhook", "list")["webhooks"]]


def reports(store):
    return [json.loads(line)["key"] for line in store.ballast("ls", REPORTS, "--json").stdout.splitlines()]


def write_events(store, name):
    level6_records.write(store, name)
    poll_until(lambda: all(failing_keys(store)), 10, "the failure is not recorded")


def write_job_report(store):
    """Kills an s3gateway while its lifecycle job fails on a bucket's record."""
    record = store.read(BUCKET_RECORD)
    store.write(BUCKET_RECORD, json.dumps({**fields_of(record), "rules_pending": True, "notification": "<"}).encode())
    with subprocess.Popen([store.binaries / "s3gateway", "--cluster", store.shardctl, "--listen", f"{HOST}:0",
                           "--lifecycle-interval", "20ms"], stderr=subprocess.DEVNULL) as gateway:
        try:
            poll_until(lambda: reports(store), 30, "no report")
        finally:
            gateway.kill()
    store.write(BUCKET_RECORD, record)


def check(case, store):
    case.assertEqual(failing_keys(store), [1, 1])
    report, = reports(store)
    store.write(report, store.read(report))  # an old report is ignored
    poll_until(lambda: "the background job lifecycle" in store.ballast("status", "--json").stdout, 10, "no finding")
    level6_records.check(case, store)
