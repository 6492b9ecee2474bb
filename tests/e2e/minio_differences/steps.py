# SPDX-License-Identifier: Apache-2.0
"""Seeded sequences of S3 requests, with the oddities that applications send.

A step's texts may have placeholders: {bucket} is the sequence's bucket, and {version7}, {upload7}, {etag7} and {token7}
are what the same store returned for the step with the number 7."""

import base64
import hashlib
import json
import random
import zlib
from typing import NamedTuple

PAST, FUTURE = "Sat, 01 Jan 2000 00:00:00 GMT", "Fri, 01 Jan 2100 00:00:00 GMT"
UNTIL = "2100-01-01T00:00:00Z"
KEYS = ("a", "dir/b", "dir/c", "z.txt")
ODD_KEYS = ("/a", "//dir/b", "/dir//b", "dir//b", "dir/", "dir", "a/b", "./a", "dir/../a", "a b", "a+b", "a%2Fb", "ä€😀",
            "a?b#c", "a&b=c;d", "<a>'\"", "a\\b", "a\tb", "a\x01b", "~*()!", " a ", "a.", "x" * 256, "x/" * 513, "/")
PART_BYTES = 5 << 20
SIGNATURES = ("v4 unsigned payload", "v4 url", "v2", "v2 url", "v4 chunks", "v4 trailer")
V2_PARAMETERS = ("acl cors delete encryption legal-hold lifecycle location logging notification partNumber policy "
                 "requestPayment response-content-disposition response-content-type response-expires retention tagging "
                 "torrent uploadId uploads versionId versioning versions website").split()
UNSIGNED = (("x-amz-user-agent", "app/1"), ("x-amz-acl", "public-read"), ("x-amz-acl", "private"),
            ("x-amz-tagging", "u=1"), ("x-amz-storage-class", "STANDARD"), ("x-amz-date", "20200101T000000Z"),
            ("x-amz-meta-unsigned", "1"), ("x-amz-copy-source", "/{bucket}/a"), ("content-type", "text/unsigned"),
            ("cache-control", "no-cache"), ("x-amz-request-payer", "requester"), ("x-forwarded-for", "192.0.2.1"))
FLAWS = ("wrong secret", "unknown key", "an hour early", "an hour late", "no payload hash", "wrong payload hash",
         "Date instead of x-amz-date", "date in UTC", "no date", "other region", "other service", "host not signed",
         "absent header signed", "valid for a month", "truncated", "unknown scheme", "stray token", "no spaces")
PATHS = ("/", "/minio/health/live", "/minio/health/ready", "/minio/health/cluster", "/minio/health/cluster/read",
         "/minio/health/cluster?maintenance=true", "/minio/health/live/", "/minio/health/other", "/minio", "/minio/",
         "/minio/login", "/minio/v2/metrics/cluster", "/minio/v2/metrics/node", "/minio/v2/metrics/bucket",
         "/minio/v2/metrics/resource", "/minio/metrics/v3/api/requests", "/minio/prometheus/metrics",
         "/minio/admin/v3/info", "/favicon.ico", "/robots.txt", "/crossdomain.xml", "/index.html", "/login", "/browser",
         "//", "//{bucket}", "/{bucket}/", "/{bucket}//")
BUCKET_NAMES = ("{bucket}-missing", "{bucket}_x", "{bucket}-X", "x", "192.0.2.1", "{bucket}..x")


class Step(NamedTuple):
    operation: str
    method: str
    key: str = ""
    query: tuple = ()  # pairs; the value None sends the name alone
    headers: tuple = ()
    body: str | int = ""  # a number: that many seeded bytes
    bucket: str = "{bucket}"
    path: str = ""  # instead of bucket, key and query
    port: str = "s3"
    caller: str = "root"
    signature: str = "v4"
    flaw: str = ""
    unsigned: tuple = ()  # further headers
    number: int = 0

    def __str__(self):
        shown = {name: value for name, value in self._asdict().items()
                 if name in self._field_defaults and value != self._field_defaults[name] and name != "number"}
        return f"{self.number} {self.operation} " + " ".join(f"{name}={value!r:.250}" for name, value in shown.items())


CONVERSION = Step("conversion", "")


def content(body):
    return random.Random(body).randbytes(body) if isinstance(body, int) else body.encode()


def digest(algorithm, data):
    raw = zlib.crc32(data).to_bytes(4, "big") if algorithm == "crc32" else hashlib.new(algorithm, data).digest()
    return base64.b64encode(raw).decode()


def xml(name, *children):
    return f"<{name}>{''.join(children)}</{name}>"


def tagging(*pairs):
    return xml("Tagging", xml("TagSet", *(xml("Tag", xml("Key", key), xml("Value", value)) for key, value in pairs)))


def policy(*actions, resource="/*", **more):
    return json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Principal": "*", "Action": [f"s3:{one}" for one in actions],
        "Resource": ["arn:aws:s3:::{bucket}" + one for one in resource.split(",")], **more}]})


def lifecycle(*parts, status="Enabled"):
    return xml("LifecycleConfiguration", xml("Rule", xml("ID", "r"), xml("Status", status), *parts))


def acl(permission):
    return xml("AccessControlPolicy", xml("Owner", xml("ID", "")), xml("AccessControlList", xml(
        "Grant", '<Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="CanonicalUser"><ID></ID>'
        "</Grantee>", xml("Permission", permission))))


TAGS = (tagging(("k", "v")), tagging(("b", "1"), ("a", "")), tagging(), tagging(("k", "1"), ("k", "2")),
        tagging(("", "v")), tagging(("a b+c", "d/e:f@g")), tagging(("ä", "€")), tagging(("k" * 129, "v")),
        tagging(*((f"k{i}", "v") for i in range(11))), "", "<Tagging>")
EXPIRY = xml("Expiration", xml("Days", "30"))
SETTINGS = {
    "tagging": TAGS,
    "versioning": (*(xml("VersioningConfiguration", xml("Status", one)) for one in ("Enabled", "Suspended", "On")),
                   xml("VersioningConfiguration"), ""),
    "policy": (policy("GetObject"), policy("GetObject", "ListBucket", resource="/*,"), policy("*", resource="/*,"),
               policy("PutObject", resource="/dir/*"), policy("GetObject", Effect="Deny"), policy("Unknown"), "{", "",
               policy("GetObject", resource="-other/*"), policy("GetObject", Principal={"AWS": ["*"]}, Sid="")),
    "lifecycle": (lifecycle(xml("Filter", xml("Prefix", "dir/")), EXPIRY), lifecycle(xml("Prefix", ""), EXPIRY),
                  lifecycle(EXPIRY), lifecycle(xml("Filter"), EXPIRY, status="Disabled"), lifecycle(xml("Filter")),
                  lifecycle(xml("Filter"), xml("Expiration", xml("Days", "0"))), xml("LifecycleConfiguration"),
                  lifecycle(xml("Filter"), xml("Expiration", xml("Date", UNTIL))), lifecycle(EXPIRY, status="on"),
                  lifecycle(xml("Filter"), xml("NoncurrentVersionExpiration", xml("NoncurrentDays", "5"))),
                  lifecycle(xml("Filter"), xml("AbortIncompleteMultipartUpload", xml("DaysAfterInitiation", "2")))),
    "object-lock": tuple(xml("ObjectLockConfiguration", xml("ObjectLockEnabled", "Enabled"), *rule) for rule in (
        (), *([xml("Rule", xml("DefaultRetention", xml("Mode", "GOVERNANCE"), xml("Days", days)))] for days in "10"))),
    "encryption": (xml("ServerSideEncryptionConfiguration", xml("Rule", xml(
        "ApplyServerSideEncryptionByDefault", xml("SSEAlgorithm", "AES256")))), ""),
    "notification": (xml("NotificationConfiguration"), xml("NotificationConfiguration", xml(
        "QueueConfiguration", xml("Queue", "arn:minio:sqs::none:webhook"), xml("Event", "s3:ObjectCreated:*")))),
    "acl": (acl("FULL_CONTROL"), acl("READ"), ""),
    "cors": (xml("CORSConfiguration", xml("CORSRule", xml("AllowedOrigin", "*"), xml("AllowedMethod", "GET"))),),
    **{name: ("",) for name in ("website", "replication", "logging", "accelerate", "requestPayment", "location",
                                "policyStatus", "publicAccessBlock", "ownershipControls", "metrics", "inventory")},
}
DELETABLE = ("tagging", "policy", "lifecycle", "encryption", "cors", "website", "replication", "logging")
DESCRIPTIONS = (
    ("content-type", "text/plain"), ("content-type", ""), ("content-encoding", "gzip"), ("content-language", "de"),
    ("content-disposition", 'attachment; filename="a b"'), ("cache-control", "max-age=60"), ("expires", FUTURE),
    ("expires", "never"), ("x-amz-meta-color", "red"), ("x-amz-meta-a_b", "two  spaces"), ("x-amz-meta-empty", ""),
    ("x-amz-meta-text", "ä"), ("x-amz-meta-long", "x" * 3000), ("x-amz-tagging", "k=v&l=a%20b"), ("x-amz-tagging", "k"),
    ("x-amz-tagging", "k=1&k=2"), ("x-amz-acl", "public-read"), ("x-amz-acl", "private"), ("x-amz-acl", "unknown"),
    *(("x-amz-storage-class", one) for one in ("STANDARD", "REDUCED_REDUNDANCY", "STANDARD_IA", "standard", "X")),
    ("x-amz-website-redirect-location", "/other"), ("x-amz-server-side-encryption", "AES256"),
    ("x-amz-server-side-encryption", "aws:kms"), ("x-amz-server-side-encryption", "X"),
    ("x-amz-object-lock-legal-hold", "ON"), ("x-amz-object-lock-mode", "GOVERNANCE"), ("x-amz-unknown", "1"),
    ("x-amz-expected-bucket-owner", "123456789012"), ("x-amz-grant-read", 'id="somebody"'))
RANGES = ("bytes=0-0", "bytes=0-", "bytes=2-5", "bytes=-3", "bytes=-0", "bytes=5-2", "bytes=0-99999999",
          "bytes=99999999-", "bytes=0-1,3-4", "bytes=x", "0-1", "bytes= 0-1", "bytes=5242879-5242881")
LISTINGS = (*(("prefix", one) for one in ("", "dir", "dir/", "a")),
            *(("delimiter", one) for one in ("/", "/", "", "i")),
            ("encoding-type", "url"))
ODD_LISTINGS = (*(("prefix", one) for one in ("/", "/dir/", "dir//", "../", "a ")), ("encoding-type", "x"))
LIMITS = ("0", "1", "1", "2", "2", "5000", "-1", "x", "")


class Generator:
    def __init__(self, seed):
        self.rng = random.Random(seed)
        self.steps = []
        self.has_oddity = False
        self.keys = (*KEYS, *self.some(ODD_KEYS, 0.5) * 2)

    def one(self, *choices):
        return self.rng.choice(choices)

    def some(self, choices, chance=0.5):
        """One or none. A step gets one oddity at most, because the stores would look for two in different orders."""
        if self.has_oddity or self.rng.random() >= chance:
            return ()
        self.has_oddity = True
        return (self.one(*choices),)

    def usually(self, usual, *odd, chance=0.6):
        return (*self.some(odd or [usual], chance), usual)[0]

    def several(self, choices, chance):
        """Of pairs that are valid in any combination."""
        return tuple(dict(self.one(*choices) for _ in range(2) if self.rng.random() < chance).items())

    def earlier(self, *operations):
        """Mostly the last step of such an operation, or else a step that has returned nothing."""
        found = [step for step in self.steps if step.operation in operations]
        return self.one(*[found[-1]] * 4 * len(found), *found) if found else Step("", "", self.one(*self.keys))

    def target(self):
        """A key, the query that names one of its versions, and its ETag."""
        step = self.earlier("PutObject", "CompleteMultipartUpload", "DeleteObject")
        key = step.key if self.rng.random() < 0.9 else self.one(*self.keys)
        versions = [("versionId", one) for one in [f"{{version{step.number}}}"] * 4 + ["null", "x", "", "{version0}"]]
        return key, self.some(versions, 0.2), f"{{etag{step.number}}}"

    def conditions(self, etag, prefix="", chance=0.2):
        tags = (f'"{etag}"', etag, "*", '"other"', f'"other", "{etag}"', f'W/"{etag}"')
        by_tag = [(prefix + name, one) for name in ("if-match", "if-none-match") for one in tags]
        by_date = [(prefix + name, one) for name in ("if-modified-since", "if-unmodified-since")
                   for one in (PAST, FUTURE, "x")]
        first = self.some(by_tag + by_date, chance)
        return first + (self.one(*by_date),) * (bool(first) and first[0] in by_tag and self.rng.random() < 0.3)

    def digests(self, body):
        return self.some([(name, value) for name, algorithm in (
            ("content-md5", "md5"), ("x-amz-checksum-crc32", "crc32"), ("x-amz-checksum-sha256", "sha256"))
            for value in [digest(algorithm, content(body))] * 4 + [digest(algorithm, b"other"), "x"]], 0.3)

    def put_object(self):
        body = self.one(0, 1, 10, 10, 10, 70_000)
        last = self.earlier("PutObject")
        return Step("PutObject", "PUT", self.one(last.key, *self.keys), body=body, headers=self.some(
            DESCRIPTIONS, 0.4) + self.digests(body) + self.conditions(f"{{etag{last.number}}}", chance=0.3))

    def post_object(self):
        fields = (("success_action_status", "201"), ("success_action_status", "200"), ("acl", "public-read"),
                  ("success_action_redirect", "http://example.org/done"), ("content-type", "text/plain"),
                  ("x-amz-meta-color", "red"), ("tagging", TAGS[0]))
        return Step("PostObject", "POST", self.one(*self.keys, "dir/${filename}"),
                    headers=self.several(fields, 0.5), body=10,
                    signature="v4 form", unsigned=self.some(fields[2:], 0.1))

    def get_object(self):
        key, version, etag = self.target()
        query = self.some((("partNumber", "1"), ("partNumber", "2"), ("partNumber", "0"), ("partNumber", "9"),
                           ("response-content-type", "a/b"), ("response-content-disposition", "inline"),
                           ("response-expires", "0"), ("v", "12"), ("x-id", "GetObject")), 0.15)
        headers = self.some([*(("range", one) for one in RANGES), ("x-amz-checksum-mode", "ENABLED"),
                             ("origin", "http://example.org"), ("if-range", '"other"')], 0.4)
        headers += self.conditions(etag, chance=0.5)
        return Step(*self.one(("GetObject", "GET"), ("HeadObject", "HEAD")), key, version + query, headers)

    def get_attributes(self):
        key, version, _ = self.target()
        wanted = self.usually("ETag,ObjectSize,StorageClass", "Checksum,ObjectParts", "ETag, ObjectSize", "x", "")
        return Step("GetObjectAttributes", "GET", key, (("attributes", None), *version),
                    (("x-amz-object-attributes", wanted),))

    def source(self):
        key, version, etag = self.target()
        path = self.usually(self.one("/{bucket}/", "{bucket}/", "{bucket}%2F"), "/{bucket}-missing/", chance=0.05)
        path += "".join(chr(byte) if chr(byte) in "/." or 96 < byte < 123 else f"%{byte:02X}" for byte in key.encode())
        return (("x-amz-copy-source", path + "".join(f"?versionId={value}" for _, value in version)),
                *self.conditions(etag, "x-amz-copy-source-", 0.2))

    def copy_object(self):
        directives = [(f"x-amz-{name}-directive", self.usually(self.one("REPLACE", "COPY"), "x", chance=0.03))
                      for name in ("metadata", "tagging") if self.rng.random() < 0.4]
        return Step("CopyObject", "PUT", self.one(*self.keys),
                    headers=(*self.source(), *directives, *self.some(DESCRIPTIONS)))

    def delete_object(self):
        key, version, etag = self.target()
        return Step("DeleteObject", "DELETE", key, version, self.some((
            ("x-amz-bypass-governance-retention", "true"), ("if-match", f'"{etag}"'), ("if-match", '"other"'),
            ("x-minio-force-delete", "true")), 0.1))

    def delete_objects(self):
        targets = [self.target() for _ in range(self.usually(self.one(1, 2, 3), 0, chance=0.05))]
        targets = list({target[0].strip("/"): target for target in targets}.values())
        objects = [xml("Object", xml("Key", "".join(f"&#{ord(c)};" if c in "<&\t" else c for c in key)),
                       *(xml("VersionId", value) for _, value in version)) for key, version, _ in targets]
        return Step("DeleteObjects", "POST", query=(("delete", None),),
                    body=xml("Delete", *objects, self.one("", "", xml("Quiet", "true"))))

    def object_setting(self):
        key, version, _ = self.target()
        name, bodies = self.one(
            ("tagging", TAGS), ("tagging", TAGS[:2]), ("acl", SETTINGS["acl"]), ("torrent", [""]),
            ("restore", [xml("RestoreRequest", xml("Days", "1"))]),
            ("legal-hold", [xml("LegalHold", xml("Status", one)) for one in ("ON", "OFF", "x")]),
            ("retention", [xml("Retention", xml("Mode", mode), xml("RetainUntilDate", until)) for mode, until in (
                ("GOVERNANCE", UNTIL), ("COMPLIANCE", UNTIL), ("GOVERNANCE", "2001-01-01T00:00:00Z"), ("x", UNTIL))]))
        if name in ("legal-hold", "retention") and not self.steps[0].headers:  # without object lock
            return Step(f"GET object?{name}", "GET", key, ((name, None),))
        method = self.one("GET", "GET", "PUT", "PUT", *["DELETE"] * (name == "tagging"))
        method = {"torrent": "GET", "restore": "POST"}.get(name, method)
        return Step(f"{method} object?{name}", method, key, ((name, None), *version),
                    body=self.usually(*bodies) if method in ("PUT", "POST") else "")

    def bucket_setting(self):
        name = self.one(*SETTINGS, *list(SETTINGS)[:5] * 3)
        method = self.one("GET", "GET", "PUT", "PUT", "PUT", *["DELETE"] * (name in DELETABLE))
        return Step(f"{method} ?{name}", method, query=((name, self.one(None, "")),),
                    body=self.usually(*SETTINGS[name], chance=0.8) if method == "PUT" else "",
                    headers=self.some([("x-amz-acl", "private"), ("x-amz-acl", "public-read")], 0.5 * (name == "acl")))

    def listing(self):
        key, last = self.one(*self.keys), self.earlier("ListObjectsV2").number
        name, fixed, limit, more = self.one(
            ("ListObjects", (), "max-keys", [("marker", key), ("start-after", key)]),
            ("ListObjectsV2", (("list-type", "2"),), "max-keys", [
                ("start-after", key), ("fetch-owner", "true"), ("continuation-token", f"{{token{last}}}"),
                ("continuation-token", ""), ("marker", key), ("metadata", "true")]),
            ("ListObjectVersions", (("versions", None),), "max-keys", [("key-marker", key)]),
            ("ListMultipartUploads", (("uploads", None),), "max-uploads", [("prefix", key), ("key-marker", key)]))
        chosen = self.several(LISTINGS, 0.5)
        chosen += self.some([*more * 2, *ODD_LISTINGS, *((limit, one) for one in LIMITS)], 0.7)
        return Step(name, "GET", query=fixed + tuple(dict(chosen).items()))

    def upload(self):
        begun = self.earlier("CreateMultipartUpload")
        ended = self.earlier("CompleteMultipartUpload", "AbortMultipartUpload").number > begun.number
        if not begun.number or self.rng.random() < (0.7 if ended else 0.05):
            return Step("CreateMultipartUpload", "POST", self.one(*self.keys), (("uploads", None),),
                        self.some((*DESCRIPTIONS, *[("x-amz-checksum-algorithm", "CRC32")] * 5), 0.3))
        upload = ("uploadId", self.usually(f"{{upload{begun.number}}}", "x", chance=0.03))
        parts = {dict(step.query)["partNumber"]: step.number for step in self.steps
                 if step.operation.startswith("UploadPart") and upload in step.query}
        parts = sorted((number, step) for number, step in parts.items() if number in ("1", "2", "3", "4"))
        part = ("partNumber", self.usually(str(len(parts) + 1), "1", "0", "10001", "x", chance=0.1))
        listed = [xml("Part", xml("PartNumber", number), xml("ETag", f'"{{etag{step}}}"'))
                  for number, step in self.usually(parts or [("1", 0)], parts[::-1], [("1", 0)], chance=0.1)]
        body = self.one(PART_BYTES, PART_BYTES, 10, 0) if not parts else 10
        ranges = [("x-amz-copy-source-range", one) for one in RANGES[:7]]
        name = self.one(*["UploadPart"] * (3 if parts else 20), *["CompleteMultipartUpload"] * 3, "UploadPartCopy",
                        "ListParts", "ListParts", "AbortMultipartUpload")
        if name == "UploadPart":
            return Step(name, "PUT", begun.key, (part, upload), self.digests(body), body)
        if name == "UploadPartCopy":
            return Step(name, "PUT", begun.key, (part, upload), self.some(ranges) + self.source())
        if name == "CompleteMultipartUpload":
            return Step(name, "POST", begun.key, (upload,), self.conditions("x", chance=0.1), xml(name, *listed))
        # MinIO crashes if the marker is the last of its parts.
        limits = [(limit, one) for limit in ("max-parts", "part-number-marker") for one in LIMITS
                  if limit == "max-parts" or one not in ("1", "2")]
        return Step(name, "GET" if name == "ListParts" else "DELETE", begun.key,
                    (upload, *self.some(limits, 0.4 * (name == "ListParts"))))

    def whole_bucket(self):
        region = xml("CreateBucketConfiguration", xml("LocationConstraint", self.one("us-east-1", "eu-west-1", "")))
        preflight = (("origin", "http://example.org"), ("access-control-request-method", "PUT"),
                     ("access-control-request-headers", "content-type"))
        return self.one(
            Step("CreateBucket", "PUT", body=self.one("", region)), Step("HeadBucket", "HEAD"),
            Step("DeleteBucket", "DELETE", headers=self.some([("x-minio-force-delete", "true")], 0.2)),
            Step("ListBuckets", "GET", bucket=""),
            Step("Preflight", "OPTIONS", "a", headers=preflight[:self.one(0, 2, 3)]),
            Step("OtherMethod", self.one("PATCH", "POST"), self.one("", "a")),
            Step("AssumeRole", "POST", bucket="", signature="v4 sts", body="Action=AssumeRole&Version=2011-06-15"
                 + self.usually("", "&DurationSeconds=900", "&DurationSeconds=1", "&Policy=x",
                                "&RoleArn=x&RoleSessionName=y")))

    def other_path(self):
        return Step("Path", self.one("GET", "GET", "HEAD"), path=self.one(*PATHS), port=self.one("s3", "s3", "console"),
                    caller="anonymous")

    def varied(self, make):
        """A step whose oddity may be its bucket, its caller or its signature."""
        draw = self.rng.random()
        self.has_oddity = draw < 0.35
        step = make()
        if step.path or draw >= 0.35 or step.key not in ("", *KEYS) or step.operation == "OtherMethod":
            return step
        if draw < 0.03 and step.bucket:
            return step._replace(bucket=self.one(*BUCKET_NAMES))
        if draw < 0.17 or step.signature != "v4":
            return step._replace(caller=self.one("anonymous", "anonymous", "writer", "reader", "service"))
        streams = step.operation in ("PutObject", "UploadPart")
        step = step._replace(signature=self.one("v4", *SIGNATURES[:6 if streams else 4]))
        if "?" in step.operation and step.query[0][0] not in V2_PARAMETERS:
            step = step._replace(signature="v4")  # no standard says whether version 2 signs this one
        return self.one(step, step._replace(flaw=self.one(*FLAWS)), step._replace(unsigned=(self.one(*UNSIGNED),)))

    def add(self, step):
        self.steps.append(step._replace(number=len(self.steps) + 1))

    def sequence(self, length):
        locks = self.rng.random() < 0.2
        self.add(Step("CreateBucket", "PUT", headers=(("x-amz-bucket-object-lock-enabled", "true"),) * locks))
        for name, chance in (("versioning", 0.35), ("policy", 0.3)):
            if self.rng.random() < chance:
                self.add(Step(f"PUT ?{name}", "PUT", query=((name, None),), body=self.one(*SETTINGS[name][:2])))
        self.add(Step("PutObject", "PUT", self.one(*self.keys), body=10))
        weights = {self.put_object: 5, self.get_object: 5, self.listing: 3, self.upload: self.one(0, 1, 12),
                   self.bucket_setting: 3, self.object_setting: 2, self.copy_object: 2, self.delete_object: 1.5,
                   self.delete_objects: 0.7, self.whole_bucket: 1, self.other_path: 0.7, self.post_object: 0.5,
                   self.get_attributes: 0.5}
        while len(self.steps) < length:
            self.add(self.varied(self.rng.choices(list(weights), list(weights.values()))[0]))
        return self.steps


def sequence(seed, converts=False, length=24):
    steps = Generator(seed).sequence(length)
    return (*steps[:length // 2], *[CONVERSION] * converts, *steps[length // 2:])
