# SPDX-License-Identifier: Apache-2.0
"""Presigned S3 requests, and the part of a wrk script that prints its totals as JSON."""

import datetime
import hashlib
import hmac
import urllib.parse

ACCESS_KEY, SECRET_KEY = "benchkey", "benchsecret"
WRK_SCRIPT = """function done(all)
  local e = all.errors
  io.write(string.format('\\n{"requests": %d, "bytes": %d, "us": %d, "errors": %d}\\n', all.requests,
    all.bytes, all.duration, e.connect + e.read + e.write + e.status + e.timeout))
end
"""


def presigned(address: str, method: str, path: str, keys: tuple[str, str] = (ACCESS_KEY, SECRET_KEY), /,
              **query: str) -> str:
    """The URL of a request, by signature version 4."""
    now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y%m%dT%H%M%SZ")
    scope = f"{now[:8]}/us-east-1/s3/aws4_request"
    query = {**query, "X-Amz-Algorithm": "AWS4-HMAC-SHA256", "X-Amz-Date": now, "X-Amz-Expires": "86400",
             "X-Amz-Credential": f"{keys[0]}/{scope}", "X-Amz-SignedHeaders": "host"}
    text = urllib.parse.urlencode(sorted(query.items()), quote_via=urllib.parse.quote, safe="-_.~")
    request = f"{method}\n{path}\n{text}\nhost:{address}\n\nhost\nUNSIGNED-PAYLOAD"
    key = f"AWS4{keys[1]}".encode()
    for part in scope.split("/"):
        key = hmac.digest(key, part.encode(), "sha256")
    to_sign = f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"
    signature = hmac.digest(key, to_sign.encode(), "sha256").hex()
    return f"http://{address}{path}?{text}&X-Amz-Signature={signature}"
