# SPDX-License-Identifier: Apache-2.0
"""A bucket with every kind of state, which can be compared with an earlier state and restored."""

import http.client
import re
from xml.etree import ElementTree

from botocore_model import ModelClient
from cluster_case import CALL_SECONDS, poll_until
from raw_client import RawClient, Response
from s3_case import S3Case

OBJECTS = {"dir/a": b"a", "dir/ü": b"u", "k": b"0123456789", "source": b"bytes of the source"}
PARTS = {1: b"first part", 2: b"second part"}  # Of the object "parts", and of the first upload to "k".
KEYS = sorted([*OBJECTS, "parts"])
UPLOAD_KEYS = ["dir/ü", "k", "k"]
_SETTINGS = {
    "cors": ("PutBucketCors", {"CORSConfiguration": {"CORSRules": [
        {"AllowedOrigins": ["https://old.example"], "AllowedMethods": ["GET"]}]}}),
    "lifecycle": ("PutBucketLifecycleConfiguration", {"LifecycleConfiguration": {"Rules": [
        {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "old/"}, "Expiration": {"Days": 9}}]}}),
    "tagging": ("PutBucketTagging", {"Tagging": {"TagSet": [{"Key": "of", "Value": "bucket"}]}}),
}


class SmallS3Case(S3Case):
    SERVERS = 1
    SETTINGS = {**S3Case.SETTINGS, "default-replicas": 1, "min-replicas": 1}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.raw = RawClient(cls.s3["endpoint_url"], cls.s3["access_key"], cls.s3["secret_key"])


def differences(before, after):
    """Maps each entry that differs between two snapshots to "added", "removed" or "changed"."""
    return {entry: "added" if entry not in before else "removed" if entry not in after else "changed"
            for entry in before.keys() | after.keys() if before.get(entry) != after.get(entry)}


def _children(document, name):
    return [{field.tag.split("}")[-1]: field.text for field in element}
            for element in ElementTree.fromstring(document).iterfind(".//{*}" + name)]


class BucketFixture:
    """Owns the buckets `name` (populated), `empty` and `missing` (which does not exist).

    Requests under test address the key "k" and `upload_id`, an upload to that key. `initial` is the snapshot that was
    taken after the last restore.
    """

    def __init__(self, raw_client, name):
        self.name, self.empty, self.missing = name, f"{name}-empty", f"{name}-missing"
        self._raw, self._client, self._public = raw_client, ModelClient(raw_client), False
        self._anonymous = RawClient(raw_client.endpoint_url)
        # Snapshots are most of the requests, so they share a connection and are signed only once.
        self._connection = http.client.HTTPConnection(raw_client.endpoint_url.split("//")[1], timeout=CALL_SECONDS)
        self._signed_targets = {}
        self._rebuild([f"bucket {name}", f"bucket {self.empty}", "acl", *_SETTINGS,
                       *(f"object {key}" for key in KEYS), "upload"], {})

    def close(self):
        self._connection.close()

    def snapshot(self):
        """The state, by entry.

        Entries: "bucket NAME", "acl", "cors", "lifecycle", "tagging", "object KEY", "upload KEY ID" and, for the key
        "k", "content k", "tags k", "acl k" and "parts k ID". What is not set has no entry.
        """
        state = {f"bucket {one['Name']}": one for one in _children(self._read("/").body, "Bucket")}
        for setting in ("acl", *_SETTINGS):
            state[setting] = self._read(f"/{self.name}", setting).body
        for one in _children(self._read(f"/{self.name}").body, "Contents"):
            state[f"object {one['Key']}"] = one
        if "object k" in state:
            got = self._read(f"/{self.name}/k")
            state["content k"] = got.body, {name: value for name, value in got.headers.items() if re.match(
                "content-|cache-control|expires|x-amz-meta-|x-amz-website-", name, re.I)}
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

    def _read(self, path, query=None):
        if (path, query) not in self._signed_targets:
            self._signed_targets[path, query] = self._raw.sign("GET", path, query, presigned=True)[0]
        self._connection.request("GET", self._signed_targets[path, query])
        received = self._connection.getresponse()
        response = Response(received.status, received.headers, received.read())
        if response.status == 404 and query in _SETTINGS:
            return response._replace(body=b"")
        if response.status != 200:
            raise AssertionError(f"GET {path} {query}: {response.status} {response.body}")
        return response

    def _call(self, operation, **parameters):
        return self._client.call(operation, **{"Bucket": self.name, **parameters}).output

    def _rebuild(self, entries, current):
        kinds = {entry.split()[0] for entry in entries}
        keys = {entry.split()[1] for entry in entries if re.match("(object|content|tags|acl) ", entry)}
        for name in (entry.split()[1] for entry in entries if entry.startswith("bucket ")):
            if f"bucket {name}" in current:
                self._call("DeleteBucket", Bucket=name)
            if name in (self.name, self.empty):
                self._call("CreateBucket", Bucket=name)
        if "acl" in entries:
            self._call("PutBucketAcl", ACL="public-read" if self._public else "private")
            self.await_anonymous_status(f"/{self.name}", 200 if self._public else 403)
        for setting in kinds & _SETTINGS.keys():
            self._call(_SETTINGS[setting][0], **_SETTINGS[setting][1])
        for key in keys:
            self._rebuild_object(key)
        if kinds & {"upload", "parts"}:
            for _, key, upload_id in (entry.split() for entry in current if entry.startswith("upload ")):
                self._call("AbortMultipartUpload", Key=key, UploadId=upload_id)
            self.upload_id = [self._call("CreateMultipartUpload", Key=key)["UploadId"] for key in UPLOAD_KEYS][1]
            self.parts = self._upload_parts("k", self.upload_id)
        self.initial = self.snapshot()

    def _rebuild_object(self, key):
        if key in OBJECTS:
            self._call("PutObject", Key=key, Body=OBJECTS[key], ContentType="text/old", Tagging="of=" + key[0],
                       Metadata={"of": key[0]})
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
