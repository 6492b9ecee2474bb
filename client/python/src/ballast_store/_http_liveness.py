# SPDX-License-Identifier: Apache-2.0
"""Tells a server that is busy with a call from one that hangs, whose kernel still answers TCP keepalives."""

import contextlib
import errno
import http.client
import socket
import threading
import time
from typing import Callable

_QUIET_SECONDS = 3.0
_PROBE_SECONDS = 5.0
_UNREACHABLE = (errno.EHOSTUNREACH, errno.ENETUNREACH)


class Liveness:
    """Asks the health route on a second connection whenever a call has been quiet for a while, until it is closed.

    If that stays silent too, the call's socket is shut down, so that reading from it ends.
    """

    def __init__(self, watched: socket.socket, connection: Callable[[float], http.client.HTTPConnection]) -> None:
        self.silent = False
        self._connection = connection
        self._heard = time.monotonic()
        self._closed = threading.Event()
        self._lock = threading.Lock()
        # A duplicate, since the state of TLS must not be touched by a second thread.
        self._socket = socket.fromfd(watched.fileno(), watched.family, watched.type)
        threading.Thread(target=self._watch, name="ballast-liveness", daemon=True).start()

    def heard(self) -> None:
        self._heard = time.monotonic()

    def close(self) -> None:
        self._closed.set()
        with self._lock:
            self._socket.close()

    def _watch(self) -> None:
        while not self._closed.wait(self._heard + _QUIET_SECONDS - time.monotonic()):
            heard = self._heard
            if time.monotonic() < heard + _QUIET_SECONDS:
                continue
            if self._probe():
                self.heard()
            elif heard == self._heard:
                self.silent = True
                with self._lock, contextlib.suppress(OSError):
                    self._socket.shutdown(socket.SHUT_RDWR)
                return

    def _probe(self) -> bool:
        """Any response is a sign of life. So is a refusal: a server that is stopping still finishes its calls."""
        try:
            with contextlib.closing(self._connection(_PROBE_SECONDS)) as connection:
                connection.request("GET", "/minio/health/live")
                connection.getresponse().close()
        except OSError as error:
            return not isinstance(error, (TimeoutError, socket.timeout)) and error.errno not in _UNREACHABLE
        except http.client.HTTPException:
            pass
        return True
