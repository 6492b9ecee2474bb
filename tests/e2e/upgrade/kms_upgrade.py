# SPDX-License-Identifier: Apache-2.0
"""SSE-KMS beside the programs of version 1.0, from BALLAST_PREVIOUS_BIN. Part of ./dev test --full."""

import base64
import os
import unittest
from pathlib import Path
from unittest import mock

from cluster_case import BINARIES, poll_until
from endpoints_case import ENDPOINTS, EndpointsCase, error_code
from releases import MixedCluster, all_upgraded

KMS = {"ServerSideEncryption": "aws:kms"}
DEFAULT = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms"}}]}


class KmsUpgradeTest(EndpointsCase):

    @classmethod
    def make_cluster(cls, folder):
        return MixedCluster(folder, Path(os.environ["BALLAST_PREVIOUS_BIN"]))

    def test_an_old_endpoint_stores_no_plaintext_and_serves_no_ciphertext(self):
        with mock.patch.dict(os.environ, MINIO_KMS_SECRET_KEY="main:" + base64.b64encode(os.urandom(32)).decode()):
            self.cluster.switch(ENDPOINTS[0], BINARIES)
        new, old = (self.connect(name) for name in ENDPOINTS)
        at = {"Bucket": "files", "Key": "k"}
        default = {"Bucket": "files", "ServerSideEncryptionConfiguration": DEFAULT}
        new.create_bucket(Bucket="files")
        self.assertEqual(error_code(new.put_object, **at, **KMS), "ServiceUnavailable")
        self.assertEqual(error_code(new.put_bucket_encryption, **default), "ServiceUnavailable")
        for name in self.cluster.names(("chunkserver", "shardctl", "master")):
            self.cluster.switch(name, BINARIES)
        poll_until(lambda: all_upgraded(self.cluster), 60, "the feature level is not raised")

        new.put_object(**at, Body=b"secret", **KMS)
        upload = new.create_multipart_upload(**at, **KMS)["UploadId"]
        self.assertEqual(error_code(old.get_object, **at), "InternalError")
        self.assertEqual(error_code(old.copy_object, Bucket="files", Key="copy", CopySource="files/k"), "InternalError")
        self.assertEqual(error_code(old.upload_part, **at, UploadId=upload, PartNumber=1, Body=b"x"), "InternalError")
        old.put_object(Bucket="files", Key="plain", Body=b"x")
        new.put_bucket_encryption(**default)
        self.assertNotEqual(error_code(old.put_object, **at, Body=b"x"), "ok")
        self.assertEqual(new.get_object(**at)["Body"].read(), b"secret")


if __name__ == "__main__":
    unittest.main(verbosity=2)
