# SPDX-License-Identifier: Apache-2.0
"""The rules of S3 in the service Objects and in the command: access keys and encryption."""

import hashlib
import json
import os
import subprocess
import unittest

from admin_case import AdminCase
from cluster_case import poll_until
from object_caller import MIB, ObjectCaller, signature

DEFAULT = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]}
DENIED = "PERMISSION_DENIED AccessDenied"


def statement(effect, action, resource, **more):
    principal = {"AWS": "arn:aws:iam:::user/alice"} if effect == "Allow" else "*"
    return {"Effect": effect, "Principal": principal, "Action": action, "Resource": f"arn:aws:s3:::{resource}", **more}


class ObjectRulesTest(AdminCase):
    def setUp(self):
        super().setUp()
        (self.scratch / "master.key").write_text(os.urandom(32).hex())
        self.start_store("--encryption-key-file", self.scratch / "master.key")
        self.local = ObjectCaller(self.grpc().channel)
        self.client = self.s3()
        self.client.create_bucket(Bucket="files")

    def ballast(self, *arguments, **options):
        return self.call("ballast", *arguments, **options)

    def user(self, name):
        self.ballast("user", "create", name)
        return ObjectCaller(self.local.channel, self.new_key("--user", name))

    def encrypt_by_default(self):
        self.client.put_bucket_encryption(Bucket="files", ServerSideEncryptionConfiguration=DEFAULT)

    def assert_encrypted(self, key, data):
        got = self.client.get_object(Bucket="files", Key=key)
        self.assertEqual((got.get("ServerSideEncryption"), got["Body"].read() == data), ("AES256", True), key)
        self.assertEqual(got["ETag"], f'"{hashlib.md5(data).hexdigest()}"')

    def test_a_call_needs_a_valid_signature_and_cannot_set_internal_metadata(self):
        key = self.new_key()
        for code, headers in (
            ("SignatureDoesNotMatch", signature((key[0], "wrong"), "Put", "files/a")),
            ("SignatureDoesNotMatch", signature(key, "Get", "files/a")),
            ("SignatureDoesNotMatch", signature(key, "Put", "files/b")),
            ("SignatureDoesNotMatch", {"ballast-access-key": ""}),
            ("InvalidAccessKeyId", signature(("unknown", key[1]), "Put", "files/a")),
            ("RequestTimeTooSkewed", signature(key, "Put", "files/a", age=3600)),
        ):
            self.assertEqual(self.local.put("files/a", headers=headers).code, f"UNAUTHENTICATED {code}")
        caller = ObjectCaller(self.local.channel, key)
        for name in ("etag", "x-amz-acl", "x-ballast-encryption", "x-amz-ballast-origin", "X-Amz-Tagging", "parts"):
            self.assertIn("is reserved", caller.put("files/a", metadata={name: "1"}).text)
        self.assertEqual(caller.put("a").code, "INVALID_ARGUMENT")
        self.assertEqual(caller.send("List", prefix="files").code, "INVALID_ARGUMENT")
        self.assertEqual(caller.put("other/a").code, "NOT_FOUND NoSuchBucket")
        self.assertFalse(self.local.ok("List")[0].objects)
        for creator, name in ((caller, "other"), (self.local, "third")):
            self.assertEqual([creator.ok("CreateBucket", bucket=name)[0].created for _ in range(2)], [True, False])
            self.assertEqual(creator.send("CreateBucket", bucket="a/b").code, "INVALID_ARGUMENT InvalidBucketName")
        stored = caller.put("other/a", metadata={"n": "v", "x-amz-tagging": "t=1"}, if_generation_match=0).responses[0]
        self.assertEqual([entry.name for entry in caller.ok("Stat", key="other/a")[0].metadata], ["n"])
        self.assertEqual(len(self.client.get_object_tagging(Bucket="other", Key="a")["TagSet"]), 1)
        self.assertEqual(caller.put("other/a", if_generation_match=0).code, "FAILED_PRECONDITION")
        deleted = caller.ok("Delete", key="other/a", if_generation_match=stored.generation)[0]
        self.assertEqual(deleted.generation, stored.generation)
        self.assertIn(key[0], self.audited("marker")[-1].values())

    def test_policies_and_quotas_bind_keys_but_not_the_local_user(self):
        self.ballast("bucket", "quota", "files", "1MiB")
        alice = self.user("alice")
        self.client.put_bucket_ownership_controls(
            Bucket="files", OwnershipControls={"Rules": [{"ObjectOwnership": "ObjectWriter"}]}
        )
        statements = [
            statement("Allow", ["s3:PutObject", "s3:DeleteObject"], "files/*"),
            statement("Allow", "s3:ListBucket", "files", Condition={"StringLike": {"s3:prefix": "own/*"}}),
            statement("Deny", "s3:PutObject", "files/tls", Condition={"Bool": {"aws:SecureTransport": "false"}}),
        ]
        self.client.put_bucket_policy(
            Bucket="files", Policy=json.dumps({"Version": "2012-10-17", "Statement": statements})
        )
        self.assertEqual((alice.put("files/tls").code, self.local.put("files/tls").code), (DENIED, "OK"))
        self.assertEqual(alice.put("files/own/a", metadata={"n": "v"}).code, "OK")
        self.assertEqual(alice.get("files/own/a"), b"x")  # as its owner
        self.assertEqual(alice.put("files/own/a", metadata={"x-amz-tagging": "t=1"}).code, DENIED)
        for name in ("Get", "Stat"):
            codes = [alice.send(name, key=f"files/{key}").code for key in ("tls", "missing", "own/missing")]
            self.assertEqual(codes, [DENIED, DENIED, "NOT_FOUND"])
        self.assertEqual(alice.send("List", prefix="files/").code, DENIED)
        listed = alice.ok("List", prefix="files/own/")[0].objects
        self.assertEqual([(one.key, len(one.metadata)) for one in listed], [("files/own/a", 0)])
        self.assertEqual([alice.ok("Delete", key="files/tls")[0].generation for _ in range(2)], [0, 0])
        self.assertEqual(alice.send("CreateBucket", bucket="hers").code, DENIED)
        for fields in ({}, {"size_bytes": 2 * MIB}):
            self.assertEqual(alice.put("files/big", bytes(2 * MIB), **fields).code, "RESOURCE_EXHAUSTED QuotaExceeded")
        self.assertEqual(self.local.put("files/big", bytes(2 * MIB)).code, "OK")

    def test_rate_limits_bind_keys_but_not_the_local_user(self):
        alice = self.user("alice")
        self.assertIn("at most", self.ballast("user", "limit", "alice", "--requests", "2000000000", status=2))
        self.ballast("user", "limit", "alice", "--requests", "500")
        self.assertIn("500 requests/s per endpoint", self.ballast("user", "show", "alice"))
        self.ballast("bucket", "create", "slow")
        self.ballast("user", "assign", "alice", "slow")
        self.ballast("bucket", "limit", "slow", "--bandwidth", "1MiB")
        data = os.urandom(MIB // 2)
        self.assertEqual(alice.put("slow/a", data).code, "OK")
        for caller, paced in ((alice, True), (self.local, False)):
            pieces = [response.data for response in caller.ok("Get", key="slow/a")]
            self.assertEqual((b"".join(pieces) == data, len(pieces) > 1), (True, paced))

    def test_the_service_encrypts_and_decrypts(self):
        self.encrypt_by_default()
        for size in (0, 5, MIB, MIB + 70_000):
            data = os.urandom(size)
            crc = self.local.put("outside", data).responses[0].crc32c
            stored = self.local.put("files/a", data, metadata={"etag": "stale"}).responses[0]
            self.assertIn("does not match", self.local.put("files/a", data, crc32c=crc ^ 1, size_bytes=size).text)
            self.assert_encrypted("a", data)
            self.client.put_object(Bucket="files", Key="b", Body=data)
            listed = self.local.ok("List", prefix="files/")[0].objects[0]
            for one in (stored, listed, self.local.ok("Get", key="files/b")[0].object):
                self.assertEqual((one.size_bytes, one.crc32c), (size, crc))
            self.assertTrue(self.local.get("files/a") == self.local.get("files/b") == data)
        for offset, length in ((0, 0), (65_535, 2), (size - 1, 9)):
            got = self.local.get("files/b", offset_bytes=offset, length_bytes=length)
            self.assertEqual(got, data[offset:offset + length])
        self.assertEqual(self.local.send("Get", key="files/b", offset_bytes=size).code, "OUT_OF_RANGE")
        first = self.local.ok("Get", key="files/b", headers={"ballast-crc32c": "optional"})[0]
        self.assertTrue(first.object.crc32c_unknown)

    def test_an_object_that_is_closed_while_it_is_encrypted_stays_closed(self):
        name = {"Bucket": "files", "Key": "large"}
        self.ballast("bucket", "undo", "files", "0s")
        self.client.put_object(**name, Body=bytes(48 * MIB), ACL="public-read")
        self.encrypt_by_default()

        def chunks():
            return len(list(self.scratch.glob("*/chunkserver/chunks/*/*")))
        before = chunks()
        with subprocess.Popen(["ballast", "-q", "encryption", "apply", "files"], env=self.environment) as process:
            poll_until(lambda: chunks() > before, 10, "the first encrypted chunk", pause_seconds=0.005)
            self.client.put_object_acl(**name, ACL="private")
        self.assertEqual(process.returncode, 0)
        self.assertEqual(len(self.client.get_object_acl(**name)["Grants"]), 1)
        self.assertEqual(self.client.head_object(**name)["ServerSideEncryption"], "AES256")

    def test_the_command_encrypts_decrypts_and_clears_the_finding(self):
        data = os.urandom(MIB + 9)
        (self.scratch / "in").write_bytes(data)
        self.client.put_bucket_versioning(Bucket="files", VersioningConfiguration={"Status": "Enabled"})
        self.client.put_object(Bucket="files", Key="old", Body=data, ACL="public-read", Tagging="t=1")
        self.client.put_object(Bucket="files", Key="empty")
        grants = self.client.get_object_acl(Bucket="files", Key="old")["Grants"]
        self.encrypt_by_default()
        version = json.loads(self.ballast("put", "in", "files/a", "--json"))["version_id"]
        self.ballast("cp", "files/old", "files/copy")
        self.assert_encrypted("a", data)
        self.assertRegex(self.ballast("status", "-v"), "2 unencrypted objects.*ballast encryption apply files")
        self.assertIn("encrypted 2 objects", self.ballast("encryption", "apply", "files"))
        self.assertNotIn("unencrypted", self.ballast("status", "-v"))
        for key in ("copy", "old"):
            self.assert_encrypted(key, data)
        self.assertEqual(self.client.get_object_acl(Bucket="files", Key="old")["Grants"], grants)
        self.assertEqual(self.client.get_object(Bucket="files", Key="old", Range="bytes=0-0")["TagCount"], 1)
        for subcommand in ("ls", "stat"):
            self.assertEqual(json.loads(self.ballast(subcommand, "files/a", "--json"))["size_bytes"], len(data))

        self.ballast("snapshot", "create", "files", "one")
        self.client.put_object(Bucket="files", Key="a", Body=b"newer")
        for arguments, expected in (
            (["files/a", "out", "--range", "1-2"], b"ew"),
            (["files/a", "out", "--version-id", version], data),
            (["s3://files--snap-one/a", "out"], data),
        ):
            self.ballast("get", *arguments)
            self.assertTrue((self.scratch / "out").read_bytes() == expected, arguments)
        signed = ObjectCaller(self.local.channel, self.new_key())
        self.assertTrue(signed.get("files--snap-one/a") == data)
        page = signed.ok("List", prefix="files--snap-one/", start_after="files--snap-one/empty")[0]
        self.assertEqual([one.key for one in page.objects], ["files--snap-one/old"])
        self.assertEqual(signed.put("files--snap-one/a").code, DENIED)


if __name__ == "__main__":
    unittest.main()
