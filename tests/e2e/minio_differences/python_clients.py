# SPDX-License-Identifier: Apache-2.0
"""python_clients.py classic|crt|minio BUCKET: prints what an SDK with its defaults makes of a store's responses.

The environment has the store and its key, and the working directory has the files `small` and `large`."""

import filecmp
import io
import os
import sys
import urllib.request


def attempt(name, action):
    try:
        print(name, action())
    except Exception as error:  # each SDK has its own classes
        details = getattr(error, "response", None)
        code = details["Error"]["Code"] if isinstance(details, dict) else getattr(error, "code", None)
        print(name, type(error).__name__, code, getattr(error, "bucket_name", ""), getattr(error, "object_name", ""))


def fetch(url):
    with urllib.request.urlopen(url) as response:
        return response.read()


def use_boto3(bucket, engine):
    import boto3
    from boto3.s3.transfer import TransferConfig

    s3 = boto3.client("s3", endpoint_url=os.environ["AWS_ENDPOINT_URL"])
    transfers = None
    if engine == "crt":
        import boto3.crt

        create = boto3.crt.create_s3_crt_client  # it would insist on TLS
        boto3.crt.create_s3_crt_client = lambda **settings: create(**{**settings, "use_ssl": False})
        transfers = TransferConfig(preferred_transfer_client="crt")
    for _ in range(2):
        attempt("create", lambda: bool(s3.create_bucket(Bucket=bucket)))
    for name in ("small", "large"):
        s3.upload_file(name, bucket, f"/dir/{name}", Config=transfers)
        s3.download_file(bucket, f"dir/{name}", "back", Config=transfers)
        head = s3.head_object(Bucket=bucket, Key=f"/dir/{name}", ChecksumMode="ENABLED")
        print(filecmp.cmp(name, "back", shallow=False), head["ETag"], head["ContentType"], head["ContentLength"])
        s3.copy({"Bucket": bucket, "Key": f"dir/{name}"}, bucket, f"copy ü+{name}")
    s3.upload_fileobj(io.BytesIO(), bucket, "empty", Config=transfers)
    attempt("empty", lambda: s3.download_file(bucket, "empty", "back", Config=transfers))
    attempt("missing", lambda: s3.download_file(bucket, "missing", "back", Config=transfers))
    attempt("missing", lambda: s3.get_object(Bucket=bucket, Key="missing"))
    attempt("range", lambda: s3.get_object(Bucket=bucket, Key="dir/small", Range="bytes=99-"))
    attempt("link", lambda: fetch(s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": "dir/small"})))
    listed = s3.list_objects_v2(Bucket=bucket)["Contents"]
    print([(one["Key"], one["Size"]) for one in listed])
    attempt("not empty", lambda: s3.delete_bucket(Bucket=bucket))
    attempt("delete", lambda: len(s3.delete_objects(
        Bucket=bucket, Delete={"Objects": [{"Key": one["Key"]} for one in listed]})["Deleted"]))


def use_minio(bucket):
    import minio

    s3 = minio.Minio(os.environ["AWS_ENDPOINT_URL"].removeprefix("http://"), os.environ["AWS_ACCESS_KEY_ID"],
                     os.environ["AWS_SECRET_ACCESS_KEY"], secure=False)
    for _ in range(2):
        attempt("create", lambda: s3.make_bucket(bucket))
    for name in ("small", "large"):
        print(s3.fput_object(bucket, f"/dir/{name}", name).etag, s3.fget_object(bucket, f"dir/{name}", "back").size,
              filecmp.cmp(name, "back", shallow=False))
    for call in (s3.stat_object, s3.get_object, s3.get_object_tags, s3.remove_object):
        attempt(call.__name__, lambda call=call: call(bucket, "missing"))
    for call in (s3.get_bucket_policy, s3.get_bucket_lifecycle, s3.get_bucket_tags, s3.get_bucket_encryption,
                 s3.get_bucket_replication, s3.get_object_lock_config, s3.bucket_exists, s3.remove_bucket):
        attempt(call.__name__, lambda call=call: call(bucket))
    attempt("link", lambda: fetch(s3.presigned_get_object(bucket, "dir/small")))
    print([(one.object_name, one.size, one.version_id) for one in s3.list_objects(
        bucket, recursive=True, include_version=True)])


if __name__ == "__main__":
    use_minio(sys.argv[2]) if sys.argv[1] == "minio" else use_boto3(sys.argv[2], sys.argv[1])
