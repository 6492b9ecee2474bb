# SPDX-License-Identifier: Apache-2.0
"""The differences that remain. Each row has the name of one in docs/s3/minio_differences.md."""

import re
from typing import Callable, NamedTuple

from observations import outcome
from steps import CONVERSION

# What Ballast may send beside MinIO's headers and elements: Amazon's, and its own.
ADDITIONS = re.compile(
    r"accept-ranges|allow|cache-control|content-(range|type)|etag|expires|last-modified|server|strict-transport-.*"
    r"|x-(content-type-options|minio-error-desc|ratelimit-.*|xss-.*)|x-amz-(ballast-.*|bucket-region|checksum-.*|id-2"
    r"|copy-source-version-id|expiration|request-id|server-side-encryption.*|transition-.*|website-.*)|Error.*"
    r"|.*/(Checksum\w+|BucketRegion|AssumedRoleUser/.*|(Owner|Initiator|Grantee)/.*|NextVersionIdMarker|ObjectSize)")


def is_addition(fact, step, facts):
    """Amazon names versions and delete markers in more responses than MinIO does."""
    names_version = re.match(r"x-amz-version-id|x-amz-delete-marker|DeleteResult/.*/DeleteMarker", fact)
    return bool(ADDITIONS.fullmatch(fact)) or bool(names_version) and (
        not succeeds(facts) or "?" in step.operation or step.operation.startswith("Delete") or facts[fact] == "null")


def minio_says(difference, *codes):
    return difference.fact == "outcome" and outcome(difference.minio)[4:] in codes


def ballast_says(difference, *codes):
    return difference.fact == "outcome" and outcome(difference.ballast)[4:] in codes


def succeeds(facts):
    return facts["status"] < "400"


def values(step):
    return dict(step.headers + step.query)


def written_keys(difference):
    return {step.key.lstrip("/").replace("${filename}", "b") for step in difference.steps
            if step.method in ("PUT", "POST") and step.key}


def is_name_refused(d):
    return minio_says(d, "InvalidBucketName", "XMinioInvalidObjectName", "XMinioInvalidResourceName") or (
        "//" in d.step.key and d.step.operation.endswith("?tagging")) or (
        "\x01" in str(d.step.body) and minio_says(d, "MalformedXML")) or (
        d.step.operation == "DeleteObjects" and "XMinioInvalidObjectName" in d.minio.values())


def is_setting_refused(d):
    name, given = d.step.operation, values(d.step)
    return (minio_says(d, "InvalidStorageClass", "MetadataTooLarge", "EntityTooSmall", "NotImplemented")
            or succeeds(d.ballast) and d.fact == "outcome" and (
                name in ("PUT ?lifecycle", "PUT ?object-lock", "PUT ?versioning", "PUT ?tagging", "DELETE ?replication")
                or name.startswith("UploadPart") and minio_says(d, "InvalidArgument")
                or name == "PUT object?tagging" and not str(d.step.body).isascii()
                or name == "CopyObject" and minio_says(d, "InvalidRequest")
                or name == "CompleteMultipartUpload" and minio_says(d, "NoSuchUpload")
                or given.get("continuation-token") == "" or " " in given.get("x-amz-object-attributes", ""))
            or d.fact == "ListPartsResult/StorageClass" or " " in given.get("range", ""))


def is_signature_refused(d):
    step = d.step
    if step.operation == "DeleteObjects" and any(name.endswith("Error/Code") for name in d.minio):
        return step.flaw == "stray token" or step.signature == "v2 url"
    return d.fact == "outcome" and not succeeds(d.minio) and (
        step.flaw in ("stray token", "other service", "absent header signed")
        or step.signature == "v2 url" and minio_says(d, "AuthorizationQueryParametersError")
        or step.operation == "PostObject" and step.caller == "anonymous"
        or step.operation == "AssumeRole" and step.caller == "service")


def is_unsigned_header(d):
    """MinIO applies it. Ballast leaves it out, or refuses the request."""
    matter = ("x-amz-meta-", "x-amz-copy-source", "x-amz-tagging", "x-amz-acl")
    if any(name.startswith(matter) for name, _ in d.step.unsigned) and d.step.signature != "v4 form":
        return d.fact == "outcome"
    return False


def has_unsigned_tags(d):
    return "tag" in d.fact.lower() and any(name == "x-amz-tagging" for step in d.steps for name, _ in step.unsigned)


def is_unchecked_signature(d):
    refused = ballast_says(d, "AccessDenied", "SignatureDoesNotMatch", "InvalidAccessKeyId", "RequestTimeTooSkewed",
                           "AuthorizationQueryParametersError", "MissingFields", "MalformedDate")
    return refused and bool(d.step.flaw or d.step.unsigned) and (
        d.step.signature == "v4 trailer" or d.step.operation == "DeleteObjects")


def is_policy_for_all(d):
    has_policy = any(step.operation == "PUT ?policy" for step in d.steps[:-1])
    denies = d.fact == "outcome" and "403" in (d.minio["status"], d.ballast["status"])
    applies = d.step.caller != "anonymous" or d.step.operation == "GetObjectAttributes"
    return has_policy and applies and not d.step.flaw and (
        denies or d.step.operation == "DeleteObjects" and any("Error" in name for name in {*d.minio, *d.ballast}))


def is_early_answer(d):
    """To a caller without the right, MinIO tells whether the object exists, lists the versions, or counts the tags."""
    if d.fact == "x-amz-tagging-count" and d.step.caller in ("anonymous", "reader"):
        return d.fact not in d.ballast
    return d.step.caller in ("anonymous", "reader") and ballast_says(d, "AccessDenied") and (
        not succeeds(d.minio) or d.step.operation == "ListObjectVersions")


def is_condition(d):
    conditions = [value for name, value in d.step.headers if "if-" in name]
    is_plain_read = len(conditions) == 1 and d.step.method in ("GET", "HEAD") and not re.search('W/|", ', conditions[0])
    if d.fact in ("etag", "last-modified", "x-amz-version-id"):
        return d.step.method in ("PUT", "POST") and d.minio["status"] == "412"
    return d.fact == "outcome" and (
        bool(conditions) and (not is_plain_read or "x-amz-delete-marker" in d.ballast or "if-range" in values(d.step))
        or "x-amz-expected-bucket-owner" in values(d.step))


def is_ignored_parameter(d):
    name, given = d.step.operation, values(d.step)
    as_on_bucket = minio_says(d, "BucketAlreadyOwnedByYou", "BucketNotEmpty", "AccessDenied") or succeeds(d.minio)
    unknown = ("ownershipControls publicAccessBlock website location policyStatus requestPayment inventory metrics "
               "logging accelerate").split()
    return (name.startswith(("PUT ?", "DELETE ?")) and name.partition("?")[2] in unknown and name != "DELETE ?website"
            and d.fact == "outcome" and as_on_bucket
            or "versionId" in given and (name.endswith("object?acl") or "x-minio-force-delete" in given)
            or name == "GetObjectAttributes" and "x-amz-delete-marker" in d.ballast and succeeds(d.minio))


def is_hidden_key(d):
    keys = written_keys(d)
    return d.step.operation.startswith("ListObject") and d.fact != "outcome" and any(
        other.startswith(key.rstrip("/") + "/") and other != key for key in keys for other in keys)


def is_upload_listing(d):
    if d.step.operation == "ListParts":
        return "part-number-marker" in values(d.step) and d.fact != "outcome" and not any(
            "/Part/" in one for one in d.ballast)
    prefix = values(d.step).get("prefix")
    keys = {value for facts in (d.minio, d.ballast) for name, value in facts.items() if name.endswith("/Key")}
    return d.step.operation == "ListMultipartUploads" and (d.fact != "outcome" or succeeds(d.minio)) and (
        keys != {prefix} or len(d.step.query) > 2)


def is_other_etag(d):
    is_copied = "-" in d.ballast.get(d.fact, "") and any("Copy" in step.operation for step in d.steps)
    if minio_says(d, "PreconditionFailed") and "if-match" in values(d.step):
        return any("aws:kms" in values(step).values() for step in d.steps)
    if d.fact == "location":
        return d.step.operation == "PostObject" and bool(re.search('etag="[0-9a-f]{96}"', d.minio.get(d.fact, "")))
    return "etag" in d.fact.lower() and d.fact in d.ballast and (
        is_copied or any("aws:kms" in values(step).values() for step in d.steps))


def is_empty_prefix(d):
    if d.fact.endswith(("/IsTruncated", "/NextMarker")) and values(d.step).get("delimiter", "/") not in ("", "/"):
        return d.minio.get("ListBucketResult/IsTruncated") == "true"
    deletes = any(step.operation.startswith("DeleteObject") for step in d.steps)
    repeats = "marker" in values(d.step) and values(d.step).get("delimiter") != "/"
    is_listing = d.step.operation in ("ListObjects", "ListObjectsV2") and d.fact != "outcome"
    return (deletes or repeats) and is_listing and any(
        "CommonPrefixes" in name and value not in d.ballast.values() for name, value in d.minio.items())


def is_unversioned_directory(d):
    return d.step.key.endswith("/") and d.fact in ("x-amz-version-id", "x-amz-delete-marker", "location")


def has_long_key(d):
    is_left_out = CONVERSION in d.steps and any(len(key) > 1024 for key in written_keys(d))
    return is_left_out or ballast_says(d, "KeyTooLongError")


def is_left_out_by_conversion(d):
    return CONVERSION in d.steps and (
        ballast_says(d, "NoSuchUpload") or d.fact.lower().replace("-", "").endswith("storageclass")
        or d.minio.get(d.fact) in ("null", "OFF")
        or d.fact.startswith("ListMultipartUploadsResult/Upload") and d.fact not in d.ballast
        or d.step.operation == "GET ?tagging" and not any("/Tag" in fact and "Key" in fact for fact in d.minio)
        or d.step.operation == "GET object?legal-hold" and ballast_says(d, "NoSuchObjectLockConfiguration"))


def is_plain_upload(d):
    if d.step.operation == "CopyObject" and succeeds(d.minio) and ballast_says(d, "InvalidRequest"):
        return any("x-amz-server-side-encryption" in values(step) for step in d.steps[:-1])
    return d.step.operation == "CompleteMultipartUpload" and ballast_says(d, "InvalidRequest") and any(
        step.operation == "PUT ?encryption" for step in d.steps)


def is_detail_of_error(d):
    step = d.step
    is_key = d.fact in ("Error/Key", "Error/BucketName", "Error/Resource") and (
        "\x01" in step.key or step.key.startswith("/") and "NoSuchBucket" in outcome(d.minio)
        or "%01" in str(step.headers) or step.operation == "DeleteObjects"
        or "Copy" in step.operation and outcome(d.minio)[4:] not in ("NoSuchKey", "NoSuchVersion"))
    is_type = d.fact == "content-type" and (not succeeds(d.minio) or step.operation.endswith("?acl"))
    is_header = (d.fact in ("x-amz-server-side-encryption", "x-amz-tagging-count") and d.minio["status"] == "416"
                 or d.fact.startswith("x-minio-error-") and step.operation == "GET ?policyStatus")
    return is_key or is_type or is_header or d.fact in ("cache-control", "expires") and d.minio["status"] == "412"


def has_two_faults(d):
    statuses = {d.minio["status"], d.ballast["status"]}
    if d.fact != "outcome" or succeeds(d.minio) or succeeds(d.ballast):
        return False
    if d.minio["status"] == "426":  # an admin path with another method, and without rights
        return d.ballast["status"] == "403"
    if d.step.flaw == "unknown scheme" or d.step.flaw and ballast_says(d, "NotImplemented"):
        return True
    return (d.lacks_target or d.step.operation == "PUT ?replication") and (
        "404" in statuses and not ballast_says(d, "AccessDenied") or "403" not in statuses)


class Row(NamedTuple):
    name: str
    applies: Callable
    diverges: bool = False  # the stores have different states afterward, even if both have succeeded


ROWS = (
    Row("Names", is_name_refused),
    Row("Limits and settings", is_setting_refused),
    Row("Signatures", is_signature_refused, diverges=True),
    Row("Unsigned headers", lambda d: is_unsigned_header(d) or has_unsigned_tags(d), diverges=True),
    Row("Unchecked signatures", is_unchecked_signature),
    Row("Bucket policies", is_policy_for_all, diverges=True),
    Row("Callers without rights", lambda d: is_early_answer(d) or d.step.path == "/crossdomain.xml"),
    Row("Policy status", lambda d: d.fact == "PolicyStatus/IsPublic"),
    Row("Conditions", is_condition),
    Row("Ignored parameters", is_ignored_parameter, diverges=True),
    Row("Keys below keys", is_hidden_key),
    Row("Keys that end in a slash", is_unversioned_directory, diverges=True),
    Row("Empty prefixes", is_empty_prefix),
    Row("Long keys", has_long_key, diverges=True),
    Row("Default encryption", is_plain_upload),
    Row("Lists of uploads", is_upload_listing),
    Row("ETags", is_other_etag),
    Row("Details of errors", is_detail_of_error),
    Row("Two faults", lambda d: has_two_faults(d) or minio_says(d, "InternalError")),
    Row("Missing operations", lambda d: "/Internal/" in d.fact),
    Row("Conversion", is_left_out_by_conversion),
    Row("Deleted buckets", lambda d: d.lacks_target and succeeds(d.minio) and (
        d.step.operation.startswith("PUT ?") or values(d.step).get("max-keys") == "0")),
)


def accepted_as(difference):
    return next((row for row in ROWS if row.applies(difference)), None)
