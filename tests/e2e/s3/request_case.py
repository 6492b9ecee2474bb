# SPDX-License-Identifier: Apache-2.0
"""A small store shared by the tests of a class, a bucket for each test, and helpers for exact requests."""

import base64
import hashlib
import itertools
import json
import re
import subprocess
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from cluster_case import BINARIES, poll_until
from raw_client import RawClient
from s3_case import S3Case

_NUMBERS = itertools.count()


class Endpoint(NamedTuple):
    raw: RawClient
    log: Path
    pid: int


def parse(response):
    """The root element of the response's body, without namespaces."""
    root = ElementTree.fromstring(response.body)
    for element in root.iter():
        element.tag = element.tag.rpartition("}")[2]
    return root


def texts(root, path):
    return [element.text or "" for element in root.findall(path)]


def to_base64(data):
    return base64.b64encode(data).decode()


def md5_etag(data):
    return f'"{hashlib.md5(data).hexdigest()}"'


def tagging(*pairs):
    tags = "".join(f"<Tag><Key>{key}</Key><Value>{value}</Value></Tag>" for key, value in pairs)
    return f"<Tagging><TagSet>{tags}</TagSet></Tagging>"


def lifecycle(*rules):
    return "<LifecycleConfiguration>" + "".join(f"<Rule>{rule}</Rule>" for rule in rules) + "</LifecycleConfiguration>"


def cors(*rules):
    return "<CORSConfiguration>" + "".join(f"<CORSRule>{rule}</CORSRule>" for rule in rules) + "</CORSConfiguration>"


def deletion(*objects):
    return "<Delete>" + "".join(f"<Object>{one}</Object>" for one in objects) + "</Delete>"


class RequestCase(S3Case):
    SERVERS = 1
    SETTINGS = {**S3Case.SETTINGS, "default-replicas": 1, "min-replicas": 1}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.raw = RawClient(cls.s3["endpoint_url"], cls.s3["access_key"], cls.s3["secret_key"])
        cls.anonymous = RawClient(cls.s3["endpoint_url"])

    def setUp(self):
        super().setUp()
        self.new_bucket()

    def new_bucket(self):
        """Creates the bucket that the following requests use."""
        self.bucket = f"bucket-{next(_NUMBERS)}"
        self.ok("PUT", None)

    def client_with_new_key(self, *flags):
        key = json.loads(self.cluster.ballast("key", "create", "--json", *flags).stdout)
        return RawClient(self.s3["endpoint_url"], key["id"], key["secret"])

    def start_endpoint(self, *flags):
        """Another endpoint of the same cluster, until the end of the test."""
        log = self.scratch / f"endpoint-{next(_NUMBERS)}.log"
        with open(log, "wb") as output:
            process = subprocess.Popen([BINARIES / "s3gateway", "--cluster", self.cluster.shardctl,
                                        "--listen", "127.0.0.1:0", *flags], stderr=output)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

        def url():
            self.assertIsNone(process.poll(), log.read_text())
            return re.search(r"s3gateway\.serving.*url=(http://[\d.:]+)\s", log.read_text())
        poll_until(url, 10, "the endpoint serves")
        return Endpoint(RawClient(url().group(1), self.s3["access_key"], self.s3["secret_key"]), log, process.pid)

    # --- requests ------------------------------------------------------------------------------

    def path(self, key):
        return f"/{self.bucket}" if key is None else f"/{self.bucket}/{key}"

    def send(self, method, key, query=None, headers=None, body=b"", presigned=False):
        """A signed request for an object of the bucket, or for the bucket if `key` is None."""
        return self.raw.send(method, self.path(key), query, headers, body, presigned)

    def ok(self, *arguments, **options):
        return self.assert_ok(self.send(*arguments, **options))

    def store(self, key, data=b"old", headers=None):
        """Returns the ETag."""
        return self.ok("PUT", key, headers=headers, body=data).headers["ETag"]

    def copy(self, source, key, headers=None, query=None):
        return self.send("PUT", key, query, {"x-amz-copy-source": f"{self.bucket}/{source}", **(headers or {})})

    def begin(self, key, headers=None):
        """Creates a multipart upload and returns the query that names it."""
        return {"uploadId": parse(self.ok("POST", key, "uploads", headers)).findtext("UploadId")}

    def part(self, key, upload, number, data, headers=None):
        """Returns the ETag."""
        return self.ok("PUT", key, {**upload, "partNumber": number}, headers, data).headers["ETag"]

    def complete(self, key, upload, etags, headers=None, extras=None):
        """Names the parts 1, 2, ...; `extras` has more XML for each."""
        parts = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag>{extra}</Part>"
                        for number, (etag, extra) in enumerate(zip(etags, extras or itertools.repeat("")), 1))
        return self.send("POST", key, upload, headers, f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>")

    def form(self, key, data=b"new", fields=None, filename="file.txt", url=None):
        """Posts a signed form, whose policy allows any value of each field."""
        fields = fields or {}
        conditions = [["starts-with", f"${name}", ""] for name in fields]
        signed = self.client.generate_presigned_post(self.bucket, "${filename}", Conditions=conditions)["fields"]
        return self.post([*{**signed, "key": key}.items(), *fields.items()], data, filename, url)

    def post(self, fields, data, filename="file.txt", url=None):
        """Posts exactly these fields and the file."""
        start = "--BOUNDARY\r\nContent-Disposition: form-data; name="
        head = "".join(f'{start}"{name}"\r\n\r\n{value}\r\n' for name, value in fields)
        head += f'{start}"file"; filename="{filename}"\r\n\r\n'
        body = head.encode() + data + b"\r\n--BOUNDARY--\r\n"
        headers = {"Content-Type": "multipart/form-data; boundary=BOUNDARY"}
        return RawClient(url or self.s3["endpoint_url"]).send("POST", self.path(None), None, headers, body)

    def writers(self):
        """By name, a function (key, headers) -> Response for each operation that stores b"new" with attributes."""
        self.store("source", b"new")

        def copy(key, headers):
            return self.copy("source", key, {"x-amz-metadata-directive": "REPLACE",
                                             "x-amz-tagging-directive": "REPLACE", **headers})

        def multipart(key, headers):
            created = self.send("POST", key, "uploads", headers)
            if created.status != 200:
                return created
            upload = {"uploadId": parse(created).findtext("UploadId")}
            return self.complete(key, upload, [self.part(key, upload, 1, b"new")])

        return {"put": lambda key, headers: self.send("PUT", key, None, headers, b"new"),
                "copy": copy, "multipart": multipart}

    # --- state and assertions ------------------------------------------------------------------

    def keys(self):
        return [one["Key"] for one in self.client.list_objects_v2(Bucket=self.bucket).get("Contents", [])]

    def tags(self, key):
        return {tag.findtext("Key"): tag.findtext("Value") for tag in parse(self.ok("GET", key, "tagging")).iter("Tag")}

    def assert_ok(self, response):
        self.assertIn(response.status, (200, 204, 206), response.body[:500])
        self.assertIsNone(response.code, response.body[:500])
        return response

    def assert_error(self, response, status, code=None):
        self.assertEqual((response.status, response.code), (status, code or response.code), response.body[:500])

    def assert_client_error(self, response):
        """4xx, and not because the test signed its request incorrectly."""
        self.assertEqual(response.status // 100, 4, response.body[:500])
        self.assertNotEqual(response.code, "SignatureDoesNotMatch")

    def assert_rejected(self, response):
        """Invalid or not implemented."""
        self.assertIn(response.status, (400, 501), response.body[:500])

    def assert_holds(self, key, data):
        self.assert_same(self.ok("GET", key).body, data, key)

    def assert_missing(self, key):
        self.assert_error(self.send("GET", key), 404, "NoSuchKey")
