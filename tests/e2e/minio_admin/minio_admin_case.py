# SPDX-License-Identifier: Apache-2.0
"""A ballastd or a real MinIO for all tests of a class, and a client of MinIO's admin API."""

import ctypes
import ctypes.util
import hashlib
import http.client
import json
import os
import subprocess
import unittest
from typing import NamedTuple
from urllib.parse import quote, urlencode

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from cryptography.hazmat.primitives.ciphers.aead import AESGCM, ChaCha20Poly1305

from cluster_case import CALL_SECONDS
from conda_tools import OFFLINE, find
from local_cluster import free_ports
from polling import poll_until
from store_case import BALLASTD, StoreCase, http_status

ROOT = ("root-user", "root-secret-never-printed")
FRAGMENT_BYTES = 16384
PBKDF2 = 2


def fragment_cipher(password, header):
    """The cipher, and a function that gives a fragment's nonce and associated data."""
    salt, algorithm, nonce = header[:32], header[32], header[33:]
    if algorithm == PBKDF2:
        key = hashlib.pbkdf2_hmac("sha256", password, salt, 8192)
    else:
        library = ctypes.util.find_library("argon2")
        if library is None:
            raise unittest.SkipTest("needs libargon2")
        out, size = ctypes.create_string_buffer(32), ctypes.c_size_t
        assert ctypes.CDLL(library).argon2id_hash_raw(1, 65536, 4, password, size(len(password)), salt, size(32), out,
                                                      size(32)) == 0
        key = out.raw
    cipher = (ChaCha20Poly1305 if algorithm == 1 else AESGCM)(key)
    tag = cipher.encrypt(nonce + bytes(4), b"", None)
    return cipher, lambda index, last: (nonce + (index + 1).to_bytes(4, "little"), (b"\x80" if last else b"\0") + tag)


def transform(password, header, data, encrypting):
    cipher, parameters = fragment_cipher(password.encode(), header)
    size = FRAGMENT_BYTES if encrypting else FRAGMENT_BYTES + 16
    pieces = [data[at:at + size] for at in range(0, len(data), size)] or [b""]
    result = b""
    for index, piece in enumerate(pieces):
        nonce, associated = parameters(index, index == len(pieces) - 1)
        result += (cipher.encrypt if encrypting else cipher.decrypt)(nonce, piece, associated)
    return result


def encrypt(password, value, algorithm=PBKDF2):
    header = os.urandom(32) + bytes([algorithm]) + os.urandom(8)
    return header + transform(password, header, json.dumps(value).encode(), True)


def allow(actions, resources="*", effect="Allow", **more):
    """A statement. Actions and resources are separated by spaces, and "s3:" and the ARN's prefix are left out."""
    statement = {"Effect": effect, "Action": [one if ":" in one else f"s3:{one}" for one in actions.split()], **more}
    if not actions.startswith("admin:"):
        statement["Resource"] = [f"arn:aws:s3:::{one}" for one in resources.split()]
    return statement


def deny(actions, resources="*", **more):
    return allow(actions, resources, "Deny", **more)


def policy(*statements):
    return {"Version": "2012-10-17", "Statement": list(statements)}


class Reply(NamedTuple):
    status: int
    body: bytes
    headers: http.client.HTTPMessage


class AdminError(AssertionError):

    def __init__(self, reply):
        super().__init__(reply.status, reply.body)
        error = json.loads(reply.body)
        self.status, self.code, self.message = reply.status, error["Code"], error["Message"]


class Client:

    def __init__(self, url, key, secret, token=None):
        self.url, self.key, self.secret, self.token = url, key, secret, token

    def send(self, method, target, body=b"", headers=None, region="us-east-1", service="s3", sent_body=None):
        request = AWSRequest(method, self.url + target, data=body, headers=headers)
        S3SigV4Auth(Credentials(self.key, self.secret, self.token), service, region).add_auth(request)
        connection = http.client.HTTPConnection(self.url.removeprefix("http://"), timeout=CALL_SECONDS)
        try:
            connection.request(method, target, sent_body or body, dict(request.headers))
            response = connection.getresponse()
            return Reply(response.status, response.read(), response.headers)
        finally:
            connection.close()

    def request(self, method, route, body=b"", sent_body=None, **query):
        target = f"/minio/admin/v3/{route}?{urlencode(query, doseq=True, quote_via=quote)}".rstrip("?")
        return self.send(method, target, body, {"Content-Type": "application/octet-stream"}, "", sent_body=sent_body)

    def call(self, method, route, plain=None, encrypted=None, **query):
        """The response's JSON, if it has any."""
        body = json.dumps(plain).encode() if plain else b""
        if encrypted is not None:
            body = encrypt(self.secret, encrypted)
        reply = self.request(method, route, body, **query)
        if reply.status >= 300:
            raise AdminError(reply)
        try:
            return json.loads(reply.body or "null")
        except ValueError:
            return json.loads(transform(self.secret, reply.body[:41], reply.body[41:], False))

    def add_user(self, name, *policies):
        """Returns the user's client. A policy is a name or a document."""
        secret = f"{name}-secret"
        self.call("PUT", "add-user", encrypted={"secretKey": secret, "status": "enabled"}, accessKey=name)
        names = [one if isinstance(one, str) else f"{name}-{index}" for index, one in enumerate(policies)]
        for policy_name, one in zip(names, policies):
            if not isinstance(one, str):
                self.call("PUT", "add-canned-policy", one, name=policy_name)
        if names:
            self.call("PUT", "set-user-or-group-policy", policyName=",".join(names), userOrGroup=name, isGroup="false")
        return Client(self.url, name, secret)

    def add_key(self, **fields):
        """Returns the client of a new service account."""
        made = self.call("PUT", "add-service-account", encrypted=fields)["credentials"]
        return Client(self.url, made["accessKey"], made["secretKey"])


class Store(StoreCase):
    """Not a test: it lends a test class the directory and the processes of StoreCase. `root` is a client."""

    def __init__(self, test_class):
        super().__init__()
        test_class.addClassCleanup(self.doCleanups)
        self.setUp()
        self.environment.update(OFFLINE, MINIO_ROOT_USER=ROOT[0], MINIO_ROOT_PASSWORD=ROOT[1])

    def start_ballast(self, *flags):
        self.start(BALLASTD, "data", *flags, BALLASTD_ACCESS_KEY=ROOT[0], BALLASTD_SECRET_KEY=ROOT[1])
        self.root = Client(self.url, *ROOT)
        return self

    def start_minio(self):
        address = f"127.0.0.1:{free_ports(1)[0]}"
        self.url = f"http://{address}"
        minio = subprocess.Popen([find("minio"), "server", "--address", address, "data"], cwd=self.scratch, text=True,
                                 env={**self.environment, "MINIO_BROWSER": "off"}, stdout=subprocess.PIPE,
                                 stderr=subprocess.STDOUT)
        self.minio = minio
        self.addCleanup(minio.communicate)
        self.addCleanup(minio.kill)
        self.assertTrue(any(line.startswith("API:") for line in minio.stdout), "MinIO did not start")
        self.root = Client(self.url, *ROOT)
        poll_until(lambda: http_status(self.url, "/minio/health/cluster") == 200, CALL_SECONDS, "MinIO is ready")
        return self


class AdminCase(unittest.TestCase):

    maxDiff = None

    def refusal(self, call, *arguments, **named):
        with self.assertRaises(AdminError) as caught:
            call(*arguments, **named)
        return caught.exception

    def assert_refused(self, status, call, *arguments, **named):
        error = self.refusal(call, *arguments, **named)
        self.assertEqual(error.status, status, error.message)
        return error

    def await_status(self, status, client, method, target):
        poll_until(lambda: client.send(method, target).status == status, CALL_SECONDS, f"{method} {target}: {status}")
