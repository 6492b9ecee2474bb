# SPDX-License-Identifier: Apache-2.0
"""Delays the packets between machines, as between distant sites. Many kernels lack netem, so a process relays them
between TUN devices. Clients still reach every machine directly."""

import collections
import contextlib
import fcntl
import itertools
import multiprocessing
import os
import select
import struct
import time
from typing import Iterator

from hosts import run
from machines import Machine

TUNSETIFF, TUNSETOFFLOAD = 0x400454CA, 0x400454D0
IFF_TUN, IFF_NO_PI, IFF_VNET_HDR = 0x1, 0x1000, 0x4000
TUN_F_CSUM, TUN_F_TSO4 = 0x1, 0x2
PACKET_BYTES_MAX = 66_000
BATCH_PACKETS = 64
Links = dict[int, tuple[int, float]]  # for each device, the other end and the delay in seconds


def open_device(machine: Machine, peer: Machine) -> int:
    """Gets what `machine` sends to `peer`. With segmentation offload, the relay handles 64 KiB at a time."""
    name, device = f"to-{peer.name}", os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI | IFF_VNET_HDR))
    fcntl.ioctl(device, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4)
    run("ip", "link", "set", name, "netns", machine.host)
    run("ip", "-n", machine.host, "link", "set", name, "txqueuelen", 10_000, "up")
    run("ip", "-n", machine.host, "route", "add", peer.host, "dev", name, "src", machine.host)
    return device


def relay(links: Links) -> None:
    with contextlib.suppress(PermissionError):
        os.nice(-10)  # a network does not wait for the stores' processors
    queues: dict[int, collections.deque[tuple[float, bytes]]] = {device: collections.deque() for device in links}
    parent = os.getppid()
    while os.getppid() == parent:
        wait = min((queue[0][0] - time.monotonic() for queue in queues.values() if queue), default=1)
        for source in select.select(list(links), [], [], max(wait, 0))[0]:
            target, delay = links[source]
            with contextlib.suppress(BlockingIOError):
                for _ in range(BATCH_PACKETS):
                    queues[target].append((time.monotonic() + delay, os.read(source, PACKET_BYTES_MAX)))
        for target, queue in queues.items():
            while queue and queue[0][0] <= time.monotonic():
                os.write(target, queue.popleft()[1])


@contextlib.contextmanager
def distant_sites(machines: list[Machine], round_trips_ms: list[int]) -> Iterator[None]:
    """Takes a round-trip time for each pair of machines: a-b, a-c, b-c."""
    links: Links = {}
    for (first, second), round_trip_ms in zip(itertools.combinations(machines, 2), round_trips_ms, strict=True):
        one, other = open_device(first, second), open_device(second, first)
        links |= {one: (other, round_trip_ms / 2000), other: (one, round_trip_ms / 2000)}
    process = multiprocessing.get_context("fork").Process(target=relay, args=(links,))
    process.start()
    for device in links:
        os.close(device)
    try:
        yield
        if not process.is_alive():
            raise RuntimeError("the relay between the sites has failed")
    finally:
        process.kill()
        process.join()
