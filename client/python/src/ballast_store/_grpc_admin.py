# SPDX-License-Identifier: Apache-2.0
"""The Admin service over gRPC."""

import contextlib
from typing import Any, Generator

from ._access_key import Headers
from ._admin_calls import timeout_header
from ._connection import ADMIN, Connection


def _headers(seconds: float) -> Headers:
    return tuple(timeout_header(seconds).items())


class GrpcTransport:

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self.addresses = connection.addresses
        self.seconds = connection.seconds

    def call(self, address: str, method: str, request: Any, response: Any, *, seconds: float, deadline: float,
             once: bool) -> Any:
        self._connection.prepare(address, probe=once)
        return response.FromString(
            self._connection.unary(address, ADMIN + method, request.SerializeToString(), deadline, _headers(seconds)))

    def stream(self, address: str, method: str, request: Any, response: Any, *, seconds: float,
               once: bool) -> Generator[Any, None, None]:
        self._connection.prepare(address, probe=once)
        with contextlib.closing(self._connection.stream(address, ADMIN + method, request.SerializeToString(),
                                                        _headers(seconds))) as stream:
            yield from map(response.FromString, stream)
