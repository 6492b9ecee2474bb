# SPDX-License-Identifier: Apache-2.0
"""What the tests of both client packages need from the S3 endpoint."""

import contextlib

import boto3
from botocore.config import Config

from s3_load import ACCESS_KEY, SECRET_KEY, s3_client

CONTENT = b"secret" * 200_000


@contextlib.contextmanager
def encrypted_bucket(case, machine):
    """The block must copy sealed/s3 to sealed/certificate and sealed/key. Yields variables with a temporary key."""
    s3 = s3_client(machine)
    s3.create_bucket(Bucket="sealed")
    s3.put_bucket_encryption(Bucket="sealed", ServerSideEncryptionConfiguration={
        "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
    s3.put_object(Bucket="sealed", Key="s3", Body=CONTENT)
    sts = boto3.client("sts", endpoint_url=machine.url, region_name="us-east-1", aws_access_key_id=ACCESS_KEY,
                       aws_secret_access_key=SECRET_KEY, config=Config(proxies={}))
    session = sts.assume_role(RoleArn="arn:aws:iam::123456789012:role/any", RoleSessionName="test")["Credentials"]
    yield {"SESSION": " ".join(session[name] for name in ("AccessKeyId", "SecretAccessKey", "SessionToken"))}
    for key in ("certificate", "key"):
        copy = s3.get_object(Bucket="sealed", Key=key)
        case.assertEqual(copy.get("ServerSideEncryption"), "AES256", key)
        case.assertTrue(copy["Body"].read() == CONTENT, key)
