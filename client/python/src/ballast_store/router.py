# SPDX-License-Identifier: Apache-2.0
"""Local routing over a pool that changes (docs/operations/separate_programs.md#routing-pools)."""

import threading
import time

from ._admin_methods import AdminMethods
from .errors import BallastError
from .ring import HashRing


class PoolRouter:
    """Routes keys without a call to the cluster. Thread-safe.

    A lookup that finds the ring older than `max_age` seconds starts a refresh in the background, and does not wait for
    it. If that fails, the last ring stays in use and `error` says why.
    """

    def __init__(self, admin: AdminMethods, pool: str, max_age: float) -> None:
        self._admin, self._pool, self._max_age = admin, pool, max_age
        self._refreshing = threading.Lock()
        self._ring = HashRing({})
        self.version = 0
        self.error: BallastError | None = None
        self.refresh()

    def route(self, key: bytes | str) -> str | None:
        """The owner of a key, or None if no server takes requests."""
        return self._current().route(key)

    def successors(self, key: bytes | str, count: int) -> list[str]:
        """The owner of a key, and then its fallbacks: at most `count`."""
        return self._current().successors(key, count)

    def refresh(self) -> None:
        """Fetches the pool now."""
        with self._refreshing:
            self._fetch()

    def _fetch(self) -> None:
        try:
            pool = self._admin.get_pool(pool=self._pool)
            if pool.version != self.version:
                self._ring = HashRing({server.id: server.points for server in pool.servers})
            self.version, self.error = pool.version, None
        finally:
            self._due = time.monotonic() + self._max_age

    def _current(self) -> HashRing:
        if time.monotonic() >= self._due and self._refreshing.acquire(blocking=False):
            threading.Thread(target=self._refresh_in_background, daemon=True).start()
        return self._ring

    def _refresh_in_background(self) -> None:
        try:
            self._fetch()
        except BallastError as error:
            self.error = error
        finally:
            self._refreshing.release()
