# SPDX-License-Identifier: Apache-2.0
"""Buckets, access keys and encryption in a secured cluster. Run by ../python_package_test.py."""

import os
import unittest
from pathlib import Path

import ballast_store as ballast

DATA = os.urandom(1_100_000)


class BucketsTest(unittest.TestCase):

    def setUp(self):
        self.admin = ballast.Admin.with_access_key(timeout=120)
        self.certified = self.enterContext(ballast.Client(timeout=120))

    def signing(self, key=os.environ["AWS_ACCESS_KEY_ID"], secret=os.environ["AWS_SECRET_ACCESS_KEY"], token=None,
                credentials="", **options):
        return self.enterContext(ballast.Client(access_key=key, secret_key=secret, session_token=token,
                                                credentials=credentials, timeout=120, **options))

    def assert_refused(self, kind, s3_code, call, *arguments, **options):
        with self.assertRaises(kind) as raised:
            call(*arguments, **options)
        self.assertEqual(raised.exception.s3_code, s3_code)

    def test_every_operation_works_with_a_key_or_a_certificate(self):
        clients = {"plain": self.signing(), "session": self.signing(*os.environ["SESSION"].split()),
                   "tls": self.signing(ca_file=Path(os.environ["BALLAST_CREDENTIALS"], "ca.pem")),
                   "certificate": self.certified}
        for bucket, client in clients.items():
            with self.subTest(bucket):
                key = f"{bucket}/ü"
                self.assertEqual([client.create_bucket(bucket) for _ in range(2)], [True, False])
                first = client.put(key, b"one", if_generation_match=0).generation
                second = client.put(key, iter([DATA]), if_generation_match=first, metadata={"lang": "en"}).generation
                self.assertTrue(client.get(key) == DATA)
                self.assertEqual(client.stat(key).metadata["lang"], "en")
                self.assertEqual([(info.key, info.size) for info in client.list(f"{bucket}/")], [(key, len(DATA))])
                self.assertEqual(client.delete(key), second)
                self.assertIsNone(client.delete(key, missing_ok=True))
                self.assertEqual(len(client.endpoints), 3)

    def test_a_key_has_only_its_rights(self):
        self.certified.put("files/k", b"one")
        key = self.admin.create_key(read_only=True)
        reader = self.signing(key.id, key.secret, credentials=None)  # with a certificate too
        self.assertEqual(reader.get("files/k"), b"one")
        self.assertRaisesRegex(ballast.InvalidArgument, "with_access_key", lambda: reader.admin)
        for call in ((reader.put, "files/k", DATA), (reader.delete, "files/k"), (reader.create_bucket, "denied")):
            self.assert_refused(ballast.PermissionDenied, "AccessDenied", *call)
        self.assert_refused(ballast.Unauthenticated, "SignatureDoesNotMatch", self.signing(secret="x").get, "files/k")
        self.assert_refused(ballast.NotFound, "NoSuchBucket", self.signing().delete, "absent/k", missing_ok=True)
        self.assertRaises(ballast.InvalidArgument, self.signing().create_bucket, "not a name")

    def test_a_quota_limits_a_key(self):
        self.admin.create_bucket(bucket="limited")
        self.admin.set_quota(bucket="limited", quota_bytes=1000)
        self.assertRaises(ballast.NoSpace, self.signing().put, "limited/k", DATA)

    def test_an_encrypted_bucket_is_read_and_written(self):
        for key, client in (("sealed/certificate", self.certified), ("sealed/key", self.signing())):
            content = client.get("sealed/s3")
            client.put(key, content)
            info = client.stat(key)
            self.assertEqual((info.encrypted, info.size), (True, len(content)))
            self.assertTrue(client.get(key) == content)
            self.assertEqual(client.get(key, offset=65_530, length=9), content[65_530:65_539])
