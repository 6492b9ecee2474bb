# SPDX-License-Identifier: Apache-2.0
"""SSE-S3 and SSE-C through the commands and forms, and what the store's files hold."""

import base64
import contextlib
import hashlib
import os
import unittest
from pathlib import Path

from cluster_case import poll_until
from encryption_case import (BUCKET, CUSTOMER_KEY, FRAME, MODES, SSE_C, SSE_S3, EncryptionCase, content,
                             encoded, encoded_key_of, key_of, reported)
from paused_writes import BOUNDARY, PausedRequest

ENCRYPTED = {name: mode for name, mode in MODES.items() if mode}


class ObjectsTest(EncryptionCase):

    def setUp(self):
        super().setUp()
        self.serve("disk", "--memory-bytes", "256MiB", TMPDIR=str(self.scratch))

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
        # Together they exceed the endpoint's memory for transfers.
        requests = [PausedRequest("PUT", url, body, ["x-amz-server-side-encryption: AES256"]) for _ in range(12)]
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
