# SPDX-License-Identifier: Apache-2.0
"""The Admin service as JSON on the S3 port, signed with an access key."""

import contextlib
import functools
import hashlib
import hmac
import http.client
import json
import socket
import ssl
import time
from pathlib import Path
from typing import Any, Generator, Iterator, Sequence
from urllib.parse import urlsplit

from grpc import StatusCode

from ._admin_calls import timeout_header
from ._failover import Addresses
from ._http_liveness import Liveness
from ._json import from_json, to_json
from .errors import BallastError, invalid_argument, not_executed, reason_number

_PREFIX = "/.ballast/admin/v1/"
_CONNECT_SECONDS = 3.0
_KEEPALIVE = {"TCP_KEEPIDLE": 2, "TCP_KEEPINTVL": 1, "TCP_KEEPCNT": 4, "TCP_USER_TIMEOUT": 6000}
_HTTP_CODES = {401: StatusCode.UNAUTHENTICATED, 403: StatusCode.PERMISSION_DENIED}


def _signed_headers(host: str, path: str, body: bytes, access_key: str, secret_key: str) -> dict[str, str]:
    """AWS Signature Version 4 of a POST without a query."""
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    scope = f"{now[:8]}/us-east-1/s3/aws4_request"
    digest = hashlib.sha256(body).hexdigest()
    headers = {"host": host, "x-amz-content-sha256": digest, "x-amz-date": now}
    names = ";".join(headers)
    request = "\n".join(["POST", path, "", *(f"{name}:{value}" for name, value in headers.items()), "", names, digest])
    signature = f"AWS4{secret_key}".encode()
    text = f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"
    for part in (*scope.split("/"), text):
        signature = hmac.digest(signature, part.encode(), "sha256")
    return {**headers, "authorization": f"AWS4-HMAC-SHA256 Credential={access_key}/{scope}, SignedHeaders={names}, "
                                        f"Signature={signature.hex()}"}


def _served_error(url: str, error: dict[str, Any]) -> BallastError:
    result = BallastError.made_here(reason_number(error["reason"]),
                                    StatusCode.__members__.get(error["code"], StatusCode.UNKNOWN),
                                    f"{url}: {error['text']}")
    result.served = True
    return result


def _response_error(url: str, response: http.client.HTTPResponse) -> BallastError:
    body = response.read(1 << 20)
    try:
        return _served_error(url, json.loads(body)["error"])
    except (ValueError, KeyError, TypeError):  # from a proxy, or from a server without the admin API
        code = (StatusCode.UNAVAILABLE if response.status >= 500 or response.status == 429
                else _HTTP_CODES.get(response.status, StatusCode.UNIMPLEMENTED))
        return BallastError.made_here(0, code, f"{url}: HTTP {response.status}: {body[:200]!r}")


class HttpTransport:
    """Each attempt has a new connection, so a machine that is down fails before anything is sent."""

    def __init__(self, endpoints: str | Sequence[str], access_key: str, secret_key: str, ca_file: str | Path | None,
                 seconds: float) -> None:
        self.addresses = Addresses(endpoints)
        self.seconds = seconds
        self._keys = access_key, secret_key
        urls = [urlsplit(url) for url in self.addresses.all()]
        if not all(url.scheme in ("http", "https") and url.hostname and url.path in ("", "/") for url in urls):
            raise invalid_argument("an endpoint must be http://HOST:PORT or https://HOST:PORT")
        self._tls = ssl.create_default_context(cafile=ca_file) if any(url.scheme == "https" for url in urls) else None

    def call(self, address: str, method: str, request: Any, response: Any, *, seconds: float, deadline: float,
             once: bool) -> Any:
        with self._post(address, method, request, seconds, deadline) as (reply, _):
            return from_json(response, json.loads(reply.read()))

    def stream(self, address: str, method: str, request: Any, response: Any, *, seconds: float,
               once: bool) -> Generator[Any, None, None]:
        with self._post(address, method, request, seconds, None) as (reply, liveness):
            for line in map(json.loads, reply):
                liveness.heard()
                if "error" in line:
                    raise _served_error(address, line["error"])
                if line.get("done"):
                    return
                if "result" in line:
                    yield from_json(response, line["result"])
            raise ConnectionError("the stream ended early")

    def _connection(self, address: str, seconds: float) -> http.client.HTTPConnection:
        url = urlsplit(address)
        return (http.client.HTTPSConnection(url.netloc, timeout=seconds, context=self._tls)
                if url.scheme == "https" else http.client.HTTPConnection(url.netloc, timeout=seconds))

    def _connect(self, address: str) -> http.client.HTTPConnection:
        connection = self._connection(address, _CONNECT_SECONDS)
        try:
            connection.connect()
            connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for name, value in _KEEPALIVE.items():
                if hasattr(socket, name):
                    connection.sock.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)
            return connection
        except OSError as error:
            connection.close()
            untrusted = isinstance(error, ssl.SSLCertVerificationError)
            code = StatusCode.UNAUTHENTICATED if untrusted else StatusCode.UNAVAILABLE
            raise not_executed(BallastError.made_here(0, code, f"{address}: {error}")) from None

    @contextlib.contextmanager
    def _post(self, address: str, method: str, request: Any, seconds: float,
              deadline: float | None) -> Iterator[tuple[http.client.HTTPResponse, Liveness]]:
        body = json.dumps(to_json(request)).encode()
        headers = {**_signed_headers(urlsplit(address).netloc, _PREFIX + method, body, *self._keys),
                   "content-type": "application/json", **timeout_header(seconds)}
        with contextlib.closing(self._connect(address)) as connection:
            liveness = Liveness(connection.sock, functools.partial(self._connection, address))
            try:
                connection.sock.settimeout(deadline)
                connection.request("POST", _PREFIX + method, body, headers)
                with connection.getresponse() as response:
                    if response.status != 200:
                        raise _response_error(address, response)
                    yield response, liveness
            except (OSError, http.client.HTTPException, json.JSONDecodeError, UnicodeDecodeError) as error:
                text = "the server does not respond" if liveness.silent else repr(error)
                raise BallastError.made_here(0, StatusCode.UNAVAILABLE, f"{address}: {text}") from None
            finally:
                liveness.close()
