# SPDX-License-Identifier: Apache-2.0
"""The attempts of administrative calls, over either transport."""

import contextlib
from typing import Any, Generator, Protocol, TypeVar

from grpc import StatusCode

from ._failover import Addresses, Effect, Failover
from ._schema import is_repeated
from .errors import BallastError

R = TypeVar("R")

_EFFECTS: dict[str, Effect] = {"EFFECT_READ": "read", "EFFECT_READ_SECRETS": "read", "EFFECT_IDEMPOTENT": "repeatable"}
# A deadline is the time for which the server may retry, and a margin for its work.
_READ_MARGIN_SECONDS = 10.0
_CHANGE_MARGIN_SECONDS = 3600.0


class Transport(Protocol):
    """Makes one attempt, which fails with a BallastError. The server may retry for `seconds`."""

    addresses: Addresses
    seconds: float

    def call(self, address: str, method: str, request: Any, response: Any, *, seconds: float, deadline: float,
             once: bool) -> Any: ...

    def stream(self, address: str, method: str, request: Any, response: Any, *, seconds: float,
               once: bool) -> Generator[Any, None, None]: ...


def timeout_header(seconds: float) -> dict[str, str]:
    return {"x-ballast-timeout-ms": str(round(min(seconds, 600) * 1000))}


def _request(kind: Any, arguments: dict[str, Any]) -> Any:
    return kind(**_encoded(kind.DESCRIPTOR, arguments))


def _encoded(descriptor: Any, arguments: dict[str, Any]) -> dict[str, Any]:
    """Keys and paths are bytes in the protocol, and usually str in a program."""
    def encode(field: Any, value: Any) -> Any:
        if field.message_type and isinstance(value, dict):
            return _encoded(field.message_type, value)
        return value.encode() if field.type == field.TYPE_BYTES and isinstance(value, str) else value

    result = {}
    for name, value in arguments.items():
        if (field := descriptor.fields_by_name.get(name)) is None:
            raise TypeError(f"{descriptor.name} has no field '{name}'")
        if value is None:
            continue
        if is_repeated(field) and isinstance(value, (str, bytes)):
            raise TypeError(f"'{name}' must be a list")
        # Protobuf would silently keep the last one.
        if field.containing_oneof and any(other.name in result for other in field.containing_oneof.fields):
            raise TypeError(f"pass only one of {', '.join(other.name for other in field.containing_oneof.fields)}")
        result[name] = [encode(field, item) for item in value] if is_repeated(field) else encode(field, value)
    return result


def _judged(error: BallastError) -> BallastError:
    """A method has several steps, so an outage in one of them says nothing about those before it."""
    if error.served and error.code == StatusCode.UNAVAILABLE and error.outcome == "not executed":
        error.outcome = "unknown"
    return error


class AdminCalls:

    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    def _call(self, method: str, option: str, kind: Any, response: type[R], /, **arguments: Any) -> R:
        request, effect = _request(kind, arguments), _EFFECTS.get(option, "once")
        failover = Failover(self._transport.addresses, self._transport.seconds, effect)
        margin = _READ_MARGIN_SECONDS if effect == "read" else _CHANGE_MARGIN_SECONDS

        def attempt(address: str) -> R:
            seconds = failover.seconds_left()
            try:
                result: R = self._transport.call(address, method, request, response, seconds=seconds,
                                                 deadline=seconds + margin, once=effect == "once")
                return result
            except BallastError as error:
                raise _judged(error)
        return failover.run(attempt)

    def _stream(self, method: str, option: str, kind: Any, response: type[R], /,
                **arguments: Any) -> Generator[R, None, None]:
        return self._follow(method, _EFFECTS.get(option, "once"), _request(kind, arguments), response)

    def _follow(self, method: str, effect: Effect, request: Any, response: type[R]) -> Generator[R, None, None]:
        failover = Failover(self._transport.addresses, self._transport.seconds, effect)
        # Each response of a watch is a complete report. Any other stream would have duplicates or gaps.
        resumable, begun = method.startswith("Watch"), False
        while True:
            address = failover.address()
            stream = self._transport.stream(address, method, request, response, seconds=self._transport.seconds,
                                            once=effect == "once")
            try:
                with contextlib.closing(stream):
                    for message in stream:
                        begun = True
                        failover.progressed()
                        yield message
                return
            except BallastError as error:
                # A watch that a handler ends with UNAVAILABLE may work at another machine; its own timeout is final.
                again = error.code != StatusCode.DEADLINE_EXCEEDED if resumable else not begun
                failover.failed(address, _judged(error), again)
