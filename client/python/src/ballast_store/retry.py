# SPDX-License-Identifier: Apache-2.0
"""The backoff between the attempts of an operation (docs/reference/clients.md)."""

import random
import time

from .errors import BallastError
from .messages import Reason


class Retry:
    """The tries of one operation: whether there is another one, and the pause before it.

    Pauses double from 20 ms to 5 s with jitter, but none is longer than a quarter of what has passed (a
    group is without a leader for less than a second). They are never shorter than the server's hint. There
    is none while servers say where to go on, three times in a row. Ends after `seconds`, with a last try
    just before.
    """

    FIRST_PAUSE = 0.02
    LONGEST_PAUSE = 5.0
    HINTS_WITHOUT_PAUSE = 3
    SHORT_PAUSE = 0.1
    LAST_TRY = 0.2  # what is left of the time for it

    def __init__(self, seconds: float) -> None:
        self._begin = time.monotonic()
        self._end = self._begin + seconds
        self.tries = 0
        self._hints = 0           # that the latest tries got, in a row
        self.any_unknown = False  # some try may have taken effect

    def again(self, error: BallastError) -> bool:
        """After a failed try: pauses and returns True, or returns False."""
        self.tries += 1
        self.any_unknown |= error.outcome == "unknown"
        if error.outcome == "final":
            return False
        pause = 0.0
        self._hints = self._hints + 1 if self._knows_better(error) else 0
        if not 1 <= self._hints <= self.HINTS_WITHOUT_PAUSE:
            full = min(self.FIRST_PAUSE * 2 ** min(self.tries - 1, 30), self.LONGEST_PAUSE,
                       max(self.SHORT_PAUSE, (time.monotonic() - self._begin) / 4))
            pause = full * random.uniform(0.5, 1)
        pause = max(pause, error.detail.retry_after_ms / 1000)
        left = self._end - time.monotonic() - self.LAST_TRY
        if left <= 0:
            return False
        time.sleep(min(pause, left))
        return True

    def try_seconds(self, at_most: float) -> float:
        """Deadline of the next try."""
        return min(at_most, max(self._end - time.monotonic(), self.LAST_TRY))

    @staticmethod
    def _knows_better(error: BallastError) -> bool:
        return (error.reason == Reason.REASON_WRONG_GROUP or
                (error.reason == Reason.REASON_NOT_LEADER and error.detail.leader_address != ""))
