# SPDX-License-Identifier: Apache-2.0
"""An S3 store in memory, with hooks for faults. mock_clouds.py adds the rules of each provider."""

import base64
import collections
import contextlib
import dataclasses
import datetime
import email.utils
import hashlib
import hmac
import http.server
import os
import re
import socket
import threading
import types
from urllib.parse import parse_qsl, quote, unquote, urlencode
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from replication_case import now_ms
from s3_stores import Store

PART_BYTES_MIN = 5 << 20
SSE = "x-amz-server-side-encryption"
MODE, UNTIL, HOLD = (f"x-amz-object-lock-{name}" for name in ("mode", "retain-until-date", "legal-hold"))
STORED = ("content-type", "content-encoding", "content-language", "content-disposition", "cache-control", "expires",
          "x-amz-meta-", "x-amz-object-lock-", "x-amz-tagging", SSE)
VERBS = {"GET": "Get", "PUT": "Put", "DELETE": "Delete", "HEAD": "Head", "POST": "Post"}
SUBRESOURCES = ("versioning", "object-lock", "encryption", "acl", "tagging", "retention", "legal-hold", "uploads",
                "uploadId", "versions", "policy", "cors", "lifecycle", "location", "notification", "replication",
                "website", "attributes", "delete", "publicAccessBlock", "ownershipControls")
RENAMED = {"PutBucket": "CreateBucket", "GetBucket": "ListObjectsV2", "GetBucketVersions": "ListObjectVersions",
           "GetBucketUploads": "ListMultipartUploads", "PostObjectUploads": "CreateMultipartUpload",
           "PutObjectUploadid": "UploadPart", "GetObjectUploadid": "ListParts",
           "PostObjectUploadid": "CompleteMultipartUpload", "DeleteObjectUploadid": "AbortMultipartUpload",
           "GetBucketObjectLock": "GetObjectLockConfiguration", "PutBucketObjectLock": "PutObjectLockConfiguration"}


class Response(Exception):
    """An operation returns or raises it."""

    def __init__(self, status=200, body=b"", headers=None):
        super().__init__(status)
        self.status, self.body, self.headers = status, body, dict(headers or {})


DROP = Response(0)  # closes the connection


def element(name, *children, **texts):
    leaves = "".join(f"<{key}>{escape(str(value).lower() if isinstance(value, bool) else str(value))}</{key}>"
                     for key, value in texts.items() if value is not None)
    return f"<{name}>{leaves}{''.join(children)}</{name}>"


def document(name, *children, headers=None, **texts):
    return Response(200, element(name, *children, **texts).encode(), headers)


def error(status, code, message="", headers=None, **texts):
    return Response(status, element("Error", Code=code, Message=message, **texts).encode(), headers)


def now():
    """For the dates of versions and retentions, never for a duration."""
    return now_ms() / 1000


def iso_time(seconds):
    return datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%f")[:-3] + "Z"


def new_id():
    return base64.urlsafe_b64encode(os.urandom(24)).decode()


def encryption_of(headers):
    return {name: value for name, value in headers.items() if name.startswith(SSE)}


@dataclasses.dataclass
class Version:
    body: bytes = b""
    etag: str = ""
    headers: dict = dataclasses.field(default_factory=dict)
    part_sizes: tuple = ()
    is_marker: bool = False
    id: str = "null"
    time: float = dataclasses.field(default_factory=now)


@dataclasses.dataclass
class Upload:
    key: str
    headers: dict
    parts: dict = dataclasses.field(default_factory=dict)  # a Version for each number


@dataclasses.dataclass
class Bucket:
    versioning: str = None
    locks: bool = False
    public: bool = False
    kms_key: str = None  # of its default encryption
    region: str = "us-east-1"
    keys: dict = dataclasses.field(default_factory=dict)  # their versions, oldest first
    uploads: dict = dataclasses.field(default_factory=dict)


class Request:

    def __init__(self, method, target, headers, body):
        self.method, self.headers, self.body = method, headers, body
        self.path, _, query = target.partition("?")
        self.query = dict(parse_qsl(query, keep_blank_values=True))
        self.bucket, _, self.key = unquote(self.path[1:]).partition("/")
        subresource = next((name.title().replace("-", "") for name in SUBRESOURCES if name in self.query), "")
        name = VERBS[method] + ("Object" if self.key else "Bucket") + subresource
        self.operation = RENAMED.get(name, name) if self.bucket else "ListBuckets"

    def text(self, name):
        return ElementTree.fromstring(self.body).findtext(".//{*}" + name)

    def encoded(self, key):
        return quote(key) if "encoding-type" in self.query else key


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        self.server.connections.add(self.connection)
        with contextlib.suppress(ConnectionError):
            super().handle()
        self.server.connections.discard(self.connection)

    def respond(self):
        size = int(self.headers["Content-Length"] or 0)
        headers = {name.lower(): value for name, value in self.headers.items()}
        request = Request(self.command, self.path, headers, self.rfile.read(size))
        response = self.server.store.serve(request, is_whole=len(request.body) == size)
        if response is DROP:
            self.close_connection = True
            return
        self.send_response_only(response.status)
        common = {"server": self.server.store.SERVER, "content-length": len(response.body)}
        for name, value in {**common, **response.headers}.items():
            self.send_header(name, str(value))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(response.body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = respond


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 256


class MockStore(Store):
    """A hook may block, and may return a Response to send instead. The data outlives `kill`."""

    SERVER = "mock"

    def __init__(self, directory, host="127.0.0.1"):
        super().__init__(directory, host)
        self.host, self.server, self.lock = host, None, threading.RLock()
        self.process = types.SimpleNamespace(poll=lambda: None if self.server else 0)
        self.buckets, self.unlisted, self.page_max = {}, set(), 1000
        self.before, self.after = lambda request: None, lambda request, response: None
        self.calls, self.received_bytes, self.sent_bytes = collections.Counter(), 0, 0
        self.lines = collections.deque(maxlen=1000)

    def start(self):
        self.server = Server((self.host, self.ports[0]), Handler)
        self.server.store, self.server.connections = self, set()
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def kill(self):
        server, self.server = self.server, None
        if server:
            server.shutdown()
            server.server_close()
            for connection in list(server.connections):
                with contextlib.suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)
        self.s3.close()

    def log(self):
        return "\n".join(list(self.lines))

    def serve(self, request, is_whole):
        with self.lock:
            self.calls[request.operation] += 1
            self.received_bytes += len(request.body) * (request.operation in ("PutObject", "UploadPart"))
        response = self.before(request) if is_whole else DROP
        if not response:
            response = self.execute(request)
            response = self.after(request, response) or response
        self.lines.append(f"{request.operation} {request.path} {request.query}: {response.status}")
        return response

    def execute(self, request):
        try:
            with self.lock:
                self.authenticate(request)
                bucket = self.buckets.get(request.bucket)
                if not bucket and request.operation not in ("ListBuckets", "CreateBucket"):
                    raise error(404, "NoSuchBucket")
                digest = request.headers.get("content-md5")
                if digest and base64.b64decode(digest) != hashlib.md5(request.body).digest():
                    raise error(400, "BadDigest")
                self.apply_rules(request, bucket)
                operation = getattr(self, "on" + re.sub("([A-Z])", r"_\1", request.operation).lower(), None)
                return (operation(request, bucket) or Response()) if operation else error(501, "NotImplemented")
        except Response as response:
            return response

    def apply_rules(self, request, bucket):
        """Raises what the provider refuses, and changes the headers that it ignores or implies."""

    def check_parts(self, sizes):
        if any(size < PART_BYTES_MIN for size in sizes[:-1]):
            raise error(400, "EntityTooSmall")

    def unknown_key(self):
        return error(403, "InvalidAccessKeyId")

    def authenticate(self, request):
        """Of a presigned URL, it checks only the key's id."""
        if request.query.get("X-Amz-Credential", "").startswith(self.keys[0]):
            return
        headers = request.headers
        signed = re.search(r"Credential=(\w+)/(.*?), ?SignedHeaders=(.*?), ?Signature=(\w+)",
                           headers.get("authorization", ""))
        if not signed or signed[1] != self.keys[0]:
            raise self.unknown_key()
        lines = [request.method, request.path, urlencode(sorted(request.query.items()), quote_via=quote),
                 *(f"{name}:{re.sub(' +', ' ', headers.get(name, ''))}" for name in signed[3].split(";")), "",
                 signed[3], headers.get("x-amz-content-sha256", "")]
        digest = hashlib.sha256("\n".join(lines).encode("latin-1")).hexdigest()
        key = f"AWS4{self.keys[1]}".encode()
        for text in (*signed[2].split("/"), f"AWS4-HMAC-SHA256\n{headers['x-amz-date']}\n{signed[2]}\n{digest}"):
            key = hmac.digest(key, text.encode(), "sha256")
        if key.hex() != signed[4]:
            raise error(403, "SignatureDoesNotMatch")

    def on_list_buckets(self, request, bucket):
        return document("ListAllMyBucketsResult", element("Owner", ID="owner"), element("Buckets", *(
            element("Bucket", Name=name, CreationDate=iso_time(0)) for name in sorted(self.buckets))))

    def on_create_bucket(self, request, bucket):
        if bucket:
            raise error(409, "BucketAlreadyOwnedByYou")
        if not re.fullmatch(r"[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]", request.bucket):
            raise error(400, "InvalidBucketName")
        locks = request.headers.get("x-amz-bucket-object-lock-enabled", "").lower() == "true"
        self.buckets[request.bucket] = Bucket("Enabled" if locks else None, locks,
                                              request.headers.get("x-amz-acl") == "public-read")

    def on_head_bucket(self, request, bucket):
        return Response()

    def on_delete_bucket(self, request, bucket):
        if bucket.keys:
            raise error(409, "BucketNotEmpty")
        del self.buckets[request.bucket]
        return Response(204)

    def on_get_bucket_versioning(self, request, bucket):
        return document("VersioningConfiguration", Status=bucket.versioning)

    def on_put_bucket_versioning(self, request, bucket):
        bucket.versioning = request.text("Status")

    def on_get_object_lock_configuration(self, request, bucket):
        if not bucket.locks:
            raise error(404, "ObjectLockConfigurationNotFoundError")
        return document("ObjectLockConfiguration", ObjectLockEnabled="Enabled")

    def on_put_object_lock_configuration(self, request, bucket):
        if bucket.versioning != "Enabled":
            raise error(409, "InvalidBucketState")
        bucket.locks = True

    def on_get_bucket_acl(self, request, bucket):
        def grant(kind, grantee, permission):
            return element("Grant", '<Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" '
                           f'xsi:type="{kind}">{grantee}</Grantee>', Permission=permission)
        everyone = grant("Group", "<URI>http://acs.amazonaws.com/groups/global/AllUsers</URI>", "READ")
        return document("AccessControlPolicy", element("Owner", ID="owner"), element(
            "AccessControlList", grant("CanonicalUser", "<ID>owner</ID>", "FULL_CONTROL"), everyone * bucket.public))

    def on_get_object_acl(self, request, bucket):
        self.find(request, bucket)
        return self.on_get_bucket_acl(request, bucket)

    def on_put_object_acl(self, request, bucket):
        self.find(request, bucket)

    def listed_keys(self, request, bucket):
        return sorted(key for key in bucket.keys.keys() - self.unlisted
                      if key.startswith(request.query.get("prefix", "")))

    def page(self, request, entries, limit="max-keys"):
        """Its entries, and whether there are more."""
        count = min(int(request.query.get(limit, 1000)), self.page_max)
        return entries[:count], len(entries) > count

    @staticmethod
    def listed(name, version, **texts):
        content = {} if version.is_marker else {"ETag": version.etag, "Size": len(version.body)}
        return element(name, **texts, LastModified=iso_time(version.time), **content)

    def on_list_objects_v2(self, request, bucket):
        query, rows = request.query, {}
        after = bytes.fromhex(query.get("continuation-token", "")).decode() or query.get("start-after", "")
        for key in self.listed_keys(request, bucket):
            end = key.find(query["delimiter"], len(query.get("prefix", ""))) + 1 if query.get("delimiter") else 0
            name, newest = key[:end or None], bucket.keys[key][-1]
            if name > after and not newest.is_marker:
                rows[name] = (element("CommonPrefixes", Prefix=request.encoded(name)) if end
                              else self.listed("Contents", newest, Key=request.encoded(key)))
        names, more = self.page(request, list(rows))
        return document("ListBucketResult", *map(rows.get, names), Name=request.bucket, KeyCount=len(names),
                        EncodingType=query.get("encoding-type"), IsTruncated=more,
                        NextContinuationToken=names[-1].encode().hex() if more else None)

    def on_list_object_versions(self, request, bucket):
        marker = request.query.get("key-marker", ""), request.query.get("version-id-marker")
        rows = [(key, one) for key in self.listed_keys(request, bucket) for one in reversed(bucket.keys[key])]
        places = [(key, one.id) for key, one in rows]
        rows = rows[places.index(marker) + 1:] if marker in places else [row for row in rows if row[0] > marker[0]]
        rows, more = self.page(request, rows)
        ends = {"NextKeyMarker": request.encoded(rows[-1][0]), "NextVersionIdMarker": rows[-1][1].id} if more else {}
        entries = [self.listed("DeleteMarker" if one.is_marker else "Version", one, Key=request.encoded(key),
                               VersionId=one.id, IsLatest=one is bucket.keys[key][-1]) for key, one in rows]
        return document("ListVersionsResult", *entries, Name=request.bucket, IsTruncated=more,
                        EncodingType=request.query.get("encoding-type"), **ends)

    def find(self, request, bucket):
        wanted = request.query.get("versionId")
        found = [one for one in bucket.keys.get(request.key, []) if wanted in (None, one.id)]
        if not found:
            raise error(404, "NoSuchVersion" if wanted else "NoSuchKey")
        if found[-1].is_marker:
            raise error(*((405, "MethodNotAllowed") if wanted else (404, "NoSuchKey")),
                        headers=self.identify(bucket, found[-1]))
        return found[-1]

    @staticmethod
    def identify(bucket, version):
        return {**({"x-amz-delete-marker": "true"} if version.is_marker else {"etag": version.etag}),
                **({"x-amz-version-id": version.id} if bucket.versioning else {}), **encryption_of(version.headers)}

    def check_conditions(self, request, bucket):
        if "if-match" in request.headers and self.find(request, bucket).etag != request.headers["if-match"]:
            raise error(412, "PreconditionFailed")
        versions = bucket.keys.get(request.key)
        if request.headers.get("if-none-match") == "*" and versions and not versions[-1].is_marker:
            raise error(412, "PreconditionFailed")

    def append(self, request, bucket, version):
        self.check_conditions(request, bucket)
        if bucket.versioning == "Enabled":
            version.id = new_id()
        bucket.keys[request.key] = [one for one in bucket.keys.get(request.key, []) if one.id != version.id] + [version]
        return self.identify(bucket, version)

    @staticmethod
    def attributes(request, bucket):
        if not bucket.locks and {MODE, HOLD} & request.headers.keys():
            raise error(400, "InvalidRequest", "Bucket is missing Object Lock Configuration")
        return {name: value for name, value in request.headers.items() if name.startswith(STORED)}

    def content(self, body, headers):
        return Version(body, f'"{hashlib.md5(body).hexdigest()}"', headers)

    def on_put_object(self, request, bucket):
        version = self.content(request.body, self.attributes(request, bucket))
        return Response(headers=self.append(request, bucket, version))

    def on_get_object(self, request, bucket):
        version = self.find(request, bucket)
        self.check_conditions(request, bucket)
        headers = {**version.headers, **self.identify(bucket, version),
                   "last-modified": email.utils.formatdate(version.time, usegmt=True)}
        if tags := parse_qsl(headers.pop("x-amz-tagging", ""), keep_blank_values=True):
            headers["x-amz-tagging-count"] = len(tags)
        status, start, end = 200, 0, len(version.body)
        if "partNumber" in request.query and version.part_sizes:
            sizes = version.part_sizes[:int(request.query["partNumber"])]
            status, start, end = 206, sum(sizes[:-1]), sum(sizes)
            headers["x-amz-mp-parts-count"] = len(version.part_sizes)
        elif wanted := re.fullmatch(r"bytes=(\d+)-(\d*)", request.headers.get("range", "")):
            status, start, end = 206, int(wanted[1]), min(end, int(wanted[2] or end) + 1)
            if start >= end:
                raise error(416, "InvalidRange")
        if status == 206:
            headers["content-range"] = f"bytes {start}-{end - 1}/{len(version.body)}"
        self.sent_bytes += (end - start) * (request.method == "GET")
        return Response(status, version.body[start:end], headers)

    on_head_object = on_get_object

    def on_delete_object(self, request, bucket):
        if bucket.versioning and "versionId" not in request.query:
            return Response(204, headers=self.append(request, bucket, Version(is_marker=True)))
        self.check_conditions(request, bucket)
        versions = bucket.keys.get(request.key, [])
        for one in [one for one in versions if one.id == request.query.get("versionId", "null")]:
            if one.headers.get(HOLD) == "ON" or one.headers.get(UNTIL, "") > iso_time(now()):
                raise error(403, "AccessDenied")
            versions.remove(one)
            if not versions:
                del bucket.keys[request.key]
        return Response(204)

    def on_get_object_tagging(self, request, bucket):
        tags = parse_qsl(self.find(request, bucket).headers.get("x-amz-tagging", ""), keep_blank_values=True)
        return document("Tagging", element("TagSet", *(element("Tag", Key=key, Value=value) for key, value in tags)))

    def on_put_object_tagging(self, request, bucket):
        tags = ElementTree.fromstring(request.body or "<None/>").findall(".//{*}Tag")
        self.find(request, bucket).headers["x-amz-tagging"] = urlencode(
            [(tag.findtext("{*}Key"), tag.findtext("{*}Value")) for tag in tags])

    on_delete_object_tagging = on_put_object_tagging

    def lock_header(self, request, bucket, name):
        if value := self.find(request, bucket).headers.get(name):
            return value
        raise error(404, "NoSuchObjectLockConfiguration")

    def on_get_object_retention(self, request, bucket):
        return document("Retention", Mode=self.lock_header(request, bucket, MODE),
                        RetainUntilDate=self.lock_header(request, bucket, UNTIL))

    def on_put_object_retention(self, request, bucket):
        self.find(request, bucket).headers.update({MODE: request.text("Mode"), UNTIL: request.text("RetainUntilDate")})

    def on_get_object_legal_hold(self, request, bucket):
        return document("LegalHold", Status=self.lock_header(request, bucket, HOLD))

    def on_put_object_legal_hold(self, request, bucket):
        self.find(request, bucket).headers[HOLD] = request.text("Status")

    def on_create_multipart_upload(self, request, bucket):
        upload_id = new_id()
        bucket.uploads[upload_id] = Upload(request.key, self.attributes(request, bucket))
        return document("InitiateMultipartUploadResult", UploadId=upload_id, headers=encryption_of(request.headers))

    def on_list_multipart_uploads(self, request, bucket):
        return document("ListMultipartUploadsResult", *(
            element("Upload", Key=one.key, UploadId=upload_id) for upload_id, one in bucket.uploads.items()
            if one.key.startswith(request.query.get("prefix", ""))), IsTruncated=False)

    @staticmethod
    def upload(request, bucket):
        found = bucket.uploads.get(request.query["uploadId"])
        if not found or found.key != request.key:
            raise error(404, "NoSuchUpload")
        return found

    def on_upload_part(self, request, bucket):
        upload = self.upload(request, bucket)
        headers = {name: value for name, value in request.headers.items() if name.startswith("x-amz-checksum-")}
        headers.update(encryption_of(upload.headers))
        part = upload.parts[int(request.query["partNumber"])] = self.content(request.body, headers)
        return Response(headers={"etag": part.etag, **headers})

    def on_list_parts(self, request, bucket):
        parts, after = self.upload(request, bucket).parts, int(request.query.get("part-number-marker", 0))
        numbers, more = self.page(request, sorted(number for number in parts if number > after), "max-parts")
        return document("ListPartsResult", *(self.listed("Part", parts[number], PartNumber=number, **{
            "Checksum" + name.rpartition("-")[2].upper(): value for name, value in parts[number].headers.items()
            if "checksum" in name}) for number in numbers),
            IsTruncated=more, NextPartNumberMarker=max(numbers, default=0))

    def on_abort_multipart_upload(self, request, bucket):
        self.upload(request, bucket)
        del bucket.uploads[request.query["uploadId"]]
        return Response(204)

    def on_complete_multipart_upload(self, request, bucket):
        upload, parts = self.upload(request, bucket), []
        for named in ElementTree.fromstring(request.body).findall("{*}Part"):
            parts.append(upload.parts.get(int(named.findtext("{*}PartNumber"))))
            if not parts[-1] or parts[-1].etag.strip('"') != named.findtext("{*}ETag").strip('"'):
                raise error(400, "InvalidPart", "One or more of the specified parts could not be found.")
        sizes = tuple(len(part.body) for part in parts)
        self.check_parts(sizes)
        digest = hashlib.md5(b"".join(bytes.fromhex(part.etag.strip('"')) for part in parts)).hexdigest()
        version = Version(b"".join(part.body for part in parts), f'"{digest}-{len(parts)}"', upload.headers, sizes)
        headers = self.append(request, bucket, version)
        del bucket.uploads[request.query["uploadId"]]
        return document("CompleteMultipartUploadResult", ETag=version.etag, headers=headers)
