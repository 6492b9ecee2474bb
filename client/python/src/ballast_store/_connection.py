# SPDX-License-Identifier: Apache-2.0
"""gRPC channels to the machines of one cluster, and single attempts of calls."""

import os
import threading
import time
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Callable, Generator, Iterator, Sequence

import grpc

from ._access_key import AccessKey, Headers
from ._failover import Addresses, Effect, Failover
from ._generated import VERSION
from ._schema import types_of
from .errors import BallastError, invalid_argument, not_executed
from .tls import channel_factory

OBJECTS = "/ballast.v1.objects.Objects/"
ADMIN = "/ballast.v1.admin.Admin/"
wire = SimpleNamespace(**types_of("ballast.v1.objects"))

_PROBE_SECONDS = 5.0
_ATTEMPT_SECONDS = 15.0  # then another machine is tried, as this one may be cut off from the rest
_DISCOVERY_INTERVAL_SECONDS = 60.0
_DISCOVERY_RETRY_SECONDS = 5.0
_CHANNEL_OPTIONS = (
    ("grpc.primary_user_agent", f"ballast-store/{VERSION}"),
    ("grpc.enable_http_proxy", 0),
    ("grpc.enable_retries", 0),
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.max_receive_message_length", 64 << 20),
    ("grpc.experimental.tcp_max_read_chunk_size", 64 << 10),  # grpcio copies each read twice, best within the cache
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1000),
    ("grpc.min_reconnect_backoff_ms", 3000),  # in spite of its name, the timeout of a connection attempt
    ("grpc.keepalive_time_ms", 2000),
    ("grpc.keepalive_timeout_ms", 4000),
    ("grpc.http2.ping_timeout_ms", 4000),  # what newer versions use instead
    ("grpc.http2.max_pings_without_data", 0),
)


class Connection:
    """Thread-safe. Attempts fail with a BallastError."""

    def __init__(self, cluster: str | Sequence[str], credentials: str | Path | None, seconds: float,
                 discover: bool, key: AccessKey | None, ca_file: str | Path | None) -> None:
        # Between calls, only this poller reads from sockets and reconnects. Its default is 5 s.
        os.environ.setdefault("GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS", "100")
        self.addresses = Addresses(cluster)
        for address in self.addresses.all():
            if address.lower().startswith(("http://", "https://")):
                raise invalid_argument(f"'{address}' is a URL; give HOST:PORT of the cluster's port (7400 by default), "
                                       "which is not the S3 port")
        self.seconds = seconds
        self._key = key
        self._open = channel_factory(credentials, _CHANNEL_OPTIONS, ca_file)
        self._lock = threading.Lock()
        self._channels: dict[str, Any] = {}
        self._closed = False
        self._headers: Headers = ()
        self._discovery_due = 0.0 if discover else float("inf")

    def close(self) -> None:
        with self._lock:
            self._closed = True
            channels, self._channels = self._channels, {}
        for channel in channels.values():
            channel.close()

    def failover(self, effect: Effect) -> Failover:
        return Failover(self.addresses, self.seconds, effect)

    def signature(self, method: str, subject: str) -> Headers:
        """For one attempt of a call of the Objects service. `subject` is the request's key, prefix or bucket."""
        return self._key.sign(method, subject, time.time_ns() // 10**9) if self._key else ()

    def call(self, method: str, subject: str, request: Any, effect: Effect) -> bytes:
        """A unary call of the Objects service, with all its attempts."""
        failover = self.failover(effect)

        def attempt(address: str) -> bytes:
            self.prepare(address, probe=effect == "once")
            seconds = self.seconds if effect == "once" else min(failover.seconds_left(), _ATTEMPT_SECONDS)
            return self.unary(address, OBJECTS + method, request.SerializeToString(), seconds,
                              self.signature(method, subject))
        return failover.run(attempt)

    def prepare(self, address: str, probe: bool) -> None:
        """Precedes each attempt, and discovers the other machines when that is due.

        gRPC does not say whether a failed call was sent. A call that cannot be repeated therefore asks for a probe, so
        that a machine that was already down does not leave its outcome unknown.
        """
        try:
            if time.monotonic() >= self._discovery_due:
                self._discover(address)
            elif probe and self._key:  # which the port's other services do not accept
                self._list_endpoints(address)
            elif probe:
                self.unary(address, ADMIN + "Describe", b"", min(self.seconds, _PROBE_SECONDS))
        except BallastError as error:
            if not error.served or error.reason_name == "WRONG_CLUSTER":
                raise not_executed(error) from None

    def unary(self, address: str, path: str, request: bytes, seconds: float, headers: Headers = ()) -> bytes:
        try:
            return bytes(self._start(address, lambda channel: channel.unary_unary(path)(
                request, timeout=seconds, metadata=self._headers + headers)))
        except grpc.RpcError as error:
            raise self.error(error, address) from None

    def stream(self, address: str, path: str, request: bytes, headers: Headers = ()) -> Generator[bytes, None, None]:
        """Has no deadline; keepalives end it if the machine goes silent. Closing it cancels the call."""
        call = self._start(address, lambda channel: channel.unary_stream(path)(
            request, metadata=self._headers + headers))
        try:
            yield from call
        except grpc.RpcError as error:
            raise self.error(error, address) from None
        finally:
            call.cancel()

    def start_upload(self, address: str, key: str, requests: Iterator[bytes]) -> Any:
        """The future of a Put."""
        return self._start(address, lambda channel: channel.stream_unary(OBJECTS + "Put").future(
            requests, metadata=self._headers + self.signature("Put", key)))

    def error(self, failure: Any, address: str) -> BallastError:
        error = BallastError.of(failure, address)
        if error.reason_name == "WRONG_CLUSTER" and len(self.addresses.all()) > 1:
            error.outcome = "not executed"  # the address has been reused, and the others may still be right
        return error

    def _start(self, address: str, start: Callable[[Any], Any]) -> Any:
        with self._lock:
            if not self._closed and address not in self._channels:
                self._channels[address] = self._open(address)
            channel = self._channels.get(address)
        try:
            if channel is not None:
                return start(channel)
        except ValueError:  # how gRPC refuses a channel that another thread has just closed
            if not self._closed:
                raise
        raise BallastError.made_here(0, grpc.StatusCode.FAILED_PRECONDITION, "the client is closed")

    def _list_endpoints(self, address: str) -> Any:
        return wire.ListEndpointsResponse.FromString(
            self.unary(address, OBJECTS + "ListEndpoints", b"", min(self.seconds, _PROBE_SECONDS),
                       self.signature("ListEndpoints", "")))

    def _discover(self, address: str) -> None:
        try:
            found = self._list_endpoints(address)
        except BallastError as error:
            if error.served:
                self._discovery_due = time.monotonic() + _DISCOVERY_RETRY_SECONDS
            raise
        self._headers = (("ballast-cluster-id", found.cluster_id),)
        self.addresses.learn(found.endpoints)
        self._discovery_due = time.monotonic() + _DISCOVERY_INTERVAL_SECONDS
