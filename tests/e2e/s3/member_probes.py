# SPDX-License-Identifier: Apache-2.0
"""Probes: functions that take a Trial and check what the endpoint does with one input member of one operation."""

import base64
import contextlib
import copy
import ctypes
import datetime
import email.utils
import hashlib
import re
import zlib

from botocore_model import FUTURE, sample
from bucket_fixture import OBJECTS, PARTS, differences
from cluster_case import poll_until
from raw_client import RawClient
from request_case import md5_etag

ALGORITHMS = "CRC32 CRC32C CRC64NVME SHA1 SHA256 SHA512 MD5 XXHASH64 XXHASH3 XXHASH128".split()
SAMPLE = object()  # Stands for any value of the member's type.
UNCHANGED = object()  # Stands for the value in the valid request.


class Trial:
    """Sends a valid request of one operation, varying one member.

    In `request`, `accepts` and `rejects`, `value` is the member's value or a function of the trial that returns it,
    `siblings` replaces the other members of the structure that holds it, and keywords replace top-level members.
    """

    def __init__(self, case, client, fixture, operation, member, valid_request, empty_code=None):
        self.case, self.client, self.fixture, self.operation, self.member = case, client, fixture, operation, member
        self._valid_request, self._empty_code = valid_request, empty_code
        self._input = client.model.operation_model(operation).input_shape
        self._state, self._checks_state_later = fixture.initial, False
        self._wrote_bucket = False  # Until then, snapshots leave out the settings, which are half of their cost.

    def shape(self):
        """The shape of a top-level member."""
        return self._input.members[self.member]

    def state(self):
        self._state = self._state or self.fixture.snapshot(settings=self._wrote_bucket)
        return self._state

    def changes(self):
        changed = differences(self.fixture.initial, self.state())
        return {self.fixture.label(entry): how for entry, how in changed.items()}

    def reset(self):
        self.fixture.restore(self.state())
        self._state = self.fixture.initial

    def call(self, operation, **parameters):
        """Another operation, which must succeed. The bucket and the key default to those of the fixture."""
        model = self.client.model.operation_model(operation)
        if model.http["method"] not in ("GET", "HEAD"):
            self._forget_state(model.http["requestUri"])
        defaults = {"Bucket": self.fixture.name, "Key": "k"}
        return self.client.call(operation, **{
            **{name: value for name, value in defaults.items() if name in model.input_shape.members}, **parameters})

    def request(self, value, siblings=None, **others):
        parameters = copy.deepcopy({**self._valid_request(self.fixture, self.operation, self._input), **others})
        *parents, name = self.member.split(".")
        holder, shape = parameters, self._input
        for parent in parents:
            shape = shape.members[parent]
            holder = holder.setdefault(parent, sample(shape))
            if shape.type_name == "list":
                holder, shape = holder[0], shape.member
        if siblings is not None:
            holder.clear()
            holder.update(siblings)
        if value is None:
            holder.pop(name, None)
        elif value is SAMPLE:
            holder[name] = sample(shape.members[name])
        elif value is not UNCHANGED:
            holder[name] = value(self) if callable(value) else value
        return self.client.serialize(self.operation, parameters)

    def _forget_state(self, written_path):
        self._state = None
        self._wrote_bucket |= written_path is not None and written_path.count("/") == 1

    def send(self, request):
        self._forget_state(None if request["method"] in ("GET", "HEAD") else request["path"])
        return self.client.send(self.operation, request)

    def accepts(self, value, siblings=None, headers=None, **others):
        request = self.request(value, siblings, **others)
        request["headers"].update(headers or {})
        before, result = self._state, self.send(request)
        if request["method"] in ("GET", "HEAD"):
            self._state = before  # matrix_test.py shows that successful reads change nothing.
        if (result.status >= 300 or result.code) and not (self._empty_code and result.code == self._empty_code):
            self.case.fail(f"expected success: {_describe(request, result)}")
        return result

    def rejects(self, value, outcomes, siblings=None, headers=None, **others):
        """The status or error code is among `outcomes` and nothing changes, also with x-amz-* headers in the query."""
        request = self.request(value, siblings, **others)
        request["headers"].update(headers or {})
        requests = [request]
        moved = {name: text for name, text in request["headers"].items() if name.startswith("x-amz-")}
        if moved:
            requests.append({**request, "presigned": True, "query": {**request["query"], **moved}, "headers": {
                name: text for name, text in request["headers"].items() if name not in moved}})
        with self.unchanged():
            for request in requests:
                result = self.send(request)
                if result.status not in outcomes and result.code not in outcomes:
                    self.case.fail(f"expected one of {outcomes}: {_describe(request, result)}")

    @contextlib.contextmanager
    def unchanged(self):
        """The requests within change nothing. Nested uses share the snapshots of the outermost one."""
        if self._checks_state_later:
            yield
            return
        before, self._checks_state_later = self.state(), True
        yield
        self._checks_state_later = False
        self.case.assertEqual(differences(before, self.state()), {}, "a refused request changed the state")

    def send_as(self, caller, method, path, query=None, headers=None, body=b""):
        """The response to a request by one of the case's `callers`."""
        if method != "GET":
            self._forget_state(path)
        return self.case.callers[caller].send(method, path, query, headers, body)

    def bucket(self):
        """The bucket that the valid request creates or addresses."""
        return self.fixture.missing if self.operation == "CreateBucket" else self.fixture.name

    def stored(self, result, **customer_key):
        """The response to a GET of the object that the request created, after completing its upload if it began one."""
        if self.operation == "CreateMultipartUpload":
            upload = {"UploadId": result.output["UploadId"], **customer_key}
            sent = self.call("UploadPart", **upload, PartNumber=1, Body=b"new")
            part = {"PartNumber": 1, "ETag": sent.output["ETag"]}
            self.call("CompleteMultipartUpload", **upload, MultipartUpload={"Parts": [part]})
        return self.call("GetObject", ChecksumMode="ENABLED", **customer_key)

    def replacing(self, directive):
        """The members without which a copy takes its metadata or tags from the source."""
        return {directive: "REPLACE"} if self.operation == "CopyObject" else {}


def _describe(request, result):
    shortened = {**request, "body": request["body"][:400]}
    return f"{shortened} -> {result.status} {result.body[:400]}"


# Values that depend on the fixture.

def etag(key):
    return lambda t: t.call("HeadObject", Key=key).output["ETag"]


def modified(key):
    return lambda t: t.call("HeadObject", Key=key).output["LastModified"]


def initiated(t):
    return next(one["Initiated"] for one in t.call("ListMultipartUploads").output["Uploads"]
                if one["UploadId"] == t.fixture.upload_id)


# The three verdicts. The probes in the later sections show that a member is honoured.

def refused(value=SAMPLE, outcomes=(501,), siblings=None, **others):
    return lambda t: t.rejects(value, outcomes, siblings, **others)


def harmless(reason, value=SAMPLE, siblings=None, **others):
    """The request succeeds, and changes the same entries of the state as it does without the member."""
    def probe(t):
        t.accepts(None, **others)
        expected = t.changes()
        t.reset()
        t.accepts(value, siblings, **others)
        t.case.assertEqual(t.changes(), expected, reason)
    return probe


def checked(wrong, outcomes, right, **others):
    """The member is honoured: one value stops the request, and another lets it through."""
    def probe(t):
        t.rejects(wrong, outcomes, **others)
        t.accepts(right, **others)
    return probe


# Addresses and contents.

def selects(wrong, *outcomes):
    """The valid request succeeds, but not with this value."""
    return checked(wrong, outcomes, UNCHANGED)


def changes(value, expected, **others):
    def probe(t):
        t.accepts(value, **others)
        t.case.assertEqual(t.changes(), expected)
    return probe


def shows(value, view, expected, **others):
    """`view` of the result is `expected` with the member, and something else without it."""
    def probe(t):
        t.case.assertEqual(view(t.accepts(value, **others)), expected)
        t.case.assertNotEqual(view(t.accepts(None, **others)), expected)
    return probe


def leaves(value, view, expected, siblings=None, **others):
    """`view` of the trial and the result is `expected` after the request."""
    def probe(t):
        t.case.assertEqual(view(t, t.accepts(value, siblings, **others)), expected)
    return probe


def stored_header(name, value, text=None):
    def probe(t):
        t.case.assertEqual(t.stored(t.accepts(value, **t.replacing("MetadataDirective"))).headers[name], text or value)
    return probe


def stored_tags(t):
    t.stored(t.accepts("a=1&b=%C3%BC", **t.replacing("TaggingDirective")))
    t.case.assertCountEqual(t.call("GetObjectTagging").output["TagSet"],
                            [{"Key": "a", "Value": "1"}, {"Key": "b", "Value": "ü"}])


def only_if_absent(t):
    t.rejects("*", [412])
    t.call("DeleteObject")
    t.accepts("*")


def body(t):
    for data in (b"small", b"above 64 KiB" * 6000):
        result = t.accepts(data)
        t.case.assertEqual(result.output["ETag"], md5_etag(data))
        if t.operation == "PutObject":
            t.case.assertTrue(t.stored(result).body == data)


def completed_part_number(t):
    t.rejects(9, ["InvalidPart"])
    t.case.assertEqual(t.stored(t.accepts(2, t.fixture.parts[1])).body, PARTS[2])


def continues(limit, token, view):
    """The token of a first page of one entry yields the remaining entries."""
    def probe(t):
        first = t.accepts(None, **{limit: 1}).output
        t.case.assertIn(token, first)
        t.case.assertEqual(view(t.accepts(first[token])), view(t.accepts(None))[1:])
    return probe


def upload_id_marker(t):
    def ids(result):
        return [one["UploadId"] for one in result.output.get("Uploads", [])]

    first, second = ids(t.accepts(None, Prefix="k"))
    t.case.assertEqual(ids(t.accepts(first, KeyMarker="k")), [second])
    t.case.assertEqual(ids(t.accepts(None, KeyMarker="k")), [])


def attribute_parts(expected):
    """S3 lists the parts of an object only if they have checksums."""
    def probe(t):
        t.call("CompleteMultipartUpload", **_upload_with_checksums(t, "CRC32"))
        shows(1, lambda result: [one["PartNumber"] for one in result.output["ObjectParts"].get("Parts", [])],
              expected, ObjectAttributes=["ObjectParts"])(t)
    return probe


# Checksums.

class _Hash128(ctypes.Structure):
    _fields_ = [("low", ctypes.c_uint64), ("high", ctypes.c_uint64)]


def _xxhash(name, result_type, data, *seed):
    function = getattr(ctypes.CDLL("libxxhash.so.0"), name)  # apt depends on this library.
    function.restype = result_type
    return function(data, ctypes.c_size_t(len(data)), *seed)


def _crc(data, polynomial, size):
    value = ones = (1 << 8 * size) - 1
    for byte in data:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ (polynomial if value & 1 else 0)
    return (value ^ ones).to_bytes(size)


def _digest(algorithm, data):
    match algorithm:
        case "CRC32":
            return zlib.crc32(data).to_bytes(4)
        case "CRC32C":
            return _crc(data, 0x82F63B78, 4)
        case "CRC64NVME":
            return _crc(data, 0x9A6C9329AC4BC9B5, 8)
        case "XXHASH64":
            return _xxhash("XXH64", ctypes.c_uint64, data, ctypes.c_uint64(0)).to_bytes(8)
        case "XXHASH3":
            return _xxhash("XXH3_64bits", ctypes.c_uint64, data).to_bytes(8)
        case "XXHASH128":
            value = _xxhash("XXH3_128bits", _Hash128, data)
            return value.high.to_bytes(8) + value.low.to_bytes(8)
    return hashlib.new(algorithm, data).digest()


def checksum(algorithm, data):
    return base64.b64encode(_digest(algorithm, data)).decode()


def _header(algorithm):
    return f"x-amz-checksum-{algorithm.lower()}"


def _checksum_of_parts(algorithm, kind=None, parts=PARTS):
    if kind == "FULL_OBJECT" or algorithm == "CRC64NVME":
        return checksum(algorithm, b"".join(parts.values()))
    return checksum(algorithm, b"".join(_digest(algorithm, data) for data in parts.values())) + f"-{len(parts)}"


def _upload_with_checksums(t, algorithm, kind=None, upload_id=None):
    """Uploads PARTS and returns the members that complete the upload."""
    if not upload_id:
        request = t.client.serialize("CreateMultipartUpload", {
            "Bucket": t.fixture.name, "Key": "k", "ChecksumAlgorithm": algorithm})
        request["headers"].update({"x-amz-checksum-type": kind} if kind else {})
        created = t.client.send("CreateMultipartUpload", request)
        t.case.assertEqual(created.status, 200, created.body)
        upload_id = created.output["UploadId"]
    parts = []
    for number, data in PARTS.items():
        claim = {f"Checksum{algorithm}": checksum(algorithm, data)}
        sent = t.call("UploadPart", UploadId=upload_id, PartNumber=number, Body=data, **claim)
        parts.append({"PartNumber": number, "ETag": sent.output["ETag"], **claim})
    return {"UploadId": upload_id, "MultipartUpload": {"Parts": parts}}


def content_md5(t):
    checked(checksum("MD5", b"other"), ["BadDigest"], checksum("MD5", t.request(None)["body"]))(t)


def body_checksum(t):
    algorithm = t.member.removeprefix("Checksum")
    right = checksum(algorithm, t.request(None)["body"])
    t.rejects(checksum(algorithm, b"other"), [400])
    result = t.accepts(right)
    t.case.assertEqual(result.output.get(t.member), right)
    if t.operation == "PutObject":
        t.case.assertEqual(t.stored(result).output.get(t.member), right)
    else:
        t.case.assertEqual(t.call("ListParts", UploadId=t.fixture.upload_id).output["Parts"][-1].get(t.member), right)


def wrong_body_checksums(t):
    with t.unchanged():
        t.rejects("CRC99", [400, 501], headers={_header("CRC99"): checksum("CRC32", b"other")})
        t.rejects("CRC99", [400, 501])
        for algorithm in t.shape().enum:
            t.rejects(algorithm, [400], headers={_header(algorithm): checksum(algorithm, b"other")})


def body_checksum_algorithm(t):
    wrong_body_checksums(t)
    for algorithm in t.shape().enum:
        t.accepts(algorithm, headers={_header(algorithm): checksum(algorithm, t.request(None)["body"])})


def copy_checksum_algorithm(t):
    t.rejects("CRC99", [400, 501])
    for algorithm in t.shape().enum:
        t.case.assertEqual(t.stored(t.accepts(algorithm)).headers[_header(algorithm)],
                           checksum(algorithm, OBJECTS["source"]), algorithm)


def upload_checksum_algorithm(t):
    t.rejects("CRC99", [400, 501])
    for algorithm in t.shape().enum:
        upload_id = t.accepts(algorithm).output["UploadId"]
        t.case.assertEqual(t.call("ListParts", UploadId=upload_id).output.get("ChecksumAlgorithm"), algorithm)
        t.call("CompleteMultipartUpload", **_upload_with_checksums(t, algorithm, upload_id=upload_id))
        t.case.assertEqual(t.call("HeadObject", ChecksumMode="ENABLED").headers[_header(algorithm)],
                           _checksum_of_parts(algorithm), algorithm)


def upload_checksum_type(t):
    t.rejects("PARTIAL", [400, 501], ChecksumAlgorithm="CRC32")
    for kind in t.shape().enum:
        upload_id = t.accepts(kind, ChecksumAlgorithm="CRC32").output["UploadId"]
        t.call("CompleteMultipartUpload", **_upload_with_checksums(t, "CRC32", upload_id=upload_id))
        head = t.call("HeadObject", ChecksumMode="ENABLED").output
        t.case.assertEqual(head.get("ChecksumType"), kind)
        t.case.assertEqual(head.get("ChecksumCRC32"), _checksum_of_parts("CRC32", kind))


def completed_checksum(t):
    algorithm = t.member.removeprefix("Checksum")
    t.rejects(_checksum_of_parts(algorithm, parts={1: b"other"}), [400])
    for kind in [None, "FULL_OBJECT"] if algorithm in ("CRC32", "CRC32C") else [None]:
        upload, right = _upload_with_checksums(t, algorithm, kind), _checksum_of_parts(algorithm, kind)
        t.rejects(_checksum_of_parts(algorithm, kind, {**PARTS, 1: b"other"}), [400], **upload)
        t.case.assertEqual(t.stored(t.accepts(right, **upload)).output.get(t.member), right)


def completed_part_checksum(t):
    algorithm = t.member.split(".Checksum")[1]
    t.rejects(checksum(algorithm, b"other"), [400])
    upload = _upload_with_checksums(t, algorithm)
    t.rejects(checksum(algorithm, b"other"), [400], **upload)
    t.accepts(checksum(algorithm, PARTS[1]), **upload)


def completed_checksum_type(t):
    upload = _upload_with_checksums(t, "CRC32", "COMPOSITE")
    t.rejects("FULL_OBJECT", [400], **upload)
    t.accepts("COMPOSITE", **upload)


def checksum_mode(t):
    t.call("PutObject", Body=b"new", ChecksumSHA256=checksum("SHA256", b"new"))
    shows("ENABLED", lambda result: result.output.get("ChecksumSHA256"), checksum("SHA256", b"new"))(t)


# Bucket settings, which may take a second to apply.

def preflight(value, asked, name, expected):
    """A preflight request with the headers `asked` has this response header."""
    def probe(t):
        def returned():
            return RawClient(t.client.raw.endpoint_url).send("OPTIONS", f"/{t.fixture.name}/k", headers={
                "Origin": "https://new.example", "Access-Control-Request-Method": "PUT", **asked}).headers[name]

        t.accepts(value)
        poll_until(lambda: returned() == expected, 1, f"the preflight response lacks {name}: {expected}")
    return probe


def _expiration(t, key):
    text = t.call("HeadObject", Key=key).output.get("Expiration", "")
    found = re.fullmatch(r'expiry-date="(.*)", rule-id="(.*)"', text)
    return found and (email.utils.parsedate_to_datetime(found.group(1)), found.group(2))


def expires(value, siblings=None, keys=("k", "source"), days=None, date=FUTURE, rule="new"):
    """x-amz-expiration reports the rule for exactly these of the keys "k" and "source"."""
    def probe(t):
        def expected(key):
            if key not in keys or not days:
                return (date, rule) if key in keys else None
            due = modified(key)(t) + datetime.timedelta(days=days)
            midnight = due.replace(hour=0, minute=0, second=0)
            return midnight + datetime.timedelta(days=1), rule

        t.accepts(value, siblings)
        poll_until(lambda: all(_expiration(t, key) == expected(key) for key in ("k", "source")), 1,
                   "x-amz-expiration does not follow the rule")
    return probe
