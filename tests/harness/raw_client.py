# SPDX-License-Identifier: Apache-2.0
"""An S3 client that sends exactly the request it is given, once, and returns the response as it arrived."""

import hashlib
import http.client
import re
from typing import NamedTuple
from urllib.parse import quote, urlsplit

from botocore.auth import S3SigV4Auth, S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from cluster_case import CALL_SECONDS


class Response(NamedTuple):
    status: int
    headers: http.client.HTTPMessage  # Names are case-insensitive; a missing header is None.
    body: bytes

    @property
    def code(self):
        """The S3 error code, or None if the body is not an error document."""
        found = re.match(rb"\s*(?:<\?xml[^>]*>\s*)?<Error\b.*?<Code>(\w+)</Code>", self.body, re.S)
        return found.group(1).decode() if found else None


class _HeaderSigner(S3SigV4Auth):
    """Signs the x-amz-content-sha256 header of the request instead of replacing it."""

    def _modify_request_before_signing(self, request):
        self._set_necessary_date_headers(request)


def _pairs(items):
    return list(items.items() if isinstance(items, dict) else items or ())


def _query_string(query):
    if isinstance(query, str):
        return query
    return "&".join(quote(name, safe="") + ("" if value is None else "=" + quote(str(value), safe=""))
                    for name, value in _pairs(query))


class RawClient:
    """Signs with SigV4, or is anonymous without a key. Each request has its own connection, so threads may share it."""

    def __init__(self, endpoint_url, access_key=None, secret_key=None, region="us-east-1", timeout=CALL_SECONDS):
        self.endpoint_url = endpoint_url
        self._credentials = Credentials(access_key, secret_key) if access_key else None
        self._region = region
        self._timeout = timeout

    def send(self, method, path, query=None, headers=None, body=b"", presigned=False):
        """Returns the Response, whatever its status.

        `path` is "/BUCKET/KEY", not yet percent-encoded. `query` is an encoded string, a dict or a list of pairs; a
        value of None sends the name alone. `headers` is a dict or a list of pairs; values are sent as Latin-1. Host,
        Content-Length and x-amz-content-sha256 are added unless given. `presigned` moves the signature to the query.
        """
        body = body.encode() if isinstance(body, str) else body
        target, headers = self.sign(method, path, query, headers, body, presigned)
        names = {name.lower() for name, _ in headers}
        if not names & {"content-length", "transfer-encoding"} and (body or method in ("PUT", "POST", "PATCH")):
            headers.append(("Content-Length", str(len(body))))
        connection = http.client.HTTPConnection(urlsplit(self.endpoint_url).netloc, timeout=self._timeout)
        try:
            connection.putrequest(method, target, skip_host="host" in names, skip_accept_encoding=True)
            for name, value in headers:
                connection.putheader(name, value)
            try:
                connection.endheaders(body)
            except (BrokenPipeError, ConnectionResetError):
                pass  # The endpoint may refuse a request before it has read the body.
            response = connection.getresponse()
            return Response(response.status, response.headers, response.read())
        finally:
            connection.close()

    def sign(self, method, path, query=None, headers=None, body=b"", presigned=False):
        """Returns the request target and the list of headers that `send` would use."""
        target = quote(path, safe="/~") + ("?" + _query_string(query) if query else "")
        request = AWSRequest(method, self.endpoint_url + target)
        for name, value in _pairs(headers):
            request.headers[name] = str(value)  # Appends, so a name may be repeated.
        if self._credentials and presigned:
            S3SigV4QueryAuth(self._credentials, "s3", self._region).add_auth(request)
        elif self._credentials:
            if "x-amz-content-sha256" not in request.headers:
                request.headers["x-amz-content-sha256"] = hashlib.sha256(body).hexdigest()
            _HeaderSigner(self._credentials, "s3", self._region).add_auth(request)
        return request.url.removeprefix(self.endpoint_url), list(request.headers.items())
