# SPDX-License-Identifier: Apache-2.0
"""Buckets with every kind of state, which can be compared with an earlier state and restored."""

import functools
import json
import re
import secrets
import socket
from urllib.parse import urlsplit
from xml.etree import ElementTree

from botocore_model import FUTURE, ModelClient
from cluster_case import CALL_SECONDS, poll_until
from mock_destination import MockDestination
from raw_client import RawClient, Response
from s3_case import S3Case

OBJECTS = {"dir/a": b"a", "dir/ü": b"u", "k": b"0123456789", "source": b"bytes of the source"}
PARTS = {1: b"first part", 2: b"second part"}  # Of the object "parts", and of the first upload to "k".
KEYS = sorted([*OBJECTS, "parts"])
UPLOAD_KEYS = ["dir/ü", "k", "k"]
OLD_CONTENT = b"the noncurrent version"
RETENTION = {"Mode": "GOVERNANCE", "RetainUntilDate": FUTURE.replace(year=2090)}
DEFAULT_ENCRYPTION = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]}
SETTINGS = ["acl", "cors", "lifecycle", "tagging", "versioning", "object-lock", "encryption", "policy",
            "ownershipControls", "publicAccessBlock", "notification", "replication", "website"]
WEBHOOK = "arn:minio:sqs::unused:webhook"
TARGET = "arn:aws:s3:::copy"
_COMMON_SETTINGS = {
    "cors": ("PutBucketCors", {"CORSConfiguration": {"CORSRules": [
        {"AllowedOrigins": ["https://old.example"], "AllowedMethods": ["GET"]}]}}),
    "lifecycle": ("PutBucketLifecycleConfiguration", {"LifecycleConfiguration": {"Rules": [
        {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "old/"}, "Expiration": {"Days": 9}}]}}),
    "tagging": ("PutBucketTagging", {"Tagging": {"TagSet": [{"Key": "of", "Value": "bucket"}]}}),
    "website": ("PutBucketWebsite", {"WebsiteConfiguration": {"IndexDocument": {"Suffix": "old.html"}}}),
}


class SmallS3Case(S3Case):
    """Its endpoint has a master key for SSE-S3, and the store has WEBHOOK."""
    SERVERS = 1
    SETTINGS = {**S3Case.SETTINGS, "default-replicas": 1, "min-replicas": 1}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        key_file = cls.scratch / "encryption.key"
        key_file.write_text(secrets.token_hex(32))
        cls.cluster.add_arguments("s3gateway", "--encryption-key-file", key_file)
        cls.cluster.kill_process("s3gateway")
        cls.cluster.start_s3()
        cls.raw = RawClient(cls.s3["endpoint_url"], cls.s3["access_key"], cls.s3["secret_key"])
        closed = cls.enterClassContext(socket.socket())  # It holds a port, and refuses connections.
        closed.bind(("127.0.0.1", 0))
        cls.cluster.ballast("webhook", "add", "unused", f"http://127.0.0.1:{closed.getsockname()[1]}")

    @classmethod
    def create_key(cls, *flags):
        key = json.loads(cls.cluster.ballast("key", "create", "--json", *flags).stdout)
        return key["id"], key["secret"]

    @classmethod
    def create_user(cls, name):
        """Returns an access key of the user, who has no rights."""
        cls.cluster.ballast("user", "create", name, "--email", f"{name}@example.test")
        return cls.create_key("--user", name)


def policy_text(name, actions, *resources, principal="*"):
    """A policy with one Allow statement, whose Sid is `name`. A user's policy has no principal."""
    return json.dumps({"Version": "2012-10-17", "Statement": [{
        "Sid": name, "Effect": "Allow", **({"Principal": {"AWS": principal}} if principal else {}), "Action": actions,
        "Resource": [f"arn:aws:s3:::{resource}" for resource in resources]}]})


def differences(before, after):
    """Maps each entry that differs between two snapshots to "added", "removed" or "changed"."""
    return {entry: "added" if entry not in before else "removed" if entry not in after else "changed"
            for entry in before.keys() | after.keys() if before.get(entry) != after.get(entry)}


@functools.lru_cache(256)  # Most documents are the same as in the previous snapshot.
def _children(document, name):
    return [{field.tag.split("}")[-1]: field.text for field in element}
            for element in ElementTree.fromstring(document).iterfind(".//{*}" + name)]


def _is_setting(entry):
    return entry in SETTINGS or entry.startswith("bucket ")


def _headers(response, pattern):
    return {name: value for name, value in response.headers.items() if re.match(pattern, name)}


class _Reader:
    """Snapshots are most of the requests, so they share a connection, are signed once, and avoid http.client."""

    def __init__(self, raw_client):
        self._raw, self._url, self._requests = raw_client, urlsplit(raw_client.endpoint_url), {}
        self._socket = socket.create_connection((self._url.hostname, self._url.port), CALL_SECONDS)
        self._received = self._socket.makefile("rb")

    def close(self):
        self._received.close()
        self._socket.close()

    def get(self, path, query):
        if (path, query) not in self._requests:
            target = self._raw.sign("GET", path, query, presigned=True)[0]
            self._requests[path, query] = f"GET {target} HTTP/1.1\r\nHost: {self._url.netloc}\r\n\r\n".encode()
        self._socket.sendall(self._requests[path, query])
        status, headers = int(self._received.readline().split()[1]), {}
        while line := self._received.readline().decode("latin-1").strip():
            name, _, value = line.partition(":")
            headers[name.lower()] = value.strip()
        return Response(status, headers, self._received.read(int(headers["content-length"])))


class BucketFixture:
    """Owns the buckets `name` (populated), `empty` and `missing` (which does not exist).

    Requests under test address the key "k" and `upload_id`, an upload to that key. `initial` is the snapshot that was
    taken after the last restore.
    """

    def __init__(self, raw_client, name):
        self.name, self.empty, self.missing = name, f"{name}-empty", f"{name}-missing"
        self._raw, self._client, self._public = raw_client, ModelClient(raw_client), False
        self._anonymous = RawClient(raw_client.endpoint_url)
        self._reader = _Reader(raw_client)
        self._rebuild([f"bucket {name}", f"bucket {self.empty}"], {})

    def close(self):
        """Deletes the buckets."""
        for name in (self.name, self.empty):
            self._delete_bucket(name)
        self._reader.close()

    def snapshot(self, settings=True):
        """The state, by entry. Without `settings`, the list of buckets and the settings are taken from `initial`.

        Entries: "bucket NAME", the names in SETTINGS, "object KEY", "upload KEY ID" and, for the key "k",
        "content k", "tags k", "acl k", "lock k" and "parts k ID". What is not set has no entry.
        """
        state = self._read_settings() if settings else {
            entry: value for entry, value in self.initial.items() if _is_setting(entry)}
        for one in _children(self._read(f"/{self.name}").body, "Contents"):
            state[f"object {one['Key']}"] = one
        if "object k" in state:
            got = self._read(f"/{self.name}/k")
            state["content k"] = (got.code or got.body), _headers(
                got, "content-|cache-control|expires|x-amz-meta-|x-amz-website-|x-amz-server-side-")
            state["lock k"] = _headers(got, "x-amz-object-lock-")
            state["tags k"] = _children(self._read(f"/{self.name}/k", "tagging").body, "Tag")
            state["acl k"] = self._read(f"/{self.name}/k", "acl").body
        for one in _children(self._read(f"/{self.name}", "uploads").body, "Upload"):
            state[f"upload {one['Key']} {one['UploadId']}"] = one
            if one["Key"] == "k":
                listed = self._read(f"/{self.name}/k", f"uploadId={one['UploadId']}")
                state[f"parts k {one['UploadId']}"] = _children(listed.body, "Part")
        return {entry: value for entry, value in state.items() if value}

    def label(self, entry):
        """The name of an entry without its upload ID. Uploads other than `upload_id` end in "other"."""
        return re.sub(r"^((?:upload|parts) \S+) .*", r"\1 other", entry.removesuffix(f" {self.upload_id}"))

    def restore(self, current):
        """Undoes the differences of the snapshot `current`. Dates and upload IDs may change."""
        if current != self.initial:
            self._rebuild(differences(self.initial, current), current)

    def set_public(self, public):
        """Changes the initial state."""
        self._public = public
        self._rebuild(["acl"], self.initial)

    def await_anonymous_status(self, path, status):
        poll_until(lambda: self._anonymous.send("GET", path).status == status, 1,
                   f"an anonymous GET of {path} does not return {status}")

    def _read_settings(self):
        state = {f"bucket {one['Name']}": one for one in _children(self._read("/").body, "Bucket")}
        state |= {setting: self._read(f"/{self.name}", setting).body for setting in SETTINGS}
        if b"<Status>" not in state["versioning"]:
            del state["versioning"]
        if b"<Queue>" not in state["notification"]:
            del state["notification"]
        return state

    def _read(self, path, query=None):
        response = self._reader.get(path, query)
        if response.status == 404 and query in SETTINGS:
            return response._replace(body=b"")
        if response.status != 200 and b"uses SSE-C" not in response.body:
            raise AssertionError(f"GET {path} {query}: {response.status} {response.body}")
        return response

    def _call(self, operation, **parameters):
        return self._client.call(operation, **{"Bucket": self.name, **parameters}).output

    def _settings(self):
        """By sub-resource, the call that restores each setting other than the ACL."""
        return {**_COMMON_SETTINGS, "encryption": ("DeleteBucketEncryption", {}), "policy": ("DeleteBucketPolicy", {}),
                "ownershipControls": ("DeleteBucketOwnershipControls", {}),
                "publicAccessBlock": ("DeletePublicAccessBlock", {}), "replication": ("DeleteBucketReplication", {}),
                "notification": ("PutBucketNotificationConfiguration", {"NotificationConfiguration": {}})}

    def _delete_versions(self, bucket, key=None):
        """Of one key or all. A COMPLIANCE retention makes this fail."""
        listed = self._read(f"/{bucket}", "versions").body
        for one in _children(listed, "Version") + _children(listed, "DeleteMarker"):
            if key not in (None, one["Key"]):
                continue
            version = {"Bucket": bucket, "Key": one["Key"], "VersionId": one["VersionId"]}
            deletion = self._client.serialize("DeleteObject", {**version, "BypassGovernanceRetention": True})
            if self._raw.send(**deletion).status != 204:
                self._call("PutObjectLegalHold", **version, LegalHold={"Status": "OFF"})
                self._call("DeleteObject", **version, BypassGovernanceRetention=True)

    def _delete_bucket(self, name):
        self._delete_versions(name)
        self._call("DeleteBucket", Bucket=name)

    def _rebuild(self, entries, current):
        # Only a new bucket is unversioned.
        if f"bucket {self.name}" in entries or ("versioning" in entries and "versioning" not in self._settings()):
            entries = [*(entry for entry in entries if entry.startswith("bucket ") and entry != f"bucket {self.name}"),
                       f"bucket {self.name}", "acl", *self._settings(), *(f"object {key}" for key in KEYS), "upload"]
            current = {entry: value for entry, value in current.items() if entry.startswith("bucket ")}
        kinds = {entry.split()[0] for entry in entries}
        keys = {entry.split()[1] for entry in entries
                if re.match("(object|content|tags|acl|lock|versions|old) ", entry)}
        for name in (entry.split()[1] for entry in entries if entry.startswith("bucket ")):
            if f"bucket {name}" in current:
                self._delete_bucket(name)
            if name in (self.name, self.empty):
                self._call("CreateBucket", Bucket=name)
        for setting, (operation, members) in self._settings().items():
            if setting in kinds:
                self._call(operation, **members)
        if "acl" in entries:
            self._call("PutBucketAcl", ACL="public-read" if self._public else "private")
            self.await_anonymous_status(f"/{self.name}", 200 if self._public else 403)
        for key in keys:
            self._rebuild_object(key)
        if kinds & {"upload", "parts"}:
            for _, key, upload_id in (entry.split() for entry in current if entry.startswith("upload ")):
                self._call("AbortMultipartUpload", Key=key, UploadId=upload_id)
            self.upload_id = [self._call("CreateMultipartUpload", Key=key)["UploadId"] for key in UPLOAD_KEYS][1]
            self.parts = self._upload_parts("k", self.upload_id)
        self.initial = self.snapshot(settings=any(map(_is_setting, entries)))

    def _put(self, key, **members):
        return self._call("PutObject", Key=key, Body=OBJECTS[key], ContentType="text/old", Tagging="of=" + key[0],
                          Metadata={"of": key[0]}, **members)

    def _rebuild_object(self, key):
        if key in OBJECTS:
            self._put(key)
        elif key == "parts":
            upload_id = self._call("CreateMultipartUpload", Key=key)["UploadId"]
            self._call("CompleteMultipartUpload", Key=key, UploadId=upload_id,
                       MultipartUpload={"Parts": self._upload_parts(key, upload_id)})
        else:
            self._call("DeleteObject", Key=key)

    def _upload_parts(self, key, upload_id):
        return [{"PartNumber": number,
                 "ETag": self._call("UploadPart", Key=key, UploadId=upload_id, PartNumber=number, Body=body)["ETag"]}
                for number, body in PARTS.items()]


class ProtectedFixture(BucketFixture):
    """The bucket also has versioning, object lock, a policy, ownership controls, a public access block and TARGET.

    The current version of "k", `current_id`, has RETENTION. Its noncurrent version, `old_id`, has no lock.
    """

    def __init__(self, raw_client, name, encrypted=False):
        """`encrypted` adds default encryption, which takes a second to set."""
        self._encrypted = encrypted
        self._destination = MockDestination()
        super().__init__(raw_client, name)

    def close(self):
        super().close()
        self._admin("RemoveDestination", name=self.name)
        self._destination.close()

    def _admin(self, method, **request):
        response = self._raw.send("POST", f"/.ballast/admin/v1/{method}", body=json.dumps(request))
        if response.status != 200 and b"already exists" not in response.body:
            raise AssertionError(f"{method}: {response.status} {response.body}")

    def _call(self, operation, **parameters):
        output = super()._call(operation, **parameters)
        if operation == "CreateBucket" and parameters["Bucket"] == self.name:
            self._admin("AddDestination", name=self.name, settings={
                "url": self._destination.url, "access_key_id": "key", "secret_access_key": "secret"})
            self._admin("AddReplication", bucket=self.name, destination=self.name, remote_bucket="copy", bind_only=True)
        return output

    def snapshot(self, settings=True):
        """Adds "versions KEY", and "old k" for the tags, the ACL and the lock of `old_id`."""
        state, listed = super().snapshot(settings), self._read(f"/{self.name}", "versions").body
        for kind in ("Version", "DeleteMarker"):
            for one in _children(listed, kind):
                state.setdefault(f"versions {one['Key']}", []).append((kind, one["VersionId"]))
        if ("Version", self.old_id) in state.get("versions k", []):
            got, tags, acl = (self._read(f"/{self.name}/k", f"{query}versionId={self.old_id}")
                              for query in ("", "tagging&", "acl&"))
            state["old k"] = got.body, _headers(got, "x-amz-object-lock-"), tags.body, acl.body
        return state

    def _settings(self):
        settings = {
            **super()._settings(),
            "versioning": ("PutBucketVersioning", {"VersioningConfiguration": {"Status": "Enabled"}}),
            "object-lock": ("PutObjectLockConfiguration", {"ObjectLockConfiguration": {
                "ObjectLockEnabled": "Enabled"}}),
            "policy": ("PutBucketPolicy", {"Policy": policy_text("old", "s3:GetObject", f"{self.name}/old/*")}),
            "ownershipControls": ("PutBucketOwnershipControls", {"OwnershipControls": {"Rules": [
                {"ObjectOwnership": "ObjectWriter"}]}}),
            "publicAccessBlock": ("PutPublicAccessBlock", {"PublicAccessBlockConfiguration": {
                "RestrictPublicBuckets": True}})}
        if self._encrypted:
            settings["encryption"] = "PutBucketEncryption", {"ServerSideEncryptionConfiguration": DEFAULT_ENCRYPTION}
        return settings

    def _rebuild_object(self, key):
        self._delete_versions(self.name, key)
        if key == "k":
            self.old_id = self._call("PutObject", Key=key, Body=OLD_CONTENT, Tagging="of=old")["VersionId"]
            self.current_id = self._put(key, ObjectLockMode=RETENTION["Mode"], ObjectLockLegalHoldStatus="OFF",
                                        ObjectLockRetainUntilDate=RETENTION["RetainUntilDate"])["VersionId"]
        elif key in KEYS:
            super()._rebuild_object(key)
