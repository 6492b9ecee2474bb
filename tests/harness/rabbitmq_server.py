# SPDX-License-Identifier: Apache-2.0
"""Debian's RabbitMQ on private loopback ports, and enough of an AMQP client to declare and read queues."""

import json
import shutil
import socket
import struct
import subprocess
import unittest
from collections import defaultdict, namedtuple
from pathlib import Path
from urllib.parse import quote

from cluster_case import CALL_SECONDS, TOP, poll_until
from local_cluster import free_ports
from tcp_relay import TcpRelay, read_exactly

LIBRARIES = TOP / "build/deps/rabbitmq/usr/lib"
USER, PASSWORD = "store", "the-brokers-password/@"
RIGHTS = {USER: ("configure", "write", "read"), "writer": ("write",), "reader": ("read",)}

Message = namedtuple("Message", "body routing_key content_type headers delivery_mode")


def _short(text):
    return bytes([len(text.encode())]) + text.encode()


def _long(data):
    return struct.pack(">I", len(data)) + data


def _table(fields):
    return _long(b"".join(
        _short(name) + (b"S" + _long(value.encode()) if isinstance(value, str) else b"I" + struct.pack(">i", value))
        for name, value in (fields or {}).items()))


def _take(data, length_bytes=1):
    """A string, and what follows it."""
    end = length_bytes + int.from_bytes(data[:length_bytes], "big")
    return data[length_bytes:end], data[end:]


class _Client:

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), CALL_SECONDS)
        self.socket.sendall(b"AMQP\0\0\x09\x01")
        self._read()
        login = _table({}) + _short("PLAIN") + _long(f"\0{USER}\0{PASSWORD}".encode()) + _short("en_US")
        self.call((10, 11), login, channel=0)
        self._write((10, 31), struct.pack(">HIH", 1, 131072, 0), channel=0)  # tune-ok
        self.call((10, 40), _short("/") + bytes(2), channel=0)
        self.call((20, 10), bytes(1))

    def _read(self):
        return read_exactly(self.socket, struct.unpack(">BHI", read_exactly(self.socket, 7))[2] + 1)[:-1]

    def _write(self, method, fields, channel):
        self.socket.sendall(struct.pack(">BH", 1, channel) + _long(struct.pack(">HH", *method) + fields) + b"\xce")

    def call(self, method, fields, channel=1):
        """The fields of the response. `method` has the numbers of the class and the method."""
        self._write(method, fields, channel)
        response = self._read()
        assert struct.unpack_from(">HH", response) not in ((10, 50), (20, 40)), response  # close
        return response[4:]

    def get(self, queue):
        fields = self.call((60, 70), bytes(2) + _short(queue) + b"\1")
        if len(fields) == 1:
            return None
        header, body, headers = self._read(), b"", {}
        while len(body) < int.from_bytes(header[4:12], "big"):
            body += self._read()
        content_type, rest = _take(header[14:])
        table, mode = _take(rest, 4)
        while table:
            name, table = _take(table)
            value, table = _take(table[1:], 4)
            headers[name.decode()] = value.decode()
        routing_key = _take(_take(fields[9:])[1])[0]
        return Message(json.loads(body), routing_key.decode(), content_type.decode(), headers, mode[0] if mode else 0)


class RabbitMq:
    """It keeps its data and its port between stop() and start(). It ends with the thread that started it."""

    SUBSYSTEM = "notify_amqp"

    def __init__(self, directory):
        if not (LIBRARIES / "erlang").is_dir() or not shutil.which("setpriv"):
            raise unittest.SkipTest("needs Debian's rabbitmq-server, which ./dev test unpacks")
        self.directory = Path(directory).resolve() / "rabbitmq"
        self.directory.mkdir(parents=True)
        self.port, epmd_port, distribution_port = free_ports(3)
        self._programs = next(LIBRARIES.glob("erlang/erts-*/bin"))
        plugins = next(LIBRARIES.glob("rabbitmq/lib/*/plugins"))
        files = ("CONF_ENV_FILE", "ADVANCED_CONFIG_FILE", "ENABLED_PLUGINS_FILE", "MNESIA_BASE", "LOG_BASE")
        self._environment = {
            "HOME": self.directory, "PATH": f"{self._programs}:/usr/bin", "LANG": "C.UTF-8", "EMU": "beam",
            "PROGNAME": "erl", "ROOTDIR": LIBRARIES / "erlang", "BINDIR": self._programs, "ERL_LIBS": plugins,
            "ERL_EPMD_ADDRESS": "127.0.0.1", "ERL_EPMD_PORT": str(epmd_port), "RABBITMQ_NODENAME": "test@localhost",
            "RABBITMQ_DIST_PORT": str(distribution_port), "RABBITMQ_PLUGINS_DIR": plugins, "RABBITMQ_LOGS": "-",
            "RABBITMQ_CONFIG_FILE": self.directory / "rabbitmq.config",
            **{f"RABBITMQ_{name}": self.directory / name.lower() for name in files}}
        (self.directory / "definitions.json").write_text(json.dumps({
            "vhosts": [{"name": "/"}], "users": [{"name": user, "password": PASSWORD, "tags": ""} for user in RIGHTS],
            "permissions": [{"user": user, "vhost": "/", **{one: ".*" * (one in rights) for one in RIGHTS[USER]}}
                            for user, rights in RIGHTS.items()]}))
        self._consumed = defaultdict(list)
        self._client = self.process = None
        self._epmd = self._spawn("epmd")
        self.start()

    def _spawn(self, program, *arguments):
        with open(self.directory / "log", "ab") as log:
            return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", self._programs / program, *arguments],
                                    cwd=self.directory, env=self._environment, stdin=subprocess.DEVNULL, stdout=log,
                                    stderr=log)

    def start(self, disk_alarm=False):
        """With `disk_alarm` it blocks publishers."""
        if self.process:
            return
        (self.directory / "rabbitmq.config").write_text(
            f'[{{rabbit, [{{tcp_listeners, [{{"127.0.0.1", {self.port}}}]}}, '
            f'{{disk_free_limit, {2 ** 60 if disk_alarm else 1}}}, '
            f'{{load_definitions, "{self.directory}/definitions.json"}}]}}].\n')
        self.process = self._spawn("erlexec", *(
            "-noinput -boot start_sasl -s rabbit boot -start_epmd false +S 1:1 +Q 4096 +sbwt none +sbwtdcpu none "
            "+sbwtdio none -kernel inet_dist_use_interface {127,0,0,1} -syslog logger [] "
            "-syslog syslog_error_logger false").split())
        poll_until(self._connect, 2 * CALL_SECONDS, "RabbitMQ listens")

    def _connect(self):
        assert self.process.poll() is None, (self.directory / "log").read_text()[-4000:]
        try:
            self._client = _Client(self.port)
        except ConnectionRefusedError:
            return False
        return True

    def stop(self):
        """Kills it."""
        if self.process:
            self.process.kill()
            self.process.wait()
            self._client.socket.close()
            self.process = None

    def close(self):
        self.stop()
        self._epmd.kill()
        self._epmd.wait()

    def declare_exchange(self, name, kind="direct"):
        """A durable one. Fails if it exists with other properties."""
        self._client.call((40, 10), bytes(2) + _short(name) + _short(kind) + b"\2" + _table({}))

    def bind_queue(self, name, arguments=None, headers=None):
        """A durable queue for the exchange of that name."""
        self._client.call((50, 10), bytes(2) + _short(name) + b"\2" + _table(arguments))
        self._client.call((50, 20), bytes(2) + _short(name) * 2 + _short("events") + b"\0" + _table(headers))

    def create(self, name):
        self.declare_exchange(name)
        self.bind_queue(name)

    def settings(self, name, address=None):
        return {"url": f"amqp://{USER}:{quote(PASSWORD, safe='')}@{address or f'127.0.0.1:{self.port}'}",
                "exchange": name, "exchange_type": "direct", "durable": "on", "routing_key": "events"}

    def relay(self, tls=None):
        return TcpRelay(self.port, tls)

    def count(self, name):
        declared = self._client.call((50, 10), bytes(2) + _short(name) + b"\1" + _table({}))
        return len(self._consumed[name]) + struct.unpack(">II", declared[-8:])[0]

    def messages(self, name):
        """All so far, in order. It empties the queue."""
        self._consumed[name] += iter(lambda: self._client.get(name), None)
        return list(self._consumed[name])
