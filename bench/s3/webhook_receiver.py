# SPDX-License-Identifier: Apache-2.0
"""A webhook for ./dev bench integrations. It only counts, because it shares the processors with the store."""

import collections
import select
import socket
import threading
from pathlib import Path

RESPONSE = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"


class WebhookReceiver:
    """Has the methods of a broker in tests/harness. A topic is a path."""

    SUBSYSTEM = "notify_webhook"

    def __init__(self, _directory: Path) -> None:
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._counts: collections.Counter[bytes] = collections.Counter()
        self._stopped = False
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()

    def create(self, topic: str) -> None:
        """Any path is accepted."""

    def settings(self, topic: str) -> dict[str, str]:
        return {"endpoint": f"http://127.0.0.1:{self._listener.getsockname()[1]}/{topic}"}

    def count(self, topic: str) -> int:
        return self._counts[f"/{topic}".encode()]

    def stop(self) -> None:
        self._stopped = True
        self._thread.join()
        self._listener.close()

    def _answer(self, connection: socket.socket, received: bytes) -> bytes:
        """Returns `received` if it is less than a request."""
        head, end, body = received.partition(b"\r\n\r\n")
        if not end or len(body) < int(head.partition(b"Content-Length: ")[2].partition(b"\r")[0] or 0):
            return received
        if body:  # MinIO also sends HEAD
            self._counts[head.split(b" ", 2)[1]] += 1
        connection.sendall(RESPONSE)
        return b""

    def _serve(self) -> None:
        connections: dict[int, tuple[socket.socket, bytes]] = {}
        with select.epoll() as poller:
            poller.register(self._listener, select.EPOLLIN)
            while not self._stopped:
                for number, _ in poller.poll(0.1):
                    if number not in connections:
                        accepted = self._listener.accept()[0]
                        connections[accepted.fileno()] = accepted, b""
                        poller.register(accepted, select.EPOLLIN)
                        continue
                    connection, begun = connections.pop(number)
                    try:
                        if data := connection.recv(16384):
                            connections[number] = connection, self._answer(connection, begun + data)
                            continue
                    except ConnectionError:
                        pass
                    connection.close()
        for connection, _ in connections.values():
            connection.close()
