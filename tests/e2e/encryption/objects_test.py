# SPDX-License-Identifier: Apache-2.0
"""SSE-S3 and SSE-C through every operation that reads or writes an object's bytes."""

import base64
import contextlib
import hashlib
import itertools
import os
import unittest
import zlib
from pathlib import Path

from cluster_case import poll_until
from encryption_case import (BUCKET, CUSTOMER_KEY, FRAME, MODES, OTHER_SSE_C, SSE_C, SSE_S3, EncryptionCase, content,
                             encoded, encoded_key_of, key_of, refusal, reported, source_key_of)
from paused_writes import BOUNDARY, PausedRequest

ENCRYPTED = {name: mode for name, mode in MODES.items() if mode}


class ObjectsTest(EncryptionCase):

    def setUp(self):
        super().setUp()
        self.serve("disk", TMPDIR=str(self.scratch))

    def test_sizes_ranges_and_etags_refer_to_the_plaintext(self):
        for (name, mode), size in itertools.product(ENCRYPTED.items(), (0, 1, 4096, FRAME, FRAME + 1, 5_000_001)):
            with self.subTest(name, size=size):
                data, key = content(size), key_of(mode)
                put = self.put("k", data, **mode)
                head = self.head("k", **key)
                listed = self.client.list_objects_v2(Bucket=BUCKET)["Contents"][0]
                self.assertEqual((reported(put), reported(head)), (name, name))
                self.assertEqual((head["ContentLength"], listed["Size"], head["Metadata"]), (size, size, {}))
                self.assertEqual((head["ETag"], listed["ETag"]), (put["ETag"], put["ETag"]))
                self.assertEqual(put["ETag"] == f'"{hashlib.md5(data).hexdigest()}"', name == "s3")
                self.assert_reads("k", data, **key)
                for first in {at for at in (0, FRAME - 1, FRAME, size - 1) if 0 <= at < size}:
                    self.assert_range("k", data, first, first, **key)
                    self.assert_range("k", data, first, first + 17 * FRAME, **key)
                self.assertEqual(refusal(self.get, "k", Range=f"bytes={size}-", **key)[0], 416)

    def test_a_missing_wrong_or_needless_key_returns_no_bytes(self):
        self.put("customer", b"secret", **SSE_C)
        self.put("s3", b"secret", **SSE_S3)
        self.put("plain", b"public")
        for key, given in (("customer", {}), ("customer", OTHER_SSE_C), ("s3", SSE_C), ("plain", SSE_C)):
            with self.subTest(key, given=given):
                self.assertEqual(refusal(self.get, key, **given)[0], 400)
                self.assertEqual(refusal(self.head, key, **given)[0], 400)
                self.assertEqual(refusal(self.copy, key, "copy", **source_key_of(given))[0], 400)
        at = {"Bucket": BUCKET, "Key": "copy"}
        at["UploadId"] = self.client.create_multipart_upload(**at, **SSE_C)["UploadId"]
        for given in ({}, OTHER_SSE_C):
            self.assertEqual(refusal(self.client.upload_part, **at, PartNumber=1, Body=b"x", **given)[0], 400)
        self.assertEqual(refusal(self.head, "copy")[0], 404)

    def test_invalid_requests_store_nothing(self):
        for status, given in ((501, {"ServerSideEncryption": "aws:kms"}), (400, {"ServerSideEncryption": "DES"}),
                              (400, {**SSE_S3, "SSEKMSKeyId": "id"}), (400, {**SSE_S3, **SSE_C}),
                              (400, {"SSECustomerAlgorithm": "AES256"}), (400, {"SSECustomerKey": CUSTOMER_KEY}),
                              (400, {**SSE_C, "SSECustomerKey": "short"}),
                              (400, {**SSE_C, "SSECustomerAlgorithm": "DES"}),
                              (400, {**SSE_C, "SSECustomerKey": encoded(bytes(32)),
                                     "SSECustomerKeyMD5": encoded(bytes(16))}),
                              (400, {**SSE_S3, "ContentMD5": encoded(bytes(16))})):
            with self.subTest(given):
                self.assertEqual(refusal(self.put, "k", b"data", **given)[0], status)
        self.assertEqual(refusal(self.head, "k")[0], 404)

    def test_user_metadata_cannot_set_cipher_fields(self):
        forged = {"x-ballast-encryption": "1 customer AAAA", "x-ballast-plain-size": "1"}
        for mode in MODES.values():
            self.put("k", b"data", Metadata=forged, **mode)
            self.assert_reads("k", b"data", **key_of(mode))
            self.assertEqual(self.head("k", **key_of(mode))["Metadata"], forged)

    def test_parts_of_odd_sizes_are_read_across_every_boundary(self):
        parts = [content(size) for size in (FRAME + 1, 0, 1, 2 * FRAME, 1_100_000, 13)]
        data, ends = b"".join(parts), list(itertools.accumulate(map(len, parts)))
        for name, mode in ENCRYPTED.items():
            with self.subTest(name):
                key = key_of(mode)
                self.assertEqual(reported(self.upload("k", parts, mode)) == "s3", name == "s3")
                self.assert_reads("k", data, **key)
                for first, last in itertools.combinations(sorted({*ends[:-1], *(end - 1 for end in ends)}), 2):
                    self.assert_range("k", data, first, last, **key)
                for place, part in enumerate(parts, 1):
                    if part:
                        self.assert_reads("k", part, PartNumber=place, **key)

    def test_a_part_sent_again_replaces_the_first_and_keeps_its_etag(self):
        at = {"Bucket": BUCKET, "Key": "k"}
        at["UploadId"] = self.client.create_multipart_upload(**at, **SSE_C)["UploadId"]
        etags = [self.client.upload_part(**at, PartNumber=1, Body=body, ChecksumAlgorithm="CRC32", **SSE_C)["ETag"]
                 for body in (b"right", b"wrong and longer", b"right")]
        self.assertEqual([(part["Size"], part["ETag"]) for part in self.client.list_parts(**at)["Parts"]],
                         [(5, etags[0])])
        for _ in range(2):  # the response to the first attempt may be lost
            self.client.complete_multipart_upload(
                **at, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etags[0]}]})
        self.assert_reads("k", b"right", **SSE_C)

    def test_more_part_sizes_than_the_metadata_holds(self):
        parts = [content(1000 + number) for number in range(230)]
        data = b"".join(parts)
        self.upload("k", parts, SSE_S3, metadata={"full": "x" * 6100})
        self.assertIn("x-ballast-part-groups", self.ballast("stat", f"{BUCKET}/k"))
        self.copy("k", "same", **SSE_S3)
        self.copy("k", "plain")
        for key in ("k", "same", "plain"):
            self.assert_reads(key, data)
            for first in range(999, len(data), 30_011):
                self.assert_range(key, data, first, first + 2500)

    def test_copies_in_all_combinations(self):
        parts = [content(1_100_001), content(77)]
        data = b"".join(parts)
        for source_name, source in MODES.items():
            self.upload("source", parts, source, metadata={"a": "1"})
            for name, target in {**MODES, "customer": OTHER_SSE_C}.items():
                with self.subTest(source=source_name, target=name):
                    copied = self.copy("source", "copy", **source_key_of(source), **target)
                    head = self.head("copy", **key_of(target))
                    self.assertEqual((reported(copied), reported(head), head["Metadata"], head["ETag"]),
                                     (name, name, {"a": "1"}, copied["CopyObjectResult"]["ETag"]))
                    self.assert_reads("copy", data, **key_of(target))
                    at = {"Bucket": BUCKET, "Key": "pieces"}
                    at["UploadId"] = self.client.create_multipart_upload(**at, **target)["UploadId"]
                    for number, span in ((1, f"bytes={FRAME + 1}-{len(data) - 2}"), (2, "bytes=0-0")):
                        self.client.upload_part_copy(**at, PartNumber=number, CopySource=f"{BUCKET}/source",
                                                     CopySourceRange=span, **source_key_of(source), **key_of(target))
                    self.client.complete_multipart_upload(
                        **at, MultipartUpload={"Parts": [{"PartNumber": 1}, {"PartNumber": 2}]})
                    self.assert_reads("pieces", data[FRAME + 1:-1] + data[:1], **key_of(target))

    def test_a_copy_onto_itself_changes_key_and_bytes_together(self):
        for data in (b"", content(3 * FRAME)):
            self.put("k", data, ChecksumAlgorithm="CRC32")
            for before, after in itertools.pairwise(({}, SSE_S3, SSE_S3, SSE_C, OTHER_SSE_C, SSE_S3, SSE_C, {})):
                self.copy("k", "k", **source_key_of(before), **after)
                self.assert_reads("k", data, **key_of(after))
                head = self.head("k", ChecksumMode="ENABLED", **key_of(after))
                self.assertEqual((reported(head), head["ChecksumCRC32"]),
                                 (reported(after), encoded(zlib.crc32(data).to_bytes(4, "big"))))
                if key_of(before):
                    self.assertEqual(refusal(self.get, "k", **before)[0], 400)

    def test_the_commands_copy_ciphertext_that_stays_readable(self):
        self.client.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
        parts = [content(FRAME + 5), content(9)]
        for name, mode in ENCRYPTED.items():
            self.upload(name, parts, mode)
            self.ballast("cp", f"{BUCKET}/{name}", f"{BUCKET}/{name}.copy")
            self.assert_reads(f"{name}.copy", b"".join(parts), **key_of(mode))
            if key_of(mode):
                self.assertIn("SSE-C", self.ballast("get", f"{BUCKET}/{name}", "out", status=1))
            else:
                self.ballast("get", f"{BUCKET}/{name}", "plain")
                self.assertTrue((self.scratch / "plain").read_bytes() == b"".join(parts))
            self.assertFalse((self.scratch / "out").exists())
            version = self.head(name, **key_of(mode))["VersionId"]
            self.put(name, b"newer")
            self.client.put_object_tagging(Bucket=BUCKET, Key=name, VersionId=version,
                                           Tagging={"TagSet": [{"Key": "a", "Value": "1"}]})
            self.assert_reads(name, b"".join(parts), VersionId=version, **key_of(mode))

    def test_a_form_is_encrypted(self):
        fields = {"x-amz-server-side-encryption": "AES256"}
        post = self.client.generate_presigned_post(BUCKET, "k", fields, [fields])
        field = f'--{BOUNDARY}\r\nContent-Disposition: form-data; name="{{}}"{{}}\r\n\r\n'
        head = "".join(field.format(name, "") + value + "\r\n" for name, value in post["fields"].items())
        data = content(2 * FRAME)
        body = (head + field.format("file", '; filename="f"')).encode() + data + f"\r\n--{BOUNDARY}--\r\n".encode()
        with contextlib.closing(PausedRequest("POST", post["url"], body,
                                              [f"Content-Type: multipart/form-data; boundary={BOUNDARY}"])) as request:
            self.assertEqual(request.finish(), "ok")
        self.assertEqual(reported(self.head("k")), "s3")
        self.assert_reads("k", data)
        self.assertEqual(self.files_with(data[:32]), [])

    def test_no_file_holds_plaintext_a_digest_or_the_key(self):
        control, small, large = content(100), content(200), content(100_000)
        self.put("control", control)
        hidden = [small[:32], large[:32], CUSTOMER_KEY.encode(), base64.b64encode(CUSTOMER_KEY.encode())]
        for number, data in enumerate((small, large)):
            sha = encoded(hashlib.sha256(data).digest())
            self.assertEqual(self.put(f"c{number}", data, ChecksumSHA256=sha, **SSE_C)["ChecksumSHA256"], sha)
            self.assertEqual(self.head(f"c{number}", ChecksumMode="ENABLED", **SSE_C)["ChecksumSHA256"], sha)
            self.put(f"s{number}", data + b"!", **SSE_S3)
            hidden += [sha.encode(), hashlib.md5(data).hexdigest().encode()]
        composite = self.upload("parts", [large, small], SSE_C, ChecksumAlgorithm="SHA256")["ChecksumSHA256"]
        self.assertEqual(composite, encoded(hashlib.sha256(hashlib.sha256(large).digest() +
                                                           hashlib.sha256(small).digest()).digest()) + "-2")
        attributes = self.client.get_object_attributes(Bucket=BUCKET, Key="parts", ObjectAttributes=["ObjectParts"],
                                                       **encoded_key_of(SSE_C))
        self.assertEqual([(part["Size"], part["ChecksumSHA256"]) for part in attributes["ObjectParts"]["Parts"]],
                         [(len(data), encoded(hashlib.sha256(data).digest())) for data in (large, small)])
        self.stop()
        self.assertTrue(self.files_with(control))
        for text in [*hidden, composite.encode()]:
            self.assertEqual(self.files_with(text), [], text)

    def test_temporary_files_hold_only_ciphertext(self):
        marker = b"sixteen byte tag"
        url = self.client.generate_presigned_url("put_object", {"Bucket": BUCKET, "Key": "k", **SSE_S3})
        body = marker * (3 << 16)
        # Together they exceed the endpoint's memory budget of 128 MiB.
        requests = [PausedRequest("PUT", url, body, ["x-amz-server-side-encryption: AES256"]) for _ in range(48)]
        for request in requests:
            self.addCleanup(request.close)
        buffers = []

        def spilled():
            for link in Path(f"/proc/{self.process.pid}/fd").iterdir():
                with contextlib.suppress(FileNotFoundError):
                    if Path(os.readlink(link)).parent == self.scratch.resolve() and link.stat().st_size > 1 << 20:
                        buffers.append(link.read_bytes())
            return buffers
        poll_until(spilled, 60, "no upload is buffered in a file")
        self.assertFalse(any(marker in buffer for buffer in buffers))
        self.assertEqual({request.finish() for request in requests}, {"ok"})
        self.assert_reads("k", body)


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
