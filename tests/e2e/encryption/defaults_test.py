# SPDX-License-Identifier: Apache-2.0
"""A bucket's default encryption, on two s3gateways."""

import contextlib
import os
import unittest
from unittest import mock

from encryption_case import DEFAULT, SSE_C, SSE_S3, refusal, reported
import paused_writes
from endpoints_case import ENDPOINTS, EndpointsCase
from s3_errors import error_code


class DefaultsTest(EndpointsCase):

    def use_key_file(self, path):
        with mock.patch.dict(os.environ, {"BALLAST_S3GATEWAY_ENCRYPTION_KEY_FILE": str(path)}):
            for name in ENDPOINTS:
                self.cluster.kill_process(name)
                self.cluster.start_s3(name)
        self.clients = [self.connect(name) for name in ENDPOINTS]

    def test_no_endpoint_stores_plaintext_once_the_default_is_acknowledged(self):
        bucket = {"Bucket": "files"}
        at = {**bucket, "Key": "new"}
        s3 = self.clients[0]
        s3.create_bucket(**bucket)
        for status, message in (refusal(s3.put_object, **at, **SSE_S3),
                                refusal(s3.put_bucket_encryption, **bucket, ServerSideEncryptionConfiguration=DEFAULT)):
            self.assertEqual(status, 501)
            self.assertIn("--encryption-key-file", message)
        (self.scratch / "master.key").write_text(os.urandom(32).hex())
        self.use_key_file(self.scratch / "master.key")
        s3, other = self.clients

        for code, rule in (("NotImplemented", {"SSEAlgorithm": "aws:kms"}), ("MalformedXML", {"SSEAlgorithm": "DES"}),
                           ("InvalidArgument", {"SSEAlgorithm": "AES256", "KMSMasterKeyID": "id"})):
            self.assertEqual(error_code(s3.put_bucket_encryption, **bucket, ServerSideEncryptionConfiguration={
                "Rules": [{"ApplyServerSideEncryptionByDefault": rule}]}), code)
        self.assertEqual(error_code(s3.get_bucket_encryption, **bucket),
                         "ServerSideEncryptionConfigurationNotFoundError")

        with contextlib.ExitStack() as stack:
            paused = [stack.enter_context(contextlib.closing(begin(other, "files", paused_writes.SMALL_BYTES)))
                      for begin in (paused_writes.put, paused_writes.form, paused_writes.complete)]
            upload = other.create_multipart_upload(**at)["UploadId"]
            other.put_object(**bucket, Key="old", Body=b"old")
            s3.put_bucket_encryption(**bucket, ServerSideEncryptionConfiguration=DEFAULT)
            self.assertEqual(reported(other.put_object(**at, Body=b"new")), "s3")
            self.assertEqual([request.finish() for request in paused], ["ServiceUnavailable"] * 3)
        self.assertEqual(error_code(other.upload_part, **at, UploadId=upload, PartNumber=1), "InvalidRequest")
        self.assertEqual(error_code(s3.head_object, **bucket, Key=paused_writes.KEY), "404")
        self.assertEqual(other.get_bucket_encryption(**bucket)["ServerSideEncryptionConfiguration"], DEFAULT)
        self.assertEqual(s3.get_object(**at)["Body"].read(), b"new")

        self.assertEqual(reported(s3.head_object(**bucket, Key="old")), "plain")
        s3.copy_object(**bucket, Key="old", CopySource="files/old")
        got = other.get_object(**bucket, Key="old")
        self.assertEqual((reported(got), got["Body"].read()), ("s3", b"old"))
        self.assertEqual(reported(s3.put_object(**at, **SSE_C)), "customer")

        s3.delete_bucket_encryption(**bucket)
        self.assertEqual(reported(s3.put_object(**at)), "plain")
        self.assertEqual(s3.get_object(**bucket, Key="old")["Body"].read(), b"old")


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
