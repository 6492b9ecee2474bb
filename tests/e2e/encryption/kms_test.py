# SPDX-License-Identifier: Apache-2.0
"""SSE-KMS through mc, forms, `ballast`, an import from MinIO, and a restore."""

import json
import os
import subprocess
import unittest

import grpc
import urllib3

from cluster_case import poll_until
from conda_tools import OFFLINE, find, needs
from encryption_case import BUCKET, SSE_C, SSE_S3, EncryptionCase, content, encoded, refusal
from local_cluster import free_ports
from object_caller import ObjectCaller
from store_case import BALLASTD

SECRET = os.urandom(32)
KEY = "main:" + encoded(SECRET)
DATA = content(100_000)
SSE = "x-amz-server-side-encryption"
KEY_ID = SSE + "-aws-kms-key-id"
PAIR = "tester:secret-of-the-tester"


def kms(key_id):
    return {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": key_id}


class KmsTest(EncryptionCase):
    HAS_MASTER_KEY = False

    def mc(self, *arguments, url=None, status=0):
        return self.call(find("mc"), "--config-dir", "mc", *arguments, status=status, **OFFLINE,
                         MC_HOST_s=(url or self.url).replace("//", f"//{PAIR}@"))

    def test_neither_the_disks_nor_a_backup_open_without_the_key(self):
        for variable in ({"MINIO_KMS_SECRET_KEY": "main:swordfish"}, {"MINIO_KMS_SECRET_KEY_FILE": "./lost"}):
            message = self.call(BALLASTD, "disk", status=2, **variable)
            self.assertIn(*variable, message)
            self.assertNotIn("swordfish", message)
        self.serve("disk")  # so that its sealing key does not depend on the variable
        self.stop()
        (self.scratch / "secret").write_text(KEY + "\n")
        self.serve("disk", MINIO_KMS_SECRET_KEY_FILE="secret", MINIO_KMS_AUTO_ENCRYPTION="on")
        self.ballast("encryption", "create-key", "forms")
        self.put("s3", DATA, **SSE_S3)
        self.put("customer", DATA, **SSE_C)
        self.client.copy_object(Bucket=BUCKET, Key="copy", CopySource=f"{BUCKET}/customer",
                                **{"CopySource" + name: value for name, value in SSE_C.items()})
        fields = {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": "forms"}
        form = self.client.generate_presigned_post(BUCKET, "form", fields, [dict([one]) for one in fields.items()])
        with urllib3.PoolManager() as http:
            http.request("POST", form["url"], fields={**form["fields"], "file": ("name", DATA)})
        self.ballast("get", f"{BUCKET}/form", "file")
        self.ballast("put", "file", f"{BUCKET}/service")
        self.ballast("cp", f"{BUCKET}/form", f"{BUCKET}/verbatim")
        self.ballast("rm", ".ballast/s3/kms_keys/main", status=2)
        self.assertIn("KMS key     forms", self.ballast("encryption", "status", "--encryption-key-file", "secret"))
        self.ballast("backup", "backup")
        self.stop()
        for text, names in ((DATA[:32], ["file"]), (SECRET, []), (encoded(SECRET).encode(), ["secret"])):
            self.assertEqual([path.name for path in self.files_with(text)], names)

        self.ballast("restore", "backup", "--force", "disk")
        self.serve("disk")
        keys = {"s3": None, "copy": "arn:aws:kms:main", "service": "arn:aws:kms:main", "form": "forms",
                "verbatim": "forms"}
        self.assertEqual({refusal(self.get, key)[0] for key in keys} | {refusal(self.put, "new", DATA)[0]}, {503})
        self.stop()
        self.serve("--encryption-key-file", "secret", "disk")
        for key, key_id in keys.items():
            self.assert_reads(key, DATA)
            self.assertEqual(self.head(key).get("SSEKMSKeyId"), key_id)

    def test_a_policy_treats_a_name_and_its_arn_as_one_key(self):
        self.serve("disk", MINIO_KMS_SECRET_KEY=KEY)
        self.ballast("encryption", "create-key", "archive")
        channel = self.enterContext(grpc.insecure_channel(self.addresses["BALLAST_CLUSTER"]))
        caller = ObjectCaller(channel, PAIR.split(":"))
        for operator, value in (("StringEquals", "archive"), ("StringEquals", "arn:aws:kms:archive"),
                                ("StringNotEquals", "main"), ("ForAnyValue:ArnNotEquals", "arn:aws:kms:main"),
                                ("StringLike", "ar*"), ("ArnLike", "arn:*:archive")):
            self.client.put_bucket_policy(Bucket=BUCKET, Policy=json.dumps({"Version": "2012-10-17", "Statement": [{
                "Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{BUCKET}/*",
                "Condition": {operator: {"s3:" + KEY_ID: value}}}]}))
            for prefix in ("", "arn:aws:kms:"):
                with self.subTest(operator=operator, value=value, prefix=prefix):
                    self.assertEqual(refusal(self.put, "k", b"x", **kms(prefix + "archive"))[0], 403)
                    self.put("k", b"x", **kms(prefix + "main"))
        self.assertEqual(caller.put(f"{BUCKET}/k", DATA, {SSE: "aws:kms", KEY_ID: "archive"}).code,
                         "PERMISSION_DENIED AccessDenied")
        self.assertEqual(refusal(self.put, "k", b"x", **kms("arn:aws:kms:"))[0], 400)

    def apply(self, bucket, status=0, **environment):
        (self.scratch / "store.yaml").write_text(f"buckets: [{{name: {bucket}, encryption: true}}]")
        return self.call("ballast", "apply", "store.yaml", status=status, **environment)

    def default_of(self, bucket):
        [rule] = self.client.get_bucket_encryption(Bucket=bucket)["ServerSideEncryptionConfiguration"]["Rules"]
        return rule["ApplyServerSideEncryptionByDefault"]["SSEAlgorithm"]

    def test_the_object_service_and_apply_use_the_keys_of_the_store(self):
        self.serve("disk", MINIO_KMS_SECRET_KEY=KEY)
        self.apply("first", MINIO_KMS_SECRET_KEY=KEY)
        self.client.put_object(Bucket="first", Key="k", Body=DATA)
        self.ballast("encryption", "create-key", "other")
        self.apply("second", MINIO_KMS_SECRET_KEY=KEY)
        self.assertEqual(self.default_of("second"), "AES256")
        channel = self.enterContext(grpc.insecure_channel(self.addresses["BALLAST_CLUSTER"]))
        caller = ObjectCaller(channel, PAIR.split(":"))
        for name, code in (("other", "OK"), ("unknown", "NOT_FOUND kms:KeyNotFound")):
            self.assertEqual(caller.put(f"{BUCKET}/k", DATA, {SSE: "aws:kms", KEY_ID: name}).code, code)
        self.assertEqual(self.head("k")["SSEKMSKeyId"], "other")
        self.assertEqual(caller.get(f"{BUCKET}/k"), DATA)
        self.assertEqual(self.files_with(DATA[:32]), [])

    def test_a_named_key_that_is_added_later_applies_to_new_buckets(self):
        self.assertIn("--encryption-key-file", self.call(BALLASTD, "disk", status=1, MINIO_KMS_AUTO_ENCRYPTION="on"))
        (self.scratch / "secret").write_text(SECRET.hex() + "\n")
        self.serve("disk", "--encryption-key-file", "secret", MINIO_KMS_AUTO_ENCRYPTION="on")
        self.put("k", DATA)
        self.client.create_bucket(Bucket="before")
        variables = {"MINIO_KMS_AUTO_ENCRYPTION": "on", "MINIO_KMS_SECRET_KEY": KEY}
        self.stop()
        self.serve("disk", **variables)
        self.client.create_bucket(Bucket="after")
        self.assertEqual([self.default_of(one) for one in (BUCKET, "before", "after")], ["AES256", "AES256", "aws:kms"])
        self.assert_reads("k", DATA)
        self.apply("applied", status=1, MINIO_KMS_SECRET_KEY="main:" + encoded(bytes(32)))
        self.apply("applied", MINIO_KMS_SECRET_KEY=KEY)
        self.assertEqual(self.default_of("applied"), "AES256")

    @needs("minio")
    def test_an_import_keeps_the_key_and_mc_gets_the_results_of_minio(self):
        self.serve("disk", MINIO_KMS_SECRET_KEY=KEY)
        user, password = PAIR.split(":")
        address = f"127.0.0.1:{free_ports(1)[0]}"
        minio = f"http://{address}"
        process = subprocess.Popen([find("minio"), "server", "--quiet", "--address", address, "minio"], env={
            **self.environment, **OFFLINE, "MINIO_BROWSER": "off", "MINIO_KMS_SECRET_KEY": KEY,
            "MINIO_ROOT_USER": user, "MINIO_ROOT_PASSWORD": password}, cwd=self.scratch)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        with urllib3.PoolManager(retries=urllib3.Retry(12, backoff_factor=0.02)) as http:
            poll_until(lambda: http.request("GET", f"{minio}/minio/health/cluster").status == 200, 60, "no MinIO")
        (self.scratch / "file").write_bytes(DATA)
        self.mc("mb", "s/files", url=minio)
        self.mc("cp", "file", "s/files/plain", url=minio)
        self.mc("encrypt", "set", "sse-kms", "main", "s/files", url=minio)
        self.mc("cp", "--tags", "team=a b", "--attr", "color=red", "file", "s/files/k", url=minio)
        self.call("ballast", "import", minio, BALLAST_DESTINATION=self.url, BALLAST_SOURCE_KEY=user,
                  BALLAST_SOURCE_SECRET=password)
        self.assert_reads("k", DATA)
        self.assertEqual(self.head("k")["SSEKMSKeyId"], "arn:aws:kms:main")
        for wanted, *words in (("files/k", "find", "s/files", "--tags", "team=a b"),
                               ("files/k", "find", "s/files", "--metadata", "color=red"),
                               ("main", "encrypt", "info", "s/files"), ("main", "admin", "kms", "key", "status", "s")):
            self.assertIn(wanted, found := self.mc(*words))
            self.assertEqual(found, self.mc(*words, url=minio))
        for status in (0, 1):
            self.mc("admin", "kms", "key", "create", "s", "new", status=status)
        self.assertEqual(json.loads(self.mc("--json", "admin", "kms", "key", "list", "s"))["keys"], ["main", "new"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
