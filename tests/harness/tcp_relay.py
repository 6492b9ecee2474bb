# SPDX-License-Identifier: Apache-2.0
"""A relay in front of a local server, which can terminate TLS, hang, and cut its connections."""

import contextlib
import select
import socket
import socketserver
import threading


class TcpRelay(socketserver.ThreadingTCPServer):
    """`tls` is a server's SSLContext. While `hangs` is set, what clients send is discarded and counted."""

    daemon_threads = True

    def __init__(self, target_port, tls=None):
        super().__init__(("127.0.0.1", 0), None)
        self.target_port, self.port, self.tls = target_port, self.server_address[1], tls
        self.hangs = False
        self.discarded_bytes = 0
        self._clients = set()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
        self.cut()

    def cut(self):
        for client in list(self._clients):
            with contextlib.suppress(OSError):
                socket.socket.shutdown(client, socket.SHUT_RDWR)

    def finish_request(self, client, _):
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            if self.tls:
                client = stack.enter_context(self.tls.wrap_socket(client, server_side=True))
            self._clients.add(client)
            stack.callback(self._clients.discard, client)
            server = stack.enter_context(socket.create_connection(("127.0.0.1", self.target_port)))
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.relay(client, server)

    def relay(self, client, server):
        while True:
            source = select.select([client, server], [], [])[0][0]
            data = source.recv(65536)
            if not data or (source is client and self.discard(client, data)):
                return
            (server if source is client else client).sendall(data)

    def discard(self, client, data):
        """If it hangs, returns true when the client has closed the connection."""
        if not self.hangs:
            return False
        while data:
            self.discarded_bytes += len(data)
            data = client.recv(65536)
        return True


def read_exactly(connection, size):
    data = b""
    while len(data) < size:
        part = connection.recv(min(size - len(data), 65536))
        if not part:
            raise ConnectionError("the peer closed the connection")
        data += part
    return data
