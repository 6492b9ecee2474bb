# SPDX-License-Identifier: Apache-2.0
"""Has a MinIO write every combination of encryption and compression."""

import base64
import json
import random

PART = 5 << 20
KMS = {"MINIO_KMS_SECRET_KEY": "main-key:" + base64.b64encode(bytes(range(32))).decode()}
COMPRESSION = {"MINIO_COMPRESSION_ENABLE": "on", "MINIO_COMPRESSION_ALLOW_ENCRYPTION": "on",
               "MINIO_COMPRESSION_EXTENSIONS": ".log", "MINIO_COMPRESSION_MIME_TYPES": "text/csv"}
CONTEXT = base64.b64encode(json.dumps({"team": "a&b\t\u2028\"", "é": "1"}).encode()).decode()
MODES = {"plain": {}, "sse-s3": {"ServerSideEncryption": "AES256"},
         "sse-kms": {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "main-key", "SSEKMSEncryptionContext": CONTEXT}}


def content(mode, size):
    """Starts with a text to search for, and has matches of all lengths and distances."""
    rng = random.Random(size)
    data = bytearray(f"the content under {mode}".encode())
    while len(data) < size:
        data += rng.randbytes(rng.choice((1, 70, 300)))
        start = rng.randrange(len(data))
        data += data[start:start + rng.choice((5, 40, 200))] * rng.choice((1, 1, 1, 9, 900))
    return bytes(data[:size])


def fill(s3, mode):
    """Creates a bucket with the mode's name."""
    s3.create_bucket(Bucket=mode)
    s3.put_bucket_versioning(Bucket=mode, VersioningConfiguration={"Status": "Enabled"})
    target = {"Bucket": mode, **MODES[mode]}
    for key, size in (("a&<é>b", 100), ("dir/", 0), ("empty", 0), ("two packages", 1 << 17), ("small.log", 5000)):
        s3.put_object(**target, Key=key, Body=content(mode, size))
    s3.put_object(**target, Key="checksum.log", Body=content(mode, 1_200_000), ChecksumAlgorithm="SHA256")
    s3.put_object(**target, Key="random.log", Body=random.Random(1).randbytes(200_000))
    s3.copy_object(**target, Key="copy.log", CopySource=f"{mode}/two packages")
    s3.delete_object(Bucket=mode, Key="small.log")
    for key in ("parts.log", "parts") if mode == "sse-s3" else ("parts.log",):
        upload = {"Bucket": mode, "Key": key, "UploadId": s3.create_multipart_upload(**target, Key=key)["UploadId"]}
        parts = [{"PartNumber": number,
                  "ETag": s3.upload_part(**upload, PartNumber=number, Body=content(mode, size))["ETag"]}
                 for number, size in ((2, PART + 1), (7, 70_000))]
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
