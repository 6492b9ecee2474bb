# SPDX-License-Identifier: Apache-2.0
"""Versioned buckets with boto3: backdated writes, forks, and reading and emptying a whole bucket."""

import contextlib
import hashlib

SOURCE_HEADER = "x-tigris-fork-source-bucket"
VERSIONING = {"Status": "Enabled"}


@contextlib.contextmanager
def sending_header(client, name, value):
    """With every request of the client, from any thread."""
    def add_header(request, **_):
        request.headers[name] = value

    client.meta.events.register("before-sign.s3", add_header)
    try:
        yield client
    finally:
        client.meta.events.unregister("before-sign.s3", add_header)


def backdated(client, unix_ms):
    """Makes the client send the modification time of its writes, as an import does."""
    return sending_header(client, "x-amz-ballast-modified-ms", str(unix_ms))


def create_parent(s3, bucket, objects):
    """A versioned bucket with {key: bytes}. Returns the version ids by key."""
    s3.create_bucket(Bucket=bucket)
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration=VERSIONING)
    return {key: s3.put_object(Bucket=bucket, Key=key, Body=data)["VersionId"] for key, data in objects.items()}


def create_fork(s3, parent, name):
    with sending_header(s3, SOURCE_HEADER, parent):
        s3.create_bucket(Bucket=name)


def parent_of(s3, bucket):
    """None if it is no fork."""
    return s3.head_bucket(Bucket=bucket)["ResponseMetadata"]["HTTPHeaders"].get(SOURCE_HEADER)


def listed(s3, operation, *elements, **arguments):
    pages = s3.get_paginator(operation).paginate(**arguments)
    return [entry for page in pages for element in elements for entry in page.get(element, [])]


def versions(s3, bucket, **arguments):
    """The key and id of each version and delete marker, sorted."""
    entries = listed(s3, "list_object_versions", "Versions", "DeleteMarkers", Bucket=bucket, **arguments)
    return sorted((entry["Key"], entry["VersionId"]) for entry in entries)


def assert_holds(case, s3, bucket, objects, **arguments):
    """The bucket lists exactly the keys of {key: bytes}, in order, and returns their content."""
    def described(key, data):
        return key, len(data), hashlib.md5(data).hexdigest()

    entries = listed(s3, "list_objects_v2", "Contents", Bucket=bucket, **arguments)
    case.assertEqual([(entry["Key"], entry["Size"]) for entry in entries],
                     [(key, len(objects[key])) for key in sorted(objects)], bucket)
    case.assertEqual([described(key, s3.get_object(Bucket=bucket, Key=key)["Body"].read()) for key in objects],
                     [described(key, data) for key, data in objects.items()], bucket)


def remove_with_versions(s3, bucket):
    entries = [{"Key": key, "VersionId": version} for key, version in versions(s3, bucket)]
    for first in range(0, len(entries), 1000):
        response = s3.delete_objects(Bucket=bucket, Delete={"Objects": entries[first:first + 1000]})
        assert not response.get("Errors"), response["Errors"][:3]
    s3.delete_bucket(Bucket=bucket)
