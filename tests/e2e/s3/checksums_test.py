# SPDX-License-Identifier: Apache-2.0
"""The checksums of all algorithms and the ETags agree with independent implementations, however a body is sent."""

import functools
import hashlib
import hmac
import os
import random
import re
import shutil
import subprocess
import unittest
import zlib

import crc32c
import xxhash

from cluster_case import CALL_SECONDS
from request_case import RequestCase, cors, deletion, lifecycle, md5_etag, parse, tagging, texts, to_base64


def crc64_table():
    table = list(range(256))
    for _ in range(8):
        table = [value >> 1 ^ (0x9A6C9329AC4BC9B5 if value & 1 else 0) for value in table]
    return table


def crc64nvme(data, table=crc64_table()):
    value = ones = (1 << 64) - 1
    for byte in data:
        value = table[(value ^ byte) & 0xFF] ^ value >> 8
    return (value ^ ones).to_bytes(8, "big")


DIGESTS = {
    "CRC32": lambda data: zlib.crc32(data).to_bytes(4, "big"),
    "CRC32C": lambda data: crc32c.crc32c(data).to_bytes(4, "big"),
    "CRC64NVME": crc64nvme,
    **{name: lambda data, name=name: hashlib.new(name, data).digest() for name in ("SHA1", "SHA256", "SHA512", "MD5")},
    "XXHASH64": xxhash.xxh64_digest, "XXHASH3": xxhash.xxh3_64_digest, "XXHASH128": xxhash.xxh3_128_digest,
}
ENABLED = {"x-amz-checksum-mode": "ENABLED"}

DATA = random.Random(1).randbytes(70_001)  # Too large to be stored in the metadata.
LARGE = random.Random(2).randbytes((9 << 20) + 1)  # Several chunks.


def header(algorithm):
    return f"x-amz-checksum-{algorithm.lower()}"


@functools.cache
def checksum(algorithm, data):
    return to_base64(DIGESTS[algorithm](data))


def claim(algorithm, data):
    return {header(algorithm): checksum(algorithm, data)}


def element(algorithm, data):
    return f"<Checksum{algorithm}>{checksum(algorithm, data)}</Checksum{algorithm}>"


def multipart_etag(parts):
    return md5_etag(b"".join(map(DIGESTS["MD5"], parts)))[:-1] + f'-{len(parts)}"'


def sha256_hex(data):
    return hashlib.sha256(data).hexdigest()


class ChecksumsTest(RequestCase):

    def put_chunks(self, key, query, data, trailers, signed=False, announced=None):
        """A PUT in the aws-chunked encoding."""
        target, headers = self.raw.sign("PUT", self.path(key), query, {
            "Content-Encoding": "aws-chunked", "x-amz-decoded-content-length": len(data),
            "x-amz-trailer": announced or ",".join(trailers),
            "x-amz-content-sha256": f"STREAMING-{'AWS4-HMAC-SHA256' if signed else 'UNSIGNED'}-PAYLOAD-TRAILER"})
        headers = dict(headers)
        scope, previous = re.search(r"Credential=[^/]+/([^,]+),.*Signature=(\w+)", headers["Authorization"]).groups()
        secret = f"AWS4{self.s3['secret_key']}".encode()
        for word in scope.split("/"):
            secret = hmac.digest(secret, word.encode(), "sha256")

        def sign(kind, *hashes):
            nonlocal previous
            text = "\n".join((f"AWS4-HMAC-SHA256-{kind}", headers["X-Amz-Date"], scope, previous, *hashes))
            previous = hmac.digest(secret, text.encode(), "sha256").hex()
            return previous

        body = b""
        for chunk in [data[at:at + 65_536] for at in range(0, len(data), 65_536)] + [b""]:
            extension = f";chunk-signature={sign('PAYLOAD', sha256_hex(b''), sha256_hex(chunk))}" if signed else ""
            body += f"{len(chunk):x}{extension}\r\n".encode() + (chunk + b"\r\n" if chunk else b"")
        lines = "".join(f"{name}:{value}\n" for name, value in trailers.items())
        if signed:
            lines += f"x-amz-trailer-signature:{sign('TRAILER', sha256_hex(lines.encode()))}\n"
        return self.anonymous.send("PUT", self.path(key), target.partition("?")[2], headers,
                                   body + (lines + "\n").replace("\n", "\r\n").encode())

    def senders(self):
        """By name, a function (key, query, data, claims) -> Response for each place where a PUT has checksums."""
        return {"header": lambda key, query, data, claims: self.send("PUT", key, query, claims, data),
                "query": lambda key, query, data, claims: self.send("PUT", key, {**query, **claims}, None, data, True),
                "trailer": self.put_chunks,
                "signed trailer": lambda *arguments: self.put_chunks(*arguments, signed=True)}

    def object_senders(self):
        return {**self.senders(), "form": lambda key, _, data, claims: self.form(key, data, claims)}

    def attributes(self, key, names):
        return parse(self.ok("GET", key, "attributes", {"x-amz-object-attributes": names}))

    def assert_checksum(self, key, algorithm, value):
        for method in ("HEAD", "GET"):
            headers = self.ok(method, key, None, ENABLED).headers
            self.assertEqual((headers.get_all(header(algorithm)), headers["x-amz-checksum-type"]),
                             ([value], "FULL_OBJECT"))
        found = self.attributes(key, "Checksum")
        self.assertEqual(found.findtext(f"Checksum/Checksum{algorithm}"), value)
        self.assertEqual(found.findtext("Checksum/ChecksumType"), "FULL_OBJECT")

    # --- objects -------------------------------------------------------------------------------

    def test_the_reference_crc64_has_the_standard_check_value(self):
        self.assertEqual(crc64nvme(b"123456789").hex(), "ae8b14860a799888")

    def test_a_wrong_checksum_stores_nothing(self):
        for way, send in self.object_senders().items():
            for algorithm in DIGESTS:
                with self.subTest(way=way, algorithm=algorithm):
                    self.store("k")
                    for data in (b"", b"new", DATA):
                        self.assert_error(send("k", {}, data, claim(algorithm, b"other")), 400, "BadDigest")
                    self.assert_holds("k", b"old")

    def test_a_right_checksum_is_stored_and_returned(self):
        for algorithm in DIGESTS:
            for data in (b"", DATA):
                value = checksum(algorithm, data)
                for way, send in self.object_senders().items():
                    with self.subTest(way=way, algorithm=algorithm, size=len(data)):
                        response = self.assert_ok(send(way, {}, data, {header(algorithm): value}))
                        self.assertEqual(response.headers[header(algorithm)], value)
                        self.assertEqual(response.headers["ETag"], md5_etag(data))
                        self.assert_checksum(way, algorithm, value)

    def test_checksums_cover_every_chunk_of_a_large_object(self):
        for algorithm in sorted(DIGESTS.keys() - {"CRC64NVME"}):  # The reference CRC64 is too slow.
            with self.subTest(algorithm=algorithm):
                claims = {**claim(algorithm, LARGE), "x-amz-content-sha256": "UNSIGNED-PAYLOAD"}
                self.assert_error(self.send("PUT", algorithm, None, claims, LARGE[:-1] + b"?"), 400, "BadDigest")
                self.assert_missing(algorithm)
                self.store(algorithm, LARGE, claims)

    def test_a_malformed_or_unknown_checksum_is_refused(self):
        for way, send in self.object_senders().items():
            for claims in ({header("SHA512"): "not base64"}, {header("XXHASH128"): checksum("XXHASH64", b"new")},
                           {header("SHA256"): ""}, {header("BLAKE3"): checksum("SHA256", b"new")}):
                with self.subTest(way=way, claims=claims):
                    self.assert_rejected(send("k", {}, b"new", claims))
        self.assert_rejected(self.send("POST", "k", "uploads", {"x-amz-checksum-algorithm": "BLAKE3"}))
        self.assert_missing("k")

    def test_an_algorithm_without_a_value_is_computed(self):
        """Amazon refuses this request."""
        for algorithm in DIGESTS:
            with self.subTest(algorithm=algorithm):
                response = self.ok("PUT", "k", None, {"x-amz-sdk-checksum-algorithm": algorithm}, DATA)
                self.assertEqual(response.headers[header(algorithm)], checksum(algorithm, DATA))
                self.assert_checksum("k", algorithm, checksum(algorithm, DATA))

    def test_an_announced_trailer_must_arrive(self):
        for name, response in {
                "plain body": self.send("PUT", "k", None, {"x-amz-trailer": header("SHA256")}, b"new"),
                "trailer": self.put_chunks("k", {}, b"new", {}, announced=header("SHA512")),
                "other trailer": self.put_chunks("k", {}, b"new", claim("MD5", b"other"), announced=header("SHA512")),
        }.items():
            with self.subTest(name):
                self.assert_error(response, 400)
        self.assert_missing("k")

    def test_a_document_with_a_wrong_checksum_is_not_applied(self):
        self.store("k")
        documents = [
            ("PUT", "k", "tagging", tagging(("a", "1"))), ("PUT", None, "tagging", tagging(("a", "1"))),
            ("PUT", None, "cors", cors("<AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod>")),
            ("PUT", None, "lifecycle", lifecycle("<Status>Enabled</Status><Prefix>x</Prefix>"
                                                 "<Expiration><Days>1</Days></Expiration>")),
            ("PUT", None, "acl", self.ok("GET", None, "acl").body.decode()),
            ("POST", None, "delete", deletion("<Key>k</Key>"))]
        names = {"Content-MD5": "MD5", **{header(algorithm): algorithm for algorithm in DIGESTS}}
        for method, key, query, body in documents:
            for name, algorithm in names.items():
                with self.subTest(query=query, key=key, name=name):
                    self.assert_error(self.send(method, key, query, {name: checksum(algorithm, b"other")}, body), 400)
        self.assertEqual(self.tags("k"), {})
        for query in ("tagging", "cors", "lifecycle"):
            self.assert_error(self.send("GET", None, query), 404)
        for method, key, query, body in documents:
            self.ok(method, key, query, claim("XXHASH3", body.encode()), body)

    # --- multipart uploads ---------------------------------------------------------------------

    def test_the_checksum_of_a_part_is_verified_and_listed(self):
        for algorithm in DIGESTS:
            right, wrong = claim(algorithm, DATA), claim(algorithm, b"other")
            for way, send in self.senders().items():
                with self.subTest(way=way, algorithm=algorithm):
                    upload = self.begin("k", {"x-amz-checksum-algorithm": algorithm})
                    query = {**upload, "partNumber": 1}
                    response = self.assert_ok(send("k", query, DATA, right))
                    self.assertEqual(response.headers[header(algorithm)], right[header(algorithm)])
                    self.assert_error(send("k", query, b"new", wrong), 400, "BadDigest")
                    listed = parse(self.ok("GET", "k", upload))
                    self.assertEqual(texts(listed, f"Part/Checksum{algorithm}"), list(right.values()))
                    self.assertEqual(listed.findtext("ChecksumAlgorithm"), algorithm)

    def test_a_wrong_claim_does_not_complete_an_upload_without_an_algorithm(self):
        for algorithm in DIGESTS:
            with self.subTest(algorithm=algorithm):
                upload = self.begin(algorithm)
                etags = [self.part(algorithm, upload, 1, b"new")]
                self.assert_error(self.complete(algorithm, upload, etags, claim(algorithm, b"other")), 400)
                self.assert_error(self.complete(algorithm, upload, etags, {}, [element(algorithm, b"other")]), 400)
                self.assert_missing(algorithm)

    # --- copies --------------------------------------------------------------------------------

    def test_a_copy_computes_the_requested_checksum_and_passes_it_on(self):
        self.store("source", DATA, claim("CRC32", DATA))
        for algorithm in DIGESTS:
            value = checksum(algorithm, DATA)
            for source, key, headers in (("source", "first", {"x-amz-checksum-algorithm": algorithm}),
                                         ("first", "second", {}),
                                         ("second", "second", {"x-amz-metadata-directive": "REPLACE"})):
                with self.subTest(algorithm=algorithm, source=source):
                    result = parse(self.assert_ok(self.copy(source, key, headers)))
                    self.assertEqual(result.findtext(f"Checksum{algorithm}"), value)
                    self.assert_checksum(key, algorithm, value)

    def test_a_copy_does_not_accept_a_wrong_checksum(self):
        self.store("source", DATA)
        part = {**self.begin("k"), "partNumber": 1}
        for algorithm in DIGESTS:
            for query in (None, part):
                with self.subTest(algorithm=algorithm, query=query):
                    self.assert_rejected(self.copy("source", "k", claim(algorithm, b"other"), query))
        self.assert_rejected(self.copy("source", "k", {"x-amz-checksum-algorithm": "BLAKE3"}))
        self.assert_missing("k")

    # --- ETags ---------------------------------------------------------------------------------

    def assert_etag(self, key, etag):
        self.assertEqual(self.ok("HEAD", key).headers["ETag"], etag)
        self.assertEqual(parse(self.ok("GET", None, {"prefix": key})).findtext("Contents/ETag"), etag)

    def test_the_etag_of_an_object_is_its_md5(self):
        unsigned = {"x-amz-content-sha256": "UNSIGNED-PAYLOAD"}
        for size in (0, 1, 65_536, 65_537, 4 << 20, len(LARGE)):
            data = LARGE[:size]
            chunked = (b"%x\r\n%s\r\n" % (size, data) if data else b"") + b"0\r\n\r\n"
            for way, response in {
                    "put": self.send("PUT", "put", None, unsigned, data), "form": self.form("form", data),
                    "chunked": self.send("PUT", "chunked", None, {**unsigned, "Transfer-Encoding": "chunked"}, chunked),
                    "trailer": self.put_chunks("trailer", {}, data, claim("CRC32", data))}.items():
                with self.subTest(size=size, way=way):
                    self.assertEqual(self.assert_ok(response).headers["ETag"], md5_etag(data))
                    self.assert_etag(way, md5_etag(data))

    def test_the_etag_of_a_copy_is_its_md5_if_it_is_known_or_the_bytes_are_read(self):
        self.put(f"{self.bucket}/native", LARGE)
        self.put(f"{self.bucket}/short", LARGE[:1 << 20])
        self.store("source", LARGE)
        for source, headers, data in (("source", {}, LARGE), ("short", {}, LARGE[:1 << 20]),
                                      ("native", {"x-amz-checksum-algorithm": "CRC32"}, LARGE)):
            with self.subTest(source=source):
                result = parse(self.assert_ok(self.copy(source, "k", headers)))
                self.assertEqual(result.findtext("ETag"), md5_etag(data))
                self.assert_etag("k", md5_etag(data))

    def test_any_other_copy_has_a_repeatable_etag_that_is_not_mistaken_for_an_md5(self):
        """Chunk servers copy the bytes, so the endpoint does not see them."""
        upload = self.begin("k")

        def copy_part(first):
            headers = {"x-amz-copy-source-range": f"bytes={first}-{first + (2 << 20) - 1}"}
            response = self.copy("source", "k", headers, {**upload, "partNumber": 1})
            return parse(self.assert_ok(response)).findtext("ETag")

        self.store("source", LARGE[::-1])
        of_other_source = copy_part(7)
        self.store("source", LARGE)
        of_other_range, first = copy_part(8), copy_part(7)
        self.assertEqual(copy_part(7), first)
        self.assertEqual(len({first, of_other_range, of_other_source}), 3)
        self.assert_ok(self.complete("k", upload, [first]))
        self.assert_holds("k", LARGE[7:7 + (2 << 20)])
        self.put(f"{self.bucket}/native", LARGE)
        copies = [parse(self.assert_ok(self.copy("native", "k"))).findtext("ETag") for _ in range(2)]
        self.assert_etag("k", copies[0])
        for etag in (first, *copies):
            self.assertRegex(etag, r'^"[0-9a-f]{32}-\d+"$')

    def test_the_etag_of_an_upload_is_the_md5_of_the_md5s_of_its_parts(self):
        self.store("source", LARGE)
        parts = [LARGE[:5 << 20], LARGE, LARGE[7:1_000_000], b"end"]
        upload = self.begin("k")
        etags = [self.part("k", upload, 1, parts[0])]
        for number, headers in ((2, {}), (3, {"x-amz-copy-source-range": "bytes=7-999999"})):
            copied = self.assert_ok(self.copy("source", "k", headers, {**upload, "partNumber": number}))
            etags.append(parse(copied).findtext("ETag"))
        etags.append(self.part("k", upload, 4, parts[3]))
        self.assertEqual(etags, list(map(md5_etag, parts)))
        self.assertEqual(texts(parse(self.ok("GET", "k", upload)), "Part/ETag"), etags)
        self.part("k", upload, 5, b"not named in the completion")
        result = parse(self.assert_ok(self.complete("k", upload, etags)))
        self.assertEqual(result.findtext("ETag"), multipart_etag(parts))
        self.assert_etag("k", multipart_etag(parts))
        self.assert_holds("k", b"".join(parts))

    @unittest.skipUnless(shutil.which("rclone"), "rclone is not installed")
    def test_rclone_sync_by_checksum_notices_a_change_of_the_same_size(self):
        source = self.bucket
        self.new_bucket()
        remote = {"TYPE": "s3", "PROVIDER": "Other", "ENDPOINT": self.s3["endpoint_url"],
                  "ACCESS_KEY_ID": self.s3["access_key"], "SECRET_ACCESS_KEY": self.s3["secret_key"]}
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.scratch), "AWS_EC2_METADATA_DISABLED": "true",
                       **{f"RCLONE_CONFIG_{name}_{option}": value
                          for name in ("OLD", "NEW") for option, value in remote.items()}}
        for data in (DATA, DATA[::-1]):
            self.assert_ok(self.raw.send("PUT", f"/{source}/k", body=data))
            done = subprocess.run(["rclone", "sync", "--checksum", f"old:{source}", f"new:{self.bucket}"],
                                  env=environment, text=True, capture_output=True, timeout=CALL_SECONDS, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assert_holds("k", data)


if __name__ == "__main__":
    unittest.main(verbosity=2)
