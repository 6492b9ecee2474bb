# SPDX-License-Identifier: Apache-2.0
"""A DNS server on a loopback address of its own, for which every name is 127.0.0.1. Needs root."""

import os
import socketserver
import struct
import threading

TYPE_A = 1
# The name of the question, type A, class IN, 60 seconds, and the address.
ANSWER = struct.pack("!HHHIH4B", 0xC00C, TYPE_A, 1, 60, 4, 127, 0, 0, 1)


class _Handler(socketserver.BaseRequestHandler):

    def handle(self):
        query, connection = self.request
        end = query.index(b"\0", 12) + 5
        found = struct.unpack("!H", query[end - 4:end - 2])[0] == TYPE_A
        header = query[:2] + struct.pack("!5H", 0x8180, 1, found, 0, 0)
        connection.sendto(header + query[12:end] + ANSWER * found, self.client_address)


class NameServer(socketserver.UDPServer):

    def __init__(self):
        self.address = f"127.53.{os.getpid() >> 7 & 255}.{1 + os.getpid() % 128}"
        super().__init__((self.address, 53), _Handler)
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
