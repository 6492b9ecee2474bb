# SPDX-License-Identifier: Apache-2.0
"""S3 writes that stop in the middle of their body until the test lets them finish."""

import contextlib
import http.client
import re
import socket
import urllib.parse

from cluster_case import CALL_SECONDS

KEY = "key"
SMALL_BYTES = 1000
LARGE_BYTES = 5 << 20  # the part before the pause exceeds both the socket buffers and the first chunk
BOUNDARY = "ballast-form-boundary"


class PausedRequest:
    """Sends nine tenths of the body after "100 Continue", which shows that the endpoint has accepted
    the request and begun to read."""

    def __init__(self, method, url, body, headers=()):
        parts = urllib.parse.urlsplit(url)
        self.socket = socket.create_connection((parts.hostname, parts.port), timeout=CALL_SECONDS)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 64 << 10)
        target = f"{parts.path}?{parts.query}" if parts.query else parts.path
        head = [f"{method} {target} HTTP/1.1", f"Host: {parts.netloc}", f"Content-Length: {len(body)}",
                "Expect: 100-continue", *headers, "", ""]
        self.socket.sendall("\r\n".join(head).encode())
        interim = b""
        while not interim.endswith(b"\r\n\r\n") and (byte := self.socket.recv(1)):
            interim += byte
        if not interim.startswith(b"HTTP/1.1 100"):
            self.close()
            raise AssertionError(f"{method} {parts.path} was refused before its body: {interim!r}")
        pause = len(body) * 9 // 10
        self.socket.sendall(body[:pause])
        self.rest = body[pause:]

    def finish(self):
        """Sends the rest; returns the S3 error code, or "ok"."""
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):  # an error may be sent early
            self.socket.sendall(self.rest)
        with http.client.HTTPResponse(self.socket) as response:
            response.begin()
            code = re.search(r"<Code>(\w+)</Code>", response.read().decode())
        return code.group(1) if code else "ok" if response.status < 300 else str(response.status)

    def close(self):
        self.socket.close()


def presign(s3, operation, bucket, **parameters):
    return s3.generate_presigned_url(operation, {"Bucket": bucket, "Key": KEY, **parameters})


def put(s3, bucket, size):
    return PausedRequest("PUT", presign(s3, "put_object", bucket), bytes(size))


def form(s3, bucket, size):
    post = s3.generate_presigned_post(bucket, KEY)
    field = f'--{BOUNDARY}\r\nContent-Disposition: form-data; name="{{}}"{{}}\r\n\r\n'
    head = "".join(field.format(name, "") + value + "\r\n" for name, value in post["fields"].items())
    body = (head + field.format("file", '; filename="file"')).encode() + bytes(size)
    return PausedRequest("POST", post["url"], body + f"\r\n--{BOUNDARY}--\r\n".encode(),
                         [f"Content-Type: multipart/form-data; boundary={BOUNDARY}"])


def part(s3, bucket, size):
    upload = s3.create_multipart_upload(Bucket=bucket, Key=KEY)["UploadId"]
    return PausedRequest("PUT", presign(s3, "upload_part", bucket, UploadId=upload, PartNumber=1), bytes(size))


def complete(s3, bucket, size):
    upload = s3.create_multipart_upload(Bucket=bucket, Key=KEY)["UploadId"]
    etag = s3.upload_part(Bucket=bucket, Key=KEY, UploadId=upload, PartNumber=1, Body=bytes(size))["ETag"]
    body = (f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
            "</CompleteMultipartUpload>")
    return PausedRequest("POST", presign(s3, "complete_multipart_upload", bucket, UploadId=upload), body.encode())
