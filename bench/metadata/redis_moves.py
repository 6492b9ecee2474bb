# SPDX-License-Identifier: Apache-2.0
"""Redis Cluster moving a quarter of its slots to a new master, for shards.py: three masters that fsync each
write, one client in a closed loop, keys moved 1000 at a time, which is the fastest that it does."""

import binascii
import os
import random
import re
import socket
import subprocess
import threading
import time

from local_cluster import free_ports, poll_until

SLOTS = 16384
VALUE = b"x" * 100


def slot_of(key):
    return binascii.crc_hqx(key, 0) % SLOTS


def command(*words):
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


class Client(threading.Thread):
    """Sets and gets random keys in turns, wherever the servers say that they are."""

    def __init__(self, keys, ports):
        super().__init__(daemon=True)
        self.keys = keys
        self.done = []  # when each operation ended
        self.errors = 0
        self.stop = False
        self._servers = {port: self._connect(port) for port in ports}
        self._owners = {}
        self._first = ports[0]

    @staticmethod
    def _connect(port):
        connection = socket.create_connection(("127.0.0.1", port))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return connection, connection.makefile("rb")

    def _ask(self, port, request):
        if port not in self._servers:
            self._servers[port] = self._connect(port)
        connection, answers = self._servers[port]
        connection.sendall(request)
        line = answers.readline()
        if line.startswith(b"$"):
            answers.read(int(line[1:]) + 2)
        return line

    def run(self):
        rng = random.Random(1)
        for number in range(10**9):
            if self.stop:
                return
            key = b"key:%d" % rng.randrange(self.keys)
            request = command(b"GET", key) if number % 2 else command(b"SET", key, VALUE)
            slot = slot_of(key)
            answer = self._ask(self._owners.get(slot, self._first), request)
            while match := re.match(rb"-(MOVED|ASK) \d+ [\d.]*:(\d+)", answer):
                port = int(match[2])
                if match[1] == b"MOVED":
                    self._owners[slot] = port
                else:
                    self._ask(port, command(b"ASKING"))
                answer = self._ask(port, request)
            self.errors += answer.startswith(b"-") or answer == b"$-1\r\n"
            self.done.append(time.monotonic())

    def rate(self, begin, end):
        return sum(begin <= one < end for one in self.done) / (end - begin)


class Redis:
    def __init__(self, folder, programs):
        self.programs = programs.resolve()
        self.environment = {**os.environ, "LD_LIBRARY_PATH": str(self.programs / "usr/lib/x86_64-linux-gnu")}
        self.ports = free_ports(4)  # the bus is 1000 above
        self.servers = []
        for port in self.ports:
            (folder / str(port)).mkdir(parents=True)
            self.servers.append(subprocess.Popen(
                [self.programs / "usr/bin/redis-server", "--port", str(port), "--cluster-enabled", "yes", "--cluster-port",
                 str(port + 1000), "--appendonly", "yes", "--appendfsync", "always", "--save", "", "--bind", "127.0.0.1"],
                cwd=folder / str(port), env=self.environment, stdout=subprocess.DEVNULL))

    def cli(self, *arguments, **options):
        done = subprocess.run([self.programs / "usr/bin/redis-cli", *map(str, arguments)], env=self.environment,
                              stdout=subprocess.PIPE, check=True, **options)
        return done.stdout.decode()

    @staticmethod
    def _listens(port):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    def _agrees(self, masters):
        said = [self.cli("-p", port, "cluster", "info") for port in self.ports[:masters]]
        return all("cluster_state:ok" in one and f"cluster_size:{min(masters, 3)}" in one for one in said)

    def fill(self, keys):
        addresses = [f"127.0.0.1:{port}" for port in self.ports]
        poll_until(lambda: all(map(self._listens, self.ports)), 30, "Redis does not start")
        self.cli("--cluster", "create", *addresses[:3], "--cluster-yes")
        poll_until(lambda: self._agrees(3), 30, "the Redis masters do not agree")
        owners = [range(int(first), int(last) + 1) for port in self.ports[:3] for first, last in
                  re.findall(r"myself.* (\d+)-(\d+)$", self.cli("-p", port, "cluster", "nodes"), re.MULTILINE)]
        parts = [bytearray() for _ in owners]
        for number in range(keys):
            key = b"key:%d" % number
            parts[next(i for i, slots in enumerate(owners) if slot_of(key) in slots)] += command(b"SET", key, VALUE)
        for port, part in zip(self.ports, parts):
            self.cli("-p", port, "--pipe", input=part)
        self.cli("--cluster", "add-node", addresses[3], addresses[0])
        poll_until(lambda: self._agrees(4), 30, "the new Redis master is not known")

    def measure(self, keys):
        self.fill(keys)
        client = Client(keys, self.ports[:3])
        client.start()
        time.sleep(1)
        quiet = time.monotonic()
        time.sleep(3)
        begin = time.monotonic()
        self.cli("--cluster", "rebalance", f"127.0.0.1:{self.ports[0]}", "--cluster-use-empty-masters",
                 "--cluster-pipeline", 1000)
        end = time.monotonic()
        client.stop = True
        client.join()
        moved = int(self.cli("-p", self.ports[3], "dbsize"))
        return {"quiet_per_second": client.rate(quiet, begin), "moving_per_second": client.rate(begin, end),
                "kept": client.rate(begin, end) / client.rate(quiet, begin), "moved": moved, "move_s": end - begin,
                "records_per_second": moved / (end - begin), "errors": client.errors}

    def stop(self):
        for server in self.servers:
            server.kill()
            server.wait()
