# SPDX-License-Identifier: Apache-2.0
"""Signatures of S3 requests, and the part of a wrk script that prints its totals as JSON."""

import datetime
import hashlib
import hmac
import urllib.parse

ACCESS_KEY, SECRET_KEY = "benchkey", "benchsecret"
ALGORITHM = "AWS4-HMAC-SHA256"
WRK_SCRIPT = """function done(all)
  local e = all.errors
  io.write(string.format('\\n{"requests": %d, "bytes": %d, "us": %d, "errors": %d}\\n', all.requests,
    all.bytes, all.duration, e.connect + e.read + e.write + e.status + e.timeout))
end
"""


class Signer:
    """Signature version 4, at the time of its creation."""

    def __init__(self, keys: tuple[str, str], service: str = "s3", region: str = "us-east-1") -> None:
        self.now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y%m%dT%H%M%SZ")
        self.scope = f"{self.now[:8]}/{region}/{service}/aws4_request"
        self.credential = f"{keys[0]}/{self.scope}"
        self.key = f"AWS4{keys[1]}".encode()
        for part in self.scope.split("/"):
            self.key = hmac.digest(self.key, part.encode(), "sha256")

    def sign(self, text: str) -> str:
        return hmac.digest(self.key, text.encode(), "sha256").hex()

    def sign_lines(self, algorithm: str, *lines: str) -> str:
        return self.sign("\n".join([algorithm, self.now, self.scope, *lines]))

    def sign_request(self, method: str, path: str, query: str, headers: dict[str, str], payload: str) -> str:
        """`headers` are sorted, and their names are in lowercase."""
        lines = [method, path, query, *map(":".join, headers.items()), "", ";".join(headers), payload]
        return self.sign_lines(ALGORITHM, hashlib.sha256("\n".join(lines).encode()).hexdigest())


def canonical_query(query: dict[str, str]) -> str:
    return urllib.parse.urlencode(sorted(query.items()), quote_via=urllib.parse.quote, safe="-_.~")


def presigned(address: str, method: str, path: str, keys: tuple[str, str] = (ACCESS_KEY, SECRET_KEY), /,
              **query: str) -> str:
    """The URL of a request."""
    signer = Signer(keys)
    text = canonical_query({**query, "X-Amz-Algorithm": ALGORITHM, "X-Amz-Date": signer.now, "X-Amz-Expires": "86400",
                            "X-Amz-Credential": signer.credential, "X-Amz-SignedHeaders": "host"})
    signature = signer.sign_request(method, path, text, {"host": address}, "UNSIGNED-PAYLOAD")
    return f"http://{address}{path}?{text}&X-Amz-Signature={signature}"
