# SPDX-License-Identifier: Apache-2.0
"""Runs the steps of a sequence on one store, and reduces each response to what two stores can have in common."""

import collections
import hashlib
import http.client
import json
import re
from urllib.parse import quote, unquote, unquote_plus
from xml.etree import ElementTree

from cluster_case import CALL_SECONDS
from signing import Signer
from steps import SETTINGS, Step, content

PRESENT = "(present)"
# Only their presence is compared, because they name the server, a moment or an account, or are prose.
OWN_HEADERS = ("server date last-modified x-amz-request-id x-amz-id-2 x-minio-error-desc x-minio-write-quorum "
               "x-minio-read-quorum access-control-expose-headers access-control-allow-methods x-ratelimit-limit "
               "x-ratelimit-remaining").split()
OWN_ELEMENTS = ("Message RequestId HostId LastModified CreationDate Initiated ID DisplayName NextContinuationToken "
                "NextVersionIdMarker AccessKeyId SecretAccessKey SessionToken Expiration ExpiryUpdatedAt "
                "RangeRequested").split()
CREATING = ("PutObject", "PostObject", "CopyObject", "CreateMultipartUpload", "DeleteObject")
FRAMING = ("connection", "transfer-encoding", "content-length")
RETURNED = {"version": ("x-amz-version-id", None), "upload": (None, "UploadId"), "etag": ("etag", "ETag"),
            "token": (None, "NextContinuationToken")}
UNKNOWN = {"version": "11111111-2222-4333-8444-555555555555", "upload": "x", "etag": "0" * 32, "token": "eA=="}


def outcome(facts):
    code = facts.get("Error/Code") or facts.get("ErrorResponse/Error/Code") or facts.get("x-minio-error-code")
    return " ".join(filter(None, (facts["status"], code)))


def flatten(element, path, facts):
    """An empty element counts as an absent one. Elements with one name are numbered."""
    counts = collections.Counter()
    for child in element:
        name = child.tag.rpartition("}")[2]
        flatten(child, f"{path}/{name}" + f"[{counts[name]}]" * bool(counts[name]), facts)
        counts[name] += 1
    name = re.sub(r".*/|\[.*", "", path)
    if not len(element) and element.text:
        facts[path] = PRESENT if name in OWN_ELEMENTS and "/Rule" not in path else element.text


def canonical_policy(value):
    """A list of one and its element mean the same, and so do the two spellings of everybody."""
    if isinstance(value, dict):
        fields = {name: canonical_policy(one) for name, one in value.items() if one != ""}
        return "*" if fields == {"AWS": "*"} else fields
    if isinstance(value, list):
        return canonical_policy(value[0]) if len(value) == 1 else sorted(map(canonical_policy, value), key=str)
    return value


class Session:
    """One sequence on one store. `server` has the addresses of the ports, and the credentials of the callers."""

    def __init__(self, server, bucket):
        self.server, self.bucket = server, bucket
        self.returned = {}

    def fill(self, value):
        if isinstance(value, tuple):
            return tuple(map(self.fill, value))
        if not isinstance(value, str):
            return value
        return re.sub(r"\{(version|upload|etag|token)\d+\}",
                      lambda found: self.returned.get(found[0], UNKNOWN[found[1]]),
                      value.replace("{bucket}", self.bucket))

    def mask(self, text):
        for placeholder, value in self.returned.items():
            if len(value) > 8 and not placeholder.startswith("{etag"):
                text = text.replace(value, placeholder)
        return text.replace(self.bucket, "{bucket}").replace(self.server.ports["s3"], "{host}")

    def send(self, step):
        step = Step(*self.fill(tuple(step)))
        in_path = step.key and step.signature != "v4 form"
        path = step.path or quote(f"/{step.bucket}" + f"/{step.key}" * bool(in_path))
        host = self.server.ports[step.port]
        target, headers, body = Signer(step, host, path, content(step.body), self.server.callers[step.caller]).request()
        connection = http.client.HTTPConnection(host, timeout=CALL_SECONDS)
        try:
            connection.putrequest(step.method, target, skip_host=True, skip_accept_encoding=True)
            if step.method in ("PUT", "POST"):
                connection.putheader("content-length", len(body))
            for name, value in headers.items():
                connection.putheader(name, value.encode())
            try:
                connection.endheaders(body)
            except ConnectionError:
                pass  # a store may refuse a request before it has read the body
            response = connection.getresponse()
            return response.status, response.headers, response.read()
        finally:
            connection.close()

    def observe(self, step):
        """The facts of the response, by name."""
        status, headers, body = self.send(step)
        facts = {"status": str(status)}
        is_content = step.operation in ("GetObject", "HeadObject") and status < 300
        if step.port == "console":
            return {"status": "200" if status < 400 else str(status)}  # browsers and probes follow a redirect
        for name in {name.lower() for name in headers} - set(FRAMING[:2 if is_content else 3]):
            facts[name] = PRESENT if name in OWN_HEADERS else ", ".join(headers.get_all(name))
        if is_content:
            facts["content"] = hashlib.md5(body).hexdigest()
        elif body.startswith(b"<"):
            root = ElementTree.fromstring(re.sub(rb"&#x?0*1;", "\ufffd".encode(), body))
            for bucket in root.findall("*/{*}Bucket/{*}Name/.."):
                if bucket.findtext("{*}Name") != self.bucket:
                    root.find("{*}Buckets").remove(bucket)
            for tags in root.findall("{*}TagSet"):
                tags[:] = sorted(tags, key=lambda tag: tag.findtext("{*}Key"))
            flatten(root, root.tag.rpartition("}")[2], facts)
        elif body.startswith(b"{") and status < 300:
            facts["json"] = json.dumps(canonical_policy(json.loads(body)), sort_keys=True)
        elif body.startswith(b"{"):
            facts["Error/Code"] = json.loads(body)["Code"]
        self.remember(step, headers, body, status)
        return {name: self.normalize(step, name, value) for name, value in facts.items() if value}

    def lacks_target(self, step):
        """Whether the bucket, object or upload that the step needs is missing, whatever else is wrong with it."""
        query = tuple(pair for pair in step.query if pair[0] == "uploadId")
        source = dict(step.headers).get("x-amz-copy-source", "").partition("?")[0]
        needs_object = step.key and not query and step.operation not in CREATING
        probes = [Step("", "GET", query=(("location", None),), bucket=step.bucket),
                  *[Step("", "GET", step.key, query)] * bool(query or needs_object),
                  *[Step("", "HEAD", path="/" + source.lstrip("/").replace("%2F", "/"))] * bool(source)]
        return bool(step.bucket) and any(self.send(probe)[0] == 404 for probe in probes)

    def normalize(self, step, name, value):
        if ("encoding-type", "url") in step.query and "/" in name:
            value = unquote_plus(value)
        if name.endswith("UserTags") or name.lower().endswith("location"):
            value = str(sorted(unquote(one).replace("+", " ") for one in re.split("[?&]", value)))
        if name == "vary":
            value = str("Origin" in value.split(", "))
        if name == "Error/ArgumentName":
            value = value.lower()
        if name.endswith("Marker"):
            value = value.partition("[minio_cache:")[0]
        if name.lower().endswith("retain-until-date") or name.endswith("RetainUntilDate"):
            value = value[:10]
        value = self.mask(value)
        is_id = name.lower().endswith(("versionid", "version-id")) and "Error" not in name
        return PRESENT if is_id and value not in ("null", UNKNOWN["version"], "x") and "{" not in value else value

    def remember(self, step, headers, body, status):
        for kind, (header, element) in RETURNED.items():
            found = re.search(f"<{element}>(.*?)</".encode(), body) if element else None
            value = (headers.get(header) if header else None) or (found and found[1].decode())
            if value and status < 300 and (step.method not in ("GET", "HEAD") or kind == "token"):
                self.returned[f"{{{kind}{step.number}}}"] = re.sub('"|&#34;|&quot;', "", value)


def final_steps(steps):
    """Reads what the steps may have changed."""
    writes = [step for step in steps if step.method in ("PUT", "POST", "DELETE")]
    reads = [Step("ListObjectVersions", "GET", query=(("versions", None),))]
    for key in sorted({step.key.replace("${filename}", "b") for step in writes} - {""}):
        reads += [Step("GetObject", "GET", key), Step("GET object?tagging", "GET", key, (("tagging", None),))]
    names = {step.query[0][0] for step in writes if step.query and not step.key}
    return reads + [Step(f"GET ?{name}", "GET", query=((name, None),)) for name in sorted(names & set(SETTINGS))]
