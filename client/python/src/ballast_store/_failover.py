# SPDX-License-Identifier: Apache-2.0
"""Which machine gets a call, and whether a failed call is repeated."""

import threading
from typing import Callable, Iterable, Literal, Sequence, TypeVar

from grpc import StatusCode

from .errors import BallastError, invalid_argument, outcome_unknown
from .retry import Retry

T = TypeVar("T")
# "repeatable": a change that may be made twice. "once": one whose repetition could fail or change more.
Effect = Literal["read", "repeatable", "once"]


class Addresses:
    """The machines in the order in which they are tried. All calls go to one until it fails. Thread-safe."""

    def __init__(self, given: str | Sequence[str]) -> None:
        self._given = [part.strip() for part in (given.split(",") if isinstance(given, str) else given) if part.strip()]
        if not self._given:
            raise invalid_argument("no address was given")
        self._order = list(dict.fromkeys(self._given))
        self._lock = threading.Lock()

    def all(self) -> list[str]:
        with self._lock:
            return list(self._order)

    def failed(self, address: str) -> None:
        with self._lock:
            self._order.sort(key=lambda other: other == address)

    def learn(self, discovered: Iterable[str]) -> None:
        """Replaces the addresses that were discovered earlier."""
        known = dict.fromkeys([*self._given, *discovered])
        with self._lock:
            self._order = list(dict.fromkeys([*(address for address in self._order if address in known), *known]))


def _is_transient(error: BallastError) -> bool:
    if error.outcome == "final":
        return False
    if error.reason or error.code in (StatusCode.UNAVAILABLE, StatusCode.DEADLINE_EXCEEDED):
        return True
    return not error.served and error.code != StatusCode.RESOURCE_EXHAUSTED  # which is a message that is too large


class Failover:
    """The attempts of one operation. They end `seconds` after the first began, or after the last progress."""

    def __init__(self, addresses: Addresses, seconds: float, effect: Effect) -> None:
        self._addresses, self._seconds, self._effect = addresses, seconds, effect
        self._retry = Retry(seconds)
        self._progressed = False
        self._in_doubt = False

    def address(self) -> str:
        return self._addresses.all()[0]

    def seconds_left(self) -> float:
        return self._retry.try_seconds(self._seconds)

    def progressed(self) -> None:
        """The time starts again at the next failure, so a long transfer does not use it up."""
        self._progressed = True

    def failed(self, address: str, error: BallastError, may_repeat: bool = True) -> None:
        """Waits until the next attempt is due, or raises the error of the whole operation."""
        if self._progressed:
            self._retry, self._progressed = Retry(self._seconds), False
        self._in_doubt |= self._effect != "read" and error.outcome == "unknown"
        if _is_transient(error):
            self._addresses.failed(address)
            if may_repeat and not (self._in_doubt and self._effect == "once") and self._retry.again(error):
                return
        if self._in_doubt:
            raise outcome_unknown(error) from error
        raise error from None

    def run(self, attempt: Callable[[str], T], may_repeat: Callable[[], bool] = lambda: True) -> T:
        while True:
            address = self.address()
            try:
                return attempt(address)
            except BallastError as error:
                self.failed(address, error, may_repeat())
