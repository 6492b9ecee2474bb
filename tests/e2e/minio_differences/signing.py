# SPDX-License-Identifier: Apache-2.0
"""Turns a step into the bytes of a request, with each kind of signature and each flaw in it."""

import base64
import calendar
import hashlib
import hmac
import json
import time
from urllib.parse import quote

from steps import V2_PARAMETERS, digest

BOUNDARY = "a-boundary"


def sha256(data):
    return hashlib.sha256(data).hexdigest()


def encode(query):
    return "&".join(quote(name, "") + ("" if value is None else "=" + quote(value, "")) for name, value in query)


class Signer:
    """Of one request. Its methods change `query`, `headers` and `body`."""

    def __init__(self, step, host, path, body, credentials):
        self.step, self.path, self.body = step, path, body
        self.query, self.headers = list(step.query), {"host": host, **dict(step.headers)}
        self.key, self.secret = credentials or ("", "")
        self.key += "x" * (step.flaw == "unknown key")
        self.secret += "x" * (step.flaw == "wrong secret")
        self.seconds = calendar.timegm(time.gmtime())  # a signature names the date
        self.seconds += {"an hour early": 3600, "an hour late": -3600}.get(step.flaw, 0)
        self.stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(self.seconds))
        self.date = time.strftime("%a, %d %b %Y %H:%M:%S ", time.gmtime(self.seconds))
        self.date += "UTC" if step.flaw == "date in UTC" else "GMT"
        service = "sts" if step.signature == "v4 sts" else "ec2" if step.flaw == "other service" else "s3"
        region = "eu-west-1" if step.flaw == "other region" else "us-east-1"
        self.scope = f"{self.stamp[:8]}/{region}/{service}/aws4_request"
        self.lifetime = 30 * 86400 if step.flaw == "valid for a month" else 600

    def request(self):
        step = self.step
        if isinstance(step.body, str) and self.body:
            self.headers.setdefault("content-md5", digest("md5", self.body))
        if step.flaw == "stray token":
            self.headers["x-amz-security-token"] = "stray"
        if step.signature == "v4 sts":
            self.headers["content-type"] = "application/x-www-form-urlencoded"
        if step.signature == "v4 form":
            self.sign_form()
        elif self.key:
            {"v2": self.sign_v2, "v2 url": self.sign_v2, "v4 url": self.sign_url}.get(step.signature, self.sign_v4)()
        if "authorization" in self.headers:
            text = self.headers["authorization"]
            self.headers["authorization"] = {"truncated": text[:30], "unknown scheme": "Bearer x",
                                             "no spaces": text.replace(", ", ",")}.get(step.flaw, text)
        elif step.flaw == "truncated":
            self.query.pop()
        unsigned = dict(step.unsigned) if step.signature != "v4 form" else {}
        return self.path + "?" * bool(self.query) + encode(self.query), {**unsigned, **self.headers}, self.body

    def mac(self, text):
        key = ("AWS4" + self.secret).encode()
        for part in (*self.scope.split("/"), text):
            key = hmac.digest(key, part.encode(), "sha256")
        return key.hex()

    def signed_names(self):
        names = {*self.headers, *["x-amz-meta-absent"] * (self.step.flaw == "absent header signed")}
        return sorted(names - {"host"} if self.step.flaw == "host not signed" else names)

    def signature(self, payload):
        names = self.signed_names()
        lines = "".join(f"{name}:{' '.join(self.headers.get(name, '').split())}\n" for name in names)
        query = "&".join(sorted((encode([(name, value or "")]) for name, value in self.query),
                                key=lambda pair: pair.split("=")))
        text = "\n".join((self.step.method, self.path, query, lines, ";".join(names), payload))
        return self.mac(f"AWS4-HMAC-SHA256\n{self.stamp}\n{self.scope}\n{sha256(text.encode())}")

    def sign_v4(self):
        kind, flaw = self.step.signature, self.step.flaw
        payload = {"v4 unsigned payload": "UNSIGNED-PAYLOAD", "v4 chunks": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD",
                   "v4 trailer": "STREAMING-UNSIGNED-PAYLOAD-TRAILER"}.get(
                       kind, sha256(self.body + b"x" * (flaw == "wrong payload hash")))
        if flaw != "no payload hash" and kind != "v4 sts":
            self.headers["x-amz-content-sha256"] = payload
        if flaw != "no date":
            name = "date" if "UTC" in flaw or "Date" in flaw else "x-amz-date"
            self.headers[name] = self.date if "UTC" in flaw else self.stamp
        if payload.startswith("STREAMING"):
            self.headers["x-amz-decoded-content-length"] = str(len(self.body))
            self.headers["content-encoding"] = ("aws-chunked," + self.headers.get("content-encoding", "")).rstrip(",")
        if kind == "v4 trailer":
            self.headers = {name: value for name, value in self.headers.items() if "x-amz-checksum" not in name}
            self.headers["x-amz-trailer"] = "x-amz-checksum-crc32"
        signature = self.signature(payload)
        self.headers["authorization"] = (f"AWS4-HMAC-SHA256 Credential={self.key}/{self.scope}, "
                                         f"SignedHeaders={';'.join(self.signed_names())}, Signature={signature}")
        if payload.startswith("STREAMING"):
            self.frame(signature if kind == "v4 chunks" else None)

    def frame(self, signature):
        data, self.body = self.body, b""
        for piece in (*(data[at:at + 65536] for at in range(0, len(data), 65536)), b""):
            line = f"{len(piece):x}"
            if signature:
                signature = self.mac("\n".join(("AWS4-HMAC-SHA256-PAYLOAD", self.stamp, self.scope, signature,
                                                sha256(b""), sha256(piece))))
                line += f";chunk-signature={signature}"
            elif not piece:
                line += f"\r\nx-amz-checksum-crc32:{digest('crc32', data)}"
            self.body += line.encode() + b"\r\n" + piece + b"\r\n"

    def sign_url(self):
        self.query += [("X-Amz-Algorithm", "AWS4-HMAC-SHA256"), ("X-Amz-Credential", f"{self.key}/{self.scope}"),
                       *[("X-Amz-Date", self.stamp)] * (self.step.flaw != "no date"),
                       ("X-Amz-Expires", str(self.lifetime)), ("X-Amz-SignedHeaders", ";".join(self.signed_names()))]
        self.query.append(("X-Amz-Signature", self.signature("UNSIGNED-PAYLOAD")))

    def sign_v2(self):
        in_url = self.step.signature == "v2 url"
        date = str(int(self.seconds) + self.lifetime) if in_url else "" if self.step.flaw == "no date" else self.date
        amz = "".join(f"{name}:{value}\n" for name, value in sorted(self.headers.items()) if name.startswith("x-amz-"))
        resource = "&".join(name + f"={value}" * bool(value)
                            for name, value in sorted(self.query, key=lambda one: one[0]) if name in V2_PARAMETERS)
        text = "\n".join((self.step.method, self.headers.get("content-md5", ""), self.headers.get("content-type", ""),
                          date, amz + self.path + "?" * bool(resource) + resource))
        signature = base64.b64encode(hmac.digest(self.secret.encode(), text.encode(), "sha1")).decode()
        if in_url:
            self.query += [("AWSAccessKeyId", self.key), ("Expires", date), ("Signature", signature)]
        else:
            self.headers.update({"date": date} if date else {}, authorization=f"AWS {self.key}:{signature}")

    def sign_form(self):
        step = self.step
        fields = {"key": step.key, **dict(step.headers)}
        if self.key:
            fields.update({"x-amz-algorithm": "AWS4-HMAC-SHA256", "x-amz-credential": f"{self.key}/{self.scope}",
                           "x-amz-date": self.stamp})
            conditions = [{"bucket": step.bucket}, ["starts-with", "$key", ""],
                          *(["eq", f"${name}", value] for name, value in fields.items() if name != "key")]
            policy = json.dumps({"expiration": "2100-01-01T00:00:00.000Z", "conditions": conditions})
            fields["policy"] = base64.b64encode(policy.encode()).decode()
            fields["x-amz-signature"] = self.mac(fields["policy"])
        start = f"--{BOUNDARY}\r\nContent-Disposition: form-data; name="
        head = "".join(f'{start}"{name}"\r\n\r\n{value}\r\n'
                       for name, value in {**dict(step.unsigned), **fields}.items())
        self.body = (f'{head}{start}"file"; filename="b"\r\n\r\n'.encode() + self.body
                     + f"\r\n--{BOUNDARY}--\r\n".encode())
        self.headers = {"host": self.headers["host"], "content-type": f"multipart/form-data; boundary={BOUNDARY}"}
