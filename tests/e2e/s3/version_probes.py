# SPDX-License-Identifier: Apache-2.0
"""Probes for versioning, object lock and the lifecycle rules for versions."""

import datetime

from access_probes import OWNER
from botocore_model import FUTURE
from bucket_fixture import OBJECTS, RETENTION
from cluster_case import poll_until
from member_probes import modified


def old_id(t):
    return t.fixture.old_id


def current_id(t):
    return t.fixture.current_id


def old_source(t):
    return f"{t.fixture.name}/k?versionId={t.fixture.old_id}"


def _versions(t, key):
    """The IDs of the key's versions, newest first, and then those of its delete markers."""
    listed = t.call("ListObjectVersions", Prefix=key).output
    return [one["VersionId"] for one in listed.get("Versions", []) + listed.get("DeleteMarkers", [])]


def _deletes(t, version_id, bypass=False):
    response = t.send_as(OWNER, "DELETE", f"/{t.bucket()}/k", {"versionId": version_id},
                         {"x-amz-bypass-governance-retention": str(bypass).lower()})
    t.case.assertIn(response.status, (204, 403), response.body)
    return response.status == 204


# Versions.

def versioning_status(t):
    t.accepts("Enabled")
    kept = t.call("PutObject", Body=b"kept").output["VersionId"]
    t.case.assertEqual(t.call("GetObject", VersionId="null").body, OBJECTS["k"])
    t.accepts("Suspended")
    t.case.assertEqual(t.call("GetBucketVersioning").output["Status"], "Suspended")
    t.call("PutObject", Body=b"new")
    t.case.assertEqual(_versions(t, "k"), ["null", kept])


def unknown_version(t):
    """The ID of another key's version selects nothing, and neither does "null"."""
    for version_id in (t.call("HeadObject", Key="source").output["VersionId"], "null"):
        t.rejects(version_id, [404])


def reads_old(write, member, value):
    """After `write` has changed the noncurrent version, only a read with its ID shows the change."""
    def probe(t):
        before = t.accepts(None).body
        t.call(write, VersionId=old_id(t), **{member: value})
        t.case.assertEqual(t.accepts(None).body, before)
        read = t.accepts(old_id).output
        if member == "AccessControlPolicy":
            t.case.assertCountEqual([one["Permission"] for one in read["Grants"]],
                                    [one["Permission"] for one in value["Grants"]])
        else:
            t.case.assertEqual(read[member], value)
    return probe


# Locks.

def enables_lock(value):
    def probe(t):
        t.accepts(value)
        bucket = t.bucket()
        t.case.assertEqual(t.call("GetBucketVersioning", Bucket=bucket).output.get("Status"),
                           "Enabled" if value else None)
        held = t.send_as(OWNER, "PUT", f"/{bucket}/k", None, {"x-amz-object-lock-legal-hold": "ON"})
        t.case.assertEqual(held.code, None if value else "InvalidRequest")
        if value:
            t.case.assertFalse(_deletes(t, held.headers["x-amz-version-id"]))
    return probe


def locks(value, **others):
    """The new version reports the lock and cannot be deleted, unless the value is "OFF"."""
    def probe(t):
        stored, expected = t.stored(t.accepts(value, **others)).output, {t.member: value, **others}
        t.case.assertEqual({name: one for name, one in stored.items() if name.startswith("ObjectLock")}, expected)
        t.case.assertEqual(_deletes(t, stored["VersionId"]), value == "OFF")
    return probe


def retained_until(t, result):
    return t.call("GetObjectRetention").output["Retention"]["RetainUntilDate"]


def bypasses_governance(t):
    earlier = FUTURE.replace(year=2050)
    request = {"DeleteObject": {"VersionId": current_id(t)},
               "DeleteObjects": {"Delete": {"Objects": [{"Key": "k", "VersionId": current_id(t)}]}},
               "PutObjectRetention": {"Retention": {**RETENTION, "RetainUntilDate": earlier}}}[t.operation]
    for value in (None, False):
        t.rejects(value, ["AccessDenied"], **request)
    result = t.accepts(True, **request)
    if t.operation == "PutObjectRetention":
        t.case.assertEqual(retained_until(t, result), earlier)
    else:
        t.case.assertEqual(_versions(t, "k"), [old_id(t)])


def retention_mode(t):
    t.rejects("COMPLIANCE", ["AccessDenied"])  # Changing the mode needs the bypass.
    t.accepts("GOVERNANCE", VersionId=old_id(t))
    t.case.assertEqual([_deletes(t, old_id(t), bypass) for bypass in (False, True)], [False, True])


def legal_hold(t):
    for status in ("ON", "OFF"):
        t.accepts(status)
        t.case.assertEqual(t.call("GetObjectLegalHold").output["LegalHold"], {"Status": status})
        t.case.assertEqual(_deletes(t, current_id(t), bypass=True), status == "OFF")


def default_mode(t):
    t.accepts("COMPLIANCE")
    rule = t.call("GetObjectLockConfiguration").output["ObjectLockConfiguration"]["Rule"]
    t.case.assertEqual(rule["DefaultRetention"]["Mode"], "COMPLIANCE")
    t.accepts("GOVERNANCE")
    version_id = t.call("PutObject", Body=b"new").output["VersionId"]
    t.case.assertEqual([_deletes(t, version_id, bypass) for bypass in (False, True)], [False, True])


def retains_by_default(value, days):
    def probe(t):
        t.accepts(value, {"Mode": "GOVERNANCE"})
        t.call("PutObject", Body=b"new")
        head = t.call("HeadObject").output
        t.case.assertAlmostEqual(head["ObjectLockRetainUntilDate"] - head["LastModified"],
                                 datetime.timedelta(days=days), delta=datetime.timedelta(minutes=10))
    return probe


# Lifecycle.

def _write_earlier(t, key, days):
    """Adds a version that is this much older than "k", as an import does, and returns its ID."""
    modified_ms = int(modified("k")(t).timestamp() - days * 86400) * 1000
    response = t.send_as(OWNER, "PUT", f"/{t.bucket()}/{key}", None, {"x-amz-ballast-modified-ms": modified_ms})
    return response.headers["x-amz-version-id"]


def sweeps(value, kept, siblings=None):
    """Of a current version and three that became noncurrent 10, 20 and 30 days ago, the newest `kept` stay."""
    def probe(t):
        t.accepts(value, siblings)
        written = [_write_earlier(t, "aged", days) for days in (40, 30, 20, 10)][::-1]
        t.case.start_sweep()
        poll_until(lambda: written[-1] not in _versions(t, "aged") and len(_versions(t, "aged")) <= kept, 10,
                   "the noncurrent versions stay")
        t.case.assertEqual(_versions(t, "aged"), written[:kept])
    return probe


def removes_sole_markers(t):
    for key in ("k", "sole"):
        t.call("DeleteObject", Key=key)
    before = _versions(t, "k")
    t.case.assertEqual((len(before), len(_versions(t, "sole"))), (3, 1))
    t.accepts(True, {})
    t.case.start_sweep()
    poll_until(lambda: not _versions(t, "sole"), 10, "the marker stays")
    t.case.assertEqual(_versions(t, "k"), before)
