# SPDX-License-Identifier: Apache-2.0
"""Simulated chunk servers for ./dev bench console. They register and send heartbeats, and store nothing."""

import contextlib
import itertools
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Iterator

from paths import TOP

sys.path.insert(0, str(TOP / "examples/python"))

from reflect import CLUSTER_ID_METADATA, Reflection, _message_class  # noqa: E402

DISKS_PER_MACHINE, ZONES = 10, 10
HEARTBEAT_SECONDS, CALL_SECONDS = 5, 60
CAPACITY_BYTES = 16 << 40
CONTROLLER, MASTER = "ballast.v1.ShardControl", "ballast.v1.ChunkServerControl"


def identity(number: int) -> dict[str, Any]:
    machine, disk = divmod(number, DISKS_PER_MACHINE)
    return {"server_id": f"{number:08x}-0000-4000-8000-000000000001", "boot_epoch": 1, "zone": f"rack{machine % ZONES}",
            "address": f"127.1.{machine // 250}.{machine % 250 + 1}:{7600 + disk}"}


def remote_method(address: str, service: str, name: str, cluster_id: str) -> Callable[..., Any]:
    """A function that takes the request's fields. It is cheaper than Reflection.call, which starts a thread."""
    server = Reflection(address, CALL_SECONDS)
    server.learn(service)
    request = _message_class(server.pool, server.pool.FindMethodByName(f"{service}.{name}").input_type.full_name)
    call = server.channel.unary_unary(f"/{service}/{name}", request.SerializeToString)
    return lambda **fields: call(request(**fields), timeout=CALL_SECONDS, metadata=[(CLUSTER_ID_METADATA, cluster_id)])


@contextlib.contextmanager
def simulated_servers(status: dict[str, Any], count: int) -> Iterator[None]:
    """Adds them to the open cluster with this `ballast status`. Raises at the end if a heartbeat failed."""
    cluster_id = status["cluster_id"]
    register = remote_method(status["controllers"][0]["address"], CONTROLLER, "RegisterChunkServer", cluster_id)
    heartbeat = remote_method(status["members"][0]["address"], MASTER, "SendHeartbeat", cluster_id)
    for number in range(count):
        register(**identity(number), name=f"/srv/disk{number % DISKS_PER_MACHINE + 1}")
    stop = threading.Event()

    def keep_beating() -> None:
        start = time.monotonic()
        for tick in itertools.count():
            if stop.wait(start + tick * HEARTBEAT_SECONDS / count - time.monotonic()):
                return
            sent, number = divmod(tick, count)
            used_pct = 60 + number * 7 % 15
            heartbeat(**identity(number), cluster_id=cluster_id, incarnation=number + 1, sequence=sent + 1,
                      config_version=status["config_version"], device_id=number + 1, capacity_bytes=CAPACITY_BYTES,
                      used_bytes=CAPACITY_BYTES * used_pct // 100, disk_utilization_pct=used_pct,
                      health="SERVER_HEALTH_OK", no_lists=sent > 0)

    with ThreadPoolExecutor(1) as pool:
        beating = pool.submit(keep_beating)
        try:
            yield
        finally:
            stop.set()
            beating.result()
