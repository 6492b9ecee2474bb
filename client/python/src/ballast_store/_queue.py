# SPDX-License-Identifier: Apache-2.0
"""A short queue between two threads."""

import collections
import threading
from typing import Generic, Iterator, TypeVar

T = TypeVar("T")
_MESSAGES_MAX = 2


class Queue(Generic[T]):
    """Either side may close it. Its iterator ends when it is closed and empty."""

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._messages: collections.deque[T] = collections.deque()
        self._closed = False

    def put(self, message: T) -> bool:
        """False if the queue is closed."""
        with self._changed:
            self._changed.wait_for(lambda: self._closed or len(self._messages) < _MESSAGES_MAX)
            if not self._closed:
                self._messages.append(message)
                self._changed.notify_all()
            return not self._closed

    def close(self) -> None:
        with self._changed:
            self._closed = True
            self._changed.notify_all()

    def __iter__(self) -> Iterator[T]:
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._closed or self._messages)
                if not self._messages:
                    return
                message = self._messages.popleft()
                self._changed.notify_all()
            yield message
