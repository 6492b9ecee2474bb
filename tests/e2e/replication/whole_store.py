# SPDX-License-Identifier: Apache-2.0
"""What the tests of `replicate add --all` share."""

import json
import ssl

from admin_case import HttpCaller
from faulty_proxy import FaultyProxy
from replication_case import StoresCase
from s3_errors import error_code
from s3_stores import Ballast

SECRET = "a-secret-of-the-source"


def policy(*statements):
    return json.dumps({"Statement": [{"Effect": "Allow", "Resource": "*", **statement} for statement in statements]})


class WholeStoreCase(StoresCase):

    def new_ballast(self, name, **options):
        store = self.new_store(Ballast, name, **options)
        self.addCleanup(store.kill)
        return store

    def admin(self, store, method, keys=None, code="OK", **request):
        done = HttpCaller(store.url, *(keys or store.keys)).admin(method, request)
        self.assertEqual(done.code, code, done.text)
        return done.responses[0] if done.responses else done.text

    def untrusted_url(self, store):
        """Another address of the store, with a self-signed certificate."""
        store.call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                   "-subj", "/CN=untrusted", "-keyout", "tls.key", "-out", "tls.pem")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(store.directory / "tls.pem", store.directory / "tls.key")
        return FaultyProxy(self, store.url, tls).url

    def add_user(self, store, name, *policies, **fields):
        """Its key has its name."""
        report = self.admin(store, "ImportIdentities", identities={"users": [
            {"name": name, "secret": SECRET, "minio_rules": True, "policies": {"names": policies}, **fields}]})
        self.assertEqual(report["problems"], [])

    def connect(self, source, copy, keys=None, url=None):
        source.add_destination(copy.directory.name, url or copy.url, keys or copy.keys)
        source.run("replicate", "add", "--all", copy.directory.name)

    @staticmethod
    def settings(source):
        return source.query("replicate", "status", status=None)["settings"][0]

    @staticmethod
    def rights(store, key, bucket, secret=SECRET):
        """Returns "none", "read" or "write". It changes nothing, because the object to tag does not exist."""
        s3 = store.client(key, secret)
        try:
            if error_code(s3.put_object_tagging, Bucket=bucket, Key="missing", Tagging={"TagSet": []}) == "NoSuchKey":
                return "write"
            return "read" if error_code(s3.list_objects_v2, Bucket=bucket) == "ok" else "none"
        finally:
            s3.close()
